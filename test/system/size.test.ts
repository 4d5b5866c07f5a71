// The bytes that an application ships for its imports: tree-shaken, minified and gzipped.
// @module-tag slow

import { readFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { build, type Plugin } from 'esbuild'
import { expect, test } from 'vitest'
import { entries } from '../../scripts/entries.mjs'
import { root } from '../support/source'

const essential = ['replica', 'change', 'merge', 'view']
const verbs = [...essential, 'diff', 'equal', 'leq', 'branch', 'changesSince']
const codec = ['encode', 'decode']
const types = [
  'addWinsSet',
  'boundedCounter',
  'causalLengthSet',
  'disableWinsFlag',
  'enableWinsFlag',
  'gCounter',
  'growOnlySet',
  'lwwMap',
  'lwwRegister',
  'maxRegister',
  'minRegister',
  'mvMap',
  'mvRegister',
  'orMap',
  'pnCounter',
  'presence',
  'presentSince',
  'register',
  'removeWinsSet',
  'resettableCounter',
  'struct',
]
const undoing = ['undoHistory', 'record', 'undo', 'redo']
const plainQuorum = ['quorumPlan', 'quorumRead', 'quorumWrite', 'quorumReplica', 'majorities', 'configuration']
const register = ['abdRead', 'abdWrite', 'abdReplica']
const casPaxos = ['casChange', 'casRead', 'acceptor']
const lattice = ['latticeRead', 'latticeUpdate', 'latticeReplica']

interface Row {
  readonly what: string
  readonly names: readonly string[]
  /** The most bytes after gzip: the measured size plus 5 %. It may follow required work. */
  readonly budget: number
}

const rows: readonly Row[] = [
  { what: 'one counter', names: ['pnCounter', ...essential], budget: 10_720 },
  { what: 'all types except sequences, with encoding', names: [...types, ...verbs, ...codec], budget: 36_560 },
  { what: 'text, with encoding', names: ['text', ...verbs, ...codec], budget: 49_660 },
  { what: 'one counter with undo', names: ['pnCounter', ...essential, ...undoing], budget: 24_650 },
  { what: 'a query with all views', names: ['query'], budget: 14_400 },
  { what: 'all four quorum protocols', names: [...plainQuorum, ...register, ...casPaxos, ...lattice], budget: 10_450 },
]

test.each(rows)('$what: at most $budget bytes', async ({ names, budget }) => {
  expect(await sizeOf(names)).toBeLessThanOrEqual(budget)
})

const primitives = readFileSync(`${root}README.md`, 'utf8').matchAll(
  /^\| \[(.+?)\].*? `(.+?)` \| `meldkit.*?` \| (\d+) KB/gm,
)

test('README.md has the size of the line that it shows for each primitive', async () => {
  const [stated, measured] = [new Map<string, number>(), new Map<string, number>()]
  for (const [, name = '', line = '', kilobytes] of primitives) {
    const called = Array.from(line.matchAll(/(\w+)\(/g), match => match[1]!)
    stated.set(name, Number(kilobytes))
    measured.set(name, Math.round((await sizeOf(called)) / 1000))
  }
  expect(stated.size).toBe(6)
  expect(stated).toEqual(measured)
})

test('roomClient adds at most 12,400 bytes to a store with both of its transports', async () => {
  const store = `export { open } from './src/store'
    export { webSocket } from './src/adapters/transport/websocket'
    export { broadcastChannel } from './src/adapters/transport/broadcast-channel'`
  const added = (await bytesOf(`${store}\nexport * from './src/rooms/client'`, true)) - (await bytesOf(store, true))
  expect(added).toBeLessThanOrEqual(12_400)
})

test('the inspector adds at most 15,400 bytes to a store', async () => {
  const store = `export { open } from './src/store'`
  const added = (await bytesOf(`${store}\nexport * from './src/inspect'`, true)) - (await bytesOf(store, true))
  expect(added).toBeLessThanOrEqual(15_400)
})

test('no other entry point imports the WebRTC transport, not even lazily', async () => {
  const filesOf = async (entryPoints: string[]) => {
    const options = { bundle: true, splitting: true, write: false, outdir: 'out', absWorkingDir: root }
    const { metafile } = await build({ ...options, entryPoints, format: 'esm', packages: 'external', metafile: true })
    return Object.keys(metafile.inputs).filter(path => path.includes('/webrtc/'))
  }
  const { 'meldkit/transport/webrtc': own, ...rest } = entries
  expect(await filesOf([own])).toContain('src/adapters/transport/webrtc/path.ts')
  expect(await filesOf(Object.values(rest))).toEqual([])
})

test('buckets imports nothing of the store', async () => {
  const options = { bundle: true, write: false, absWorkingDir: root, packages: 'external', metafile: true } as const
  const { metafile } = await build({ ...options, entryPoints: [entries['meldkit/buckets']], format: 'esm' })
  const folders = new Set(Object.keys(metafile.inputs).map(path => path.split('/')[1]))
  expect([...folders].sort()).toEqual(['buckets', 'clocks', 'codec', 'core', 'quorum', 'replica', 'types'])
})

/** Bytes of a bundle that exports the names. All but `buckets` are in the main entry. */
function sizeOf(names: readonly string[]): Promise<number> {
  const sourceOf = (name: string) => entries[name === 'buckets' ? 'meldkit/buckets' : 'meldkit']
  return bytesOf(names.map(name => `export { ${name} } from './${sourceOf(name)}'`).join('\n'))
}

async function bytesOf(contents: string, isFirstLoad = false): Promise<number> {
  const withoutLazyCode: Plugin = {
    name: 'without-lazy-code',
    setup: ({ onResolve }) =>
      onResolve({ filter: /./ }, ({ kind }) => (kind === 'dynamic-import' ? { external: true } : undefined)),
  }
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: root, loader: 'js' },
    plugins: isFirstLoad ? [withoutLazyCode] : [],
    bundle: true,
    minify: true,
    treeShaking: true,
    external: ['immer'],
    format: 'esm',
    target: 'es2022',
    write: false,
    logLevel: 'silent',
  })
  return gzipSync(outputFiles[0]!.contents, { level: 9 }).length
}
