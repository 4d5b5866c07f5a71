// The sections of the API reference. A name belongs to the first task whose pattern matches "<entry point> <source file>".

/** The tasks in order. `first` lists the names to show at the top. A `fallback` takes only names that no other task matches. */
export const tasks = [
  {
    title: 'Open a store',
    summary: 'Open a store, change and read its fields, and follow its status.',
    guide: 'docs/store.md',
    first: ['open', 'Store', 'StoreVerbs', 'StoreOptions', 'LocalHandle', 'StrongRegisterHandle', 'Outcome'],
    pattern: /^meldkit\/store |^meldkit src\/core\/base\/(duration|error|outcome)/,
    fallback: true,
  },
  {
    title: 'Choose a guarantee',
    summary: 'Declare the consistency of each field.',
    guide: 'docs/which-guarantee.md',
    first: ['weak', 'eventual', 'causal', 'session', 'bounded', 'quorum', 'strong'],
    pattern: /^meldkit src\/guarantees\//,
  },
  {
    title: 'Choose a data type',
    summary: 'Declare counters, registers, sets, maps, lists, texts and trees.',
    guide: 'docs/types/README.md',
    first: [
      'lwwRegister',
      'register',
      'pnCounter',
      'addWinsSet',
      'lwwMap',
      'orMap',
      'struct',
      'list',
      'text',
      'presence',
    ],
    pattern: /^meldkit src\/(types\/(?!upcast)|core\/codec\/value|core\/collections)/,
  },
  {
    title: 'Render in a framework',
    summary: 'Bind fields to React, Vue, Svelte and Solid.',
    guide: 'docs/react.md',
    pattern: /^meldkit\/(react|vue|svelte|solid) /,
  },
  {
    title: 'Add editors and undo',
    summary: 'Bind text editors, show carets, and undo changes.',
    guide: 'docs/editors.md',
    first: ['undoOf', 'editing', 'carets'],
    pattern: /^meldkit\/(edit|editor\/\w+) /,
  },
  {
    title: 'Derive views',
    summary: 'Filter, sort and sum large maps incrementally.',
    guide: 'docs/views.md',
    pattern: /^meldkit src\/replica\/views\//,
  },
  {
    title: 'Save data',
    summary: 'Keep a store in IndexedDB, LevelDB or a storage of your own.',
    guide: 'docs/storage.md',
    first: ['indexedDbStorage', 'classicLevelStorage', 'levelStorage', 'memoryStorage'],
    pattern: /^meldkit\/storage\//,
  },
  {
    title: 'Connect stores',
    summary: 'Sync over WebSockets, between tabs and workers, or in one process.',
    guide: 'docs/transports.md',
    first: ['webSocket', 'webSocketServer', 'broadcastChannel', 'messagePort', 'inProcessHub'],
    pattern: /^meldkit\/transport\/|src\/store\/(adapter|connections\/(?!grant))/,
  },
  {
    title: 'Run a server',
    summary: 'Serve many documents, authorize clients, and collect metrics.',
    guide: 'docs/rooms.md',
    first: ['rooms', 'RoomsOptions', 'RoomServer'],
    pattern:
      /^meldkit\/(rooms|telemetry) |src\/(store\/(token|content-rules|rule-check|observer|connections\/grant)|node\/change-filter)/,
  },
  {
    title: 'Use a database or broker',
    summary: 'Put fields in PostgreSQL, Redis, NATS, etcd or memcached.',
    guide: 'docs/engines.md',
    pattern: /^meldkit\/engine\/|^meldkit\/store .*\/engine-/,
  },
  {
    title: 'Seed and migrate data',
    summary: 'Declare initial content, and change a schema while old clients run.',
    guide: 'docs/migrations.md',
    first: ['withInitial', 'evolve'],
    pattern: /^meldkit\/schema |^meldkit src\/(initial|types\/upcast)/,
  },
  {
    title: 'Simulate faults',
    summary: 'Run data types and protocols under network and disk faults.',
    guide: 'docs/simulate.md',
    first: ['simulate', 'assertScenario', 'gossipScenario'],
    pattern: /^meldkit\/simulate /,
  },
  {
    title: 'Check histories',
    summary: 'Check recorded operations against a consistency model.',
    guide: 'docs/check.md',
    first: ['historyRecorder', 'checkLinearizable', 'checkCausal', 'checkConvergence'],
    pattern: /^meldkit\/check /,
  },
  {
    title: 'Compare guarantees',
    summary: 'Estimate latency and availability for your topology.',
    guide: 'docs/command-line.md',
    pattern: /^meldkit\/planner /,
  },
  {
    title: 'Use replicas without a store',
    summary: 'Change, merge, encode and sync immutable replicas yourself.',
    guide: 'docs/verbs.md',
    first: ['replica', 'change', 'view', 'merge', 'encode', 'decode'],
    pattern: /^meldkit /,
    fallback: true,
  },
  {
    title: 'Write a data type',
    summary: 'Build a CRDT of your own, and check its laws.',
    guide: 'docs/write-a-type.md',
    first: ['Crdt', 'latticeRegister', 'lawTests'],
    pattern: /^meldkit\/(types|laws) /,
  },
  {
    title: 'Build a quorum protocol',
    summary: 'Use quorum systems, ABD and CASPaxos as pure state machines.',
    guide: 'docs/quorums.md',
    first: ['majorities', 'runOperation', 'abdRead', 'abdWrite', 'casChange'],
    pattern: /^meldkit\/quorum /,
  },
  {
    title: 'Use clocks and collections',
    summary: 'Use logical clocks and persistent collections directly.',
    guide: 'docs/imports.md',
    pattern: /^meldkit\/(clocks|collections) /,
  },
]

export const deprecated = {
  title: 'Deprecated',
  summary: 'These names still work, but new code should not use them.',
  guide: 'docs/imports.md#deprecated-imports',
}

/** Returns the task of a name, or undefined if no pattern matches. */
export function taskOf(entry, source) {
  const matching = tasks.filter(({ pattern }) => pattern.test(`${entry} ${source}`))
  return matching.find(({ fallback }) => !fallback) ?? matching[0]
}
