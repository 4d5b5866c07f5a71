/**
 * Several processes that share rooms through an engine. Each room is open in one of them, its owner, and the others forward to it.
 *
 * There are no leases: a process that cannot reach the owner replaces it. That is safe even if the owner is alive, since its next write
 * finds the new claim (`room-log.ts`).
 */

import { randomBytes, timingSafeEqual } from 'node:crypto'
import { show } from '../core/base/error'
import type { Storage } from '../store/adapter'
import type { RelayEngine } from '../store/engine-adapter'
import type { Clock } from '../store/platform'
import { remoteRoom } from './forward'
import { claimRoom } from './log-storage'
import { type Notice, notices } from './notices'
import type { ClientFilter } from './options'
import type { Registry } from './registry'
import type { Room } from './room'

export interface Cluster {
  /** Opens a room here, or finds its owner. */
  readonly open: (name: string, evict: () => void) => Promise<Room>
  /** Returns true if this process has claimed a room under this key. */
  readonly owns: (name: string, key: string) => boolean
  /** Tells the other processes. */
  readonly reauthorize: (filter: ClientFilter) => Promise<void>
  readonly close: () => Promise<void>
}

/** What a cluster needs of its server. */
export interface ClusterHost {
  readonly engine: RelayEngine
  readonly clock: Clock
  /** The path of the rooms. Servers with other paths may use the same engine. */
  readonly path: string
  /** Where other processes reach this one. */
  readonly address: () => string
  readonly registry: Registry<Room>
  readonly openHere: (name: string, storage: Storage, key: string) => Promise<Room>
  readonly reauthorizeHere: (filter: ClientFilter) => void
  readonly onError: (error: unknown, room?: string) => void
}

const newKey = (): string => randomBytes(16).toString('hex')

export function cluster(host: ClusterHost): Cluster {
  const { engine, clock, path, onError } = host
  const self = newKey()
  /** The key of each room that this process has, or is claiming. */
  const keys = new Map<string, string>()
  /** The key of each owner that did not answer, until the room is opened again. */
  const dead = new Map<string, string>()
  const others = notices(engine, `rooms${path}/~notices`, clock, notice => void receive(notice))

  async function receive(notice: Notice): Promise<void> {
    if (notice.kind === 'reauthorize' && notice.from !== self) host.reauthorizeHere(notice.filter)
    else if (notice.kind === 'missed') {
      host.reauthorizeHere({})
      for (const [, held] of host.registry.all()) void held.evict()
    } else if (notice.kind === 'moved') {
      const held = await host.registry.find(notice.room)
      if (held?.room.key !== notice.key) return
      if (keys.get(notice.room) === notice.key) reportLoss(notice.room)
      await held.evict()
    }
  }

  function reportLoss(room: string): void {
    if (!keys.delete(room)) return
    const advice = `If this process is healthy, check that the others can reach it at ${host.address()}, or set the option address.`
    onError(
      new Error(`rooms: this process has lost the room ${show(room)}, and its clients reconnect. ${advice}`),
      room,
    )
  }

  async function claim(name: string, key: string, evict: () => void): Promise<Room> {
    const replaces = dead.get(name) ?? ''
    dead.delete(name)
    const won = await claimRoom({
      ...{ engine, clock, replaces, stream: `rooms${path}/${name}` },
      self: { key, address: `${host.address()}${path}` },
      onError: error => onError(error, name),
      lost() {
        reportLoss(name)
        evict()
      },
    })
    if ('key' in won) {
      keys.delete(name)
      return remoteRoom(name, won, clock, () => dead.set(name, won.key))
    }
    // An owner without writes would go on serving its clients.
    if (replaces !== '')
      await others.send({ kind: 'moved', room: name, key: replaces }).catch(error => onError(error, name))
    const room = await host.openHere(name, won, key)
    return {
      key,
      opened: room.opened,
      connect: connection => room.connect(connection),
      save: () => room.save(),
      close: () => room.close().finally(() => keys.delete(name)),
    }
  }

  return {
    open(name, evict) {
      const key = newKey()
      keys.set(name, key)
      return claim(name, key, evict).catch(error => {
        keys.delete(name)
        throw error
      })
    },
    owns(name, key) {
      const [own, given] = [Buffer.from(keys.get(name) ?? ''), Buffer.from(key)]
      return own.length > 0 && own.length === given.length && timingSafeEqual(own, given)
    },
    reauthorize: filter => others.send({ kind: 'reauthorize', filter, from: self }),
    close() {
      others.stop()
      return engine.close()
    },
  }
}
