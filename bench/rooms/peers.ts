/** The libraries that serve rooms. */

import type { RoomLibrary } from './peer'

export const roomPeers = [
  { name: 'meldkit', title: 'Meldkit', packages: [], load: (): Promise<RoomLibrary> => import('./meldkit') },
  {
    name: 'y-websocket',
    title: 'y-websocket',
    packages: ['yjs', 'y-websocket', '@y/websocket-server'],
    load: (): Promise<RoomLibrary> => import('./y-websocket'),
  },
  {
    name: 'hocuspocus',
    title: 'Hocuspocus',
    packages: ['@hocuspocus/server', '@hocuspocus/provider'],
    load: (): Promise<RoomLibrary> => import('./hocuspocus'),
  },
] as const
