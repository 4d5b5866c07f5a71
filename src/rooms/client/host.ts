/** The environment of a room client: its options, the platform, and the names of its storages, locks and channels. */

import type { BroadcastChannelLike, BroadcastChannelOptions } from '../../adapters/transport/broadcast-channel'
import type { LivenessLocks } from '../../adapters/transport/liveness-lock'
import { once } from '../../core/base/memo'
import { type Storage, StorageError } from '../../runtime/adapter'
import { newName } from '../../runtime/persistence/identity'
import {
  type Clock,
  type PageEvent,
  type PageEvents,
  pageEvents,
  quietly,
  reportError,
  systemClock,
  systemRandom,
} from '../../runtime/platform'
import type { AnyOptions } from './options'
import type { RoomAddress } from './types'

type Locks = Pick<LivenessLocks, 'request'>

/** Returns Web Locks, or an in-process substitute on platforms without them, such as React Native. */
const platformLocks = (): Locks => (globalThis as { navigator?: { locks?: Locks } }).navigator?.locks ?? processLocks()

const processLocks = /* @__PURE__ */ once(localLocks)

interface Request {
  readonly isShared: boolean
  readonly grant: () => void
}

/** Returns locks that are granted in the order of their requests. */
export function localLocks(): Locks {
  const queues = new Map<string, readonly Request[]>()

  function update(name: string, queue: readonly Request[]): void {
    if (queue.length === 0) queues.delete(name)
    else queues.set(name, queue)
    for (const request of queue) {
      if (request.isShared || request === queue[0]) request.grant()
      if (!request.isShared) break
    }
  }

  return {
    async request(name, { mode, signal }, hold) {
      let own: Request | undefined
      try {
        await new Promise<void>((grant, reject) => {
          signal?.addEventListener('abort', () => reject(new Error('The lock request was aborted.')))
          own = { isShared: mode === 'shared', grant }
          update(name, [...(queues.get(name) ?? []), own])
        })
        return await hold()
      } finally {
        update(name, queues.get(name)?.filter(request => request !== own) ?? [])
      }
    },
  }
}

export interface Host {
  readonly options: AnyOptions
  /** The URL-encoded user, so it has no colon. It is empty for a guest. */
  readonly user: string
  readonly clock: Clock
  readonly page: PageEvents
  readonly locks: Locks
  readonly onError: (error: unknown) => void
  /** Undefined on a platform without tabs. */
  readonly Channel: BroadcastChannelOptions['BroadcastChannel']
  /** Returns the same storage for the same name. */
  readonly storage: (name: string) => Storage
  /** The labels of the spares that could not be merged. */
  readonly unusableSpares: Set<string>
}

/** Returns the global `BroadcastChannel` if it works. In the Edge runtime of Next.js, it exists and throws. */
function platformChannel(): Host['Channel'] {
  const Channel = (globalThis as BroadcastChannelOptions).BroadcastChannel
  try {
    if (Channel) new Channel('meldkit').close()
    return Channel
  } catch {
    return undefined
  }
}

export function hostOf(options: AnyOptions): Host {
  const storages = new Map<string, Storage>()
  return {
    options,
    user: encodeURIComponent(options.user ?? ''),
    clock: options.clock ?? systemClock,
    page: leavingWhenFrozen(options.page ?? pageEvents()),
    locks: options.tabs?.locks ?? platformLocks(),
    onError: quietly(options.onError ?? reportError),
    Channel: options.tabs?.BroadcastChannel ?? platformChannel(),
    unusableSpares: new Set(),
    storage(name) {
      if (!storages.has(name)) storages.set(name, options.storage(name))
      return storages.get(name) as Storage
    },
  }
}

/** A frozen tab cannot answer a sign-out. So it releases everything, like a page that was left, until it is visible. */
function leavingWhenFrozen(page: PageEvents): PageEvents {
  return {
    subscribe(listener) {
      let isAway = false
      const send = (event: PageEvent): void => {
        if (event === 'hide' || event === 'show') isAway = event === 'hide'
        listener(event)
      }
      return page.subscribe(event => {
        if (event === 'freeze' && !isAway) send('hide')
        if ((event === 'visible' || event === 'focus') && isAway) send('show')
        if (event !== 'show' || isAway) send(event)
      })
    },
  }
}

/** Identifies a room among those of a user. Neither part has a colon. */
export const keyOf = ({ path, room }: RoomAddress): string => `${encodeURIComponent(path)}:${room}`

/**
 * The key of a room's spare in the list of rooms. To release 0.3, that is a room on an unknown path. So it refuses to
 * sign out while the spare may have unsent changes, and deletes the spare when it does sign out.
 */
export const spareKey = (id: string, key: string): string => `~${id}/${key}`

/** Returns the key of the room that a record of the list belongs to. An encoded path has no slash. */
export const roomKeyOf = (key: string): string => key.replace(/^~[^:]*\//, '')

export function addressOf(key: string): RoomAddress {
  const [path = '', room = ''] = roomKeyOf(key).split(':')
  return { path: decodeURIComponent(path), room }
}

/** Reports the rooms whose unsent changes are lost, unless a server has received them. `cause` is a sentence. */
export function reportLoss(
  { onError }: Host,
  keys: readonly string[],
  cause = 'The storage was evicted or cleared.',
): void {
  if (keys.length === 0) return
  const names = [...new Set(keys.map(roomKeyOf))].map(addressOf).map(({ path, room }) => `${path}/${room}`)
  const advice = 'Call navigator.storage.persist() to prevent evictions.'
  onError(new StorageError('failed', `${cause} Unsent changes in ${names.join(', ')} may be lost. ${advice}`))
}

export const randomName = ({ options }: Host): string => newName(options.random ?? systemRandom())

export const listName = (user: string): string => `rooms:${user}`
export const roomName = (user: string, key: string): string => `${listName(user)}:${key}`

/** The name of the channel between the tabs of one sign-in, and of the lock that they share. */
export const tabsName = (device: string): string => `meldkit rooms-client ${device}`

/** Stands for the device among the tabs that could not write their list of rooms. */
export const unlistedGroup = ({ user, storage }: Host): string => `${user} ${storage(listName(user)).label}`

/** Returns undefined on a platform without tabs. */
export const tabsChannel = ({ Channel }: Host, device: string): BroadcastChannelLike | undefined =>
  Channel && new Channel(tabsName(device))

export const nothing = (): void => {}
