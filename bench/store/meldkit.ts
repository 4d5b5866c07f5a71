/**
 * Meldkit's own store: a `pnCounter` and an `lwwMap` under `eventual`, over its WebSocket transports and its LevelDB
 * storage.
 */
import { eventual, lwwMap, pnCounter } from 'meldkit'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type StoreOptions } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { WebSocket } from 'ws'
import { keyOf, type Place, type Replica, type StoreLibrary } from './peer'

const schema = { counter: eventual(pnCounter()), rows: eventual(lwwMap<number>()) }

async function opened(options: StoreOptions): Promise<Replica> {
  const onRefused = (peer: string, reason: string) => {
    if (!/closes|closed|lost|ended/.test(reason)) console.error(`${options.replica}: ${peer}: ${reason}`)
  }
  const store = await open(schema, { onRefused, ...options })
  const { counter, rows } = store
  return {
    key: '',
    increment(times) {
      for (let i = 0; i < times; i++) counter.change(counter => counter.increment())
    },
    incrementAtOnce(times) {
      counter.change(counter => {
        for (let i = 0; i < times; i++) counter.increment()
      })
    },
    count: () => counter.value,
    onCount: listener => void counter.subscribe(listener),
    fill(n) {
      rows.change(rows => {
        for (let i = 0; i < n; i++) rows.set(keyOf(i), i)
      })
    },
    put: (key, value) => void rows.change(rows => rows.set(key, value)),
    size: () => rows.value.size,
    get: key => rows.value.get(key),
    entries: () => rows.value.entries(),
    onMap: listener => void rows.subscribe(listener),
    snapshotBytes: () => store.export().length,
    close: () => store.close(),
  }
}

const storageOf = ({ folder }: Place) => (folder === undefined ? {} : { storage: classicLevelStorage(folder) })

export const alone: StoreLibrary['alone'] = () => opened({ replica: 'alone', storage: memoryStorage() })

export const serve: StoreLibrary['serve'] = (server, place) =>
  opened({ replica: 'server', peers: [webSocketServer({ server })], ...storageOf(place) })

export const connect: StoreLibrary['connect'] = (url, _key, place) =>
  opened({
    replica: 'client',
    peers: [webSocket(url, { WebSocket: WebSocket as never })],
    ...storageOf(place),
  })
