// Runs in the browser, and fills TypeDoc's search dialog. TypeDoc still opens the dialog and handles its keys.

import MiniSearch from 'minisearch'

const fillers = new Set('a an and are can do does for from how i in is it my of on or the to what when with'.split(' '))
const base = document.documentElement.dataset.base.replace(/\/?$/, '/')
const status = () => document.getElementById('tsd-search-status')
let index

/** Downloads and indexes the sections when the user first types. */
async function loadIndex() {
  await new Promise((onload, onerror) =>
    document.head.append(element('script', { src: `${base}assets/sections.js`, onload, onerror })),
  )
  const loaded = new MiniSearch({
    idField: 'url',
    fields: ['title', 'parent', 'text'],
    storeFields: ['title', 'parent', 'text', 'boost'],
    // `undoOf` is also found as "undo".
    processTerm: term => [...new Set([term, ...term.split(/(?<=[a-z])(?=[A-Z])/)])].map(word => word.toLowerCase()),
    searchOptions: {
      processTerm: term => !fillers.has(term.toLowerCase()) && term.toLowerCase(),
      prefix: term => term.length > 2,
      boost: { title: 4, parent: 1.5 },
      boostDocument: (_url, _term, { boost }) => boost,
    },
  })
  await loaded.addAllAsync(globalThis.sections, { chunkSize: 300 })
  return loaded
}

/** Returns the best sections. An exact name comes first, and spelling mistakes count only if nothing else matches. */
function search(loaded, query) {
  const exact = loaded.search(query)
  const found = exact.length > 0 ? exact : loaded.search(query, { fuzzy: 0.2 })
  const isNamed = ({ id, title }) => title === query && !id.includes('#')
  return [...found.filter(isNamed), ...found.filter(result => !isNamed(result))].slice(0, 12)
}

function element(tag, properties, ...children) {
  const created = Object.assign(document.createElement(tag), properties)
  created.append(...children)
  return created
}

function resultItem({ id, title, parent, text }, at) {
  const heading = [element('strong', {}, title), element('span', { className: 'parent' }, ` ${parent}`)]
  const label = element('span', { className: 'text' }, ...heading, element('small', {}, text.slice(0, 160)))
  return element('li', { id: `result-${at}`, role: 'option' }, element('a', { href: base + id }, label))
}

// The dialog starts with TypeDoc's note that it is loading.
document.addEventListener('focusin', () => index ?? status().replaceChildren())

document.addEventListener('input', async ({ target: input }) => {
  if (input.id !== 'tsd-search-input') return
  index ??= loadIndex()
  const loaded = await index
  const query = input.value.trim()
  const results = search(loaded, query)
  document.getElementById('tsd-search-results').replaceChildren(...results.map(resultItem))
  status().textContent = results.length === 0 && query !== '' ? 'No results.' : ''
})
