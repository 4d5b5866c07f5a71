// The folders of src/, bottom first, as data: test/architecture.test.ts checks every import line against it.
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
  'node/sync',
  'schema',
]
const toGuarantees = [...toDeclarations, 'node', 'guarantees']
const toOpen = [...toGuarantees, 'store', 'guarantees/handles', 'open']
const toLab = [...toOpen, 'lab/check', 'lab/simulate']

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
  quorum: { holds: 'quorum arithmetic and protocols', mayImport: toClock },
  'quorum/kv': { holds: 'a key-value store on quorums, and its planner', mayImport: [...toCodec, 'quorum'] },
  'quorum/kv/shell': {
    holds: 'its default timers and ids, and its backends for servers',
    mayImport: [...toCodec, 'quorum', 'quorum/kv'],
    impure: true,
  },
  'node/sync': {
    holds: 'anti-entropy as a machine',
    mayImport: [
      ...toContract,
      ...['carried', 'carried-field', 'named-fields', 'product', 'shape'].map(file => `types/${file}`),
      'replica',
    ],
  },
  schema: {
    holds: 'what a schema is made of',
    mayImport: toDeclarations,
  },
  'schema/initial': { holds: 'the initial content of fields', mayImport: toDeclarations },
  'schema/migrate': { holds: 'migrations, as lenses over stored data', mayImport: toDeclarations },
  'schema/rows': { holds: 'writing and ordering the rows of a map', mayImport: [...toDeclarations, 'schema/initial'] },
  'guarantees/planner': { holds: 'predictions and advice', mayImport: toDeclarations },
  node: {
    holds: 'the kernel, replicated data, the wire format',
    mayImport: toDeclarations,
    classes: ['connection-codec'],
  },
  store: {
    holds: 'the shell around a node, and the interfaces that guarantees and adapters use',
    mayImport: [...toDeclarations, 'node'],
    impure: true,
    classes: [
      ...['access', 'collections', 'disk', 'frame', 'link', 'links', 'outbound-queue', 'peers', 'pending-peers'],
      ...['framing', 'kept-bytes', 'lanes', 'offered-blocks', 'progress', 'report', 'resume-budget'],
      ...['transfers', 'window'],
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
  guarantees: { holds: 'the other parts of a node', mayImport: toGuarantees, classes: ['row-log'] },
  'guarantees/handles': {
    holds: 'the impure files of all guarantees, which their names identify',
    also: /^guarantees\/(runtimes|[^/]+\/(handle|engine))/,
    mayImport: [...toGuarantees, 'development', 'store'],
    impure: true,
  },
  open: {
    holds: 'the assembly of a store from the shell and the guarantees',
    mayImport: [...toOpen, 'development', 'types/settle/structure'],
    impure: true,
    classes: ['open-store', 'ownership', 'rules', 'status-report', 'supervisor'],
  },
  'adapters/transport': {
    holds: 'adapters to networks',
    mayImport: [...toCodec, 'store/adapter', 'store/platform'],
    packages: { ws: 'adapters/transport/ws' },
    impure: true,
  },
  'adapters/transport/webrtc': {
    holds: 'data channels and datagrams',
    mayImport: [...toCodec, 'store/adapter', 'store/platform', 'adapters/transport'],
    impure: true,
    classes: ['client', 'path', 'server'],
  },
  'adapters/storage': {
    holds: 'adapters to disks and browsers',
    mayImport: [...toCodec, 'store/adapter'],
    packages: { 'classic-level': 'adapters/storage/classic-level' },
    impure: true,
  },
  'adapters/engine': {
    holds: 'adapters to existing systems',
    mayImport: [...toDeclarations, 'store/engine-adapter'],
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
    mayImport: [...toOpen],
    impure: true,
  },
  'edit/bindings': {
    holds: 'one entry point for each editor',
    classes: ['codemirror-carets', 'prosemirror-bulk', 'quill-placeholders'],
    mayImport: [...toDeclarations, 'store', 'edit'],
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
    mayImport: [...toOpen, 'edit', ...['build', 'lines', 'schema'].map(file => `edit/bindings/prosemirror-${file}`)],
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
    mayImport: [...toOpen, 'adapters/transport', 'edit'],
    impure: true,
    classes: ['local-room', 'rate-limits', 'registry', 'room-disk', 'saved-storage', 'visit'],
  },
  'rooms/testing': {
    holds: 'a server of rooms with its clients, network and clock, for the tests of applications',
    mayImport: [...toOpen, 'rooms', 'adapters/transport', 'adapters/storage/memory'],
    impure: true,
  },
  'rooms/client': {
    holds: 'a client for many rooms',
    mayImport: [...toOpen, 'adapters/transport', 'adapters/storage/tab-id', 'rooms/names'],
    impure: true,
  },
  frameworks: {
    holds: 'bindings for Vue, Svelte and Solid',
    mayImport: ['core/base', 'codec/value', 'store/status', 'store/watchers', 'rooms/client/types'],
    packages: { 'solid-js': 'frameworks/solid', vue: 'frameworks/vue' },
  },
  'frameworks/react': {
    holds: 'hooks',
    mayImport: [
      ...['core/base', 'store', 'guarantees/handles', 'open'],
      ...['edit', 'edit/bindings', 'frameworks', 'rooms/client/types'],
    ],
    packages: { react: 'frameworks/react' },
    impure: true,
  },
  'store/telemetry': {
    holds: 'metrics and traces of stores',
    mayImport: ['core/base', 'store/observer', 'store/platform', 'store/status'],
    packages: { '@opentelemetry/api': 'store/telemetry' },
    impure: true,
  },
  inspect: { holds: 'the inspector: its hooks and its panel', mayImport: toOpen, impure: true },
  'lab/check': { holds: 'history checkers and models', mayImport: toCodec },
  'lab/simulate': { holds: 'the deterministic world', mayImport: [...toDeclarations, 'lab/check'] },
  'lab/laws': {
    holds: 'laws and their runners',
    mayImport: [...toLab, 'schema/initial'],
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
    'node/replicated/receipt-level',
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
      'lab/laws',
      'lab/simulate',
      'frameworks/react',
      'rooms/client',
      'rooms',
      'schema/rows',
      'open',
      'store/telemetry',
      'rooms/testing',
    ].map(name => [`${name}/index.ts`, folders[name]?.mayImport ?? []]),
  ),
}
