// Makes the ES modules of dist/, once for bundlers and once for Node.
//
// Statements that the same entry points need share a file, with the imports and exports that it needs.
// scripts/build/common-js.cjs relies on the form of these lines.

import { posix } from 'node:path'
import { parseAst } from 'rollup/parseAst'
import { command, distName, entries, nodeName } from '../entries.mjs'
import { includeInnerImports, lazyModules, linkImports, relatedModules, withLazyPaths } from './lazy-modules.mjs'
import { addShortMessages, hideHelpers, messageModules } from './short-messages.mjs'
import { addSingleValues } from './single-values.mjs'
import { checkSourceRules } from './source-rules.mjs'
import { compile, integersIn, nodesIn, parse, reach, sortedByKind, textOfAll } from './statements.mjs'

/** Returns the text of each module by its path in dist/. */
export async function link() {
  const code = await compile()
  return new Map([...forBundlers(programOf(code)), ...forNode(programOf(code))])
}

/** Parses the code, and adds the statements that each entry point and the command need directly: their `roots`. */
function programOf(code) {
  const program = parse(code)
  checkSourceRules(program)
  const { statements, declared, exportsOf } = program
  for (const [name, local] of Object.values(entries).flatMap(source => [...exportsOf.get(source)]))
    keepName(declared.get(local), local, name)
  addSingleValues(program, code)
  const exportedBy = source => [...exportsOf.get(source).values()].map(name => declared.get(name))
  const roots = new Map(Object.entries(entries).map(([name, source]) => [name, exportedBy(source)]))
  roots.set(
    command,
    statements.filter(({ source }) => source === command),
  )
  const open = declared.get(exportsOf.get(entries['meldkit/store']).get('open'))
  return { ...program, code, roots, open, published: reach([...roots.values()].flat()) }
}

/**
 * All that a store needs of these folders shares one file. `core/base` stays apart, since small entry points need only
 * that.
 */
const primitives = /^src\/(core\/collections|clocks|codec|types|replica|views)\//

/** These entry points work only on a store, so the page has the kernel anyway. */
const besideStore = /^meldkit\/(document|import|inspect)\b/

/**
 * Many small files, which a bundler can move out of the first load one by one.
 *
 * Bundlers keep the order of files, and related code compresses better side by side. So the `kernel`, which `open`
 * needs, is split less.
 */
function forBundlers(program) {
  const { statements, declared, code, roots, open, published } = program
  const integers = integersIn(published, code)
  const withoutIntegers = some => [...some].filter(statement => !integers.has(statement))
  const later = lazyModules(program, new Set(withoutIntegers(reach([open]))), relatedModules)
  for (const statement of published) {
    linkImports(statement, later, declared)
    addShortMessages(statement, declared)
  }
  hideHelpers(published, [...roots.values()].flat(), declared)

  const kernel = reach([open])
  const needsMost = all => [...kernel].filter(statement => all.has(statement)).length > kernel.size / 2
  const reached = [...roots].map(([name, some]) => {
    const all = reach(some)
    return needsMost(all) || besideStore.test(name) ? new Set([...all, ...kernel]) : all
  })
  const chunks = groupsOf(withoutIntegers(statements), statement =>
    kernel.has(statement) && primitives.test(statement.source)
      ? 'primitives'
      : reached.flatMap((all, i) => (all.has(statement) ? i : [])).join(),
  )
  const files = entryFiles(program, distName)
  // esbuild inlines the constants of a file only if that has no imports, and no other code or long fraction.
  for (const [statement, value] of integers) statement.text = `const ${statement.names[0]} = ${value};`
  addFile(files, 'shared/integers', { statements: statements.filter(statement => integers.has(statement)) })
  for (const chunk of chunks.values()) {
    const { source } = chunk.at(-1)
    if (source !== command) addFile(files, `shared/${shortName(source)}`, { statements: sortedByKind(chunk) })
  }
  return [...modulesOf(files, later, '', declared), ...messageModules]
}

/** Small entry points that are used without `meldkit`, and must not wait for all of it. */
const standalone = ['meldkit/clocks', 'meldkit/collections', 'meldkit/quorum']

/** A few large files, since Node takes a millisecond or two for each. Messages have no short form. */
function forNode(program) {
  const { statements, declared, roots, published } = program
  const neededBy = names => reach(names.flatMap(name => roots.get(name)))
  includeInnerImports(program)
  const later = lazyModules(program, neededBy(['meldkit', 'meldkit/store']))
  for (const statement of published) linkImports(statement, later, declared)

  const base = reach([
    ...neededBy(standalone),
    ...[...published].filter(({ source }) => /^src\/core\/base\//.test(source)),
  ])
  const main = neededBy(['meldkit', 'meldkit/store'])
  // The few helpers that a server shares with the inspector are not worth a file.
  const ofServer = neededBy(['meldkit/rooms'])
  for (const statement of neededBy(['meldkit/inspect'])) if (ofServer.has(statement)) main.add(statement)
  const reached = [...roots].map(([name, some]) => [name, reach(some)])
  const chunks = groupsOf(statements, statement => {
    if (base.has(statement)) return 'base'
    return main.has(statement) ? 'main' : reached.flatMap(([name, all]) => (all.has(statement) ? name : [])).join()
  })
  const files = entryFiles(program, nodeName)
  for (const [key, chunk] of chunks) {
    const name = key.includes(',') ? shortName(chunk.at(-1).source) : key
    if (key in entries) files.get(`${nodeName(key)}.js`).statements = chunk
    else addFile(files, key === command ? 'cli' : `node/shared/${name}`, { statements: chunk })
  }
  return modulesOf(files, later, 'node/', declared)
}

/**
 * Groups the statements by their key, without those whose key is empty. Groups by the roots that need them form no
 * cycles.
 */
function groupsOf(statements, keyOf) {
  const groups = new Map()
  for (const statement of statements) {
    const key = keyOf(statement)
    if (!groups.has(key)) groups.set(key, [])
    groups.get(key).push(statement)
  }
  groups.delete('')
  return groups
}

function entryFiles({ exportsOf }, nameOf) {
  const files = new Map()
  for (const [name, source] of Object.entries(entries)) addFile(files, nameOf(name), { exports: exportsOf.get(source) })
  return files
}

/** Returns the path and text of each file and each lazy module. */
function modulesOf(files, later, folder, declared) {
  const homes = new Map()
  for (const file of files.values())
    for (const name of file.statements.flatMap(({ names }) => names)) homes.set(name, file)
  for (const file of files.values()) file.imports = connect(file, homes, declared)
  const checked = new Set()
  for (const file of files.values()) checkOrder(file, checked)
  const textOf = file => withLazyPaths(print(file), source => specifier(file, folder + lazyPath(source)))
  return [
    ...[...files].map(([path, file]) => [path, withTabs(textOf(file))]),
    ...[...later].map(([source, { text }]) => [folder + lazyPath(source), withTabs(text)]),
  ]
}

/** Throws if files import each other: one of them would run before its constants are set. */
function checkOrder(file, checked, importers = []) {
  if (importers.includes(file)) throw new Error(`${importers.map(({ path }) => path).join(' imports ')}, in a cycle.`)
  if (!checked.has(file)) for (const home of file.needs) checkOrder(home, checked, [...importers, file])
  checked.add(file)
}

/**
 * Gives a public function its name back if the compiler has numbered it: error messages quote it, as in "Call it:
 * text()".
 */
function keepName(statement, local, name) {
  const [, kind = '', rest] = /^(async )?function \w+(\(.*)/s.exec(statement.text) ?? []
  if (local === name || rest === undefined) return
  // Unlike a function expression, a method does not hide an internal function of the same name.
  statement.text = statement.uses.includes(name)
    ? `var ${local} = /* @__PURE__ */ (() => ({ ${kind}${name}${rest} }).${name})();`
    : `var ${local} = ${kind}function ${name}${rest};`
}

const shortName = source =>
  source
    .replace(/\.\w+$/, '')
    .split('/')
    .slice(-2)
    .join('-')
const lazyPath = source => `lazy/${shortName(source)}.js`

/** Adds a file, with a number after its name if that is taken. `exports` maps public names to local ones. */
function addFile(files, name, content) {
  let path = `${name}.js`
  for (let i = 2; files.has(path); i++) path = `${name}-${i}.js`
  files.set(path, { path, statements: [], exports: new Map(), ...content })
  return files.get(path)
}

/** Returns the import lines of a file, and makes the other files export what it imports. */
function connect(file, homes, declared) {
  const lines = []
  const imported = new Map()
  for (const name of new Set([...file.statements.flatMap(({ uses }) => uses), ...file.exports.values()].sort())) {
    const home = homes.get(name)
    if (home === undefined) lines.push(declared.get(name).external)
    else if (home !== file) {
      home.exports.set(name, name)
      imported.set(home, [...(imported.get(home) ?? []), name])
    }
  }
  file.needs = [...imported.keys()]
  for (const [{ path }, names] of imported) lines.push(`import { ${names.join(', ')} } from ${specifier(file, path)};`)
  return lines
}

function print({ imports, statements, exports }) {
  const names = [...exports].map(([name, local]) => (name === local ? name : `${local} as ${name}`))
  return [...imports, textOfAll(statements), `export { ${names.sort().join(', ')} };\n`].join('\n')
}

/** Indents with tabs, which makes the package smaller. The text of template literals stays as it is. */
function withTabs(code) {
  const texts = nodesIn(parseAst(code)).filter(
    ({ type, value }) => type === 'TemplateElement' && value.raw.includes('\n'),
  )
  return code.replace(/^( {2})+/gm, (spaces, _, at) =>
    texts.some(({ start, end }) => start <= at && at <= end) ? spaces : '\t'.repeat(spaces.length / 2),
  )
}

const specifier = (file, path) => `"${posix.relative(posix.dirname(file.path), path).replace(/^(?!\.)/, './')}"`
