// Collects the terms of the outbox protocol for docs/internals/outbox.md. One comment in src/ defines each, beside its
// type, in a sentence that has the term between asterisks.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** In the order in which a reader needs them. */
const terms = [
  ...['dot', 'class', 'confirmed state', 'entry', 'page', 'join', 'submit', 'restart', 'portion'],
  ...['authority', 'follower', 'equal', 'edge', 'source', 'upstream', 'sink', 'neighbor', 'link'],
  ...['void', 'placeholder', 'settling', 'veto', 'drop', 'ledger', 'marker'],
  ...['repair', 'reset', 'missing', 'returned', 'lost', 'hold', 'dispute'],
]

/** Returns the sentences of a file's doc comments. */
function sentencesIn(code) {
  const comments = [...code.matchAll(/\/\*\*([\s\S]*?)\*\//g)].map(([, text]) =>
    text.replace(/\s*\n\s*\*?\s*(- )?/g, ' '),
  )
  return comments.flatMap(text => text.trim().split(/(?<=\.) +/))
}

/** Returns a table of the definitions. Throws unless each term has exactly one. */
export function outboxTerms(root) {
  const files = readdirSync(join(root, 'src/protocol'), { recursive: true })
    .filter(name => name.endsWith('.ts'))
    .map(name => `protocol/${name.replaceAll('\\', '/')}`)
  const all = ['clocks/dot.ts', ...files].flatMap(path =>
    sentencesIn(readFileSync(join(root, 'src', path), 'utf8')).map(sentence => ({ path, sentence })),
  )
  const rows = terms.map(term => {
    const pattern = new RegExp(`(?<!\\*)\\*(${term}s?)\\*`, 'i')
    const found = all.filter(({ sentence }) => pattern.test(sentence))
    if (found.length !== 1)
      throw new Error(
        `The term *${term}* needs one definition, and has ${found.length}: ${found.map(each => each.path)}`,
      )
    const [{ path, sentence }] = found
    return [sentence.replace(pattern, '**$1**'), `\`${path.replace('protocol/', '')}\``]
  })
  return [['term', 'defined in'], ...rows]
}
