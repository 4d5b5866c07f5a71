// Ranks the sections of the site for a query. It runs in the browser.

import MiniSearch from 'minisearch'
import { stemmer } from 'stemmer'

const fillers = new Set(
  `a about an and are as at be by can do does for from has have how i if in into is it its me my of on or s should that
  the their there this to was what when where which with you your`.split(/\s+/),
)

/** `undoOf` is also found as "undo", and "deletes" as "deleting". */
const termsOf = word => [...new Set([word, ...word.split(/(?<=[a-z])(?=[A-Z])/)])].map(stemmer)

/**
 * Repeats the title and summary to give them weight, as BM25F does. With a field for each, one word that occurs in all
 * fields would beat a section that has every word of the query.
 */
const weighted = ({ title, summary, parent, text }) =>
  `${`${title} `.repeat(6)}${`${summary} `.repeat(3)}${parent} ${text}`

export async function indexOf(sections) {
  const index = new MiniSearch({
    idField: 'url',
    fields: ['words'],
    storeFields: ['title', 'parent', 'summary', 'boost'],
    extractField: (section, field) => (field === 'words' ? weighted(section) : section[field]),
    processTerm: termsOf,
    searchOptions: {
      processTerm: stemmer,
      bm25: { k: 3, b: 0.55, d: 0 },
      // The last word may be unfinished.
      prefix: (term, at, terms) => at === terms.length - 1 && term.length > 2,
      boostDocument: (_url, _term, { boost }) => boost,
    },
  })
  await index.addAllAsync(sections, { chunkSize: 300 })
  return index
}

/** Returns the best sections. Pages of that name come first. Spelling mistakes count only if nothing else matches. */
export function search(index, query) {
  const wanted = withoutFillers(query) || query
  const exact = index.search(wanted)
  const found = exact.length > 0 ? exact : index.search(wanted, { fuzzy: 0.3 })
  const isNamed = ({ id, title }) => !id.includes('#') && `${withoutFillers(title)} `.startsWith(`${wanted} `)
  const nameMatch = result => (isNamed(result) ? (result.title === query) + (result.boost > 0.5) : 0)
  // MiniSearch multiplies a score by the number of matching words, which favors long sections too much.
  const rank = ({ score, queryTerms }) => score / Math.sqrt(queryTerms.length)
  return found.sort((a, b) => nameMatch(b) - nameMatch(a) || rank(b) - rank(a)).slice(0, 12)
}

const withoutFillers = text =>
  MiniSearch.getDefault('tokenize')(text.toLowerCase())
    .filter(word => word !== '' && !fillers.has(word))
    .join(' ')
