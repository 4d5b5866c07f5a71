/**
 * Several processes that share rooms through an engine. Each room is open in one of them, its owner, and the others forward to it.
 *
 * There are no leases: a process that cannot reach the owner replaces it. That is safe even if the owner is alive, since its next write
 * finds the new claim (`room-log.ts`).
 */

import { randomBytes, timingSafeEqual } from 'node:crypto'
import { show } from '../core/base/error'
import type { Storage, StorageError } from '../store/adapter'
import type { RelayEngine } from '../store/engine-adapter'
import type { Clock } from '../store/platform'
import { type Pulse, remoteRoom } from './forward'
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

/** Many connections may wait for one process, and share a question. */
const askMs = 500

const newKey = (): string => randomBytes(16).toString('hex')

export function cluster(host: ClusterHost): Cluster {
  const { engine, clock, path, onError } = host
  const self = newKey()
  /** The key of each room that this process has, or is claiming. */
  const keys = new Map<string, string>()
  /** The key of each owner that did not answer, until the room is opened again. */
  const dead = new Map<string, string>()
  /** Where others reach this process; known from its first claim on. */
  let address: string | undefined
  /** By address. */
  const pulses = new Map<string, Pulse>()
  const others = notices(engine, `rooms${path}/~notices`, clock, notice => void receive(notice))

  async function receive(notice: Notice): Promise<void> {
    if (notice.kind === 'reauthorize' && notice.from !== self) host.reauthorizeHere(notice.filter)
    else if (notice.kind === 'alive') pulseOf(notice.address).count++
    else if (notice.kind === 'ask' && notice.address === address) tell('alive', address)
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

  /** A notice that is lost counts as silence. */
  function tell(kind: 'ask' | 'alive', address: string): void {
    others.send({ kind, address }).catch(() => {})
  }

  function pulseOf(address: string): Pulse {
    let askedMs = Number.NEGATIVE_INFINITY
    const ask = (): void => {
      if (clock.monotonicMs() - askedMs < askMs) return
      askedMs = clock.monotonicMs()
      tell('ask', address)
    }
    const pulse = pulses.get(address) ?? { count: 0, ask }
    pulses.set(address, pulse)
    return pulse
  }

  /** @param why is left out if another process has said that it has the room. */
  function reportLoss(room: string, why?: Error): void {
    if (!keys.delete(room)) return
    const reason =
      why === undefined || (why as StorageError).code === 'locked'
        ? `Another process took it over. If this one is healthy, check that other processes can reach it at ${host.address()}, or set address.`
        : why.message
    onError(
      new Error(`rooms: this process has lost the room ${show(room)}, and its clients reconnect. ${reason}`),
      room,
    )
  }

  async function claim(name: string, key: string, evict: () => void): Promise<Room> {
    const replaces = dead.get(name) ?? ''
    dead.delete(name)
    address ??= `${host.address()}${path}`
    const won = await claimRoom({
      ...{ engine, clock, replaces, stream: `rooms${path}/${name}` },
      self: { key, address },
      onError: error => onError(error, name),
      lost(why) {
        reportLoss(name, why)
        evict()
      },
    })
    if ('key' in won) {
      keys.delete(name)
      return remoteRoom(name, { ...won, pulse: pulseOf(won.address), gone: () => dead.set(name, won.key) }, clock)
    }
    // An owner without writes would go on serving its clients.
    if (replaces !== '')
      await others.send({ kind: 'moved', room: name, key: replaces }).catch(error => onError(error, name))
    const room = await host.openHere(name, won, key)
    return {
      key,
      opened: room.opened,
      isGone: () => room.isGone(),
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
