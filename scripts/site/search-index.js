// Ranks the sections of the site for a query. It runs in the browser.

import MiniSearch from 'minisearch'
import { stemmer } from 'stemmer'

const fillers = new Set(
  `a about an and are as at be by can do does for from has have how i if in into is it its me my of on or s should that
  the their there this to was what when where which with you your`.split(/\s+/),
)

/** Splits a text into words. "re-render" is one word. */
const tokenize = text => MiniSearch.getDefault('tokenize')(text.replace(/\bre-/gi, 're'))

const humps = /(?<=[a-z])(?=[A-Z])/g

/** `undoOf` is also found as "undo", and "deletes" as "deleting". */
const termsOf = word => [...new Set([word, ...word.split(humps)])].map(stemmer)

/**
 * Repeats the title and summary to give them weight, as BM25F does. With a field for each, one word that occurs in all
 * fields would beat a section that has every word of the query.
 */
const weighted = ({ title, summary, parent, text }) =>
  `${`${title} `.repeat(9)}${`${summary} `.repeat(5)}${parent} ${text}`

export async function indexOf(sections) {
  const index = new MiniSearch({
    idField: 'url',
    fields: ['words'],
    storeFields: ['title', 'parent', 'summary', 'text', 'boost'],
    extractField: (section, field) => (field === 'words' ? weighted(section) : section[field]),
    tokenize,
    processTerm: termsOf,
    searchOptions: {
      processTerm: stemmer,
      bm25: { k: 3, b: 0.4, d: 0 },
      boostDocument: (_url, _term, { boost }) => boost,
    },
  })
  await index.addAllAsync(sections, { chunkSize: 300 })
  return index
}

/** Returns the best sections. Pages of that name come first. Spelling mistakes count only if nothing else matches. */
export function search(index, query) {
  const wanted = withoutFillers(query) || query
  // Only an unknown word is completed. Otherwise "list" would rank pages by "listener" and "listNodes".
  const prefix = word => word.length > 2 && index.search(word, { processTerm: stem => stem }).length === 0
  const exact = index.search(wanted, { prefix })
  const found = exact.length > 0 ? exact : index.search(wanted, { fuzzy: 0.3 })
  // MiniSearch multiplies a score by the number of matching words, which favors long sections.
  const rank = ({ score, queryTerms }) => score / queryTerms.length
  return found.sort((a, b) => nameMatch(b, query) - nameMatch(a, query) || rank(b) - rank(a)).slice(0, 12)
}

/** Returns 2 for a page with exactly this name, and 1 for a common one that starts so, such as `undoOf` for "undo". */
function nameMatch({ id, title, boost }, query) {
  if (id.includes('#')) return 0
  if (title === query) return 2
  const wordsOf = text => `${withoutFillers(text.replace(humps, ' '))} `
  return Number(boost > 0.9 && wordsOf(title).startsWith(wordsOf(query)))
}

const withoutFillers = text =>
  tokenize(text.toLowerCase())
    .filter(word => word !== '' && !fillers.has(word))
    .join(' ')
