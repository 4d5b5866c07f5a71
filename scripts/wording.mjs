// Finds unusual wording in the texts that users read: pages, hover texts and messages. CONTRIBUTING.md has the rules.

import ts from 'typescript'

/** Each phrase to avoid, with what to write instead. */
const phrases = [
  ['g(?:ives?|ave|iven|iving) back', 'return'],
  ['comes? to|ends? as', 'resolve to, reject with'],
  ['what ends th(?:at|is)', 'an unsubscribe function'],
  ['datum|data are', 'field, data is'],
  ['somebody|whoever|others|a side', 'replica, client, server, peer, user'],
  ['hear[sd]?|hearing|(?:takes?|took|taken|taking) in', 'receive, apply'],
  ['says?|said|saying|tells?|told|telling', 'send, report, show, call'],
  ['(?<!-)ways?', 'connection, method, option'],
  ['(?<!in |in-)places?', 'position, offset'],
  ['(?:comes?|came|coming) back|ask(?:s|ed|ing)? again|anew', 'reconnect, retry, restart'],
  ['greet(?:s|ed)?', 'handshake'],
  ['the whole of it|what is new|gone', 'snapshot, delta, tombstone, removed'],
  ['loose', 'pending'],
  ['bur(?:y|ies|ied)|(?:brings?|brought|bringing) back', 'mark as deleted, restore'],
  ['life|lives', 'instance, run'],
  ['judg(?:es?|ed|ing)', 'filter, check, authorize'],
  ['too old|young(?:er|est)?', 'stale, fresh'],
  [
    'that which|of whom|as it comes|ha(?:s|ve) come to|for ever|under way|(?:is|are) another than',
    'a plainer sentence',
  ],
].map(([pattern, instead]) => [new RegExp(`\\b(?:${pattern.replaceAll(' ', '\\s+')})\\b`, 'gi'), instead])

/** Replaces all but line breaks with a character that ends a phrase, so that offsets stay. */
const blank = text => text.replace(/[^\n]/g, '·')

/** Blanks names and addresses, and the code of fences except its comments. */
const proseOf = markdown =>
  markdown
    .replace(/```(?:[jt]sx?|sh|json|vue|svelte|html)\n.*?```/gs, fence =>
      fence.replace(/^(.*?)((?:\/\/(?! =>)|\/\*\*| # ).*)?$/gm, (_, code, comment = '') => blank(code) + comment),
    )
    .replace(/`[^`\n]+`|\]\([^)]*\)|<!--.*?-->|\{@link [^}]*\}|\bdocs\/\S+/g, blank)

/** Returns the phrases to avoid in a Markdown text, each with its offset. */
export function findInProse(markdown) {
  const prose = proseOf(markdown)
  return phrases.flatMap(([pattern, instead]) =>
    [...prose.matchAll(pattern)].map(({ 0: phrase, index }) => ({ index, problem: `"${phrase}": write ${instead}` })),
  )
}

/** Seven or forty hexadecimal digits, with a letter and a number. */
const commit = /(?<![\w#.-])(?=\d*[a-f])(?=[a-f]*\d)(?:[\da-f]{7}|[\da-f]{40})\b/g
const earlierRelease = /\b(?:(?:earlier|older|previous|first)\s+releases?|(?:meldkit|release)\s+0\.\d+)\b/gi

const findAll = (text, pattern) =>
  [...text.matchAll(pattern)].map(({ 0: phrase, index }) => ({
    index,
    problem: `"${phrase}": move this to docs/upgrading.md`,
  }))

/** Returns the commits and earlier releases that a page names. Only a few pages may name them. */
export function findReleases(page, markdown) {
  if (/^(docs\/upgrading\.md|docs\/internals\/|CHANGELOG\.md)/.test(page)) return []
  const text = markdown.replace(/```.*?```|\]\([^)]*\)/gs, blank)
  return [...findAll(text, commit), ...findAll(text, earlierRelease)]
}

/** Returns the problems of a doc comment. It must also start with a verb or a noun. */
export function findInHover(comment) {
  const text = comment.replace(/^\s*\/\*\*|^[ \t]*\*\/?/gm, marks => marks.replace(/\S/g, ' '))
  const opening = /^\s*(What|Who|Whether)\b/.exec(text)?.[1]
  return [
    ...(opening ? [{ index: 0, problem: `"${opening} …": start with a verb or a noun` }] : []),
    ...findInProse(text),
    ...findAll(proseOf(text), commit),
  ]
}

/** A literal without a space is a name, not a message. So is the name of a cache law, which programs may match. */
const isMessage = text => text.includes(' ') && !text.startsWith('cache: ')

/** Returns the problems in the string literals of a source. */
export function findInMessages(code) {
  const found = []
  const visit = node => {
    if ((ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node)) && isMessage(node.text))
      found.push(...findInProse(node.text).map(({ problem }) => ({ index: node.getStart(), problem })))
    ts.forEachChild(node, visit)
  }
  visit(ts.createSourceFile('source.ts', code, ts.ScriptTarget.Latest, true))
  return found
}
