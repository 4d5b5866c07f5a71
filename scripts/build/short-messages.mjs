// Gives error messages a short form for production bundles. docs/errors.md describes it.
//
// A message becomes `$isShort ? $short(code, …values) : message`. Both names come from `#messages`, which `imports` in
// package.json maps to one of three files by condition. The flag is a constant there, so a bundler drops the other
// branch, and dist/ needs no second copy.

import { parseAst } from 'rollup/parseAst'

/** No page downloads this code, or its messages are its results. */
const keepsMessages = /^src\/(lab|guarantees\/planner|rooms(?!\/client\/)|adapters\/engine)\//

/** The codes of a `DecodeError` that only damaged input causes. The other messages have advice, so they stay full. */
const damageCodes = ['checksum', 'malformed', 'non-canonical', 'truncated']

const moduleWith = isShort => `// Chosen by \`imports\` in package.json. docs/errors.md describes short messages.
const $isShort = ${isShort};
const $short = (code, ...values) =>
  \`\${code}\${values.length > 0 ? \` (\${values.join(", ")})\` : ""}. See meldkit/docs/errors.md#\${code}\`;
const $valid = "valid input (see meldkit/docs/errors.md#decodeerror)";
export { $isShort, $short, $valid };
`

/** The files behind `#messages`, by their path in dist/. */
export const messageModules = new Map([
  ['shared/messages-full.js', moduleWith('false')],
  ['shared/messages-short.js', moduleWith('true')],
  // For esbuild, which sets no `production` condition but always defines this variable for browsers.
  ['shared/messages-by-env.js', moduleWith('process.env.NODE_ENV === "production"')],
])

/** Adds the short form to each message of a statement, and records the imports that this needs. */
export function addShortMessages(statement, declared) {
  const { source, text } = statement
  if (keepsMessages.test(source) || !/(invariant|explained|Error|refuse|fail)\d*\(/.test(text)) return
  const textOf = ({ start, end }) => text.slice(start, end)
  const names = new Set()
  let result = ''
  let shortText = ''
  let end = 0
  let shortEnd = 0
  for (const { message, code, values = valuesOf(message) } of sitesIn(parseAst(text)).sort(
    (a, b) => a.message.start - b.message.start,
  )) {
    const short = code === undefined ? '$valid' : `$short(${[code, ...values].map(textOf).join(', ')})`
    names.add('$isShort').add(code === undefined ? '$valid' : '$short')
    result += `${text.slice(end, message.start)}$isShort ? ${short} : `
    shortText += `${text.slice(shortEnd, message.start)} ${short} `
    end = message.start
    shortEnd = Math.max(shortEnd, message.end)
  }
  statement.text = result + text.slice(end)
  const words = new Set(`${shortText}${text.slice(shortEnd)}`.match(/[\w$]+/g))
  const isInFull = name => text.includes(name) && !words.has(name)
  statement.onlyInFull = statement.uses.filter(isInFull).map(name => declared.get(name))
  addImports(statement, names, declared)
}

function addImports(statement, names, declared) {
  for (const name of names) declared.set(name, { external: `import { ${name} } from "#messages";` })
  statement.uses.push(...names)
}

/**
 * Puts the functions and literals that only full messages need behind the flag. esbuild folds the flag after it has
 * dropped unused code, so it would keep them. `roots` are the statements that entry points export.
 */
export function hideHelpers(published, roots, declared) {
  const needed = new Set([...roots, ...[...published].filter(({ text }) => /^var \w+ = \/\* @__PURE__/.test(text))])
  for (const { needs, onlyInFull = [] } of needed)
    for (const each of needs) if (!onlyInFull.includes(each)) needed.add(each)
  for (const statement of published) {
    if (needed.has(statement)) continue
    const value = statement.text.replace(/^var \w+ = (.*);$/s, '$1')
    statement.text = `var ${statement.names[0]} = $isShort ? void 0 : ${value};`
    addImports(statement, ['$isShort'], declared)
  }
}

/**
 * Returns each literal message in a syntax tree, with its `code`, and its `values` if it is `explained`. That of a
 * `DecodeError` has no code.
 */
function sitesIn(node) {
  if (typeof node !== 'object' || node === null) return []
  const inner = Object.values(node).flatMap(sitesIn)
  if (node.callee === undefined) return inner
  const [first, second, third] = node.arguments
  const sites = (message, code) =>
    literalsOf(message).flatMap(message => (code === undefined || isWordy(message) ? [{ message, code }] : []))
  // The compiler numbers a name that occurs twice.
  const name = (node.callee.name ?? node.callee.property?.name)?.replace(/\d+$/, '')
  if (name === 'explained') {
    const values = third === undefined ? valuesOf(second) : node.arguments.slice(2)
    return [{ message: node, code: first, values }]
  }
  if (name === 'invariant') return [...inner, ...sites(third, second)]
  if (name === 'InvariantError') return [...inner, ...sites(second, first)]
  if (name === 'DecodeError' && damageCodes.includes(first.value)) return [...inner, ...sites(third)]
  if (name === 'fail' && damageCodes.includes(first?.value)) return [...inner, ...sites(second)]
  // A reader's `refuse(expected, got, code = 'malformed')`. The plain function of that name throws an `InvariantError`.
  const isReader = node.callee.property?.name === 'refuse' && second !== undefined
  return isReader && (third === undefined || damageCodes.includes(third.value)) ? [...inner, ...sites(first)] : inner
}

/** Returns the strings and templates that an expression, or a function that builds a message, can result in. */
function literalsOf(node) {
  switch (node?.type) {
    case 'ArrowFunctionExpression':
      return literalsOf(node.body)
    case 'BlockStatement':
      return node.body.flatMap(({ type, argument }) => (type === 'ReturnStatement' ? literalsOf(argument) : []))
    case 'ConditionalExpression':
      return [...literalsOf(node.consequent), ...literalsOf(node.alternate)]
    case 'Identifier':
      return node.name === 'replicaIdForm' ? [node] : []
    default:
      return piecesOf(node).every(isText) ? [node] : []
  }
}

const isText = node => node?.type === 'TemplateLiteral' || typeof node?.value === 'string'

/** A long message is split over several lines with `+`. */
const piecesOf = node => (node?.operator === '+' ? [node.left, node.right].flatMap(piecesOf) : [node])

/** A message that only passes on another text, such as the reason of a rule, stays as it is. */
const isWordy = message =>
  piecesOf(message)
    .flatMap(({ quasis, value }) => quasis?.map(({ value }) => value.raw) ?? value)
    .join('').length > 20

/** Returns what a template interpolates, without choices between wordings and without the form of an id. */
const valuesOf = message =>
  piecesOf(message)
    .flatMap(({ expressions = [] }) => expressions)
    .filter(each => literalsOf(each).length < 2 && each.name !== 'replicaIdForm')
