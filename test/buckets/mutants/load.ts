// Builds a copy of `buckets` from changed source text. All code outside src/buckets is shared with the original.

import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, type Plugin } from 'esbuild'
import type { buckets } from 'meldkit/buckets'

/** Replaces a text that occurs exactly once in a file of src/buckets. */
export type Patch = readonly [file: string, from: string, to: string]

const folder = fileURLToPath(new URL('../../../src/buckets/', import.meta.url))

/** Returns the changed files by path. Throws if a patch no longer applies. */
export function patched(patches: readonly Patch[]): ReadonlyMap<string, string> {
  const files = new Map<string, string>()
  for (const [file, from, to] of patches) {
    const path = join(folder, file)
    const parts = (files.get(path) ?? readFileSync(path, 'utf8')).split(from)
    if (parts.length !== 2)
      throw new Error(`src/buckets/${file} has ${JSON.stringify(from)} ${parts.length - 1} times. Update the mutant.`)
    files.set(path, parts.join(to))
  }
  return files
}

export async function loadMutant(patches: readonly Patch[]): Promise<typeof buckets> {
  const files = patched(patches)
  const shared = new Map<string, unknown>()
  const plugin: Plugin = {
    name: 'mutant',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^\./ }, ({ path, resolveDir }) => {
        const file = `${resolve(resolveDir, path)}.ts`
        if (file.startsWith(folder)) return { path: file }
        shared.set(file, undefined)
        return { path: file, external: true }
      })
      onLoad({ filter: /\.ts$/ }, ({ path }) => ({ contents: files.get(path) ?? readFileSync(path), loader: 'ts' }))
    },
  }
  const entryPoints = [join(folder, 'index.ts')]
  const { outputFiles } = await build({ entryPoints, bundle: true, write: false, format: 'cjs', plugins: [plugin] })
  for (const file of shared.keys()) shared.set(file, await import(/* @vite-ignore */ file))
  const module = { exports: {} as { buckets: typeof buckets } }
  new Function('module', 'require', outputFiles[0]!.text)(module, (file: string) => shared.get(file))
  return module.exports.buckets
}
