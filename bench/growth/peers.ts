/** The libraries that are measured. An adapter is loaded only by the processes that measure it. */
import type { GrowthPeer } from './peer'

export const growthPeers: readonly GrowthPeer[] = [
  {
    name: 'meldkit',
    title: 'Meldkit',
    packages: [],
    about: 'An eventual `pnCounter`, `text` and `lwwMap`, with `classicLevelStorage` on the server.',
    load: () => import('./meldkit'),
  },
  {
    name: 'y-websocket',
    title: 'y-websocket',
    packages: ['yjs', 'y-websocket', '@y/websocket-server'],
    about: 'As in [the store benchmark](store.md), plus a `Y.Text`, without awareness.',
    load: () => import('./y-websocket'),
  },
]
