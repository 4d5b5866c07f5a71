// Writes each module behind an `import()` as one function without imports, which gets what it shares with `open` as arguments.
//
// Bundlers put shared code into the application's entry chunk. A module that imports from there cannot run while that chunk waits in a
// top-level `await open(…)`, so the page would hang (Rollup 4.60, and with it Vite 7). And esbuild would move code into the first load
// that both a lazy module and an entry point reach. The price: such code is published once for each module that needs it.

import { reach, textOfAll } from './statements.mjs'

/** A copy of these would differ from the original. */
const hasIdentity = /^var \w+ = (class\b|.*\(\(\) => \((Symbol\(|new (Weak)?(Map|Set)\b))/

/** Returns the text and the parameters of each lazy module, by its source. `published` are the statements that entry points need. */
export function lazyModules(sources, { statements, declared, exportsOf }, open, published) {
  // Published symbols, maps, sets and classes are passed too, if they need no other code.
  const isPassed = statement => hasIdentity.test(statement.text) && reach([statement]).size === 1
  const kernel = reach([open, ...[...published].filter(isPassed)])
  const taken = new Set(published)
  const assigned = new Set(statements.flatMap(({ assigns }) => [...assigns]))
  const moduleOf = source => {
    const exported = [...exportsOf.get(source)]
    const needed = reach(exported.map(([, local]) => declared.get(local)))
    const own = statements.filter(statement => needed.has(statement) && !kernel.has(statement))
    const used = new Set([...own.flatMap(({ uses }) => uses), ...exported.map(([, local]) => local)])
    for (const name of used) {
      const statement = declared.get(name)
      const isCopy = own.includes(statement) && taken.has(statement) && hasIdentity.test(statement.text)
      if (statement.external || assigned.has(name) || isCopy)
        throw new Error(
          `${source} is loaded later, so it cannot use ${name}. See "The files of dist/" in docs/internals/toolchain.md.`,
        )
    }
    for (const statement of own) taken.add(statement)
    const parameters = [...used].filter(name => kernel.has(declared.get(name)))
    const result = exported.map(([name, local]) => `${name}: ${local}`).join(', ')
    return {
      parameters,
      text: `function link(${parameters.join(', ')}) {${textOfAll(own)}\nreturn { ${result} };\n}\nexport { link };\n`,
    }
  }
  return new Map(sources.map(source => [source, moduleOf(source)]))
}
