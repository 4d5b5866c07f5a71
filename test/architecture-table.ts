// The folders of src/, bottom first, as data: test/architecture.test.ts checks every import line against it, and the
// documentation prints it. A folder imports itself and what its row names, nothing else.

export interface Folder {
  readonly holds: string
  /** Folders, or single files (`crdt/contract`), that this folder may import. */
  readonly mayImport: readonly string[]
  /** The packages that it may import, each with the file or folder that may; all others are refused. */
  readonly packages?: Readonly<Record<string, string>>
  /** Whether clocks, timers, randomness and input or output are allowed. */
  readonly impure?: true
  /** Files that may have a class with methods: a server has one for each document, and closures would take several times the memory. */
  readonly classes?: readonly string[]
}

// #region table
const toClock = ['base', 'collections', 'clock']
const toCodec = [...toClock, 'codec']
const toContract = [...toCodec, 'crdt/contract']
const toPolicy = [...toCodec, 'crdt', 'sequence', 'replica', 'view', 'quorum', 'sync', 'policy']
const toNode = [...toPolicy, 'node']
const toStore = [...toNode, 'store']

export const folders: Readonly<Record<string, Folder>> = {
  base: { holds: 'brands, errors, outcomes, exact arithmetic, memo', mayImport: [] },
  development: { holds: 'what an application is warned of while it is developed', mayImport: [], impure: true },
  collections: { holds: 'persistent map, measured tree, shared log', mayImport: ['base'] },
  clock: { holds: 'replica ids, dots, version vectors, causal contexts', mayImport: ['base', 'collections'] },
  codec: { holds: 'bytes, canonical JSON, limits, the envelope', mayImport: toClock },
  crdt: { holds: 'the contract, dot stores, one file per type', mayImport: toCodec },
  sequence: {
    holds: 'text, lists and trees',
    mayImport: [
      ...toContract,
      ...['dot-fun', 'dot-map', 'enable-wins-flag', 'lww-register', 'plain', 'product'].map(file => `crdt/${file}`),
    ],
  },
  replica: {
    holds: 'the verbs on replicas',
    mayImport: [...toContract, 'crdt/facets', 'crdt/reasons', 'crdt/shape', 'sequence'],
    packages: { immer: 'replica/draft' },
  },
  view: {
    holds: 'views, selections, derived data',
    mayImport: ['base', 'collections', 'crdt/contract', 'crdt/champ-view', 'replica'],
  },
  quorum: { holds: 'quorum arithmetic and protocols', mayImport: toClock },
  sync: { holds: 'anti-entropy as a machine', mayImport: [...toContract, 'crdt/shape', 'replica'] },
  policy: { holds: 'guarantees, tokens, staleness, receipts', mayImport: toPolicy },
  node: { holds: 'one replica node as one pure step', mayImport: toPolicy, classes: ['connection-codec'] },
  store: {
    holds: 'open: the shell that runs the effects',
    mayImport: [...toNode, 'development'],
    impure: true,
    classes: [
      ...['access', 'core', 'disk', 'few', 'first-sync', 'frame', 'heartbeat', 'inbox'],
      ...['life', 'link', 'links', 'lives', 'network', 'open', 'outbound-queue', 'peer-events', 'refusals'],
      ...['rights', 'rules', 'shell', 'strangers', 'timers', 'turns', 'waiters', 'watchers', 'ways'],
    ],
  },
  transport: {
    holds: 'adapters to networks',
    mayImport: [...toNode, 'store/adapter', 'store/platform'],
    packages: { ws: 'transport/websocket-server' },
    impure: true,
  },
  storage: {
    holds: 'adapters to disks and browsers',
    mayImport: [...toNode, 'store/adapter'],
    packages: { 'classic-level': 'storage/classic-level' },
    impure: true,
  },
  engine: {
    holds: 'adapters to existing systems',
    mayImport: [...toNode, 'store/engine-adapter'],
    packages: {
      etcd3: 'engine/etcd-cluster',
      '@nats-io/jetstream': 'engine/nats-link',
      '@nats-io/transport-node': 'engine/nats-link',
      ioredis: 'engine/redis-link',
      memjs: 'engine/memcached-server',
    },
    impure: true,
  },
  check: { holds: 'history checkers and models', mayImport: toCodec },
  simulate: { holds: 'the deterministic world', mayImport: [...toNode, 'check'] },
  laws: {
    holds: 'laws and their runners',
    mayImport: [...toStore, 'check', 'simulate'],
    packages: { 'fast-check': 'laws' },
  },
  react: {
    holds: 'hooks',
    mayImport: ['base', 'codec/value', 'store'],
    packages: { react: 'react' },
    impure: true,
  },
  telemetry: {
    holds: 'metrics and traces of stores',
    mayImport: ['store/observer', 'store/platform', 'store/status'],
    packages: { '@opentelemetry/api': 'telemetry' },
    impure: true,
  },
  cli: { holds: 'the command line', mayImport: [...toStore, 'check', 'simulate', 'laws'], impure: true },
}

/** The entry files, the only ones that re-export: what each may import. */
export const entries: Readonly<Record<string, readonly string[]>> = {
  'index.ts': [...toPolicy, 'development', 'entries'],
  'entries/clocks.ts': toClock,
  'entries/collections.ts': ['collections'],
  'entries/planner.ts': toPolicy,
  'entries/quorum.ts': ['base', 'quorum'],
  'entries/types.ts': toPolicy,
  'check/index.ts': folders.check?.mayImport ?? [],
  'laws/index.ts': folders.laws?.mayImport ?? [],
  'react/index.ts': folders.react?.mayImport ?? [],
  'simulate/index.ts': folders.simulate?.mayImport ?? [],
  'store/index.ts': folders.store?.mayImport ?? [],
  'telemetry/index.ts': [],
}
// #endregion
