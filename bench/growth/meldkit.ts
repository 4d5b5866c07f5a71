/** Meldkit's own store over its WebSocket transports and its LevelDB storage. */
import { eventual, pnCounter } from 'meldkit'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { open, type Receipt, type Store } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { WebSocket } from 'ws'
import { clientOf, schema as document, fill } from '../load/meldkit'
import type { Copy, GrowthLibrary } from './peer'
import { visits } from './visits'

const schema = { ...document, visits: eventual(pnCounter()) }

function copyOf(store: Store<typeof schema>): Copy {
  const { visits, notes, rows } = store
  // The last receipt also covers earlier changes.
  let typed: Receipt | undefined
  let counted: Receipt | undefined
  return {
    ...clientOf(store),
    type(letters) {
      typed = notes.change(notes => notes.insert(notes.length, letters))
    },
    count: () => visits.value,
    increment() {
      counted = visits.change(visits => visits.increment())
    },
    onCount: listener => void visits.subscribe(listener),
    onRows: listener => void rows.subscribe(listener),
    async saved() {
      for (const receipt of [typed, counted]) await receipt?.reached(1)
    },
    close: () => store.close(),
  }
}

export const serve: GrowthLibrary['serve'] = async (server, folder) => {
  const store = await open(schema, {
    replica: 'server',
    members: ['server'],
    peers: [webSocketServer({ server })],
    ...(folder !== undefined && { storage: classicLevelStorage(folder) }),
  })
  return {
    ...copyOf(store),
    fill: content => fill(store, content),
    visit: (times, isTyping) => store.import(visits(times, isTyping)),
  }
}

export const connect: GrowthLibrary['connect'] = async url => {
  const peers = [webSocket(url, { WebSocket: WebSocket as never })]
  const store = await open(schema, { replica: `browser-${crypto.randomUUID()}`, peers })
  return copyOf(store)
}
