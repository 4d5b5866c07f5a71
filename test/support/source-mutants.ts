// Named mistakes in src/. One bundle holds them all, each behind a switch, so other tests never run the changed code.

import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { Plugin } from 'esbuild'
import { importTs } from '../../scripts/run-ts.mjs'
import { withSwitches } from './mutant-switches'

export interface SourceMutant {
  readonly name: string
  /** The file, relative to src/. */
  readonly path: string
  /** An expression that occurs once in that file. Line breaks do not matter. */
  readonly original: string
  readonly mutated: string
}

const pathOf = ({ path }: SourceMutant): string => fileURLToPath(new URL(`../../src/${path}`, import.meta.url))

/** Returns the range of the original expression. Throws if the source has changed. */
export function rangeOf(mutant: SourceMutant): readonly [start: number, end: number] {
  const pattern = mutant.original.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replace(/\s+/g, '\\s*')
  const found = [...readFileSync(pathOf(mutant), 'utf8').matchAll(new RegExp(pattern, 'g'))]
  if (found.length !== 1)
    throw new Error(`src/${mutant.path} has "${mutant.original}" ${found.length} times. Update "${mutant.name}".`)
  return [found[0]!.index, found[0]!.index + found[0]![0].length]
}

/** Returns a file with the switches of its mutants. */
function mutatedFile(path: string, mutants: readonly SourceMutant[]): string {
  const switches = mutants.map(mutant => {
    const [start, end] = rangeOf(mutant)
    return { start, end, mutated: mutant.mutated, isOn: `globalThis.__mutant === ${JSON.stringify(mutant.name)}` }
  })
  return `${withSwitches(readFileSync(path, 'utf8'), switches)}\nfunction __same(value) { return value }`
}

/** Runs a function on the exports of the bundle, with one mutant or with none. */
export type WithMutant<Exports> = <T>(name: string | undefined, run: (exports: Exports) => T) => Promise<Awaited<T>>

/** Bundles a file, relative to the project, with its own copy of src/. The file must not import vitest. */
export async function loadMutants<Exports>(
  file: string,
  mutants: readonly SourceMutant[],
): Promise<WithMutant<Exports>> {
  const plugin: Plugin = {
    name: 'source-mutants',
    setup({ onLoad }) {
      onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const own = mutants.filter(mutant => pathOf(mutant) === path)
        return own.length === 0 ? undefined : { contents: mutatedFile(path, own), loader: 'ts' }
      })
    },
  }
  const exports: Exports = await importTs(file, [plugin])
  return async (name, run): Promise<Awaited<ReturnType<typeof run>>> => {
    Object.assign(globalThis, { __mutant: name })
    try {
      return await run(exports)
    } finally {
      Object.assign(globalThis, { __mutant: undefined })
    }
  }
}
