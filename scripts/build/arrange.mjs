// Orders and writes the statements of one file so that a bundle compresses well.
//
// gzip looks back 32 KB, so code with the same words belongs side by side. And `f=e=>e.x,` is shorter than
// `function f(e){return e.x}`.

import { parseAst } from 'rollup/parseAst'
import { reach } from './statements.mjs'

const inFolder = (folder, ...lines) => lines.flatMap(line => line.split(' ')).map(start => folder + start)

/**
 * The starts of paths below src/, each next to those with similar code. The longest match counts, and `*` is the rest
 * of a folder.
 */
const order = [
  ...inFolder('types/sequences/', 'span-tree run-index'),
  ...['core/collections/', 'clocks/'],
  ...inFolder('codec/', '* size-writer hash-writer byte-writer value'),
  ...['types/', 'replica/', 'views/'],
  ...inFolder(
    'types/sequences/',
    'columns deletion-columns write read revival-codec * compact history drop state join pending since',
    'revi tombstones undo cut run span editor integrate text/ delete-log',
  ),
  ...['node/sync/', 'node/wire/'],
  ...inFolder('node/outbox/', 'message-codec entry roles queries state context shown records *'),
  ...inFolder('node/outbox/', 'submit receive part transfer'),
  ...['node/replicated/', 'node/', 'schema/', 'guarantees/'],
  ...['open/status-report', 'store/receipts'],
  ...inFolder('open/', 'verbs exported make- *'),
  ...['store/', 'store/connections/', 'open/supervisor', 'store/connections/link'],
].map(start => start.replace('*', ''))

const rankOf = ({ source }) =>
  order.indexOf(
    order
      .filter(path => source.startsWith(`src/${path}`))
      .sort()
      .at(-1),
  )
const bySource = (a, b) => rankOf(a) - rankOf(b) || Number(a.source > b.source) - Number(a.source < b.source)

/** Takes statements in the compiler's order. In the result, each follows all that it may need while the file loads. */
export function arrange(statements) {
  const nodes = new Map(statements.map(statement => [statement, parseAst(statement.text).body[0]]))
  const earlier = new Set(statements.filter(statement => isFunction(nodes.get(statement))))
  const needs = new Map()
  for (const statement of statements) {
    needs.set(
      statement,
      neededToLoad(statement, nodes.get(statement)).filter(each => earlier.has(each)),
    )
    earlier.add(statement)
  }
  const waiting = statements.toSorted(bySource)
  const placed = new Set()
  while (waiting.length > 0) {
    const at = waiting.findIndex(statement => needs.get(statement).every(each => placed.has(each)))
    placed.add(waiting.splice(at, 1)[0])
  }
  return [...placed].map(statement => ({ ...statement, text: withArrows(nodes.get(statement), statement.text) }))
}

/**
 * A statement that calls something or reads a property may run any code that it reaches. The rest only read variables.
 */
function neededToLoad(statement, node) {
  const running = nodesIn(node, /Function/)
  if (running.some(({ type }) => /Call|New|Member|Spread|Tagged/.test(type))) return [...reach([statement])]
  return statement.needs.filter(({ names }) => running.some(({ name }) => names.includes(name)))
}

/** Rewrites the function declarations of a statement, also the inner ones. */
function withArrows(statement, text) {
  const nodes = nodesIn(statement)
  const constructors = nodes.map(node => (node.type === 'NewExpression' ? node.callee : node.superClass)?.name)
  const inner = nodes.flatMap(({ type, body }) => (/Function/.test(type) ? unhoistedIn(body) : []))
  const arrows = [statement, ...inner].filter(node => canBeArrow(node) && !constructors.includes(node.id.name))
  const edits = arrows.flatMap(({ start, id, async, body, end }) => [
    [start, id.end, `var ${id.name} = ${async ? 'async ' : ''}`],
    [body.start, body.start, '=> '],
    [end, end, ';'],
  ])
  return edits
    .sort(([a], [b]) => b - a)
    .reduce((result, [from, to, code]) => result.slice(0, from) + code + result.slice(to), text)
}

/** Returns the statements of a function's body that come before the first use of a function that it declares. */
function unhoistedIn({ type, body }) {
  if (type !== 'BlockStatement') return []
  const names = body.filter(isFunction).map(({ id }) => id.name)
  if (names.length === 0) return []
  const firstUse = body.findIndex(node => !isFunction(node) && nodesIn(node).some(({ name }) => names.includes(name)))
  return body.slice(0, firstUse)
}

const isFunction = ({ type }) => type === 'FunctionDeclaration'
const needsOwnScope = ({ type, name }) => type === 'ThisExpression' || type === 'MetaProperty' || name === 'arguments'
const canBeArrow = node => isFunction(node) && !node.generator && !nodesIn(node).some(needsOwnScope)

/** Returns the nodes of a syntax tree, without those inside the `skipped` types. */
function nodesIn(node, skipped, found = []) {
  if (typeof node !== 'object' || node === null || skipped?.test(node.type)) return found
  found.push(node)
  for (const key in node) nodesIn(node[key], skipped, found)
  return found
}
