/** Assembles a room client, and keeps its status. */

import { show } from '../../core/base/error'
import { inspectable } from '../../core/base/inspect'
import { soon } from '../../runtime/platform'
import { Watchers } from '../../runtime/watchers'
import type { Schema } from '../../schema/schema'
import { exclusively, finishSignOuts, skipWhenStuck } from './erase'
import { addressOf, hostOf, nothing, reportLoss, roomKeyOf } from './host'
import { type AnyOptions, checkClientOptions, type RoomClientOptions } from './options'
import { type KeptRoom, newPool, type Pool, withClose } from './pool'
import type { Unsent } from './room-list'
import { newSender } from './sender'
import { signOut } from './sign-out'
import { newTab, type Tab } from './tab'
import type { RoomClient, RoomClientStatus, RoomClientVerbs, RoomPath, UnsentRoom } from './types'

/**
 * Creates a client for all rooms of one user. It shares their stores, and sends unsent changes in the background.
 *
 * For tests in Node, pass `memoryStorage`, a `transport` and optionally a `clock`, and close the client at the end.
 *
 * @throws InvariantError `argument` if an option or a schema is invalid.
 *
 * @example
 * ```ts
 * import { eventual, text } from 'meldkit'
 * import { roomClient } from 'meldkit/rooms/client'
 * import { indexedDbStorage } from 'meldkit/storage/indexed-db'
 *
 * const paths = { notes: { schema: { body: eventual(text()) } } }
 * const signIn = (user: string) => roomClient({ url: 'wss://app.example', user, storage: indexedDbStorage, paths })
 * ```
 *
 * @see docs/room-client.md
 */
export function roomClient<const Schemas extends { readonly [Path in keyof Schemas]: Schema }>(
  options: RoomClientOptions<Schemas>,
): RoomClient<Schemas> {
  const given = options as unknown as AnyOptions
  checkClientOptions(given)
  const host = hostOf({ ...given })
  const watchers = new Watchers(host.onError)
  let status: RoomClientStatus = { isReady: false, isSignedOut: false, unsent: [] }
  let isReady = false
  let isDue = false

  const tab = newTab(host, {
    changed,
    regrouped(hasJoined) {
      if (hasJoined) void catchUp()
      else sender.recountSoon()
    },
    relisted(evicted) {
      for (const room of pool.rooms.values()) room.probe(evicted !== undefined)
      if (evicted === undefined) return
      const isClosed = (key: string): boolean => !evicted.rooms.get(key)?.isOpen && !pool.rooms.has(key)
      reportLoss(host, [...evicted.rooms.keys()].filter(isClosed))
      sender.recountSoon()
    },
    missedEnd() {
      const unsaved = [...pool.rooms].filter(([, room]) => !room.isSaved()).map(([key]) => key)
      reportLoss(host, unsaved, 'While this tab was away, the user signed out or the storage was evicted.')
    },
    drained: isCancelled => pool.drained(isCancelled),
    cleared() {
      const rooms = [...pool.rooms]
      if (rooms.some(([, room]) => !room.isSaved())) return undefined
      return rooms.flatMap(([, room]) => (room.isHolder() ? (room.loadedKey() as string) : []))
    },
    closeRooms() {
      sender.stop()
      // Notify synchronously, so that a page sees the sign-out in the same render as the errors of its rooms.
      watchers.notify()
      return pool.closeAll()
    },
  })
  const pool = newPool(host, tab, changed)
  const sender = newSender(host, tab, pool)

  function changed(): void {
    if (isDue) return
    isDue = true
    soon(() => {
      isDue = false
      sender.send()
      watchers.notify()
    })
  }

  async function catchUp(): Promise<void> {
    await sender.recount()
    isReady = true
    changed()
  }

  function statusNow(): RoomClientStatus {
    const isSignedOut = tab.ending === 'signedOut'
    const now = isSignedOut ? [] : unsentOf(tab, pool)
    const unsent = JSON.stringify(now) === JSON.stringify(status.unsent) ? status.unsent : now
    if (unsent !== status.unsent || isSignedOut !== status.isSignedOut || isReady !== status.isReady)
      status = { isReady, isSignedOut, unsent }
    return status
  }

  // A failure is reported when a room is opened, so that creating a client during server rendering is harmless.
  const started = tab
    .ready()
    .then(() => exclusively(host, async () => (tab.ending ? undefined : finishSignOuts(host, 'all')), skipWhenStuck))
    .catch(nothing)

  const verbs: RoomClientVerbs = {
    status: statusNow,
    subscribeStatus: watchers.watch(statusNow).subscribe,
    signOut: ({ discard } = {}) => started.then(() => signOut({ host, tab, pool, sender }, discard === true)),
    async close() {
      await tab.end('closed')
      await started
    },
  }
  const paths = Object.keys(given.paths).map(path => [path, pathOf(pool, path)])
  return Object.freeze({ ...Object.fromEntries(paths), ...verbs })
}

/**
 * The tab that holds a room's storage knows the exact count. Any other tab may lack its changes, or have newer ones.
 */
function unsentOf({ snapshot }: Tab, { rooms }: Pool): UnsentRoom[] {
  const all = new Map<string, Unsent>([...rooms].map(([key, room]) => [key, room.unsent()]))
  for (const [each, listed] of snapshot.rooms) {
    const key = roomKeyOf(each)
    const { count, refusal } = all.get(key) ?? listed
    if (each !== rooms.get(key)?.loadedKey()) all.set(key, { count: Math.max(count, listed.count), refusal })
  }
  return [...all.keys()].sort().flatMap(key => {
    const { count, refusal } = all.get(key) as Unsent
    return count === 0 ? [] : [{ ...addressOf(key), count, refusal }]
  })
}

function pathOf(pool: Pool, path: string): RoomPath<Schema> {
  // A name that is not a string must fail validation, instead of being coerced to a valid one.
  const at = (room: unknown) => ({ path, room: typeof room === 'string' ? room : `${typeof room} ${show(room)}` })
  return Object.freeze({
    async open(room) {
      const read = () => pool.read(at(room), 'user')
      const release = pool.hold(at(room), 'user', nothing)
      let state = read()
      if (state.kind === 'failed') state.retry()
      for (state = read(); state.kind === 'opening'; state = read()) await state.settled
      if (state.kind === 'open') return withClose(state.store, async () => release())
      release()
      throw state.error
    },
    watch: room =>
      inspectable<KeptRoom<Schema>>({
        get value() {
          return pool.read(at(room), 'user')
        },
        subscribe: listener => pool.hold(at(room), 'user', listener),
        keep: onReplaced => pool.keep(at(room), onReplaced),
      }),
    discard: room => pool.discard(at(room)),
  } satisfies RoomPath<Schema>)
}
