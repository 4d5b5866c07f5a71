/** The servers that are measured. An adapter is loaded only by the processes that measure it. */
import type { LoadPeer } from './peer'

export const loadPeers: readonly LoadPeer[] = [
  {
    name: 'meldkit',
    title: 'Meldkit',
    packages: [],
    about: 'An eventual `text` and `lwwMap` behind `webSocketServer`. Clients get receipts.',
    load: () => import('./meldkit'),
  },
  {
    name: 'y-websocket',
    title: 'y-websocket',
    packages: ['yjs', 'y-websocket', '@y/websocket-server'],
    about: 'A `Y.Text` and a `Y.Map`, without awareness or acknowledgements.',
    load: () => import('./y-websocket'),
  },
  {
    name: 'hocuspocus',
    title: 'Hocuspocus',
    packages: ['@hocuspocus/server', '@hocuspocus/provider'],
    about: 'The same, but each update is acknowledged.',
    load: () => import('./hocuspocus'),
  },
  {
    name: 'broadcast',
    title: 'broadcast',
    packages: ['ws'],
    about:
      'The baseline: twenty lines on `ws` that forward each keystroke. ' +
      'There is no document, catch-up or consistent order.',
    isBare: true,
    load: () => import('./broadcast'),
  },
]
