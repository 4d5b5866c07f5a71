// The bytes that an application ships for its imports: tree-shaken, minified and gzipped.

import { readFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { build, type Plugin } from 'esbuild'
import { afterAll, expect, test } from 'vitest'
import { filesIn, root } from './support/source'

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
const views = ['mapValues', 'filter', 'fold', 'sum', 'count', 'sortBy']
const undoing = ['undoHistory', 'record', 'undo', 'redo']
const entry: Readonly<Record<string, unknown>> = await import('../src/index')
/** All that the main entry exports but `draft`, the one export that needs Immer, which is a package of its own. */
const core = Object.keys(entry).filter(name => name !== 'draft')
const quorumFiles = await Promise.all(filesIn('src/quorum', '.ts').map(path => import(`${root}src/quorum/${path}`)))
const inQuorum = new Set(quorumFiles.flatMap(Object.keys))
const quorum = core.filter(name => inQuorum.has(name))
const plainQuorum = ['quorumPlan', 'quorumRead', 'quorumWrite', 'quorumReplica', 'majorities', 'configuration']
const register = ['abdRead', 'abdWrite', 'abdReplica']
const casPaxos = ['casChange', 'casRead', 'acceptor']
const lattice = ['latticeRead', 'latticeUpdate', 'latticeReplica']
/** Nothing else in the core needs them, so only programs that predict ship them. */
const predictions = ['explain', 'explainText', 'compare', 'compareText', 'recommend', 'questions']

interface Row {
  readonly what: string
  readonly names: readonly string[]
  /** The most bytes after gzip; a row that outgrows it needs a decision, not a larger number. */
  readonly budget: number
  /** What we want to come down to. */
  readonly goal?: number
}

const rows: readonly Row[] = [
  { what: 'one counter, essential verbs', names: ['pnCounter', ...essential], budget: 9400, goal: 3500 },
  { what: 'one counter, all verbs', names: ['pnCounter', ...verbs], budget: 12_010 },
  { what: 'one counter, all verbs and the codec', names: ['pnCounter', ...verbs, ...codec], budget: 18_970 },
  { what: 'all types, essential verbs', names: [...types, ...essential], budget: 23_070, goal: 8000 },
  { what: 'all types, all verbs', names: [...types, ...verbs], budget: 25_450 },
  { what: 'all types, all verbs and the codec', names: [...types, ...verbs, ...codec], budget: 32_180 },
  { what: 'text, essential verbs', names: ['text', ...essential], budget: 38_830 },
  { what: 'text, all verbs and the codec', names: ['text', ...verbs, ...codec], budget: 47_950 },
  {
    what: 'all types, all verbs, the codec and text',
    names: [...types, ...verbs, ...codec, 'text'],
    budget: 62_350,
    goal: 21_500 + 10 * 1024,
  },
  { what: 'one counter, essential verbs and lazy views', names: ['pnCounter', ...essential, ...views], budget: 15_050 },
  { what: 'a query with all views', names: ['query'], budget: 7300 },
  { what: 'one counter, essential verbs and undo', names: ['pnCounter', ...essential, ...undoing], budget: 20_560 },
  {
    what: 'one counter, essential verbs and draft, without Immer',
    names: ['pnCounter', ...essential, 'draft'],
    budget: 22_840,
  },
  { what: 'plain quorum reads and writes', names: [...plainQuorum, 'runOperation'], budget: 6200 },
  { what: 'a register on quorums', names: [...register, 'majorities'], budget: 3150 },
  { what: 'CASPaxos', names: [...casPaxos, 'majorities'], budget: 3850 },
  { what: 'reads of a join', names: [...lattice, 'majorities'], budget: 2650 },
  {
    what: 'all four protocols on quorums',
    names: [...plainQuorum, ...register, ...casPaxos, ...lattice],
    budget: 9840,
  },
  { what: 'all of quorum/', names: quorum, budget: 34_440, goal: 9 * 1024 },
  { what: 'explain, compare and recommend', names: predictions, budget: 12_200 },
  { what: 'whole core without Immer', names: core, budget: 192_800, goal: 20 * 1024 },
]

const table: Record<string, { bytes: number; budget: number; goal: number | undefined }> = {}

afterAll(() => console.table(table))

test.each(rows.map(row => [row.what, row] as const))('%s: within its budget', async (what, { names, budget, goal }) => {
  const bytes = await sizeOf(names)
  table[what] = { bytes, budget, goal }
  expect(bytes).toBeLessThanOrEqual(budget)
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
  expect(stated.size).toBe(5)
  expect(stated).toEqual(measured)
})

test('roomClient adds at most 7,200 bytes to a store with both of its transports', async () => {
  const store = `export { open } from './src/store'
    export { webSocket } from './src/adapters/transport/websocket'
    export { broadcastChannel } from './src/adapters/transport/broadcast-channel'`
  const added = (await bytesOf(`${store}\nexport * from './src/rooms/client'`, true)) - (await bytesOf(store, true))
  table.roomClient = { bytes: added, budget: 7200, goal: undefined }
  expect(added).toBeLessThanOrEqual(7200)
})

/** Bytes of a bundle that exports the names from the main entry. */
const sizeOf = (names: readonly string[]) => bytesOf(`export { ${names.join(', ')} } from './src/index.ts'`)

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
