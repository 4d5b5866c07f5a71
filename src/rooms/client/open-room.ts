/**
 * Opens the store of one room, counts its unsent changes, and records that count in the user's list of rooms
 * (`room-list.ts`).
 */

import { broadcastChannel } from '../../adapters/transport/broadcast-channel'
import { webSocket } from '../../adapters/transport/websocket'
import { invariant } from '../../core/base/error'
import { ok } from '../../core/base/outcome'
import { classes } from '../../node/node-message'
import { shownOf } from '../../node/outbox/context'
import { hasDots } from '../../node/outbox/ledger'
import { countPending, reachesServer } from '../../node/outbox/queries'
import { features } from '../../open/features'
import { openWithParts } from '../../open/open'
import type { OpenStore } from '../../open/open-store'
import type { StoreVerbs } from '../../open/store'
import type { Schema } from '../../schema/schema'
import type { Storage, StorageSession, Transport } from '../../store/adapter'
import type { StoreOptions } from '../../store/options'
import { type Host, keyOf, nothing, roomName } from './host'
import type { PathOptions } from './options'
import type { Listed, Unsent } from './room-list'
import type { Tab } from './tab'
import type { RoomAddress } from './types'
import { clientUser } from './user'

export interface ListedStorage extends Storage {
  /** Writes the current count to the list, if this tab holds the storage. */
  readonly report: () => Promise<void>
}

/** @param unsentIn returns the count of a session, or undefined if the store has not loaded that session. */
export function listedStorage(
  storage: Storage,
  tab: Tab,
  key: string,
  unsentIn: (session: StorageSession) => Unsent | undefined,
): ListedStorage {
  let held: StorageSession | undefined

  async function marked(session: StorageSession): Promise<StorageSession> {
    let before: Listed = { count: 0, isOpen: true }
    let failure: { readonly error: unknown } | undefined
    await tab
      .edit(({ rooms }) => {
        before = { ...(rooms.get(key) ?? before), clearedFor: undefined }
        rooms.set(key, { ...before, isOpen: true })
      })
      // The store then works in memory, and retries as it does for any failing storage.
      .catch(error => (failure = { error }))
    const own: StorageSession = {
      ...session,
      records: session.records,
      damaged: session.damaged,
      write: changes => (failure ? Promise.reject(failure.error) : session.write(changes)),
      async close() {
        if (held === own) {
          held = undefined
          const unsent = unsentIn(own)
          // If this fails, the room stays marked as open and is counted again later.
          await tab.edit(({ rooms }) => rooms.set(key, unsent ? { ...unsent, isOpen: false } : before)).catch(nothing)
        }
        await session.close()
      },
      ...(session.closeNow && {
        closeNow(changes) {
          if (held === own) held = undefined
          session.closeNow?.(failure ? [] : changes)
        },
      }),
    }
    if (!failure) held = own
    return own
  }

  return {
    label: storage.label,
    async open(whenFree) {
      // A closing store makes a last attempt to save.
      if (!tab.ending) await tab.ready()
      await tab.edit(({ rooms }) => rooms.set(key, rooms.get(key) ?? { count: 0, isOpen: false }))
      let isCancelled = false
      const freed = async (session: StorageSession): Promise<void> => {
        const own = await marked(session)
        if (isCancelled) await own.close().catch(nothing)
        else whenFree?.(own)
      }
      const opened = await storage.open(whenFree && freed)
      if ('records' in opened) return marked(opened)
      return {
        kind: 'waiting',
        cancel() {
          isCancelled = true
          opened.cancel()
        },
      }
    },
    report: () =>
      tab.edit(({ rooms }) => {
        const unsent = held && unsentIn(held)
        const clearedFor = unsent?.count === 0 ? rooms.get(key)?.clearedFor : undefined
        if (unsent) rooms.set(key, { ...unsent, isOpen: true, clearedFor })
      }),
  }
}

export interface OpenRoom {
  readonly store: StoreVerbs<Schema>
  readonly unsent: () => Unsent
  /** Returns true if this tab holds the storage, so that the count includes all that is on disk. */
  readonly isHolder: () => boolean
  /** Calls `listener` when the unsent changes, the refusal or the state of the storage change. */
  readonly subscribe: (listener: () => void) => () => void
  readonly close: () => Promise<void>
}

/** Other tabs see a new count after this time. Most changes are sent by then, and cost no write. */
const reportMs = 500
/** How long a room waits for its data from the tab that holds the storage. */
const neighborMs = 1000

/** A transport that never connects. A store without any server transport could treat its pending changes as final. */
const unplugged: Transport = { label: 'no connection', role: 'client', start: async () => async () => {} }

/**
 * Only `use` waits for a storage that another tab holds; `send` and `count` fail with `locked`. `count` does not
 * connect.
 */
export type Purpose = 'use' | 'send' | 'count'

export async function openRoom(host: Host, tab: Tab, address: RoomAddress, purpose: Purpose): Promise<OpenRoom> {
  const device = await tab.ready()
  const key = keyOf(address)
  let inside: OpenStore | undefined
  let refusal = tab.snapshot.rooms.get(key)?.refusal

  function unsentOf(context: OpenStore): Unsent {
    const state = context.state<{ readonly calls?: unknown }>()
    const calls = state.calls ? features.calls.get().callerFor(context).countQueued() : 0
    refusal = Object.values(context.refusals.reasons)[0] ?? (reachesServer(state) ? undefined : refusal)
    return { count: countPending(state, context.plan) + calls, refusal }
  }

  const listed = listedStorage(host.storage(roomName(host.user, key)), tab, key, session =>
    inside?.currentNode().disk.found === session ? unsentOf(inside) : undefined,
  )
  const storage: Storage = {
    label: listed.label,
    open: whenFree => listed.open(purpose === 'use' || inside ? whenFree : undefined),
  }
  const peers = purpose === 'count' ? [unplugged] : peersOf(host, address, device)
  const { schema, url: _, ...own } = host.options.paths[address.path] as PathOptions<Schema>
  const replica = `${host.user}:${device}`
  const options = { ...sharedOptions(host, address, replica), ...own, replica, storage, peers } as StoreOptions
  const { user } = host.options
  const signedIn = user === undefined || own.user !== undefined ? undefined : clientUser(user, tab, address.path)
  const { store, context } = await openWithParts(schema, options, undefined, signedIn)
  inside = context
  refuseWhilePaused(context, tab)

  const unsent = (): Unsent => unsentOf(context)
  const isHolder = (): boolean =>
    context.supervisor.storage().kind === 'open' && context.currentNode().disk.found !== undefined
  const { subscribe } = context.watchers.watch(() => JSON.stringify([unsent(), isHolder(), context.refusals.isFinal()]))

  let cancelReport: (() => void) | undefined
  function report(): void {
    cancelReport = undefined
    const [now, known] = [unsent(), tab.snapshot.rooms.get(key)]
    if (isHolder() && (now.count !== known?.count || now.refusal !== known.refusal)) listed.report().catch(nothing)
  }
  function changed(): void {
    // A tab that has just been closed may have passed on a change.
    if (tab.pausedFor !== undefined && unsent().count > 0) tab.refuse(tab.pausedFor)
    cancelReport ??= host.clock.after(reportMs, report, false)
  }
  const unsubscribe = subscribe(changed)
  changed()

  const loaded = ok(undefined)
  // The first sync never finishes offline, so any data is enough.
  const hasData = (): boolean => classes.some(of => hasDots(shownOf(context.state(), of).seen))
  const check = () => (isHolder() || context.firstSync().isDone || hasData() ? loaded : undefined)
  if (context.supervisor.storage().kind === 'waiting')
    await context.waiters.wait({ check, over: () => loaded, deadline: neighborMs })

  return {
    store,
    unsent,
    isHolder,
    subscribe,
    close() {
      unsubscribe()
      cancelReport?.()
      // Suppress errors about unsaved data. A sign-out discards it on purpose, and another tab saves what a waiting
      // store has received.
      const isSpare = context.supervisor.storage().kind === 'waiting' && unsent().count === 0
      if (tab.ending === 'signedOut' || isSpare) Object.assign(context, { onError: nothing })
      return store.close()
    },
  }
}

/** Wraps the store from outside, so that other stores need no code for this. */
function refuseWhilePaused(context: OpenStore, tab: Tab): void {
  const assertWritable = (): void =>
    invariant(tab.pausedFor === undefined, 'closed', () => {
      return 'The user is signing out, so this store accepts no changes. Retry if the sign-out fails.'
    })
  const [change, take] = [context.change.bind(context), context.take.bind(context)]
  context.beforeQueuedCall = assertWritable
  context.change = (...args) => {
    assertWritable()
    return change(...args)
  }
  context.take = request => {
    // These come from `import` and `offer`.
    if (request.kind === 'join' || request.kind === 'offer') assertWritable()
    take(request)
  }
}

function peersOf({ options, Channel }: Host, address: RoomAddress, device: string): readonly Transport[] {
  const { path, room } = address
  const trimmed = (url: string): string => url.replace(/\/$/, '')
  const url = `${trimmed(options.paths[path]?.url ?? `${trimmed(options.url)}/${encodeURIComponent(path)}`)}/${room}`
  const server = options.transport?.(url, address) ?? webSocket(url)
  return Channel ? [broadcastChannel(`rooms:${device}:${keyOf(address)}`, options.tabs), server] : [server]
}

/** The store options that come from the client. A path can replace them. */
function sharedOptions({ options, clock, page }: Host, address: RoomAddress, replica: string): StoreOptions {
  const { credentials = '', onError, onRejected, random } = options
  return {
    clock,
    page,
    credentials:
      typeof credentials === 'string' ? credentials : ({ refusal }) => credentials({ ...address, replica, refusal }),
    ...(onError && { onError }),
    ...(random && { random }),
    ...(onRejected && { onRejected: rejection => onRejected(rejection, address) }),
  }
}
