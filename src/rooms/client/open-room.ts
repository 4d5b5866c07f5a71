/**
 * Opens the store of one room, counts its unsent changes, and records that count in the user's list of rooms
 * (`room-list.ts`).
 */

import { webSocket } from '../../adapters/transport/websocket'
import { invariant } from '../../core/base/error'
import { ok } from '../../core/base/outcome'
import { classes } from '../../protocol/base/data-class'
import { hasDots } from '../../protocol/base/ledger'
import { shownOf } from '../../protocol/kernel/outbox-context'
import { reachesServer } from '../../protocol/outbox/client/queries'
import { StorageError, type StorageSession, type Transport } from '../../runtime/adapter'
import type { NodeInstance } from '../../runtime/context'
import type { StoreOptions } from '../../runtime/options'
import { trialKey } from '../../runtime/persistence/disk'
import type { Schema } from '../../schema/schema'
import { isSaving as isSavingTo } from '../../store/node-instance'
import { openWithParts } from '../../store/open'
import type { OpenStore } from '../../store/open-store'
import type { StoreVerbs } from '../../store/store'
import { countKeptWork, hasRunningWork, pollMs, type RepairWatch, watchRepairs } from '../../store/unsaved-work'
import { type Host, keyOf, nothing, reportLoss, roomKeyOf } from './host'
import type { PathOptions } from './options'
import type { Unsent } from './room-list'
import { type RoomStorage, roomStorage } from './room-storage'
import type { Tab } from './tab'
import type { RoomAddress } from './types'
import { clientUser } from './user'

export interface OpenRoom {
  readonly store: StoreVerbs<Schema>
  readonly unsent: () => Unsent
  /** Returns true if this tab saves to the storage or a spare, so that the count includes all that is in there. */
  readonly isHolder: () => boolean
  /** Returns true if the store has loaded the storage or a spare, and no other tab has taken it. Writes may fail. */
  readonly hasLoaded: () => boolean
  /** Returns the key of that database in the list of rooms. */
  readonly loadedKey: () => string | undefined
  /** Merges the spares that no tab holds. */
  readonly mergeSpares: () => Promise<void>
  /** Returns true if the server has saved all work, so that the room may be erased. */
  readonly isSaved: () => boolean
  /** Returns true if closing loses nothing: the server or the storage has all work. */
  readonly canClose: () => boolean
  /** Returns true if there is unsaved work, and the server is connected or about to be. */
  readonly isSaving: () => boolean
  /** Resolves when `isSaving` may have changed. */
  readonly poll: () => Promise<unknown>
  /** Makes a write if work is unsent. If the storage was evicted, that fails, and the store saves everything again. */
  readonly probe: (isEvicted: boolean) => void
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
 * Only `use` waits for a storage that another tab holds; `send` and `count` take a free spare, or fail with `locked`.
 * `count` does not connect.
 */
export type Purpose = 'use' | 'send' | 'count'

export async function openRoom(host: Host, tab: Tab, address: RoomAddress, purpose: Purpose): Promise<OpenRoom> {
  const device = await tab.ready()
  const key = keyOf(address)
  let inside: OpenStore | undefined
  let refusal = tab.snapshot.rooms.get(key)?.refusal
  let repairs: { readonly session: unknown; readonly watch: RepairWatch } | undefined

  const hasListedRepair = (): boolean =>
    [...tab.snapshot.rooms].some(([each, { hasRepair }]) => hasRepair && roomKeyOf(each) === key)

  function unsentOf(context: OpenStore): Unsent {
    const session = context.currentNode().disk.found
    if (repairs === undefined || repairs.session !== session) {
      const hadRepair = repairs?.watch.update() || hasListedRepair()
      repairs = { session, watch: watchRepairs(context, hadRepair) }
    }
    const hasRepair = repairs.watch.update() || undefined
    refusal = Object.values(context.refusals.reasons)[0] ?? (reachesServer(context.state()) ? undefined : refusal)
    return { count: countKeptWork(context) || (hasRepair ? 1 : 0), refusal, hasRepair }
  }

  const storage = roomStorage(host, tab, key, {
    unsentIn: session => (inside?.currentNode().disk.found === session ? unsentOf(inside) : undefined),
    mayWait: () => purpose === 'use' || inside !== undefined,
    onObstacle: () => inside?.changed(),
  })
  const peers = purpose === 'count' ? [unplugged] : peersOf(host, tab, address)
  const { schema, url: _, ...own } = host.options.paths[address.path] as PathOptions<Schema>
  const replica = `${host.user}:${device}`
  const options = { ...sharedOptions(host, address, replica), ...own, replica, storage, peers } as StoreOptions
  const { user } = host.options
  const signedIn = user === undefined || own.user !== undefined ? undefined : clientUser(user, tab, address.path)
  const { store, context } = await openWithParts(schema, options, undefined, signedIn)
  inside = context
  refuseWhilePaused(context, tab)
  showObstacle(context, storage)

  const unsent = (): Unsent => unsentOf(context)
  const { supervisor } = context
  const hasSpare = (): boolean => supervisor.spares?.isInUse() === true
  const hasLoaded = (): boolean =>
    hasSpare() || (supervisor.storage().kind !== 'waiting' && context.currentNode().disk.found !== undefined)
  const loadedKey = () => (hasLoaded() ? storage.keyOf(context.currentNode().disk.found as StorageSession) : undefined)
  const isHolder = (): boolean =>
    hasSpare() ? isSavingTo(context.currentNode()) : hasLoaded() && supervisor.storage().kind === 'open'
  const isSaved = (): boolean => unsent().count === 0 && !hasRunningWork(context)
  const isConnecting = (): boolean =>
    context.refusals.problem() === undefined && context.options.peers?.at(-1)?.hasFailed?.() === false
  const isSaving = (): boolean => !context.isClosed && !isSaved() && (reachesServer(context.state()) || isConnecting())
  const { subscribe } = context.watchers.watch(() =>
    JSON.stringify([unsent(), isHolder(), loadedKey(), context.refusals.isFinal()]),
  )

  let evicted: NodeInstance | undefined
  function probe(isEvicted: boolean): void {
    if (isEvicted && hasLoaded()) evicted = context.currentNode()
    if (!context.isClosed && unsent().count > 0) context.currentNode().disk.keep({ key: trialKey, value: undefined })
  }

  let cancelReport: (() => void) | undefined
  function report(): void {
    cancelReport = undefined
    const now = unsent()
    const known = tab.snapshot.rooms.get(loadedKey() ?? key)
    const isKnown = now.count === known?.count && now.refusal === known.refusal && now.hasRepair === known.hasRepair
    if (isHolder() && !isKnown) storage.report().catch(nothing)
  }
  function changed(): void {
    // A tab that has just been closed may have passed on a change.
    if (tab.pausedFor !== undefined && !isSaved()) tab.refuse(tab.pausedFor)
    cancelReport ??= host.clock.after(reportMs, report, false)
  }
  const unsubscribe = subscribe(changed)
  changed()

  const done = ok(undefined)
  // The first sync never finishes offline, so any data is enough.
  const hasData = (): boolean => classes.some(of => hasDots(shownOf(context.state(), of).seen))
  const check = () => (isHolder() || context.firstSync().isDone || hasData() ? done : undefined)
  // If the storage cannot be created, there may be no other tab to wait for.
  if (supervisor.storage().kind === 'waiting' && purpose === 'use') {
    await context.waiters.wait({ check, over: () => done, deadline: neighborMs })
    // The store may be reading the storage itself by now.
    if (!check()) await supervisor.spares?.catchUp(false)
  }

  const room: OpenRoom = {
    store,
    unsent,
    isHolder,
    hasLoaded,
    loadedKey,
    mergeSpares: async () => supervisor.spares?.catchUp(false),
    isSaved,
    canClose: () => isSaved() || (isHolder() && !hasRunningWork(context)),
    isSaving,
    poll: () =>
      context.waiters.wait({ check: () => (isSaving() ? undefined : done), over: () => done, deadline: pollMs }),
    probe,
    subscribe,
    async close() {
      unsubscribe()
      cancelReport?.()
      // Suppress errors about data that this store could not write. A sign-out discards it on purpose, and otherwise
      // the server has saved it.
      if (tab.ending === 'signedOut' || (!isHolder() && isSaved())) Object.assign(context, { onError: nothing })
      else if (purpose !== 'count') probe(false)
      await store.close()
      const isLost = evicted === context.currentNode() && !isHolder() && unsent().count > 0
      if (isLost && tab.ending !== 'signedOut') reportLoss(host, [key])
      const loaded = loadedKey()
      if (loaded !== undefined && !tab.isAway)
        tab.list.assume(loaded, storage.isRecorded() ? undefined : { ...unsent(), isOpen: false })
    },
  }
  if (purpose === 'use' || context.currentNode().disk.found) return room
  // Another tab has taken the spare first. It also reports what this store has read from there.
  Object.assign(context, { onError: nothing })
  await room.close()
  throw new StorageError('locked', `The storage ${storage.label} is held by another tab.`)
}

/** Shows a storage that cannot be created as failing. To its store, it looks like one that another tab holds. */
function showObstacle({ supervisor }: OpenStore, { label, obstacle }: RoomStorage): void {
  const status = supervisor.storage.bind(supervisor)
  supervisor.storage = () => {
    const reason = obstacle()
    return reason === undefined ? status() : { kind: 'failing', label, reason }
  }
}

/** Wraps the store from outside, so that other stores need no code for this. */
function refuseWhilePaused(context: OpenStore, tab: Tab): void {
  const assertWritable = (): void =>
    invariant(tab.pausedFor === undefined, 'closed', () => {
      return 'The user is signing out, so this store accepts no changes. Retry if the sign-out fails.'
    })
  const change = context.change.bind(context)
  const take = context.take.bind(context)
  context.beforeQueuedCall = assertWritable
  const { ownership } = context
  // Every call, and every strong or quorum change, starts with this check.
  if (ownership) {
    const assertOwn = ownership.assertOwn.bind(ownership)
    ownership.assertOwn = () => {
      assertWritable()
      assertOwn()
    }
  }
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

/** The server is the last one. */
function peersOf({ options, Channel }: Host, tab: Tab, address: RoomAddress): readonly Transport[] {
  const { path, room } = address
  const trimmed = (url: string): string => url.replace(/\/$/, '')
  const url = `${trimmed(options.paths[path]?.url ?? `${trimmed(options.url)}/${encodeURIComponent(path)}`)}/${room}`
  const server = options.transport?.(url, address) ?? webSocket(url)
  return Channel ? [tab.transport(keyOf(address)), server] : [server]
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
