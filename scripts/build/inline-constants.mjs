// Replaces each use of a top-level number or short string by its value, as TypeScript does for a `const enum`:
// `32 /* nodeMax */`. A call of a function that only returns a top-level constant becomes that constant:
// `nothing /* emptyContext() */`.
//
// esbuild does not do that across files, and no bundler can for lazy modules, which get their constants as arguments.

import { parseAst } from 'rollup/parseAst'
import { assignedIn } from './statements.mjs'

const stringLengthMax = 20
const pureMark = /\/\* @__PURE__ \*\/ $/

const operators = {
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '/': (a, b) => a / b,
  '**': (a, b) => a ** b,
  '<<': (a, b) => a << b,
  '|': (a, b) => a | b,
}

/** `code` is one scope, in which no name hides another. */
export function inlineConstants(code) {
  const program = parseAst(code)
  const assigned = assignedIn(program)
  const values = new Map()
  for (const { id, init } of program.body.flatMap(({ declarations = [] }) => declarations)) {
    const value = assigned.has(id.name) ? undefined : evaluate(init, values)
    if (Number.isFinite(value) || value?.length <= stringLengthMax) values.set(id.name, value)
  }
  // Exports need the names.
  const inner = program.body.filter(
    node => node.type !== 'ExportNamedDeclaration' && node.expression?.callee?.name !== '__export',
  )
  const getters = gettersIn(program, assigned)
  let result = ''
  let end = 0
  for (const { node, parent } of usesIn(inner, values, getters).sort((a, b) => a.node.start - b.node.start)) {
    // Rollup warns of a mark that no call follows.
    result += code.slice(end, node.start).replace(pureMark, '')
    const { callee } = node
    result += callee ? `${getters.get(callee.name)} /* ${callee.name}() */` : literalOf(node, parent, values)
    end = node.end
  }
  return result + code.slice(end)
}

function literalOf({ name }, parent, values) {
  const value = values.get(name)
  const literal = `${JSON.stringify(value)} /* ${name} */`
  return `${parent.shorthand ? `${name}: ` : ''}${value < 0 ? `(${literal})` : literal}`
}

/**
 * Returns the name of the constant by the name of each function that only returns it, also through another such
 * function.
 */
function gettersIn({ body }, assigned) {
  const constants = new Set(body.flatMap(({ declarations = [] }) => declarations.map(({ id }) => id.name)))
  const returned = new Map()
  for (const { type, id, params, async, generator, body: block } of body) {
    const first = type === 'FunctionDeclaration' && params.length === 0 && !async && !generator && block.body[0]
    if (first?.type === 'ReturnStatement') returned.set(id.name, first.argument)
  }
  const constantOf = node => {
    if (isPlainCall(node)) return constantOf(returned.get(node.callee.name))
    return node?.type === 'Identifier' && constants.has(node.name) && !assigned.has(node.name) ? node.name : undefined
  }
  return new Map([...returned].map(([name, node]) => [name, constantOf(node)]).filter(([, constant]) => constant))
}

const isPlainCall = node => node?.type === 'CallExpression' && node.arguments.length === 0

/** Returns the value of an expression that consists of literals and known constants, or undefined. */
function evaluate(node, values) {
  switch (node?.type) {
    case 'Literal':
      return ['number', 'string'].includes(typeof node.value) ? node.value : undefined
    case 'Identifier':
      return values.get(node.name)
    case 'UnaryExpression':
      return node.operator === '-' ? -evaluate(node.argument, values) || undefined : undefined
    case 'BinaryExpression': {
      const operands = [node.left, node.right].map(operand => evaluate(operand, values))
      return operands.every(Number.isFinite) ? operators[node.operator]?.(...operands) : undefined
    }
    default:
      return undefined
  }
}

/** Returns the identifiers in a syntax tree that read a constant, and the calls of `getters`. */
function usesIn(node, values, getters, parent) {
  if (typeof node !== 'object' || node === null) return []
  if (node.type === 'Identifier') return values.has(node.name) ? [{ node, parent }] : []
  if (isPlainCall(node) && getters.has(node.callee.name)) return [{ node }]
  const isRead = key => key !== 'id' && (node.computed || !['key', 'property', 'label'].includes(key))
  return Object.keys(node).flatMap(key => (isRead(key) ? usesIn(node[key], values, getters, node) : []))
}
