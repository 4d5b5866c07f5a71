// Gives each declaration one value, however many copies of its code run.
//
// Lazy modules repeat declarations, and a program may load the package twice. Code compares empty states, classes and
// functions, and keeps WeakMaps. So the first copy that runs registers its value, and later copies take that one. The
// registry is global, under a key that only the same build has.

import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { command } from '../entries.mjs'
import { isComputed, nodesIn, pure, variablesIn } from './statements.mjs'

const { version, dependencies } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'))

/** If the global object is frozen, each installed copy keeps its own registry. */
const registryOf = build => `var $single = ${pure} (() => {
  const key = Symbol.for("meldkit ${version} ${build}");
  const values = globalThis[key] ?? [];
  Reflect.defineProperty(globalThis, key, { value: values });
  return (index, value, make) => values[index] ??= value || make();
})();`

/** Wraps each declaration whose copies a program could distinguish in `$single`. `code` is that of all statements. */
export function addSingleValues({ statements, declared }, code) {
  const text = registryOf(createHash('sha256').update(code).digest('hex').slice(0, 12))
  const registry = { source: 'scripts/build/single-values.mjs', names: ['$single'], uses: [], needs: [], text }
  const values = new Set(statements.flatMap(({ node }) => valuesIn(node)))
  const local = usersOfPeers(statements, declared)
  const singles = statements.filter(each => each.source !== command && !local.has(each) && hasIdentity(each, values))
  singles.forEach((statement, index) => {
    const { id } = statement.node.declarations?.[0] ?? statement.node
    const value = `$single(${index}, ${argumentsOf(statement, code)})`
    statement.text = `var ${code.slice(id.start, id.end)} = ${pure} ${value};`
    statement.uses.push('$single')
    statement.needs.push(registry)
  })
  // Code may use a declared function above its declaration.
  const hoisted = new Set(singles.filter(({ node }) => node.type === 'FunctionDeclaration'))
  statements.sort((a, b) => hoisted.has(b) - hoisted.has(a)).unshift(registry)
  declared.set('$single', registry)
}

/**
 * Returns the value itself if making it has no effects, and else a function that makes it once. V8 parses the code in
 * such a function twice. Functions and classes keep their names.
 */
function argumentsOf({ node, names: [name], text }, code) {
  if (node.type === 'FunctionDeclaration') return text.replace(/^var \S+ = (.*);$/s, '$1')
  const { init } = node.declarations[0]
  const value = code.slice(init.start, init.end)
  if (/Function/.test(init.type)) return `0, () => { const ${name} = ${value}; return ${name}; }`
  if (init.type === 'ClassExpression') return init.id ? value : value.replace('class', () => `class ${name}`)
  return /Object|Array/.test(init.type) && !isComputed(init) ? value : `0, () => (${value})`
}

/** False for primitives, for other names of a value, and for functions that are only called. */
function hasIdentity({ node, names }, values) {
  const { id, init } = node.declarations?.[0] ?? { id: node.id, init: node }
  if (/Function/.test(init.type)) return values.has(names[0])
  const parts = (id.type === 'ArrayPattern' && init.elements) || [init]
  return parts.some(({ type, regex }) => regex || !/Literal|Unary|Binary|Identifier/.test(type))
}

/** Returns the variables that a statement uses in any other manner than by calling them. */
function valuesIn(node) {
  const others = new Set(nodesIn(node).map(each => (each.type === 'CallExpression' ? each.callee : each.id)))
  return variablesIn(node).flatMap(each => (others.has(each) ? [] : each.name))
}

/** Returns the statements that need a peer dependency. Each copy may have another one, such as another React. */
function usersOfPeers(statements, declared) {
  const isPeer = ({ from }) => from !== undefined && !from.startsWith('node:') && !(from in dependencies)
  const users = new Set(statements.filter(({ uses }) => uses.some(name => isPeer(declared.get(name)))))
  for (const user of users) for (const statement of statements) if (statement.needs.includes(user)) users.add(statement)
  return users
}
