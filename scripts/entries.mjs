// The one list of entry points. The build, vitest, TypeDoc and knip read it; `npm run fix` writes it into package.json
// and tsconfig.json (scripts/entries-sync.mjs).

/** The source of each entry point, by the name that users import. */
export const entries = {
  meldkit: 'src/index.ts',
  'meldkit/buckets': 'src/buckets/index.ts',
  'meldkit/check': 'src/lab/check/index.ts',
  'meldkit/clocks': 'src/entries/clocks.ts',
  'meldkit/collections': 'src/entries/collections.ts',
  'meldkit/document': 'src/edit/document/blocks.ts',
  'meldkit/document/html': 'src/edit/document/html.ts',
  'meldkit/document/markdown': 'src/edit/document/markdown.ts',
  'meldkit/document/prosemirror': 'src/edit/document/prosemirror.ts',
  'meldkit/edit': 'src/edit/index.ts',
  'meldkit/editor/codemirror': 'src/edit/bindings/codemirror.ts',
  'meldkit/editor/lexical': 'src/edit/bindings/lexical.ts',
  'meldkit/editor/monaco': 'src/edit/bindings/monaco.ts',
  'meldkit/editor/prosemirror': 'src/edit/bindings/prosemirror.ts',
  'meldkit/editor/quill': 'src/edit/bindings/quill.ts',
  'meldkit/editor/textarea': 'src/edit/bindings/textarea.ts',
  'meldkit/editor/tiptap': 'src/edit/bindings/tiptap.ts',
  'meldkit/engine/etcd': 'src/adapters/engine/etcd.ts',
  'meldkit/engine/memcached': 'src/adapters/engine/memcached.ts',
  'meldkit/engine/memory': 'src/adapters/engine/memory.ts',
  'meldkit/engine/nats': 'src/adapters/engine/nats.ts',
  'meldkit/engine/postgres': 'src/adapters/engine/postgres.ts',
  'meldkit/engine/redis': 'src/adapters/engine/redis.ts',
  'meldkit/import/yjs': 'src/edit/document/yjs.ts',
  'meldkit/inspect': 'src/inspect/index.ts',
  'meldkit/laws': 'src/lab/laws/index.ts',
  'meldkit/planner': 'src/entries/planner.ts',
  'meldkit/quorum': 'src/entries/quorum.ts',
  'meldkit/react': 'src/frameworks/react/index.ts',
  'meldkit/rooms': 'src/rooms/index.ts',
  'meldkit/rooms/client': 'src/rooms/client/index.ts',
  'meldkit/rows': 'src/schema/rows/index.ts',
  'meldkit/schema': 'src/entries/schema.ts',
  'meldkit/simulate': 'src/lab/simulate/index.ts',
  'meldkit/solid': 'src/frameworks/solid.ts',
  'meldkit/storage/abstract-level': 'src/adapters/storage/abstract-level.ts',
  'meldkit/storage/classic-level': 'src/adapters/storage/classic-level.ts',
  'meldkit/storage/indexed-db': 'src/adapters/storage/indexed-db.ts',
  'meldkit/storage/memory': 'src/adapters/storage/memory.ts',
  'meldkit/storage/sqlite': 'src/adapters/storage/sqlite.ts',
  'meldkit/store': 'src/store/index.ts',
  'meldkit/svelte': 'src/frameworks/svelte.ts',
  'meldkit/telemetry': 'src/runtime/telemetry/index.ts',
  'meldkit/testing': 'src/rooms/testing/index.ts',
  'meldkit/transport/broadcast-channel': 'src/adapters/transport/broadcast-channel.ts',
  'meldkit/transport/in-process': 'src/adapters/transport/in-process.ts',
  'meldkit/transport/message-port': 'src/adapters/transport/message-port.ts',
  'meldkit/transport/webrtc': 'src/adapters/transport/webrtc/index.ts',
  'meldkit/transport/websocket': 'src/adapters/transport/websocket.ts',
  'meldkit/transport/websocket-server': 'src/adapters/transport/websocket-server.ts',
  'meldkit/types': 'src/entries/types.ts',
  'meldkit/vue': 'src/frameworks/vue.ts',
}

/** The entry points whose names `meldkit` also exports, as deprecated. */
export const moved = ['meldkit/clocks', 'meldkit/collections', 'meldkit/planner', 'meldkit/quorum', 'meldkit/types']

/** The source of the `meldkit` command. */
export const command = 'src/lab/cli/main.ts'

/** Returns the path of an entry point in dist/, without an ending. */
export const distName = name => (name === 'meldkit' ? 'index' : name.slice('meldkit/'.length))

/**
 * The same for Node. The file stands beside that for bundlers, since programs find the package's folder from its path.
 */
export const nodeName = name => `${distName(name)}.node`

/** Returns an object with the key and value that `pairOf` returns for each entry point. */
export const mapEntries = pairOf =>
  Object.fromEntries(Object.entries(entries).map(([name, source]) => pairOf(name, source)))

/**
 * The packages that these import are published as ES modules only, so older loaders and compilers cannot `require`
 * them.
 */
export const onlyEs = [
  'meldkit/document/html',
  'meldkit/document/markdown',
  'meldkit/editor/lexical',
  'meldkit/editor/quill',
  'meldkit/solid',
]
