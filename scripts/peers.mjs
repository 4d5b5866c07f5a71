// The versions of optional peer dependencies that scripts/check/peers.mjs runs. docs/imports.md lists the oldest ones
// for users.

/**
 * The Lexical binding uses private fields, so it supports only these versions: the last release of each minor version.
 */
export const lexicals = ['0.38.2', ...Array.from({ length: 15 }, (_, i) => `0.${39 + i}.0`)]

/** The oldest supported version of each peer, by the entry point that needs it. */
export const oldest = {
  'document/html': { parse5: '7.0.0' },
  'document/markdown': { 'markdown-it': '14.0.0', parse5: '7.0.0' },
  'document/prosemirror': { 'prosemirror-model': '1.19.0' },
  'editor/codemirror': { '@codemirror/commands': '6.2.0', '@codemirror/state': '6.5.2', '@codemirror/view': '6.0.0' },
  'editor/lexical': { lexical: lexicals[0] },
  'editor/monaco': { 'monaco-editor': '0.52.0' },
  'editor/prosemirror': {
    'prosemirror-model': '1.19.0',
    'prosemirror-state': '1.4.0',
    'prosemirror-transform': '1.7.0',
    'prosemirror-view': '1.30.0',
  },
  'editor/quill': { quill: '2.0.0' },
  'editor/tiptap': { '@tiptap/core': '2.0.0' },
  'engine/etcd': { etcd3: '1.1.0' },
  'engine/memcached': { memjs: '1.3.0' },
  'engine/nats': { '@nats-io/jetstream': '3.0.0', '@nats-io/transport-node': '3.0.0' },
  'engine/postgres': { pg: '8.0.3' },
  'engine/redis': { ioredis: '5.2.5' },
  'import/yjs': { yjs: '13.6.0' },
  laws: { 'fast-check': '3.0.0' },
  react: { react: '18.0.0', '@types/react': '18.0.0' },
  solid: { 'solid-js': '1.9.0' },
  'storage/classic-level': { 'classic-level': '2.0.0' },
  telemetry: { '@opentelemetry/api': '1.3.0' },
  'transport/websocket-server': { ws: '8.3.0' },
  vue: { vue: '3.5.0' },
}

/** A version that each entry point with a check must refuse. */
export const refused = {
  'editor/lexical': { lexical: '0.21.0' },
  'editor/quill': { quill: '1.3.7' },
  'engine/redis': { ioredis: '4.31.0' },
  laws: { 'fast-check': '2.25.0' },
  react: { react: '17.0.2' },
  telemetry: { '@opentelemetry/api': '1.2.0' },
  'transport/websocket-server': { ws: '7.5.10' },
  vue: { vue: '3.4.38' },
}

/** One release of each supported major version of fast-check. */
export const fastChecks = ['3.23.2', '4.0.0', '5.0.1']

/** Sets of supported versions that differ from both the oldest and the project's own. */
export const others = [
  { 'editor/tiptap': { '@tiptap/core': '3.0.1' } },
  { 'editor/tiptap': { '@tiptap/core': '3.30.0' }, 'engine/redis': { ioredis: '5.11.1' } },
]
