/** The list of adapters, with their titles and kinds. */
import type { Library } from './peer'

export const shapes = ['map', 'set', 'counter', 'text', 'list'] as const
export type Shape = (typeof shapes)[number]

export interface Peer {
  readonly name: string
  /** Its name in the tables. `titles` overrides it for some data types. */
  readonly title: string
  readonly titles?: Partial<Readonly<Record<Shape, string>>>
  /** Meldkit, another CRDT library, or a non-CRDT baseline. */
  readonly kind: 'ours' | 'crdt' | 'scale'
  readonly package?: string
  readonly wasm?: true
  /** The jobs that it runs. Default: all that it supports. */
  readonly jobs?: readonly string[]
  /** A layer below a public type. Other libraries are not compared with it. */
  readonly internal?: true
  readonly load: () => Promise<Library>
}

export const peers: readonly Peer[] = [
  { name: 'meldkit', title: 'Meldkit lwwMap', kind: 'ours', load: () => import('./meldkit-lww-map') },
  {
    name: 'meldkit-or-map',
    title: 'Meldkit orMap',
    titles: { set: 'Meldkit addWinsSet', counter: 'Meldkit pnCounter' },
    kind: 'ours',
    load: () => import('./meldkit-or-map'),
  },
  {
    name: 'meldkit-apart',
    title: 'Meldkit decoded lwwMap',
    kind: 'ours',
    jobs: ['merge', 'delta'],
    load: () => import('./meldkit-apart'),
  },
  {
    name: 'meldkit-text',
    title: 'Meldkit text',
    titles: { list: 'Meldkit list' },
    kind: 'ours',
    load: () => import('./meldkit-text'),
  },
  {
    name: 'meldkit-sequence',
    title: 'Meldkit sequence',
    kind: 'ours',
    internal: true,
    jobs: ['text-edits', 'text-one-change', 'text-heap'],
    load: () => import('./meldkit-sequence'),
  },
  { name: 'yjs', title: 'Yjs', kind: 'crdt', package: 'yjs', load: () => import('./yjs') },
  { name: 'json-joy', title: 'json-joy', kind: 'crdt', package: 'json-joy', load: () => import('./json-joy') },
  { name: 'collabs', title: 'Collabs', kind: 'crdt', package: '@collabs/collabs', load: () => import('./collabs') },
  {
    name: 'list-positions',
    title: 'list-positions',
    kind: 'crdt',
    package: 'list-positions',
    load: () => import('./list-positions'),
  },
  { name: 'tinybase', title: 'TinyBase', kind: 'crdt', package: 'tinybase', load: () => import('./tinybase') },
  { name: 'crdts', title: 'crdts', kind: 'crdt', package: 'crdts', load: () => import('./crdts') },
  { name: 'ywasm', title: 'ywasm', kind: 'crdt', package: 'ywasm', wasm: true, load: () => import('./ywasm') },
  { name: 'loro', title: 'Loro', kind: 'crdt', package: 'loro-crdt', wasm: true, load: () => import('./loro') },
  {
    name: 'automerge',
    title: 'Automerge',
    kind: 'crdt',
    package: '@automerge/automerge',
    wasm: true,
    load: () => import('./automerge'),
  },
  {
    name: 'diamond-types',
    title: 'diamond-types',
    kind: 'crdt',
    package: 'diamond-types-node',
    wasm: true,
    load: () => import('./diamond-types'),
  },
  { name: 'plain', title: 'JavaScript Map', kind: 'scale', load: () => import('./plain') },
  { name: 'immutable', title: 'Immutable.js', kind: 'scale', package: 'immutable', load: () => import('./immutable') },
  {
    name: 'immer',
    title: 'Immer (object)',
    kind: 'scale',
    package: 'immer',
    jobs: ['snapshots', 'immer', 'list-snapshots', 'list-drafts'],
    load: () => import('./immer'),
  },
  {
    name: 'immer-map',
    title: 'Immer (unfrozen Map)',
    titles: { list: 'Immer (unfrozen)' },
    kind: 'scale',
    jobs: ['snapshots', 'immer', 'list-drafts'],
    load: () => import('./immer-map'),
  },
  {
    name: 'mutative',
    title: 'mutative (object)',
    kind: 'scale',
    package: 'mutative',
    jobs: ['snapshots', 'immer', 'list-snapshots', 'list-drafts'],
    load: () => import('./mutative'),
  },
  {
    name: 'articulated',
    title: 'articulated',
    kind: 'scale',
    package: 'articulated',
    load: () => import('./articulated'),
  },
]

export const titleOf = ({ title, titles }: Peer, shape: Shape): string => titles?.[shape] ?? title
