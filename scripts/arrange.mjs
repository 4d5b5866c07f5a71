// Orders and writes the statements of one file so that a bundle compresses well.
//
// gzip looks back 32 KB, so code with the same words belongs side by side. And `f=e=>e.x,` is shorter than `function f(e){return e.x}`.

import { parseAst } from 'rollup/parseAst'
import { reach } from './statements.mjs'

/** Paths below src/, each next to those with similar code. The longest match counts. */
const order = [
  ...['core/collections/', 'core/clock/', 'core/codec/', 'types/', 'replica/'],
  ...['node/sync/', 'node/wire/', 'node/outbox/', 'node/replicated/', 'node/', 'guarantees/'],
  ...['store/report', 'store/receipts', 'store/verbs', 'store/exported', 'store/make-', 'store/', 'store/connections/'],
]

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
  const earlier = new Set(statements.filter(statement => nodes.get(statement).type === 'FunctionDeclaration'))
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
  return [...placed].map(statement => ({ ...statement, text: asArrow(nodes.get(statement), statement.text) }))
}

/** A statement that calls something, or reads a property, may run any code that it reaches. Others only read variables. */
function neededToLoad(statement, node) {
  const running = nodesIn(node, /Function/)
  if (running.some(({ type }) => /Call|New|Member|Spread|Tagged/.test(type))) return [...reach([statement])]
  return statement.needs.filter(({ names }) => running.some(({ name }) => names.includes(name)))
}

function asArrow(node, text) {
  const needsOwnScope = ({ type, name }) => type === 'ThisExpression' || type === 'MetaProperty' || name === 'arguments'
  if (node.type !== 'FunctionDeclaration' || node.generator || nodesIn(node).some(needsOwnScope)) return text
  const parameters = text.slice(node.id.end, node.body.start)
  return `var ${node.id.name} = ${node.async ? 'async ' : ''}${parameters}=> ${text.slice(node.body.start)};`
}

/** Returns the nodes of a syntax tree, without those inside the `skipped` types. */
function nodesIn(node, skipped, found = []) {
  if (typeof node !== 'object' || node === null || skipped?.test(node.type)) return found
  found.push(node)
  for (const key in node) nodesIn(node[key], skipped, found)
  return found
}
