// Fails the build for code that would behave differently in dist/ than in src/. docs/internals/toolchain.md lists the
// rules. lazy-modules.mjs checks those for lazy code.

import { dirname } from 'node:path'
import { command } from '../entries.mjs'
import { brokenRule, nodesIn, reach } from './statements.mjs'

/** Throws if a statement breaks a rule. */
export function checkSourceRules({ statements, declared, exportsOf, namespaces }) {
  const exported = [...exportsOf.values()].flatMap(names => [...names.values()].map(name => declared.get(name)))
  const used = reach([...exported, ...statements.filter(({ source }) => source === command)])
  for (const statement of statements) {
    const { source, names, uses, node, text } = statement
    if (source === undefined || source === command || namespaces.has(names[0])) continue
    const nodes = nodesIn(node)
    const isInCommand = dirname(source) === dirname(command)
    const rules = {
      'may only declare things at its top level': names.length === 0,
      'has an unused constant, whose effects would be dropped': !used.has(statement) && isCall(node),
      'assigns to a top-level variable': nodes.flatMap(assignedBy).some(name => declared.has(name)),
      'uses `import * as` as a value': uses.some(name => namespaces.has(name)),
      'needs a literal, relative path in `import()`': !isInCommand && nodes.some(isOtherImport),
      'uses `import.meta` or `require`':
        uses.includes('__require') || nodes.some(({ meta }) => meta?.name === 'import'),
      'has a static block, which React Native refuses': nodes.some(({ type }) => type === 'StaticBlock'),
    }
    for (const [rule, isBroken] of Object.entries(rules))
      if (isBroken) throw brokenRule(`${source} ${rule}: ${text.split('\n')[0]}`)
  }
}

const isCall = ({ declarations }) => /Call|New/.test(declarations?.[0].init?.type)

/** The compiler turns a path with variables into a call of `__glob`. */
const isOtherImport = ({ type, source, name }) =>
  name === '__glob' || (type === 'ImportExpression' && !source.value?.startsWith('src/'))

function assignedBy({ type, left, argument }) {
  if (type === 'UpdateExpression') return targetsIn(argument)
  return /^(AssignmentExpression|ForIn|ForOf)/.test(type) ? targetsIn(left) : []
}

/** Returns the variables on the left of an assignment. */
function targetsIn(node) {
  if (!node || node.type === 'Identifier') return node?.name ?? []
  return (node.elements ?? node.properties ?? [node.value ?? node.left ?? node.argument]).flatMap(targetsIn)
}
