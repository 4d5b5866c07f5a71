// Lists the one-line mistakes that `npm run mutate` and `npm run sweep` can make in a source file.

import { readFileSync } from 'node:fs'
import ts from 'typescript'

const pairs = [
  ['===', '!=='],
  ['<', '<='],
  ['>', '>='],
  ['&&', '||'],
  ['+', '-'],
  ['true', 'false'],
]
const opposites = new Map(pairs.flatMap(pair => [pair, pair.toReversed()]))

/** Returns the wrong versions of an expression: an operator or a boolean is swapped, or a branch or effect is lost. */
function mutationsOf(node) {
  const { parent, left, right, operatorToken } = node
  const found = []
  if (ts.isIfStatement(parent) ? parent.expression === node : parent.whenTrue && parent.condition === node)
    found.push('false')
  if (ts.isExpressionStatement(parent)) found.push('undefined')
  if (opposites.has(operatorToken?.getText()))
    found.push(`(${left.getText()}) ${opposites.get(operatorToken.getText())} (${right.getText()})`)
  if (node.operator === ts.SyntaxKind.ExclamationToken) found.push(node.operand.getText())
  if ([ts.SyntaxKind.TrueKeyword, ts.SyntaxKind.FalseKeyword].includes(node.kind))
    found.push(opposites.get(node.getText()))
  return found
}

/** Returns the mutants inside the functions of a file. Top-level code runs only once for all test files. */
export function mutantsIn(path) {
  const file = ts.createSourceFile(path, readFileSync(path, 'utf8'), ts.ScriptTarget.Latest, true)
  const found = []
  const visit = (node, isInFunction) => {
    if (ts.isTypeNode(node) || node.expression?.kind === ts.SyntaxKind.SuperKeyword) return
    for (const mutated of isInFunction ? mutationsOf(node) : []) {
      const start = node.getStart()
      const line = file.getLineAndCharacterOfPosition(start).line + 1
      found.push({ path, line, start, end: node.end, original: node.getText(), mutated })
    }
    ts.forEachChild(node, child => visit(child, isInFunction || ts.isFunctionLike(node)))
  }
  visit(file, false)
  return found
}

const shorten = code => code.replace(/\s+/g, ' ').slice(0, 100)

export const describeChange = ({ original, mutated }) => `${shorten(original)}  →  ${shorten(mutated)}`
