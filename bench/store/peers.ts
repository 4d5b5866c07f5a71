/** The stores that are measured. An adapter is loaded only by the processes that measure it. */
import type { StorePeer } from './peer'

export const storePeers: readonly StorePeer[] = [
  {
    name: 'meldkit',
    title: 'Meldkit',
    packages: [],
    about:
      'An eventual `pnCounter` and `lwwMap`. Each change has a receipt. ' +
      'While a message is in flight, changes are batched for up to 5 ms.',
    load: () => import('./meldkit'),
  },
  {
    name: 'y-websocket',
    title: 'y-websocket',
    packages: ['yjs', 'y-websocket', '@y/websocket-server'],
    about:
      'Two `Y.Map`s, one with a number per client as the counter. Each transaction is one unacknowledged message. ' +
      'To persist, the server uses LevelDB (`YPERSISTENCE`) and the client one file, because y-indexeddb ' +
      'needs a browser.',
    load: () => import('./y-websocket'),
  },
  {
    name: 'automerge-repo',
    title: 'automerge-repo',
    packages: [
      '@automerge/automerge',
      '@automerge/automerge-repo',
      '@automerge/automerge-repo-network-websocket',
      '@automerge/automerge-repo-storage-nodefs',
    ],
    about:
      'A `Counter` and an object, persisted by `NodeFSStorageAdapter`. It alone keeps the full history, and sends ' +
      'at most every 100 ms.',
    load: () => import('./automerge-repo'),
  },
]
