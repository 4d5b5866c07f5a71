// A rooms server on loopback, whose counters show a lost or doubled change.

import { addWinsSet, eventual, pnCounter } from 'meldkit'
import { type RoomServerOptions, rooms } from 'meldkit/rooms'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { action, actionsOf, callsOf, type Store } from 'meldkit/store'
import { expect, onTestFinished } from 'vitest'
import { z } from 'zod'

export const schema = { count: eventual(pnCounter()), tags: eventual(addWinsSet<string>()) }
export type Schema = typeof schema
export type Room = Store<Schema>

export const actions = actionsOf(schema)({
  add: action(z.string(), ({ edit }, tag) => {
    edit.count.increment()
    edit.tags.add(tag)
  }),
})

export async function serve(options: RoomServerOptions<Schema> = {}) {
  const disks = new Map<string, MemoryStorage>()
  const storage = (room: string) => disks.set(room, disks.get(room) ?? memoryStorage()).get(room)!
  const server = await rooms(schema, { port: 0, host: '127.0.0.1', path: '/events', actions, storage, ...options })
  onTestFinished(() => server.close())
  async function onServer(name: string) {
    const room = await server.open(name)
    await room.close()
    return { count: room.count.value, tags: [...room.tags.value].sort() }
  }
  return { server, url: `ws://127.0.0.1:${server.address()?.port}`, onServer }
}

export const add = (room: Room, tag: string) =>
  room.transaction('eventual', ({ count, tags }) => {
    count.increment()
    tags.add(tag)
  })

export const queue = (room: Room, tag: string) => callsOf<typeof actions>(room).add(tag, { otherwise: 'queue' })

export const eventually = <T>(read: () => T) => expect.poll(read, { interval: 2 })
