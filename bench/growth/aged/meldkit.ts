/** A Meldkit room server with a storage in memory, and its WebSocket clients. */
import { randomBytes } from 'node:crypto'
import { change, encode, eventual, lwwRegister, merge, openStruct, orMap, replica, replicaId, struct } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'
import { pause } from '../../shared/clock'
import { wire } from '../../shared/wire'
import { exportOf } from '../visits'
import { type AgedLibrary, keyOf, newestCount, replacingVisits, rowCount, titleOf, visitsOf } from './peer'

const Tasks = orMap(struct({ title: lwwRegister(''), at: lwwRegister(0) }))
const type = openStruct({ tasks: Tasks })
const schema = { tasks: eventual(Tasks) }
const withName = { ...schema, name: eventual(lwwRegister('')) }
const schemaOf = (hasName: boolean) => (hasName ? withName : schema) as typeof withName

/** A team makes 30 visits a day, from 60 devices. A device keeps its name, and each visit is a new writer. */
const visitEveryMs = 86_400_000 / 30
const devices = Array.from({ length: 60 }, () => randomBytes(8).toString('base64url'))
const writerOf = (visit: number) =>
  replicaId(devices[visit % devices.length] as string, 2 * Math.floor(1 + Math.random() * 2 ** 51))

export const edited: AgedLibrary['edited'] = async (writers, name) => {
  const firstMs = Date.now() - writers * visitEveryMs
  let groups = visitsOf(writers).map(visits =>
    visits.reduce(
      (before, { number, rows }) =>
        change(
          type,
          replica(type, writerOf(number), before),
          ({ tasks }) => {
            for (const row of rows) {
              tasks.at(keyOf(row)).title.set(titleOf(row))
              tasks.at(keyOf(row)).at.set(number)
            }
          },
          { now: firstMs + number * visitEveryMs },
        )[0],
      replica(type, 'nobody'),
    ),
  )
  while (groups.length > 1)
    groups = groups.flatMap((group, i) => (i % 2 === 1 ? [] : merge(type, group, groups[i + 1] ?? group)))
  const disk = memoryStorage()
  const server = await rooms(schema, {
    server: wire().server,
    storage: room => (room === name ? disk : memoryStorage()),
  })
  const store = await server.open(name)
  store.import(exportOf(encode(type, groups[0] as (typeof groups)[number])))
  await store.close()
  await server.close()
  return disk.records()
}

export const replaced: AgedLibrary['replaced'] = async () => {
  const [net, disk] = [wire(), memoryStorage()]
  const storage = (room: string) => (room === 'team' ? disk : memoryStorage())
  const server = await rooms(schema, { server: net.server, idle: 0, storage })
  const url = `ws://127.0.0.1:${await net.listen(0)}/team`
  for (let round = replacingVisits - 1; round >= 0; round--) {
    const store = await open(schema, { peers: [webSocket(url, { WebSocket: WebSocket as never })] })
    await store.synced()
    const old = [...store.tasks.value.keys()]
    const receipt = store.tasks.change(tasks => {
      for (const key of old) tasks.delete(key)
      for (let row = 0; row < rowCount; row++) {
        tasks.at(keyOf(row, round)).title.set(titleOf(round * rowCount + row))
        tasks.at(keyOf(row, round)).at.set(row)
      }
    })
    await receipt.reached(1)
    await store.close()
    while (server.openRooms().length > 0) await pause(5)
  }
  await server.close()
  return disk.records()
}

export const serve: AgedLibrary['serve'] = async (http, hasName) => {
  const disks = new Map<string, MemoryStorage>()
  const server = await rooms(schemaOf(hasName), { server: http, storage: room => disks.get(room) ?? memoryStorage() })
  const stores = new Map<string, Awaited<ReturnType<typeof server.open>>>()
  return {
    async open(room, stored) {
      const disk = memoryStorage()
      const session = await disk.open()
      if (!('records' in session)) throw new Error('A new storage is locked.')
      await session.write(Array.from(stored, ([key, value]) => ({ key, value })))
      await session.close()
      disks.set(room, disk)
      const store = await server.open(room)
      stores.set(room, store)
      if (hasName) store.name.change(name => name.set('The tasks of the team'))
    },
    written: room => stores.get(room)?.tasks.value.get(keyOf(0))?.title ?? '',
  }
}

export const connect: AgedLibrary['connect'] = async (url, room, { hasName, isOnDemand, WebSocket }) => {
  const peers = [webSocket(`${url}/${room}`, { WebSocket: WebSocket as never })]
  const store = await open(schemaOf(hasName), { peers, ...(isOnDemand && { onDemand: ['tasks'] }) })
  if (isOnDemand) store.tasks.rows({ sortBy: 'at', descending: true, limit: newestCount }).subscribe(() => {})
  return {
    size: () => store.tasks.value.size,
    synced: () => store.synced(),
    write: title => void store.tasks.change(tasks => tasks.at(keyOf(0)).title.set(title)),
  }
}
