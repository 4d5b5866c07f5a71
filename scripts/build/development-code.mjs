// Lets bundlers drop the warnings for developers from lazy modules.
//
// Such a module is one function, and esbuild keeps the unused declarations of a function. It does drop a branch whose
// condition is constant. So the declarations that only such branches use move into one.

import { nodesIn, sortedByKind, textOfAll, variablesIn } from './statements.mjs'

/** Returns the code of a module's statements. `roots` are those that other modules use. */
export function bodyOf(statements, roots) {
  const own = new Set(statements)
  const always = new Set(roots)
  for (const each of always) if (own.has(each)) for (const needed of neededAlways(each)) always.add(needed)
  const isGuarded = statement => !always.has(statement)
  const body = textOfAll(sortedByKind(statements.filter(each => !isGuarded(each))))
  const guarded = sortedByKind(statements.filter(isGuarded)).map(each => ({ ...each, text: asVariable(each) }))
  if (guarded.length === 0) return body
  return `${body}\ntry { if (process.env.NODE_ENV !== "production") {${textOfAll(guarded)}\n} } catch {}`
}

/** Returns what a statement needs outside its branches for development. */
function neededAlways({ node, needs }) {
  const branches = nodesIn(node).filter(({ type, test }) => type === 'IfStatement' && impliesDevelopment(test))
  if (branches.length === 0) return needs
  const inside = new Set(branches.flatMap(({ test, consequent }) => variablesIn([test, consequent])))
  const namesOf = variables => new Set(variables.map(({ name }) => name))
  const [guarded, plain] = [namesOf([...inside]), namesOf(variablesIn(node).filter(each => !inside.has(each)))]
  return needs.filter(({ names }) => names.some(name => plain.has(name) || !guarded.has(name)))
}

const impliesDevelopment = ({ operator, left, right }) =>
  operator === '&&'
    ? impliesDevelopment(left)
    : operator === '!==' && left.property?.name === 'NODE_ENV' && right.value === 'production'

/** A function that a block declares would be visible only in that block. */
const asVariable = ({ names: [name], text }) => (text.startsWith('var ') ? text : `var ${name} = ${text};`)
