/** The libraries that are measured. An adapter is loaded only by the processes that measure it. */
import type { GrowthPeer } from './peer'

export const growthPeers: readonly GrowthPeer[] = [
  {
    name: 'meldkit',
    title: 'Meldkit',
    packages: [],
    about:
      'An eventual `pnCounter`, `text` and `lwwMap`, with `classicLevelStorage` on the server. `writersMax` is raised from 100,000 to 1,000,000.',
    // Writers are retired after a minute of silence, and looked for once a minute.
    quietMs: 130_000,
    load: () => import('./meldkit'),
  },
  {
    name: 'y-websocket',
    title: 'y-websocket',
    packages: ['yjs', 'y-websocket', '@y/websocket-server'],
    about: 'As in [The store](#the-store), plus a `Y.Text`, without awareness.',
    load: () => import('./y-websocket'),
  },
]
