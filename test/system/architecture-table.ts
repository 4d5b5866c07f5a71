// The folders of src/, bottom first, as data: test/system/architecture.test.ts checks every import line against it.
// A file belongs to the row of its nearest folder, and imports that row and what it names, nothing else.

export interface Folder {
  readonly holds: string
  /** Files of other folders that belong to this row. */
  readonly also?: RegExp
  /** Rows, or single files (`types/contract`), that this folder may import. */
  readonly mayImport: readonly string[]
  /** The only packages that it may import, each with the file or folder that may do so. */
  readonly packages?: Readonly<Record<string, string>>
  /** True if clocks, timers, randomness and input or output are allowed. */
  readonly impure?: true
  /**
   * Files that may have a class with methods: a server has one for each document, and closures would take several times
   * the memory. Private fields and subclasses need one too.
   */
  readonly classes?: readonly string[]
  /** The folder's interface: the only files that other folders of src/ may import. By default, they may import all. */
  readonly offers?: readonly string[]
}

/** The subfolders of one folder, bottom first. The name `.` stands for the files of that folder itself. */
type Stack = Readonly<Record<string, Omit<Folder, 'mayImport'>>>

const syncFolders: Stack = {
  core: { holds: 'the sync machine: its state, its handshake, and receiving' },
  sending: { holds: 'broadcasts, catching up and downloads' },
  fragments: { holds: 'large states in pieces' },
  ranges: { holds: 'finding a difference by fingerprints' },
  '.': { holds: 'the machine with all of these' },
}

const protocolFolders: Stack = {
  selection: { holds: 'filters, indexes and read rights' },
  base: { holds: 'the values that all other folders use: members, field sets, the ledger' },
  wire: { holds: 'messages and their bytes', classes: ['connection-codec'] },
  state: { holds: 'the state of a node, as plain data' },
  kernel: { holds: 'what a step works with: events, effects, the interface of parts' },
  storage: { holds: 'the records on disk' },
  'storage/stepwise': { holds: 'loading large records in slices' },
  'schema-versions': { holds: 'the schema versions of a storage and of peers' },
  replicated: { holds: 'confirmed eventual and causal data' },
  'outbox/common': { holds: 'what several roles share' },
  'outbox/client': {
    holds: 'submitting pending changes, and following a server',
    offers: [
      // The handlers of events.
      ...['submit', 'receive', 'stall', 'carry-over', 'uploading'],
      // A follower's role, links and versions, which the folders above also change.
      ...['roles', 'follow', 'shown'],
      // The queries of a store about its pending changes.
      ...['queries', 'unsaved'],
    ],
  },
  'outbox/rejections': {
    holds: 'rebasing pending changes after a rejection',
    offers: ['rebase-outbox', 'rebase-entry', 'overturned'],
  },
  'outbox/server': {
    holds: 'verdicts on submitted changes',
    offers: [
      // The handlers of events.
      ...['receive-submit', 'commit', 'answer-follow', 'saved-reports', 'slices'],
      // The checks that also apply to repairs, equal servers and edges.
      'checks',
    ],
  },
  'outbox/peers': {
    holds: 'equal servers, and stores without a server',
    offers: ['direct-peers', 'equal-servers', 'holds', 'several-sources'],
  },
  'outbox/repair': {
    holds: 'recovery after a server has lost data',
    offers: [
      'server-receive',
      'server-fill-entries',
      'server-await-author',
      'server-keep',
      'server-resume',
      'client-repair',
      'client-reset',
      'client-restart-sync',
      'neighbor-take-fields',
      'tab-take-over',
    ],
  },
  'outbox/tabs': {
    holds: 'clients that sync through each other',
    offers: ['neighbors', 'send-entries', 'held-entries', 'first-copy', 'silent-tabs', 'part', 'filters'],
  },
  outbox: { holds: 'the part that dispatches events by role, and the lazy modules' },
  'partial-sync': { holds: 'syncing single rows' },
  'old-storage': { holds: 'opening the storages of an earlier release' },
  '.': { holds: 'the step of a node, and its status' },
}

const guaranteeFolders: Stack = {
  membership: { holds: 'the member list, and what operations of the members share' },
  'row-log': { holds: 'a map or set as a snapshot with patches', classes: ['row-log'] },
  'strong/register': { holds: 'the value of a register, its differences and its bytes' },
  'strong/wire': { holds: 'the messages and requests of strong data' },
  'strong/state': { holds: 'what a node keeps for strong fields' },
  'strong/consensus': { holds: 'CASPaxos between members' },
  'strong/clients': { holds: 'clients that write whole registers' },
  'strong/rows': { holds: 'clients that write single rows' },
  live: { holds: 'subscriptions to strong and quorum fields' },
  'strong/selections': { holds: 'filters and read rules' },
  strong: { holds: 'the part for strong fields, and changes of the members' },
  '.': { holds: 'the other parts of a node' },
}

const namesOf = (parent: string, subfolders: Stack): string[] =>
  Object.keys(subfolders).map(name => (name === '.' ? parent : `${parent}/${name}`))

/** Returns the rows of a stack. Each may import what is `below` the stack, and the subfolders before it. */
function stack(parent: string, subfolders: Stack, below: readonly string[]): Record<string, Folder> {
  const names = namesOf(parent, subfolders)
  return Object.fromEntries(
    Object.values(subfolders).map((folder, at) => [
      names[at],
      { ...folder, mayImport: [...below, ...names.slice(0, at)] },
    ]),
  )
}

const toClock = ['core/base', 'core/collections', 'clocks']
const toCodec = [...toClock, 'codec']
const toContract = [...toCodec, 'types/contract', 'types/explanation']
const toDeclarations = [
  ...toCodec,
  'types',
  'types/sequences',
  'types/versions',
  'replica',
  'views',
  'quorum',
  ...namesOf('protocol/sync', syncFolders),
  'schema',
]
const toBuckets = [...toCodec, 'types', 'replica', 'quorum', 'schema', 'schema/migrate/lens']
const toProtocol = [...toDeclarations, ...namesOf('protocol', protocolFolders)]
const toGuarantees = [...toProtocol, ...namesOf('guarantees', guaranteeFolders)]
const toStore = [...toGuarantees, 'runtime', 'guarantees/handles', 'store']
const toLab = [...toStore, 'lab/check', 'lab/simulate']

export const folders: Readonly<Record<string, Folder>> = {
  'core/base': {
    holds: 'brands, errors, outcomes, exact arithmetic, memo',
    mayImport: [],
    classes: ['attached', 'facade'],
  },
  'core/collections': { holds: 'persistent map, measured tree, shared log', mayImport: ['core/base'] },
  clocks: { holds: 'replica ids, dots, version vectors, causal contexts', mayImport: toClock },
  codec: { holds: 'bytes, canonical JSON, limits, the envelope', mayImport: toClock },
  development: { holds: 'warnings during development', mayImport: [], impure: true },
  types: { holds: 'the contract, dot stores, one file per type', mayImport: toCodec, classes: ['carried'] },
  'types/sequences': {
    holds: 'text, lists, trees and rich text',
    classes: ['edit-delta', 'tail'],
    mayImport: [
      ...toContract,
      ...['dot-fun', 'dot-map', 'lww-register', 'plain', 'product'].map(file => `types/${file}`),
      ...['block', 'facets-shared', 'row-marks'].map(file => `types/${file}`),
      ...['carried', 'shows-same', 'record-fields', 'shape'].map(file => `types/${file}`),
    ],
  },
  'types/versions': {
    holds: 'reading the bytes of other schema versions',
    mayImport: [...toCodec, 'types', 'types/sequences'],
  },
  'types/settle': {
    holds: 'what rejected changes leave, and how later ones are corrected',
    mayImport: [...toCodec, 'types', 'types/sequences'],
  },
  replica: {
    holds: 'the verbs on replicas',
    mayImport: [
      ...toContract,
      'types/facets',
      'types/reasons',
      'types/shape',
      'types/named-fields',
      ...['carried', 'dot-fun', 'shows-same', 'presence', 'record-fields'].map(file => `types/${file}`),
      'types/sequences',
      'types/settle',
      'types/versions',
    ],
    packages: { immer: 'replica/draft' },
    classes: ['draft-keyed'],
  },
  views: {
    holds: 'views, selections, derived data',
    mayImport: ['core/base', 'core/collections', 'types/contract', 'types/champ-view', 'replica'],
  },
  'adapters/postgres': {
    holds: 'the connections of a pg pool, for the engines and for the backend of quorumKv',
    mayImport: ['core/base'],
    impure: true,
  },
  quorum: { holds: 'quorum arithmetic and protocols', mayImport: toClock },
  'quorum/kv': { holds: 'a key-value store on quorums, and its planner', mayImport: [...toCodec, 'quorum'] },
  'quorum/kv/shell': {
    holds: 'its default timers and ids, and its backends for servers',
    mayImport: [...toCodec, 'adapters/postgres', 'quorum', 'quorum/kv'],
    impure: true,
  },
  ...stack('protocol/sync', syncFolders, [
    ...toContract,
    ...['carried', 'carried-field', 'named-fields', 'product', 'shape'].map(file => `types/${file}`),
    'replica',
  ]),
  schema: {
    holds: 'what a schema is made of',
    mayImport: toDeclarations,
  },
  'schema/initial': { holds: 'the initial content of fields', mayImport: toDeclarations },
  'schema/migrate': { holds: 'migrations, as lenses over stored data', mayImport: toDeclarations },
  'schema/rows': { holds: 'writing and ordering the rows of a map', mayImport: [...toDeclarations, 'schema/initial'] },
  'buckets/core': {
    holds: 'the records of bucket keys, and all decisions about them',
    mayImport: toBuckets,
  },
  buckets: {
    holds: 'the requests, deadlines and retries of buckets',
    mayImport: [...toBuckets, 'quorum/kv', 'quorum/kv/shell', 'buckets/core'],
    impure: true,
  },
  'guarantees/planner': { holds: 'predictions and advice', mayImport: toDeclarations },
  ...stack('protocol', protocolFolders, toDeclarations),
  runtime: {
    holds: 'the shell around a node, and the interfaces that guarantees and adapters use',
    mayImport: toProtocol,
    impure: true,
    classes: [
      ...['access', 'collections', 'disk', 'frame', 'link', 'links', 'outbound-queue', 'peers', 'pending-peers'],
      ...['framing', 'kept-bytes', 'lanes', 'offered-blocks', 'progress', 'report', 'resume-budget'],
      ...['heartbeat', 'transfers', 'window'],
      ...[
        'call-queues',
        'inbound-queue',
        'node-operations',
        'refusals',
        'retries',
        'shell',
        'timers',
        'waiters',
        'watchers',
      ],
    ],
  },
  ...stack('guarantees', guaranteeFolders, toProtocol),
  'guarantees/handles': {
    holds: 'the impure files of all guarantees, which their names identify',
    also: /^guarantees\/(runtimes|[^/]+\/(handle|engine))/,
    mayImport: [...toGuarantees, 'development', 'runtime'],
    impure: true,
    classes: ['handle-run-times'],
  },
  store: {
    holds: 'the assembly of a store from the shell and the guarantees',
    mayImport: [...toStore, 'development', 'types/settle/structure'],
    impure: true,
    classes: ['open-store', 'ownership', 'rules', 'sliced-checks', 'status-report', 'supervisor', 'weak-rules'],
  },
  'adapters/transport': {
    holds: 'adapters to networks',
    mayImport: [...toCodec, 'runtime/adapter', 'runtime/platform'],
    packages: { ws: 'adapters/transport/ws' },
    impure: true,
  },
  'adapters/transport/webrtc': {
    holds: 'data channels and datagrams',
    mayImport: [...toCodec, 'runtime/adapter', 'runtime/platform', 'adapters/transport'],
    impure: true,
    classes: ['client', 'path', 'server'],
  },
  'adapters/storage': {
    holds: 'adapters to disks and browsers',
    mayImport: [...toCodec, 'runtime/adapter', 'runtime/platform'],
    packages: { 'classic-level': 'adapters/storage/classic-level' },
    impure: true,
  },
  'adapters/engine': {
    holds: 'adapters to existing systems',
    mayImport: [...toDeclarations, 'runtime/engine-adapter', 'adapters/postgres'],
    packages: {
      etcd3: 'adapters/engine/etcd-cluster',
      '@nats-io/jetstream': 'adapters/engine/nats-link',
      '@nats-io/transport-node': 'adapters/engine/nats-link',
      ioredis: 'adapters/engine/redis-link',
      memjs: 'adapters/engine/memcached-server',
    },
    impure: true,
  },
  edit: {
    holds: 'undo, cursors and the core of editor bindings, for stores',
    mayImport: [...toStore],
    impure: true,
  },
  'edit/bindings': {
    holds: 'one entry point for each editor',
    classes: ['codemirror-carets', 'prosemirror-bulk', 'quill-placeholders'],
    mayImport: [...toDeclarations, 'runtime', 'edit'],
    packages: {
      '@codemirror/commands': 'edit/bindings',
      '@codemirror/state': 'edit/bindings',
      '@codemirror/view': 'edit/bindings',
      '@tiptap/core': 'edit/bindings',
      lexical: 'edit/bindings',
      'monaco-editor': 'edit/bindings',
      'prosemirror-model': 'edit/bindings',
      'prosemirror-state': 'edit/bindings',
      'prosemirror-transform': 'edit/bindings',
      'prosemirror-view': 'edit/bindings',
      quill: 'edit/bindings',
    },
    impure: true,
  },
  'edit/document': {
    holds: 'documents without an editor: blocks, conversions and the import from Yjs',
    mayImport: [...toStore, 'edit', ...['build', 'lines', 'schema'].map(file => `edit/bindings/prosemirror-${file}`)],
    packages: {
      'markdown-it': 'edit/document',
      parse5: 'edit/document',
      'markdown-it-footnote': 'edit/document/markdown-extensions',
      'prosemirror-model': 'edit/document/prosemirror',
      yjs: 'edit/document',
    },
  },
  rooms: {
    holds: 'a server that opens a store for each document',
    mayImport: [...toStore, 'adapters/transport', 'edit'],
    impure: true,
    classes: ['local-room', 'rate-limits', 'registry', 'room-disk', 'saved-storage', 'visit'],
  },
  'rooms/testing': {
    holds: 'a server of rooms with its clients, network and clock, for the tests of applications',
    mayImport: [...toStore, 'rooms', 'adapters/transport', 'adapters/storage/memory'],
    impure: true,
  },
  'rooms/client': {
    holds: 'a client for many rooms',
    mayImport: [...toStore, 'adapters/transport', 'adapters/storage/tab-id', 'rooms/names'],
    impure: true,
  },
  frameworks: {
    holds: 'bindings for Vue, Svelte and Solid',
    mayImport: ['core/base', 'codec/value', 'runtime/status', 'runtime/watchers', 'rooms/client/types'],
    packages: { 'solid-js': 'frameworks/solid', vue: 'frameworks/vue' },
  },
  'frameworks/react': {
    holds: 'hooks',
    mayImport: [
      ...['core/base', 'runtime', 'guarantees/handles', 'store'],
      ...['edit', 'edit/bindings', 'frameworks', 'rooms/client/types'],
    ],
    packages: { react: 'frameworks/react' },
    impure: true,
  },
  'runtime/telemetry': {
    holds: 'metrics and traces of stores',
    mayImport: ['core/base', 'runtime/observer', 'runtime/platform', 'runtime/status'],
    packages: { '@opentelemetry/api': 'runtime/telemetry' },
    impure: true,
  },
  inspect: { holds: 'the inspector: its hooks and its panel', mayImport: toStore, impure: true },
  'lab/check': { holds: 'history checkers and models', mayImport: toCodec },
  'lab/simulate': { holds: 'the deterministic world', mayImport: [...toDeclarations, 'lab/check'] },
  'lab/laws': {
    holds: 'laws and their runners',
    mayImport: [...toLab, 'schema/initial', 'quorum/kv/backend'],
    packages: { 'fast-check': 'lab/laws' },
  },
  'lab/cli': { holds: 'the command line', mayImport: [...toLab, 'lab/laws', 'guarantees/planner'], impure: true },
}

/** The entry files, the only ones that re-export: what each may import. */
export const entries: Readonly<Record<string, readonly string[]>> = {
  'index.ts': [
    ...toDeclarations,
    'development',
    'entries',
    'protocol/base/receipt-level',
    'schema/initial',
    'schema/migrate',
  ],
  'entries/clocks.ts': toClock,
  'entries/collections.ts': ['core/collections'],
  'entries/planner.ts': [...toDeclarations, 'guarantees/planner'],
  'entries/quorum.ts': ['core/base', 'clocks/dotted-values', 'quorum', 'quorum/kv', 'quorum/kv/shell'],
  'entries/schema.ts': [...toDeclarations, 'schema/migrate', 'schema/initial'],
  'entries/types.ts': toDeclarations,
  ...Object.fromEntries(
    [
      'adapters/transport/webrtc',
      'edit',
      'inspect',
      'lab/check',
      'buckets',
      'lab/laws',
      'lab/simulate',
      'frameworks/react',
      'rooms/client',
      'rooms',
      'schema/rows',
      'store',
      'runtime/telemetry',
      'rooms/testing',
    ].map(name => [`${name}/index.ts`, folders[name]?.mayImport ?? []]),
  ),
}
