// Writes each module behind an `import()` as one function without imports, which gets what it shares with `open` as
// arguments.
//
// Bundlers put shared code into the application's entry chunk. A module that imports from there cannot run while that
// chunk waits in a top-level `await open(…)`, so the page would hang under Rollup before 4.64.5. And esbuild would move
// code into the first load that both a lazy module and an entry point reach. The price: such code is published once for
// each module that needs it. single-values.mjs makes those copies one value.

import { brokenRule, reach, textOfAll } from './statements.mjs'

const listName = '$shared'
const lazyImport = /\bimport\("(src\/[^"]*)"\)/g

/**
 * Returns each lazy module by its source: its `text`, the names that it takes as `parameters`, and the sources that it
 * `loads` in turn. `published` are the statements that entry points need, and `loaded` those of them that lazy code
 * takes as arguments.
 *
 * The modules that a store loads share hundreds of names. They all take one array from `$shared`, which this adds to
 * the program.
 *
 * A module that only another lazy module imports also shares that module's code. Its `import()` still stands in the
 * published code and is passed down as a function, because Vite makes each `import()` use a helper in the entry chunk.
 */
export function lazyModules({ statements, declared, exportsOf, open, published }, loaded) {
  const exportedBy = source => [...exportsOf.get(source).values()].map(local => declared.get(local))
  const modules = new Map()
  const ofStore = importsOf(reach([open]))
  const listed = new Set()

  /** `shared` are the statements that the importer has. */
  function add(source, shared) {
    if (modules.has(source)) throw brokenRule(`${source} is loaded by a lazy module, so no other code can load it.`)
    const exported = [...exportsOf.get(source)]
    const needed = reach(exportedBy(source))
    const own = statements.filter(statement => needed.has(statement) && !shared.has(statement))
    const used = new Set([...own.flatMap(({ uses }) => uses), ...exported.map(([, local]) => local)])
    for (const { from } of [...used].map(name => declared.get(name)))
      if (from !== undefined) throw brokenRule(`${source} is loaded later, so it cannot import ${from}.`)
    const inner = importsOf(own).map(each => [each, add(each, new Set([...shared, ...own]))])
    const loads = inner.flatMap(([each, { loads }]) => [each, ...loads])
    for (const name of inner.flatMap(([, { parameters }]) => parameters)) used.add(name)
    const parameters = [...used].filter(name => shared.has(declared.get(name)))
    const loaderOf = each => `$load${loads.indexOf(each)}`
    const body = textOfAll(own).replace(lazyImport, (_, each) =>
      linkCall(`${loaderOf(each)}()`, modules.get(each), loaderOf),
    )
    const result = exported.map(([name, local]) => `${name}: ${local}`).join(', ')
    const isListed = ofStore.includes(source)
    if (isListed) for (const name of parameters) listed.add(name)
    const pattern = `[${[...listed].map(name => (used.has(name) ? name : '')).join()}]`
    const head = `function link(${[...(isListed ? [pattern] : parameters), ...loads.map(loaderOf)].join(', ')})`
    const text = `${head} {${body}\nreturn { ${result} };\n}\nexport { link };\n`
    modules.set(source, { parameters: isListed ? [listName] : parameters, loads, text })
    return modules.get(source)
  }

  for (const source of importsOf(published).sort()) add(source, loaded)
  const uses = [...listed]
  const text = `function ${listName}() {\n  return [${uses.join(', ')}];\n}`
  const list = { source: open.source, names: [listName], uses, needs: uses.map(name => declared.get(name)), text }
  statements.splice(statements.indexOf(open), 0, list)
  declared.set(listName, list)
  return modules
}

const importsOf = statements => [
  ...new Set([...statements].flatMap(({ text }) => Array.from(text.matchAll(lazyImport), ([, source]) => source))),
]

function linkCall(loading, { parameters, loads }, loaderOf) {
  const values = parameters.map(name => (name === listName ? `${name}()` : name))
  return `${loading}.then(($) => $.link(${[...values, ...loads.map(loaderOf)].join(', ')}))`
}

/** Makes each `import()` of a published statement call the function of that module. */
export function linkImports(statement, modules, declared) {
  const importOf = source => `import("${source}")`
  statement.text = statement.text.replace(lazyImport, (_, source) => {
    const { parameters } = modules.get(source)
    statement.uses.push(...parameters)
    statement.needs.push(...parameters.map(name => declared.get(name)))
    return linkCall(importOf(source), modules.get(source), each => `() => ${importOf(each)}`)
  })
}

/** Replaces the source in each `import()` of some code. `specifierOf` returns a string literal. */
export const withLazyPaths = (code, specifierOf) =>
  code.replace(lazyImport, (_, source) => `import(${specifierOf(source)})`)

/** Makes each lazy module include the modules that it would load in turn, such as all types. */
export function includeInnerImports({ statements, declared, exportsOf, published }) {
  for (const statement of statements.filter(statement => !published.has(statement)))
    statement.text = statement.text.replace(lazyImport, (_, source) => {
      const exported = [...exportsOf.get(source)]
      statement.uses.push(...exported.map(([, local]) => local))
      statement.needs.push(...exported.map(([, local]) => declared.get(local)))
      return `Promise.resolve({ ${exported.map(([name, local]) => `${name}: ${local}`).join(', ')} })`
    })
}
