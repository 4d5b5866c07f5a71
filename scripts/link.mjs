// Makes the ES modules of dist/. Statements that the same entry points need share a file, with the imports and exports that it needs.
// scripts/common-js.cjs relies on the form of these lines.

import { posix } from 'node:path'
import { parseAst } from 'rollup/parseAst'
import { arrange } from './arrange.mjs'
import { command, distName, entries } from './entries.mjs'
import { inlineConstants } from './inline-constants.mjs'
import { lazyModules, linkImports } from './lazy-modules.mjs'
import { addShortMessages, hideHelpers, messageModules } from './short-messages.mjs'
import { compile, parse, reach, textOfAll } from './statements.mjs'

/** Returns the text of each module by its path in dist/. */
export async function link() {
  const program = parse(inlineConstants(await compile()))
  const { statements, declared, exportsOf } = program
  const sources = Object.values(entries)
  for (const [name, local] of sources.flatMap(source => [...exportsOf.get(source)]))
    keepName(declared.get(local), local, name)
  const roots = [
    ...sources.map(source => [...exportsOf.get(source).values()].map(name => declared.get(name))),
    statements.filter(({ source }) => source === command),
  ]
  const open = declared.get(exportsOf.get(entries['meldkit/store']).get('open'))
  const published = reach(roots.flat())
  const later = lazyModules(program, open, published)
  for (const statement of published) {
    linkImports(statement, later, declared, source => `../${lazyPath(source)}`)
    addShortMessages(statement, declared)
  }
  hideHelpers(published, roots.flat(), declared)

  const files = new Map()
  for (const [name, source] of Object.entries(entries))
    addFile(files, distName(name), { exports: exportsOf.get(source) })
  const homes = new Map()
  for (const chunk of chunksOf(statements, roots, reach([open]))) {
    const { source } = chunk.at(-1)
    const file = addFile(files, source === command ? 'cli' : `shared/${shortName(source)}`, { statements: chunk })
    for (const name of chunk.flatMap(({ names }) => names)) homes.set(name, file)
  }
  for (const file of files.values()) file.imports = connect(file, homes, declared)
  const checked = new Set()
  for (const file of files.values()) checkOrder(file, checked)
  return new Map([
    ...[...files].map(([path, file]) => [path, withTabs(print(file))]),
    ...[...later].map(([source, { text }]) => [lazyPath(source), withTabs(text)]),
    ...messageModules,
  ])
}

/** All that a store needs of these folders shares one file. `core/base` stays apart, since small entry points need only that. */
const primitives = /^src\/(core\/(collections|clock|codec)|types|replica)\//

/**
 * Groups the statements by the roots that need them, so the groups form no cycles.
 *
 * Bundlers keep the order of files, and related code compresses better side by side. So the `kernel`, which `open` needs, is split less.
 */
function chunksOf(statements, roots, kernel) {
  const needsMost = all => [...kernel].filter(statement => all.has(statement)).length > kernel.size / 2
  const reached = roots.map(reach).map(all => (needsMost(all) ? new Set([...all, ...kernel]) : all))
  const chunks = new Map()
  for (const statement of statements) {
    const isPrimitive = kernel.has(statement) && primitives.test(statement.source)
    const key = isPrimitive ? 'primitives' : reached.flatMap((all, i) => (all.has(statement) ? i : [])).join()
    if (!chunks.has(key)) chunks.set(key, [])
    chunks.get(key).push(statement)
  }
  chunks.delete('')
  return chunks.values()
}

/** Throws if files import each other: one of them would run before its constants are set. */
function checkOrder(file, checked, importers = []) {
  if (importers.includes(file)) throw new Error(`${importers.map(({ path }) => path).join(' imports ')}, in a cycle.`)
  if (!checked.has(file)) for (const home of file.needs) checkOrder(home, checked, [...importers, file])
  checked.add(file)
}

/** Gives a public function its name back if the compiler has numbered it: error messages quote it, as in "Call it: text()". */
function keepName(statement, local, name) {
  if (local === name || !statement.text.startsWith(`function ${local}(`)) return
  const rest = statement.text.slice(`function ${local}`.length)
  // Unlike a function expression, a method does not hide an internal function of the same name.
  statement.text = statement.uses.includes(name)
    ? `var ${local} = /* @__PURE__ */ (() => ({ ${name}${rest} }).${name})();`
    : `var ${local} = function ${name}${rest};`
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
  const isCommand = statements.some(({ source }) => source === command)
  return [
    ...imports,
    textOfAll(isCommand ? statements : arrange(statements)),
    `export { ${names.sort().join(', ')} };\n`,
  ].join('\n')
}

/** Indents with tabs, which makes the package smaller. The text of template literals stays as it is. */
function withTabs(code) {
  const texts = templateTextsIn(parseAst(code)).filter(({ value }) => value.raw.includes('\n'))
  return code.replace(/^( {2})+/gm, (spaces, _, at) =>
    texts.some(({ start, end }) => start <= at && at <= end) ? spaces : '\t'.repeat(spaces.length / 2),
  )
}

function templateTextsIn(node) {
  if (typeof node !== 'object' || node === null) return []
  return node.type === 'TemplateElement' ? [node] : Object.values(node).flatMap(templateTextsIn)
}

const specifier = (file, path) => `"${posix.relative(posix.dirname(file.path), path).replace(/^(?!\.)/, './')}"`
