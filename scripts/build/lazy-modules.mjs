// Writes each module behind an `import()` as one function without imports, which gets what it shares with `open` as
// arguments.
//
// Bundlers put shared code into the application's entry chunk. A module that imports from there cannot run while that
// chunk waits in a top-level `await open(…)`, so the page would hang under Rollup before 4.64.5. And esbuild would move
// code into the first load that both a lazy module and an entry point reach. The price: such code is published once for
// each module that needs it. single-values.mjs makes those copies one value.

import { bodyOf } from './development-code.mjs'
import { brokenRule, reach } from './statements.mjs'

const listName = '$shared'
const lazyImport = /\bimport\("(src\/[^"]*)"\)/g

/**
 * Related modules. The code that two of a group need is published once, in a file that is loaded beside each of them.
 * That costs a page little, and keeps the sum of all files small, which an offline page must cache.
 */
export const relatedModules = {
  'src/common/types': /\/(rejected-change|basic-types|offer)\.ts$/,
  'src/common/sequences': /\/sequence-(types|rules)\.ts$/,
  'src/common/agreement': /\/((strong|quorum|membership)\/handle|engines)\.ts$/,
  'src/common/transfers': /\/(ranges|fragments|serving|deciding|old-storage)\.ts$/,
  'src/common/rows': /\/row-handles\.ts$/,
}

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
export function lazyModules({ statements, declared, exportsOf, open, published }, loaded, related = {}) {
  const exportedBy = source => [...exportsOf.get(source).values()].map(local => declared.get(local))
  const modules = new Map()
  const ofStore = importsOf(reach([open]))
  const listed = new Set()

  const groups = Object.entries(related).map(([source, members]) => {
    const reached = importsOf(statements).flatMap(each => (members.test(each) ? reach(exportedBy(each), loaded) : []))
    const own = statements.filter(each => !loaded.has(each) && reached.filter(all => all.has(each)).length > 1)
    if (importsOf(own).length > 0) throw brokenRule(`Several modules of ${source} load ${importsOf(own)}.`)
    return { source, members, own, listed: new Set() }
  })

  /** Adds names to a list, and returns the pattern that takes them from its array. */
  function patternOf(names, list) {
    for (const name of names) list.add(name)
    return `[${[...list].map(name => (names.includes(name) ? name : '')).join()}]`
  }

  /** `given` are the statements that the importer has. With `isListed`, it takes those of the store from the list. */
  function add(source, given, isListed) {
    const group = groups.find(({ members }) => members.test(source))
    const shared = new Set([...given, ...(group?.own ?? [])])
    if (modules.has(source)) throw brokenRule(`${source} is loaded by a lazy module, so no other code can load it.`)
    const exported = [...exportsOf.get(source)]
    const needed = reach(exportedBy(source), shared)
    const own = statements.filter(statement => needed.has(statement) && !shared.has(statement))
    const used = new Set([...own.flatMap(({ uses }) => uses), ...exported.map(([, local]) => local)])
    for (const { uses } of [...own, ...(group?.own ?? [])])
      for (const { from } of uses.map(name => declared.get(name)))
        if (from !== undefined) throw brokenRule(`${source} is loaded later, so it cannot import ${from}.`)
    const inner = importsOf(own).map(each => [each, add(each, new Set([...shared, ...own]), isListed)])
    const loads = inner.flatMap(([each, { loads }]) => [each, ...loads])
    for (const name of inner.flatMap(([, { parameters }]) => parameters)) used.add(name)
    const taken = [...used].filter(name => given.has(declared.get(name)))
    const fromList = taken.filter(name => isListed && loaded.has(declared.get(name)))
    const parameters = taken.filter(name => !fromList.includes(name))
    const common = [...used].filter(name => shared.has(declared.get(name)) && !taken.includes(name))
    const loaderOf = each => `$load${loads.indexOf(each)}`
    const passed = inner.flatMap(([, { parameters }]) => parameters).map(name => declared.get(name))
    const body = bodyOf(own, [...exportedBy(source), ...passed]).replace(lazyImport, (_, each) =>
      linkCall(`${loaderOf(each)}()`, modules.get(each), loaderOf),
    )
    const result = exported.map(([name, local]) => `${name}: ${local}`).join(', ')
    const head = [group ? patternOf(common, group.listed) : [], isListed ? patternOf(fromList, listed) : [], parameters]
    const text = moduleText([...head.flat(), ...loads.map(loaderOf)], body, `{ ${result} }`)
    modules.set(source, { parameters, isListed, group, loads, text })
    return modules.get(source)
  }

  for (const source of importsOf(published).sort()) add(source, loaded, ofStore.includes(source))
  for (const { source, own, listed: names } of groups) {
    const taken = [...new Set(own.flatMap(({ uses }) => uses))].filter(name => loaded.has(declared.get(name)))
    const exported = [...names].map(name => declared.get(name))
    const text = moduleText([patternOf(taken, listed)], bodyOf(own, exported), `[${[...names].join(', ')}]`)
    modules.set(source, { text })
  }
  const uses = [...listed]
  const text = `function ${listName}() {\n  return [${uses.join(', ')}];\n}`
  const list = { source: open.source, names: [listName], uses, needs: uses.map(name => declared.get(name)), text }
  statements.splice(statements.indexOf(open), 0, list)
  declared.set(listName, list)
  return modules
}

const moduleText = (parameters, body, result) =>
  `function link(${parameters.join(', ')}) {${body}\nreturn ${result};\n}\nexport { link };\n`

const importsOf = statements => [
  ...new Set([...statements].flatMap(({ text }) => Array.from(text.matchAll(lazyImport), ([, source]) => source))),
]

function linkCall(loading, { parameters, loads }, loaderOf, first = []) {
  return `${loading}.then(($) => $.link(${[...first, ...parameters, ...loads.map(loaderOf)].join(', ')}))`
}

/** Makes each `import()` of a published statement call the function of that module. */
export function linkImports(statement, modules, declared) {
  function use(names) {
    statement.uses.push(...names)
    statement.needs.push(...names.map(name => declared.get(name)))
  }
  function listFor(source) {
    if (!modules.get(source).isListed) return []
    use([listName])
    return [`${listName}()`]
  }
  /** `first` are arguments that follow those of the group. */
  function importOf(source, first = []) {
    const { group } = modules.get(source)
    const bound = values => `({ link: $.link.bind(null, ${values.join(', ')}) })`
    if (group === undefined) return `import("${source}")${first.length > 0 ? `.then(($) => ${bound(first)})` : ''}`
    use([listName])
    const both = `Promise.all([import("${source}"), import("${group.source}")])`
    return `${both}.then(([$, $common]) => ${bound([`$common.link(${listName}())`, ...first])})`
  }
  statement.text = statement.text.replace(lazyImport, (_, source) => {
    use(modules.get(source).parameters)
    const loaderOf = each => `() => ${importOf(each, listFor(each))}`
    return linkCall(importOf(source), modules.get(source), loaderOf, listFor(source))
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
