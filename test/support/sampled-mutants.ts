// Compiles the mutants of `npm run mutate` and `npm run sweep` into src/. All are in the code at once, each behind a
// switch, so that every run can use the same compiled modules.

import { readFileSync } from 'node:fs'
import type { Plugin } from 'vitest/config'
import { withSwitches } from './mutant-switches.ts'

/** Replaces one expression. That may contain the expressions of other mutants. */
interface Mutant {
  readonly id: number
  readonly path: string
  readonly start: number
  readonly end: number
  readonly mutated: string
}

/** Returns the plugin if this run has mutants. test/setup.ts or test/support/sweep-runner.ts defines the switch. */
export function sampledMutants(): Plugin | undefined {
  const folder = process.env.MELDKIT_MUTANTS
  if (folder === undefined) return undefined
  const mutants: Mutant[] = JSON.parse(readFileSync(`${folder}/mutants.json`, 'utf8'))
  const mutantsIn = (file: string) => mutants.filter(({ path }) => file.endsWith(`/${path}`))
  return {
    name: 'sampled-mutants',
    enforce: 'pre',
    transform: (code, file) =>
      withSwitches(
        code,
        mutantsIn(file).map(mutant => ({ ...mutant, isOn: `__isMutant(${mutant.id})` })),
      ),
    configureVitest({ experimental_defineCacheKeyGenerator }) {
      experimental_defineCacheKeyGenerator(({ id }) => JSON.stringify(mutantsIn(id)))
    },
  }
}
