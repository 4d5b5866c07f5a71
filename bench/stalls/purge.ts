/** A purge of a large room, while a client is connected and the server's own code keeps writing. */
import { setTimeout as sleep } from 'node:timers/promises'
import { eventual, lwwRegister, orMap, pnCounter, struct, text } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'
import type { Scenario } from './scenario'

const Card = struct({ title: lwwRegister(''), note: text() })
const schema = {
  cards: eventual(orMap(Card, { onConflict: 'keep' })),
  ticks: eventual(pnCounter()),
  isPurged: eventual(lwwRegister(false)),
}
const limits = { fieldBytesMax: 2 ** 31, storeBytesMax: 2 ** 31 }
const rowsPerChange = 500

/** @param every one in so many rows is deleted. */
const purgeOf = (every: number): Omit<Scenario, 'name' | 'title' | 'about'> => ({
  size: 5000,
  async serve(size) {
    const server = await rooms(schema, { port: 0, host: '127.0.0.1', limits })
    const room = await server.open('cards')
    for (const isDeleting of [false, true])
      for (let from = 0; from < size; from += rowsPerChange) {
        const receipt = room.cards.change(cards => {
          for (let at = from; at < Math.min(size, from + rowsPerChange); at += isDeleting ? every : 1) {
            const key = `card ${at}`
            if (isDeleting) cards.delete(key)
            else {
              cards.create(key)
              cards.at(key).title.set(`Title ${at}`)
              cards.at(key).note.insert(0, `Note ${at}`)
            }
          }
        })
        await receipt.reached('saved')
      }
    return {
      port: server.address()!.port,
      async run() {
        const ticking = setInterval(() => room.ticks.change(ticks => ticks.increment()), 50)
        await server.purge('cards').finally(() => clearInterval(ticking))
        room.isPurged.change(flag => flag.set(true))
      },
    }
  },
  async connect(url, size) {
    const store = await open(schema, { limits, peers: [webSocket(`${url}/cards`, { WebSocket })] })
    await store.synced({ deadline: '10m' })
    return {
      async run() {
        while (!store.isPurged.value) await sleep(20)
        await store.synced({ deadline: '10m' })
        const { size: left } = store.cards.value
        if (left !== size - Math.ceil(size / every)) throw new Error(`The client has ${left} of ${size} rows.`)
      },
    }
  },
})

export const purge: Scenario = {
  name: 'purge',
  title: size => `Purge of ${size} rows, half deleted`,
  about:
    "**Purge.** Each row has a title and a text. The room is in memory, and the server's own code changes it every " +
    '50 ms. The measurement ends when a connected client has caught up.',
  ...purgeOf(2),
}

export const purgeFew: Scenario = {
  name: 'tenth',
  title: size => `Purge of ${size} rows, a tenth deleted`,
  about: '**A tenth deleted.** With 50,000 rows, the client then compares its rows instead of loading all again.',
  ...purgeOf(10),
}
