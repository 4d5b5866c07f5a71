// Runs in the browser, and fills TypeDoc's search dialog. TypeDoc still opens the dialog and handles its keys.

import { indexOf, search } from './search-index.js'

const base = document.documentElement.dataset.base.replace(/\/?$/, '/')
const status = () => document.getElementById('tsd-search-status')
let index

/** Downloads and indexes the sections when the user first types. */
async function loadIndex() {
  await new Promise((onload, onerror) =>
    document.head.append(element('script', { src: `${base}assets/sections.js`, onload, onerror })),
  )
  return indexOf(globalThis.sections)
}

function element(tag, properties, ...children) {
  const created = Object.assign(document.createElement(tag), properties)
  created.append(...children)
  return created
}

function resultItem({ id, title, parent, summary, text }, at) {
  const heading = [element('strong', {}, title), element('span', { className: 'parent' }, ` ${parent}`)]
  const label = element('span', { className: 'text' }, ...heading, element('small', {}, summary || text.slice(0, 160)))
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
