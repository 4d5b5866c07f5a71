// The topics of the API reference. Each pattern is matched against "<entry point> <source file> <name>".
//
// A name belongs to the first topic whose `pattern` matches. A `fallback` topic takes only names that no other topic
// matches. `first` lists the names to repeat at the top. A long topic has `subtopics`: the first one that matches takes
// the name. The subtopics whose titles match `lowLevel` come last, on the page and in the search.

const primitives = [
  {
    title: 'CRDTs',
    summary: 'Counters, registers, sets, maps, lists, texts and trees that merge without conflicts.',
    guide: 'docs/types/README.md',
    first: ['pnCounter', 'lwwRegister', 'addWinsSet', 'lwwMap', 'orMap', 'struct', 'list', 'text'],
    pattern: /^meldkit\/rows |^meldkit src\/(types\/(?!upcast)|codec\/value|core\/collections)/,
    subtopics: {
      Counters: /counter\.ts/,
      'Registers and flags': /(register|flag)\.ts/,
      Sets: /-set\.ts/,
      'Maps and records': /(-map|struct|presence)\.ts|schema\/rows\//,
      Lists: /\/list\//,
      Texts: /\/(text|rich-text)\/|cursor\.ts/,
      Trees: /\/tree\//,
      'Values and validation': /./,
    },
  },
  {
    title: 'Replicas',
    summary: 'Change, merge, encode and sync the immutable replicas of a CRDT.',
    guide: 'docs/verbs.md',
    first: ['replica', 'change', 'view', 'merge', 'encode', 'decode'],
    pattern: /^meldkit /,
    fallback: true,
    subtopics: {
      'Create, change and merge':
        /\/(replica\/(replica|resume|change|merge)|views\/view)\.ts| (replica|branch|change|merge|equal|leq)$/,
      'Encode and decode': /\/codec\/|\/(encode|stream)\.ts|json| (encode|EncodeOptions)$/,
      'Deltas and sync': /\/protocol\/sync\/|\/(diff|chain)\.ts| (diff|changesSince|presentSince)$/,
      'Drafts and plain values': /\/(draft|reconcile)/,
      'Undo, history and cursors': /\/(undo|cursors)\.ts| at$/,
      'Inspect and compact': /\/(why[\w-]*|overhead|compact)\.ts| why$/,
    },
  },
  {
    title: 'Clocks',
    summary: 'Order events with vector clocks, version vectors, and Lamport, hybrid and interval tree clocks.',
    guide: 'docs/clocks.md',
    first: ['vectorClock', 'vectorClockTick', 'vectorClockReceive', 'compareVectorClocks', 'hlcTick'],
    lowLevel: /^Dots/,
    pattern: /^meldkit\/clocks |src\/clocks\/|dotted-values/,
    subtopics: {
      'Vector clocks': /vectorClock|VectorLike/i,
      'Dotted version vectors': /dotted/i,
      'Version vectors': /version-?vector|Versions$| (versionLeq|counterOf)$/i,
      'Lamport clocks': /lamport/i,
      'Hybrid logical clocks': /hlc| stamp\w*$/i,
      'Interval tree clocks': /interval-tree| itc\w*$/i,
      'Matrix clocks': /matri|stable/i,
      'Dots and causal contexts': /dot|context/i,
      'Replica ids': /replica-(id|map)/,
    },
  },
  {
    title: 'Quorums',
    summary: 'Read and write on several servers of your own, with quorum systems, ABD and CASPaxos.',
    guide: 'docs/quorums.md',
    first: ['quorumKv', 'memoryBackend', 'redisBackend', 'postgresBackend', 'planQuorum', 'majorities', 'runOperation'],
    lowLevel: /^(?!Key-value|Planning|Quorum systems)/,
    pattern: /^meldkit\/quorum\b/,
    subtopics: {
      'Key-value store and backends': /\/kv\/(?!.* \w*plan\w*$)/i,
      'Planning and estimates': / (planQuorum|PlanQuorum\w*)$|\/(kv\/|plan|availability|staleness|scalability)/,
      'Quorum systems': /\/(standard|intersection|level|quorums)\.ts/,
      'Members and placement': /\/(configuration|placement)\.ts| fenced/i,
      'Quorum reads and writes': /\/(quorum-[\w-]+|versioning)\.ts/,
      'Hinted handoff': /\/hints\.ts/,
      'ABD registers': /\/abd/,
      CASPaxos: /\/(cas-|acceptor|ballot)/,
      'Lattice reads': /\/lattice/,
      'Latency and hedged reads': /\/(latency|hedge)/,
      'Running operations':
        /\/(run-operation|operation|rounds|serve|wrappers|protocol)\b| (AdmissionObserver|CallKind)$/,
      'Seeded random numbers': /\/random\.ts/,
    },
  },
  {
    title: 'Buckets',
    summary: 'Keep many keys on your own Redis or PostgreSQL servers, with a guarantee for each bucket.',
    guide: 'docs/buckets.md',
    first: ['buckets', 'Bucket', 'BucketsOptions'],
    pattern: /^meldkit\/buckets /,
  },
  {
    title: 'Lazy views',
    summary: 'Derive memoized values from large maps, and recompute only the rows that changed.',
    guide: 'docs/views.md',
    first: ['query', 'mapValues', 'filter', 'sortBy', 'range', 'limit', 'groupBy', 'join', 'fold'],
    pattern: /^meldkit src\/views\/(?!\S+ view$)/,
  },
  {
    title: 'Replication policies',
    summary: 'Declare the guarantee of each field, from weak to strong, and compare guarantees for your topology.',
    guide: 'docs/which-guarantee.md',
    first: ['weak', 'eventual', 'causal', 'session', 'bounded', 'quorum', 'strong'],
    pattern: /^meldkit src\/(schema\/(?!initial|migrate)|development|\S+receipt-level)|^meldkit\/planner /,
    subtopics: {
      Guarantees: /^meldkit (?!\S+\/(session-token|receipt-level)\.ts)/,
      'Session tokens and receipts': /^meldkit /,
      'Compare and recommend': /./,
    },
  },
]

const store = [
  {
    title: 'Open a store',
    summary: 'Open a store, change and read its fields, and follow its status.',
    guide: 'docs/store.md',
    first: [
      'open',
      'Store',
      'StoreOptions',
      'LocalHandle',
      'StrongRegisterHandle',
      'Receipt',
      'Outcome',
      'StoreStatus',
    ],
    pattern: /^meldkit\/store |^meldkit src\/core\/base\/(duration|error|outcome|operation-id)/,
    fallback: true,
    subtopics: {
      Actions: /\/actions\/|\/action-types\.ts| PendingCall$/,
      Rules: /\/(rules|rule-types)\.ts/,
      Rows: /row-handles\.ts|\/selection\//,
      'Pending changes': /\/(pending|unsaved)-work\.ts| [pP]endingChanges?$/,
      'The store': /\/(open|store|checked-schema|exported|data-class)\.ts/,
      Options: /\/(options|node-state|page-events|platform|duration)\.ts/,
      Handles: /\/(handle|watchers)\.ts/,
      'Outcomes, receipts and errors': /\/(outcome|operation-id|receipt|error)\.ts/,
      Status: /\/(status|first-sync)\.ts/,
    },
  },
  {
    title: 'Render in a framework',
    summary: 'Bind fields to React, Vue, Svelte and Solid.',
    guide: 'docs/react.md',
    pattern: /^meldkit\/(react|vue|svelte|solid) /,
    subtopics: { React: /^meldkit\/react /, Vue: /^meldkit\/vue /, Svelte: /^meldkit\/svelte /, Solid: /./ },
  },
  {
    title: 'Add editors and undo',
    summary: 'Bind text editors, show carets, and undo changes.',
    guide: 'docs/editors.md',
    first: ['undoOf', 'editing', 'carets'],
    lowLevel: /^Bind/,
    pattern: /^meldkit\/(edit|editor\/\w+) /,
    subtopics: {
      Editors: /^meldkit\/editor\//,
      Undo: /\/undo-of\.ts/,
      Carets: /\/carets\.ts/,
      'Versions and differences': /\/(editing|changes|differences|field-version)\.ts/,
      'Bind another editor': /./,
    },
  },
  {
    title: 'Convert and import documents',
    summary: 'Read and set documents as Markdown, HTML or ProseMirror JSON, edit their blocks, and import from Yjs.',
    guide: 'docs/editors/server.md',
    pattern: /^meldkit\/(document|import)\b/,
  },
  {
    title: 'Save data',
    summary: 'Keep a store in IndexedDB, LevelDB, SQLite or a storage of your own.',
    guide: 'docs/storage.md',
    first: ['indexedDbStorage', 'classicLevelStorage', 'sqliteStorage', 'levelStorage', 'memoryStorage'],
    pattern: /^meldkit\/storage\/|src\/runtime\/adapter\.ts (Storage\w*|RecordChange)$/,
  },
  {
    title: 'Connect stores',
    summary: 'Sync over WebSockets or WebRTC, between tabs and workers, or in one process.',
    guide: 'docs/transports.md',
    first: ['webSocket', 'webSocketServer', 'broadcastChannel', 'messagePort', 'inProcessHub'],
    lowLevel: /^Write/,
    pattern: /^meldkit\/transport\/|src\/runtime\/(adapter|connections\/(?!\S+ (Grant|Permissions|Refusal)$))/,
    subtopics: {
      WebSockets: /^meldkit\/transport\/websocket/,
      WebRTC: /^meldkit\/transport\/webrtc/,
      'Tabs, workers and one process': /^meldkit\/transport\//,
      'Write a transport': /./,
    },
  },
  {
    title: 'Use many rooms',
    summary: 'Share the stores of rooms, send changes in the background, and sign out.',
    guide: 'docs/room-client.md',
    first: ['roomClient', 'RoomClientOptions'],
    pattern: /^meldkit\/rooms\/client /,
  },
  {
    title: 'Run a server',
    summary: 'Serve many documents, authorize clients, and collect metrics.',
    guide: 'docs/rooms.md',
    first: ['rooms', 'RoomServerOptions', 'OperatedRoomServer'],
    pattern: /^meldkit\/(rooms|telemetry) |src\/runtime\/(access|observer|connections)|\/(content-rules|change-filter)/,
    subtopics: { Rooms: /^meldkit\/rooms /, Telemetry: /telemetry|observer/, 'Tokens and permissions': /./ },
  },
  {
    title: 'Use a database or broker',
    summary: 'Put fields in PostgreSQL, Redis, NATS, etcd or memcached.',
    guide: 'docs/engines.md',
    lowLevel: /^Write/,
    pattern: /^meldkit\/engine\/|^meldkit\/store \S*\/engine[-/]/,
    subtopics: {
      PostgreSQL: /^meldkit\/engine\/postgres /,
      Redis: /^meldkit\/engine\/redis /,
      'NATS, etcd, memcached and memory': /^meldkit\/engine\//,
      'Write an engine': /./,
    },
  },
  {
    title: 'Seed and migrate data',
    summary: 'Declare initial content, and change a schema while old clients run.',
    guide: 'docs/migrations.md',
    first: ['withInitial', 'evolve'],
    pattern: /^meldkit\/schema |^meldkit src\/(schema\/(initial|migrate)|types\/upcast)/,
  },
]

const testing = [
  {
    title: 'Debug a store',
    summary: 'Inspect fields, pending changes and rejections, log who changed what, and take a store offline.',
    guide: 'docs/debugging.md',
    first: ['inspect'],
    pattern: /^meldkit\/inspect /,
  },
  {
    title: 'Check invariants and laws',
    summary: 'Test your rules, data types and engines with generated histories.',
    guide: 'docs/invariants.md, docs/laws.md',
    first: ['checkInvariant', 'assertInvariant', 'assertLaws', 'lawTests'],
    pattern: /^meldkit\/laws /,
    subtopics: {
      Invariants: /invariant/i,
      'Laws of a data type': /\/(check|laws?|subject|version-law|exhaustive)\.ts/,
      'Replicas under faults': /\/(commands|replica-model)\.ts/,
      'Laws of an engine': /\/engine-/,
      'Histories and custom laws': /./,
    },
  },
  {
    title: 'Test an application',
    summary: 'Run a rooms server and its clients in one process, with a network to cut and a clock to advance.',
    guide: 'docs/testing.md',
    first: ['testRooms', 'TestRooms'],
    pattern: /^meldkit\/testing /,
  },
  {
    title: 'Simulate faults',
    summary: 'Run data types and protocols under network and disk faults.',
    guide: 'docs/simulate.md',
    first: ['simulate', 'assertScenario', 'gossipScenario'],
    pattern: /^meldkit\/simulate /,
    subtopics: { 'Faults and schedules': /fault|schedule|shrink/, Gossip: /gossip/, 'Scenarios and reports': /./ },
  },
  {
    title: 'Check histories',
    summary: 'Check recorded operations against a consistency model.',
    guide: 'docs/check.md',
    first: ['historyRecorder', 'checkLinearizable', 'checkCausal', 'checkConvergence'],
    pattern: /^meldkit\/check /,
    subtopics: {
      'Histories and verdicts': /\/(history|recorder|verdict)| splitKeys$/,
      'Linearizability and registers': /\/(linearizable|sequential|register(?!.*Weak))/,
      Models: /models?\.ts/,
      'Causal order and sessions': /\/(causal|session)/,
      'Convergence and staleness': /\/(convergence|acknowledged)|Weak|staleness/,
      Transactions: /\/transactions/,
    },
  },
]

const extending = [
  {
    title: 'Write a data type',
    summary: 'Build a CRDT of your own.',
    guide: 'docs/write-a-type.md',
    first: ['Crdt', 'latticeRegister'],
    pattern: /^meldkit\/types /,
    subtopics: {
      'The contract': /\/(contract|scope|shape)\.ts/,
      Lattices: /\/lattice\.ts/,
      'Dot stores and products': /\/(dot-fun|dot-map|product)\.ts/,
      'Reconcile and undo': /\/facets/,
      Encoding: /\/codec\//,
      'States of the built-in types': / src\/types\/(?!schema)/,
      Helpers: /./,
    },
  },
  {
    title: 'Persistent collections',
    summary: 'Use the immutable hash map, B-tree and log that the data types are built on.',
    guide: 'docs/internals/collections.md',
    pattern: /^meldkit\/collections /,
    subtopics: { 'Hash map': /\/champ/, 'B-tree': /\/b-tree/, Log: /\/log/ },
  },
]

export const deprecated = {
  title: 'Deprecated',
  summary: 'These names still work, but new code should not use them.',
  guide: 'docs/upgrading.md',
}

/** The topics in order, below the headings of the navigation. */
export const areas = {
  Primitives: primitives,
  Store: store,
  Testing: testing,
  Advanced: [...extending, deprecated],
}

/**
 * Returns the topic for a text of the form "<entry point> <source file> <name>", or undefined if no pattern matches.
 */
export function topicOf(text) {
  const matching = Object.values(areas).flatMap(topics => topics.filter(({ pattern }) => pattern?.test(text)))
  // The store's fallback is narrower than that of the replicas, which comes first.
  return matching.find(({ fallback }) => !fallback) ?? matching.at(-1)
}
