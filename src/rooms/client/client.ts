/** Assembles a room client, keeps its status, and signs its user out. */

import { forgetTabId } from '../../adapters/storage/tab-id'
import { messageOf, show } from '../../core/base/error'
import { inspectable } from '../../core/base/inspect'
import { failed, type Outcome, ok } from '../../core/base/outcome'
import type { Schema } from '../../schema/schema'
import { soon } from '../../store/platform'
import { Watchers } from '../../store/watchers'
import { exclusively, finishSignOuts, noteLeaving, tabsStopped, withTimeout } from './erase'
import { addressOf, type Host, hostOf, nothing, randomName } from './host'
import { type AnyOptions, checkClientOptions, type RoomClientOptions } from './options'
import { newPool, type Pool, withClose } from './pool'
import { type Draft, mayHaveUnsent } from './room-list'
import { newSender } from './sender'
import { newTab, type Tab } from './tab'
import type { RoomClient, RoomClientStatus, RoomClientVerbs, RoomPath, UnsentRoom } from './types'

const unsentError = (): Error =>
  new Error('Changes have not reached the server. Wait until they are sent, or pass { discard: true }.')

/** @param recount counts the changes in rooms whose tab has crashed or was left. */
async function signOut(
  host: Host,
  tab: Tab,
  discard: boolean,
  recount: () => Promise<void>,
): Promise<Outcome<undefined>> {
  // Another tab may sign out at any point.
  const unlessSignedOut = (error: unknown): undefined => {
    if (tab.ending !== 'signedOut') throw error
  }
  try {
    const device = await tab.ready().catch(unlessSignedOut)
    if (!discard) await recount()
    await exclusively(host, async () => {
      if (device !== undefined && tab.ending !== 'signedOut') {
        // A full disk must not keep the data from being discarded.
        if (discard) await decide(host, tab, nothing).catch(nothing)
        else await askTabs(host, tab, device).catch(unlessSignedOut)
      }
      tab.post({ kind: 'signedOut' })
      await tab.end('signedOut')
      await finishSignOuts(host, 'own', device).finally(forgetTabId)
    })
    return ok(undefined)
  } catch (error) {
    const prefix = tab.ending === 'signedOut' ? 'The user is signed out, but not all data is deleted yet. ' : ''
    return failed(prefix + messageOf(error))
  }
}

/** Records the sign-out in the list of rooms, unless `check` throws. */
async function decide(host: Host, tab: Tab, check: (draft: Draft) => void): Promise<void> {
  await noteLeaving(host)
  await tab.edit(draft => {
    check(draft)
    draft.isSignedOut = true
  })
}

/** Records the sign-out once every tab has paused without unsent changes. Throws otherwise. */
async function askTabs(host: Host, tab: Tab, device: string): Promise<void> {
  if ([...tab.snapshot.rooms.values()].some(({ isOpen }) => !isOpen)) throw unsentError()
  const attempt = randomName(host)
  let isRefused = false
  const refused = new Promise<void>(resolve => {
    tab.onRefused = which => {
      isRefused ||= which === attempt
      if (isRefused) resolve()
    }
  })
  await withTimeout(host, 'Another tab does not respond, and may have unsent changes', async signal => {
    if (!(await tab.vote(attempt)) || signal.aborted) return
    tab.post({ kind: 'ask', attempt })
    await Promise.race([refused, tabsStopped(host, device, signal)])
  })
  if (isRefused) throw unsentError()
  await decide(host, tab, ({ rooms }) => {
    const [key, listed] = [...rooms].find(([, each]) => mayHaveUnsent(each) && each.clearedFor !== attempt) ?? []
    if (isRefused || listed?.count) throw unsentError()
    if (key === undefined) return
    const { path, room } = addressOf(key)
    throw new Error(`The room ${path}/${room} may have unsent changes. Try again, or pass { discard: true }.`)
  })
}

/**
 * Creates a client for all rooms of one user. It shares their stores, and sends unsent changes in the background.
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
    settled: () => pool.settled(),
    cleared() {
      const rooms = [...pool.rooms]
      if (rooms.some(([, room]) => room.unsent().count > 0)) return undefined
      return rooms.filter(([, room]) => room.isHolder()).map(([key]) => key)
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
    .then(() => exclusively(host, async () => (tab.ending ? undefined : finishSignOuts(host, 'all'))))
    .catch(nothing)

  const verbs: RoomClientVerbs = {
    status: statusNow,
    subscribeStatus: watchers.watch(statusNow).subscribe,
    signOut: ({ discard } = {}) => started.then(() => signOut(host, tab, discard === true, sender.recount)),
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
  return [...new Set([...snapshot.rooms.keys(), ...rooms.keys()])].sort().flatMap(key => {
    const room = rooms.get(key)
    const [own, listed] = [room?.unsent(), room?.isHolder() ? undefined : snapshot.rooms.get(key)]
    const count = Math.max(own?.count ?? 0, listed?.count ?? 0)
    return count === 0 ? [] : [{ ...addressOf(key), count, refusal: (own ?? listed)?.refusal }]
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
      inspectable({
        get value() {
          return pool.read(at(room), 'user')
        },
        subscribe: listener => pool.hold(at(room), 'user', listener),
      }),
    discard: room => pool.discard(at(room)),
  } satisfies RoomPath<Schema>)
}
