// Writes top-level functions as arrow functions, which minify to less: `f=e=>e.x,` in place of `function f(e){return e.x}`.
//
// Unlike a declaration, an arrow function exists only from its line on. So whatever runs code at load time moves below all functions.

import { parseAst } from 'rollup/parseAst'

/** Returns the statements of one module: first those that only define functions, then the others. Each group keeps its order. */
export function asArrows(statements) {
  const [functions, others] = [[], []]
  for (const statement of statements) {
    const [node] = parseAst(statement.text).body
    if (node.type === 'FunctionDeclaration') functions.push({ ...statement, text: arrowOf(node, statement.text) })
    else if (node.declarations?.every(({ init }) => /Function/.test(init?.type))) functions.push(statement)
    else others.push(statement)
  }
  return [...functions, ...others]
}

function arrowOf(node, text) {
  if (node.generator || needsOwnScope(node)) return text
  const parameters = text.slice(node.id.end, node.body.start)
  return `var ${node.id.name} = ${node.async ? 'async ' : ''}${parameters}=> ${text.slice(node.body.start)};`
}

/** Does a syntax tree mention `this`, `arguments` or `new.target`? */
function needsOwnScope(node) {
  if (typeof node !== 'object' || node === null) return false
  if (node.type === 'ThisExpression' || node.type === 'MetaProperty' || node.name === 'arguments') return true
  return Object.values(node).some(needsOwnScope)
}
