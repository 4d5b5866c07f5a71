// Other builds of `quorumKv`: those of earlier releases, from git, and today's with a deliberate bug.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, type Plugin } from 'esbuild'
import type { quorumKv } from 'meldkit/quorum'

/** The oldest release has neither `list` nor a `repair` without keys, and no release has `purge`. */
export type Build = typeof quorumKv

/** Replaces one text in a file of src/quorum/kv. */
export type Patch = readonly [file: string, before: string, after: string]

const root = fileURLToPath(new URL('../../../', import.meta.url))
const entry = 'src/quorum/kv/shell/quorum-kv.ts'
const git = (...args: string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8' })

async function bundle(folder: string, plugins: Plugin[] = []): Promise<Build> {
  const options = { bundle: true, write: false, globalName: 'built', tsconfigRaw: {}, plugins } as const
  const { outputFiles } = await build({ ...options, entryPoints: [join(folder, entry)] })
  return new Function(`${outputFiles[0]!.text}; return built.quorumKv`)()
}

/** Resolves to the `quorumKv` of each release that has one, by commit. It needs a clone with its history. */
export async function releasedBuilds(): Promise<ReadonlyMap<string, Build>> {
  const builds = new Map<string, Build>()
  for (const release of readdirSync(join(root, 'test', 'released'), { withFileTypes: true })) {
    if (!release.isDirectory() || git('ls-tree', release.name, entry) === '') continue
    const folder = mkdtempSync(join(tmpdir(), 'meldkit-released-'))
    try {
      git('archive', '-o', join(folder, 'files.tar'), release.name, 'src')
      execFileSync('tar', ['-xf', 'files.tar'], { cwd: folder })
      builds.set(release.name, await bundle(folder))
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  }
  return builds
}

export function mutantBuild([file, before, after]: Patch): Promise<Build> {
  const path = join(root, 'src', 'quorum', 'kv', file)
  const parts = readFileSync(path, 'utf8').split(before)
  if (parts.length !== 2) throw new Error(`Expected "${before}" once in ${file}. Update the mutant.`)
  const setup: Plugin['setup'] = ({ onLoad }) =>
    onLoad({ filter: /\.ts$/ }, loaded =>
      loaded.path === path ? { contents: parts.join(after), loader: 'ts' } : undefined,
    )
  return bundle(root, [{ name: 'mutant', setup }])
}
