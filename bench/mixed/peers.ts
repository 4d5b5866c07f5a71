/** The servers that are measured. An adapter is loaded only by the processes that measure it. */
import type { MixedPeer } from './peer'

/** The server that the ratios refer to. */
export const reference = 'y-websocket'

export const mixedPeers: readonly MixedPeer[] = [
  {
    name: 'meldkit',
    title: 'Meldkit, LevelDB',
    packages: [],
    about:
      '`rooms` with `authorize` and a write rule for rows. Each room is a sublevel of one LevelDB. ' +
      'Writes are synced to the disk, and authors get receipts.',
    database: 'leveldb',
    load: () => import('./meldkit'),
  },
  {
    name: 'meldkit-postgres',
    title: 'Meldkit, PostgreSQL',
    packages: [],
    about:
      'The same with `postgresRelay`. PostgreSQL runs on the same machine, with `fsync`. ' +
      'Its processor time is not counted as the server’s.',
    database: 'postgres',
    load: () => import('./meldkit'),
  },
  {
    name: reference,
    title: 'y-websocket, LevelDB',
    packages: ['yjs', 'y-websocket', '@y/websocket-server'],
    about:
      'A `Y.Text` and a `Y.Map` of maps, stored with `YPERSISTENCE`, without awareness. It does less: it has no ' +
      'authorization, rules or receipts. It does not sync its writes to the disk, and nothing waits for them.',
    database: 'leveldb',
    load: () => import('./y-websocket'),
  },
]
