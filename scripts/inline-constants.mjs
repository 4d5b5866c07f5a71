// Replaces each use of a top-level number or short string by its value, as TypeScript does for a `const enum`: `32 /* nodeMax */`.
//
// esbuild does not do that across files, and no bundler can for lazy modules, which get their constants as arguments.

import { parseAst } from 'rollup/parseAst'
import { assignedIn } from './statements.mjs'

const stringLengthMax = 20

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
  let result = ''
  let end = 0
  for (const { node, parent } of usesIn(inner, values).sort((a, b) => a.node.start - b.node.start)) {
    const value = values.get(node.name)
    const literal = `${JSON.stringify(value)} /* ${node.name} */`
    const key = parent.shorthand ? `${node.name}: ` : ''
    result += `${code.slice(end, node.start)}${key}${value < 0 ? `(${literal})` : literal}`
    end = node.end
  }
  return result + code.slice(end)
}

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

/** Returns the identifiers in a syntax tree that read a constant. */
function usesIn(node, values, parent) {
  if (typeof node !== 'object' || node === null) return []
  if (node.type === 'Identifier') return values.has(node.name) ? [{ node, parent }] : []
  const isRead = key => key !== 'id' && (node.computed || !['key', 'property', 'label'].includes(key))
  return Object.keys(node).flatMap(key => (isRead(key) ? usesIn(node[key], values, node) : []))
}
