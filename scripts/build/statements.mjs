// Compiles src/ to a list of top-level statements, which scripts/build/link.mjs distributes over the files of dist/.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { runInThisContext } from 'node:vm'
import { parseAst } from 'rollup/parseAst'
import { build } from 'tsup'
import { root } from '../ensure-install.mjs'
import { command, entries } from '../entries.mjs'

export const pure = '/* @__PURE__ */'

export const brokenRule = what => new Error(`${what}\nSee "Rules for src/" in docs/internals/toolchain.md.`)

/** Returns all code in one scope, in which no name hides another. `lazy` are the known targets of `import()`. */
export async function compile(lazy = []) {
  const found = new Set(lazy)
  const keepLazy = ({ onResolve, resolve }) =>
    onResolve({ filter: /^\./ }, async ({ kind, path, resolveDir }) => {
      if (kind !== 'dynamic-import') return undefined
      const { path: file, errors } = await resolve(path, { kind: 'import-statement', resolveDir })
      const source = relative(root, file).replaceAll('\\', '/')
      found.add(source)
      return { path: source, external: true, errors }
    })
  const sources = new Set([...Object.values(entries), ...lazy, command])
  const outDir = join(root, '.generated', 'compiled')
  mkdirSync(outDir, { recursive: true })
  const all = join(outDir, 'sources.js')
  writeFileSync(all, [...sources].map(source => `export * as '${source}' from '../../${source}'`).join('\n'))
  await build({ entry: { all }, outDir, esbuildPlugins: [{ name: 'keep-lazy', setup: keepLazy }] })
  return found.size > lazy.length ? compile([...found].sort()) : readFileSync(join(outDir, 'all.js'), 'utf8')
}

/**
 * Returns the top-level statements with the statements that each one `needs`, what declares each name, and for each
 * entry point and lazy module the local name of each export.
 */
export function parse(code) {
  const statements = []
  const declared = new Map()
  const namespaces = new Map()
  const exportsOf = new Map()
  let source
  let end = 0
  for (const node of parseAst(code).body) {
    source = /^\/\/ (src\/.*)$/m.exec(code.slice(end, node.start))?.[1] ?? source
    end = node.end
    if (node.type === 'ImportDeclaration') {
      if (node.specifiers.length === 0) throw brokenRule(`${source} imports ${node.source.raw} only for its effects`)
      for (const { type, local, start, end } of node.specifiers) {
        const what = type === 'ImportSpecifier' ? `{ ${code.slice(start, end)} }` : code.slice(start, end)
        declared.set(local.name, { external: `import ${what} from ${node.source.raw};`, from: node.source.value })
      }
    } else if (node.expression?.callee?.name === '__export') {
      const [{ name }, { properties }] = node.expression.arguments
      namespaces.set(
        name,
        properties.map(({ key, value }) => [key.name, value.body.name]),
      )
    } else if (node.type === 'ExportNamedDeclaration') {
      for (const { local, exported } of node.specifiers)
        exportsOf.set(exported.value, new Map(namespaces.get(local.name)))
    } else {
      const names = (node.declarations ?? [node]).flatMap(({ id }) => namesIn(id))
      const statement = { source, node, names, uses: namesIn(node), text: textOf(node, code) }
      for (const name of names) declared.set(name, statement)
      statements.push(statement)
    }
  }
  for (const statement of statements) {
    statement.uses = statement.uses.filter(name => declared.has(name) && !statement.names.includes(name))
    statement.needs = statement.uses.map(name => declared.get(name)).filter(({ external }) => !external)
  }
  return { statements, declared, exportsOf, namespaces }
}

/** Returns the nodes of a syntax tree, without the names of properties and labels. */
export function nodesIn(node, found = []) {
  if (typeof node !== 'object' || node === null) return found
  if (node.type !== undefined) found.push(node)
  for (const key in node) if (node.computed || !labels.includes(key)) nodesIn(node[key], found)
  return found
}

const labels = ['key', 'property', 'label']

export const variablesIn = node => nodesIn(node).filter(({ type }) => type === 'Identifier')

const namesIn = node => [...new Set(variablesIn(node).map(({ name }) => name))]

/**
 * Returns the code of a statement, with a computed constant marked as pure. Otherwise bundlers keep a constant such as
 * `f(a.b)`, and all that it needs, in every application that uses its file.
 */
function textOf(node, code) {
  const { init } = node.declarations?.[0] ?? {}
  if (!isComputed(init)) return code.slice(node.start, node.end)
  const value = code.slice(init.start, init.end)
  const before = code.slice(node.start, init.start).replace(`${pure} `, '')
  return `${before}${pure} (() => (${value}))()${code.slice(init.end, node.end)}`
}

export function isComputed(node) {
  if (typeof node !== 'object' || node === null || /Function|Class/.test(node.type)) return false
  return (
    /Call|New|Member|Binary|Spread|Template/.test(node.type) || node.computed || Object.values(node).some(isComputed)
  )
}

/** Returns the value of each statement that declares an integer without using a variable, such as `64 * 1024`. */
export function integersIn(statements, code) {
  const isArithmetic = ({ type, value }) => /Unary|Binary/.test(type) || typeof value === 'number'
  const integers = new Map()
  for (const statement of statements) {
    const init = statement.node?.declarations?.[0].init
    const value = init && nodesIn(init).every(isArithmetic) && runInThisContext(code.slice(init.start, init.end))
    if (Number.isSafeInteger(value) && !Object.is(value, -0)) integers.set(statement, value)
  }
  return integers
}

/** Returns the statements with all that they need. It does not follow the needs of those in `given`. */
export function reach(statements, given = new Set()) {
  const reached = new Set(statements)
  for (const statement of reached) if (!given.has(statement)) for (const needed of statement.needs) reached.add(needed)
  return reached
}

/**
 * Puts literals first, then functions, then arrow functions. None of them runs code, so each may move up. A minifier
 * joins adjacent variables into one declaration, and similar code compresses better side by side.
 */
export function sortedByKind(statements) {
  const kinds = ['Literal', 'FunctionDeclaration', 'ArrowFunctionExpression']
  function rankOf({ node, uses }) {
    const rank = kinds.indexOf((node?.declarations?.[0].init ?? node)?.type)
    return rank < 0 || uses.includes('$single') ? kinds.length : rank
  }
  return [...statements].sort((a, b) => rankOf(a) - rankOf(b))
}

/** Returns the code of some statements, with the path of each source above its first one. */
export function textOfAll(statements) {
  return statements
    .map(({ source, text }, i, all) => (source === all[i - 1]?.source ? text : `\n// ${source}\n${text}`))
    .join('\n')
}
