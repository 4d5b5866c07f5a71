// Compiles the mutants of `npm run mutate` into src/. All are in the code at once, each behind a switch, so that every
// run can use the same compiled modules.

import { readFileSync } from 'node:fs'
import type { Plugin } from 'vitest/config'

/** Replaces one expression. Mutants never overlap. */
interface Mutant {
  readonly id: number
  readonly path: string
  readonly start: number
  readonly end: number
  readonly original: string
  readonly mutated: string
}

/** Returns the plugin if this run has mutants. test/setup.ts defines the switch. */
export function sampledMutants(): Plugin | undefined {
  const folder = process.env.MELDKIT_MUTANTS
  if (folder === undefined) return undefined
  const mutants: Mutant[] = JSON.parse(readFileSync(`${folder}/mutants.json`, 'utf8'))
  const insert = (code: string, { id, start, end, original, mutated }: Mutant) =>
    `${code.slice(0, start)}__same(__isMutant(${id}) ? (${mutated}) : (${original}))${code.slice(end)}`
  return {
    name: 'sampled-mutants',
    enforce: 'pre',
    transform: (code, file) =>
      mutants
        .filter(({ path }) => file.endsWith(`/${path}`))
        .sort((a, b) => b.start - a.start)
        .reduce(insert, code),
  }
}
