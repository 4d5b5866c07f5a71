// Ranks the sections of the site for a query. It runs in the browser.

import MiniSearch from 'minisearch'
import { stemmer } from 'stemmer'

const fillers = new Set(
  `a about an and are as at be by can do does for from has have how i if in into is it its me my of on or s should that
  the their there this to was what when where which with you your`.split(/\s+/),
)

/** `undoOf` is also found as "undo", and "deletes" as "deleting". */
const termsOf = word => [...new Set([word, ...word.split(/(?<=[a-z])(?=[A-Z])/)])].map(stemmer)

export async function indexOf(sections) {
  const index = new MiniSearch({
    idField: 'url',
    fields: ['title', 'parent', 'summary', 'text'],
    storeFields: ['title', 'parent', 'summary', 'boost'],
    processTerm: termsOf,
    searchOptions: {
      processTerm: stemmer,
      // The last word may be unfinished.
      prefix: (term, at, terms) => at === terms.length - 1 && term.length > 2,
      boost: { title: 2, parent: 0.7, summary: 1.5 },
      boostDocument: (_url, _term, { boost }) => boost,
    },
  })
  await index.addAllAsync(sections, { chunkSize: 300 })
  return index
}

/** Returns the best sections. An exact name comes first, and spelling mistakes count only if nothing else matches. */
export function search(index, query) {
  const words = MiniSearch.getDefault('tokenize')(query).filter(word => word && !fillers.has(word.toLowerCase()))
  const wanted = words.join(' ') || query
  const exact = index.search(wanted)
  const found = exact.length > 0 ? exact : index.search(wanted, { fuzzy: 0.3 })
  const isNamed = ({ id, title }) => title === query && !id.includes('#')
  // A section that has the words in its title or summary is about them. Other sections only mention them.
  const isInLead = fields => fields.some(field => field !== 'text')
  const coverage = ({ match }) => Math.min(1, Object.values(match).filter(isInLead).length / (words.length || 1))
  const rank = result => result.score * (0.5 + coverage(result) ** 2)
  return found.sort((a, b) => isNamed(b) - isNamed(a) || rank(b) - rank(a)).slice(0, 12)
}
