// Makes the ES modules of dist/: writes each group of statements (scripts/chunks.mjs) as a file, with the imports and exports that it
// needs. scripts/common-js.cjs relies on the form of these lines.

import { posix } from 'node:path'
import { chunksOf } from './chunks.mjs'
import { command, distName, entries, moved } from './entries.mjs'
import { compile, parse } from './statements.mjs'

const main = entries.meldkit
const store = entries['meldkit/store']

/** Returns the text of each module by its path in dist/. */
export async function link() {
  const { code, lazy } = await compile()
  const { statements, declared, exportsOf } = parse(code)
  const exportedBy = source => [...exportsOf.get(source).values()].map(name => declared.get(name))
  // `meldkit` re-exports these entry points as a whole.
  for (const entry of moved) for (const name of exportsOf.get(entries[entry]).keys()) exportsOf.get(main).delete(name)
  for (const [name, local] of Object.values(entries).flatMap(source => [...exportsOf.get(source)]))
    keepName(declared.get(local), local, name)
  const program = statements.filter(({ source }) => source === command)
  const chunks = chunksOf(statements, {
    entries: [...Object.values(entries).map(exportedBy), program],
    lazy: lazy.map(exportedBy),
    common: [main, store].flatMap(exportedBy),
    open: declared.get(exportsOf.get(store).get('open')),
  })

  const files = new Map()
  const modules = new Map()
  const addModule = (source, name) => modules.set(source, addFile(files, name, { exports: exportsOf.get(source) }))
  for (const [name, source] of Object.entries(entries)) addModule(source, distName(name))
  for (const source of lazy) addModule(source, sharedName(source))
  const homes = new Map()
  for (const chunk of chunks) {
    const { source } = chunk.statements.at(-1)
    const file = addFile(files, source === command ? 'cli' : sharedName(source), chunk)
    for (const name of chunk.statements.flatMap(({ names }) => names)) homes.set(name, file)
  }
  modules.get(main).stars.push(...moved.map(entry => modules.get(entries[entry]).path))
  for (const source of [main, store]) exportIndirectly(modules.get(source), homes, files)

  for (const file of files.values()) file.imports = connect(file, homes, declared)
  return new Map([...files].map(([path, file]) => [path, print(file, modules)]))
}

/** Gives a public function its name back if the compiler has numbered it: error messages quote it, as in "Call it: text()". */
function keepName(statement, local, name) {
  if (local === name || !statement.text.startsWith(`function ${local}(`)) return
  const unnamed = statement.text.replace(` ${local}`, '')
  statement.text = `var ${local} = /* @__PURE__ */ (() => ({ ${name}: ${unnamed} }).${name})();`
}

const sharedName = source => `shared/${source.replace(/\.ts$/, '').split('/').slice(-2).join('-')}`

/** Adds a file, with a number after its name if that is taken. `exports` maps public names to local ones; `stars` are re-exported paths. */
function addFile(files, name, content) {
  let path = `${name}.js`
  for (let i = 2; files.has(path); i++) path = `${name}-${i}.js`
  files.set(path, { path, statements: [], exports: new Map(), stars: [], ...content })
  return files.get(path)
}

/**
 * Leaves only `export *` in an entry point. Once an application imports a name that a file lists, esbuild loads all lazy code that this
 * file exports. So the names of each lazy chunk are listed in a file of their own, and all other names in one more.
 */
function exportIndirectly(entry, homes, files) {
  const lists = new Map()
  for (const [name, local] of entry.exports) {
    const key = homes.get(local).isLazy ? homes.get(local) : entry
    if (!lists.has(key)) lists.set(key, addFile(files, 'shared/exports'))
    lists.get(key).exports.set(name, local)
  }
  entry.exports.clear()
  entry.stars.push(...[...lists.values()].map(({ path }) => path))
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
  for (const [{ path }, names] of imported) lines.push(`import { ${names.join(', ')} } from ${specifier(file, path)};`)
  return lines
}

function print(file, modules) {
  const body = file.statements.map(({ source, text }, i) => {
    const code = text.replace(
      /\bimport\("(src\/[^"]*)"\)/g,
      (_, lazy) => `import(${specifier(file, modules.get(lazy).path)})`,
    )
    return source === file.statements[i - 1]?.source ? code : `\n// ${source}\n${code}`
  })
  const stars = file.stars.map(path => `export * from ${specifier(file, path)};`)
  const names = [...file.exports].map(([name, local]) => (name === local ? name : `${local} as ${name}`))
  return [...file.imports, ...body, ...stars, `export { ${names.sort().join(', ')} };\n`].join('\n')
}

const specifier = (file, path) => `"${posix.relative(posix.dirname(file.path), path).replace(/^(?!\.)/, './')}"`
