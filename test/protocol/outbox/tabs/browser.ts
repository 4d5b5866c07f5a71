// The tabs of one browser in virtual time: they share a disk that can fill up, and a channel.

import type { RoomsOptions } from 'meldkit/rooms'
import type { Receipt, StorageSession } from 'meldkit/store'
import type { Disk } from '../../../support/world/disk'
import type { Peer } from '../../../support/world/network'
import type { OpenOptions, World } from '../../../support/world/world'

/** Fails each write above `quota.bytes`, and all later writes of its session. */
function limited(disk: Disk, quota: { bytes: number }): Disk {
  function limit(session: StorageSession): StorageSession {
    let isBroken = false
    return {
      ...session,
      async write(changes) {
        isBroken ||= changes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0) > quota.bytes
        if (!isBroken) return session.write(changes)
        await session.write([])
        throw new Error('The disk is full.')
      },
      closeNow: changes => session.closeNow?.(quota.bytes === Infinity ? changes : []),
    }
  }
  return {
    ...disk,
    storage: process => ({
      label: 'disk',
      async open(whenFree) {
        // A waiting tab gets a released lock first, as with Web Locks.
        await new Promise<void>(resolve => process.clock.after(2, resolve, true))
        const opened = await disk.storage(process).open(whenFree && (session => whenFree(limit(session))))
        return 'records' in opened ? limit(opened) : opened
      },
    }),
  }
}

export const asBroadcastChannel = (channel: Peer): Peer => ({
  transport: process => ({
    label: 'broadcast-channel doc',
    start: host =>
      channel.transport(process).start({
        ...host,
        connected: connection => host.connected({ ...connection, label: `broadcast-channel ${connection.label}` }),
      }),
  }),
})

/** Starts a server that takes the credentials as the user's id, and returns a browser of Ann. */
export async function browserIn<const S>(world: World, schema: S, serving: RoomsOptions<S> = {}) {
  const at = world.address()
  const counts = { connections: 0, tabs: 0 }
  const server = await world.rooms(schema, {
    at,
    disk: world.disk(),
    authorize({ credentials }) {
      counts.connections++
      return { write: true, user: { id: credentials } }
    },
    ...serving,
  })
  const disk = world.disk()
  const quota = { bytes: Infinity }
  const channel = world.channel()
  const tabs = asBroadcastChannel(channel)
  const line = at.line()
  return {
    at,
    counts,
    disk,
    quota,
    channel,
    tabs,
    line,
    room: await world.wait(server.open('doc')),
    async tab(options: OpenOptions = {}) {
      const usual = { name: `tab ${++counts.tabs}`, credentials: 'ann', peers: [tabs, line] }
      const store = await world.open(schema, { ...usual, disk: limited(disk, quota), ...options })
      await world.pass(500)
      return store
    },
    saved: async (receipt: Receipt, deadline = 2000) => (await world.wait(receipt.reached('saved', { deadline }))).kind,
    diskText: () => Buffer.concat([...disk.records.values()]).toString('latin1'),
  }
}
