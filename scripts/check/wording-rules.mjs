// Finds unusual wording in pages, comments, messages, test titles and names. CONTRIBUTING.md has the rules.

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
  ['loose|owe[sd]?', 'pending'],
  ['bur(?:y|ies|ied)|(?:brings?|brought|bringing) back', 'mark as deleted, restore'],
  ['life|lives', 'instance, run'],
  ['judg(?:es?|ed|ing)', 'filter, check, authorize'],
  ['too old|young(?:er|est)?', 'stale, fresh'],
  [
    'that which|whom|in vain|as it comes|ha(?:s|ve) come to|for ever|under way|(?:is|are) another than',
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

/** Returns the problems of a comment or a test title. No sentence may open like a question. */
function findInSentences(text) {
  const openings = proseOf(text).matchAll(/(?<=^\s*)(?:what|who|whether)\b|(?<=^\s*|\.\s+)(?:What|Who|Whether)\b/g)
  return [
    ...[...openings].map(({ 0: word, index }) => ({ index, problem: `"${word} …": start with a verb or a noun` })),
    ...findInProse(text),
  ]
}

const spaces = text => text.replace(/\S/g, ' ')
const movedBy = (offset, found) => found.map(each => ({ ...each, index: offset + each.index }))

/** Blanks the marks of a comment, and the lines that tools read. */
const textOf = comment =>
  comment.startsWith('/*')
    ? comment.replace(/^\/\*+|^[ \t]*\*\/?/gm, spaces)
    : comment.replace(/\/\/ (?:=>|#region).*/g, blank).replace(/^[ \t]*(?:\/\/|#)/gm, spaces)

/** Returns the commits that the hover texts of a declaration file name. */
export const findInHovers = declarations =>
  [...declarations.matchAll(/\/\*\*.*?\*\//gs)].flatMap(({ 0: comment, index }) =>
    movedBy(index, findAll(proseOf(textOf(comment)), commit)),
  )

/** Returns the problems in the comments of a shell script. */
export const findInShell = script =>
  [...script.matchAll(/(?:^[ \t]*#.*\n)+/gm)].flatMap(({ 0: comment, index }) =>
    movedBy(index, findInSentences(textOf(comment))),
  )

const isText = node => ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node)

/** A literal without a space is a name, not a message. So is the name of a cache law, which programs may match. */
const isMessage = text => text.includes(' ') && !text.startsWith('cache: ')

function isTitle(node) {
  const whole = ts.isStringLiteralLike(node) ? node : ts.findAncestor(node, ts.isTemplateExpression)
  const call = whole?.parent
  return call?.arguments?.[0] === whole && /^(?:test|it|describe)\b/.test(call?.getText())
}

/** Properties are not checked, since many are part of public types or stored formats. */
const isDeclared = node =>
  ts.isIdentifier(node) &&
  node.parent.name === node &&
  !ts.isParameterPropertyDeclaration(node.parent, node.parent.parent) &&
  [
    ts.isVariableDeclaration,
    ts.isParameter,
    ts.isFunctionDeclaration,
    ts.isClassDeclaration,
    ts.isInterfaceDeclaration,
    ts.isTypeAliasDeclaration,
  ].some(is => is(node.parent))

/** Splits a source into comments, test titles, other literals and declared names. Adjacent line comments are one. */
function partsOf(path, code) {
  const parts = []
  let withoutLiterals = ''
  const visit = node => {
    const add = kind => parts.push({ kind, index: node.getStart(), text: node.text })
    if (isText(node) || ts.isRegularExpressionLiteral(node) || ts.isJsxText(node))
      withoutLiterals += code.slice(withoutLiterals.length, node.getStart()) + blank(node.getText())
    if (isText(node)) add(isTitle(node) ? 'title' : 'literal')
    else if (isDeclared(node)) add('name')
    ts.forEachChild(node, visit)
  }
  const options = { languageVersion: ts.ScriptTarget.Latest, jsDocParsingMode: ts.JSDocParsingMode.ParseNone }
  visit(ts.createSourceFile(path, code, options, true))
  withoutLiterals += code.slice(withoutLiterals.length)
  const comments = /\/\*[\s\S]*?\*\/|\/\/(?<=^[ \t]*\/\/).*(?:\n[ \t]*\/\/.*)*|\/\/.*/gm
  for (const { 0: text, index } of withoutLiterals.matchAll(comments)) parts.push({ kind: 'comment', index, text })
  return parts
}

/** Words that no name of a variable, function or type may contain. */
const unclearWord = /^(?:datum|tell|told|hear|say|said|owe|anew|kid|life|lives|judge|greet|bury|aside|retake)[sd]?$/i

/** Public names stay, since programs use them. */
const publicNames = ['DatumAnswers', 'DatumStatus', 'LifeLockOptions', 'Said', 'TopologyLink', 'useDatum']

const wordsOf = name => (publicNames.includes(name) ? [] : name.split(/(?=[A-Z])|[_\d]/))

/** Matches the files that define or call parts, or handle their names. */
const aboutParts = /\/part\.ts|import .*Part\b|(?:context|data)\.parts|membership\/pins\.ts|wire\/wire\.ts/

/** The words with one meaning inside the protocol. Only a file whose path or code has that subject may declare them. */
const protocolWords = [
  [/^parts?$/i, 'a module of a node', aboutParts],
  [/^markers?$/i, 'the void that records a rewrite', /^src\/protocol\/outbox\//],
  [/^relay(?:s|ed)?$/i, 'a relay engine', /\bRelayEngine\b|relay engine/],
  [/^link(?:s|ed)?$/i, "the exchange of one class's entries with a peer", /^src\/protocol\/(?:outbox|state|kernel)\//],
  [/^blanks?$/i, 'the method of a data type that returns a placeholder'],
]

function findProtocolWords(name, path, code) {
  if (!/^src\/(?:protocol|guarantees)\//.test(path)) return []
  return protocolWords
    .filter(([word, , subject]) => wordsOf(name).some(each => word.test(each)) && !subject?.test(`${path}\n${code}`))
    .map(([, meaning]) => ({ index: 0, problem: `"${name}": in the protocol, this word means only ${meaning}` }))
}

function findInName(name) {
  const isUnclear = wordsOf(name).some(word => unclearWord.test(word))
  return isUnclear ? [{ index: 0, problem: `"${name}": name the role, in the usual words of the field` }] : []
}

/** Returns the problems of a source file. Only literals of `src/` count as messages; elsewhere they are often data. */
export function findInCode(path, code) {
  const finders = {
    comment: text => findInSentences(textOf(text)),
    title: findInSentences,
    name: text => [...findInName(text), ...findProtocolWords(text, path, code)],
    literal: text => (path.startsWith('src/') && isMessage(text) ? findInProse(text) : []),
  }
  return partsOf(path, code).flatMap(({ kind, index, text }) => movedBy(index, finders[kind](text)))
}

/** The formatter wraps neither comments nor strings. */
export const findLongLines = code =>
  [...code.matchAll(/^.{121,}/gmu)].map(({ index }) => ({ index, problem: 'over 120 characters: wrap the line' }))
