// Part of `npm run check:package`: the installed package has the examples that its pages name.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** These examples use the project's scripts and sources, so they only run in a clone. */
const needsClone = /^examples\/(flights|redis)\//

/** Returns the examples that `pages` name and the package lacks, and the imports of examples that leave the package. */
export function exampleProblems(installed, pages) {
  const read = path => readFileSync(join(installed, path), 'utf8')
  const has = path => existsSync(join(installed, path))
  const missing = pages.flatMap(page =>
    [...read(page).matchAll(/\bexamples\/[\w./-]*[\w/]/g)]
      .filter(([path]) => !has(path))
      .map(([path]) => `${page} names ${path}, which the package does not have.`),
  )
  const sources = readdirSync(join(installed, 'examples'), { recursive: true })
    .map(path => `examples/${path.replaceAll('\\', '/')}`)
    .filter(path => /\.(tsx?|vue|svelte)$/.test(path) && !needsClone.test(path))
  const unresolved = sources.flatMap(source =>
    [...read(source).matchAll(/^(?:import |(?:import|export|\}) [^'\n]*from )'(\.[^']*)'$/gm)]
      .filter(([, path]) => !['', '.ts', '.tsx'].some(ending => has(join(dirname(source), path + ending))))
      .map(([, path]) => `${source} imports ${path}, which the package does not have.`),
  )
  return [...missing, ...unresolved]
}
