/**
 * Decides if a React component suspends for its data, and loads that data meanwhile.
 *
 * A suspended component has no state and runs no effects, so its store keeps the wait and the subscription.
 */

import { memoByIdentity } from '../core/base/memo'
import { ok } from '../core/base/outcome'
import { storeFields } from '../guarantees/eventual/handle'
import type { WithLastValues } from '../guarantees/live/last-values'
import { classes } from '../protocol/base/data-class'
import { shownOf } from '../protocol/kernel/outbox-context'
import { awaitsData, awaitsServer, countPending, reachesServer } from '../protocol/outbox/client/queries'
import { loadedTransfers } from '../runtime/connections/framing'
import { type StoreContext, storeContexts } from '../runtime/context'
import { repeating } from '../runtime/timers'
import type { Waiting } from '../runtime/waiters'
import type { StructState } from '../types/struct'
import type { OpenStore } from './open-store'

/** A wait ends after this long without progress. */
const silentMs = 10_000
/** A subscription ends this long after its wait, unless a component commits before. */
const holdMs = 10_000
/** A transport has no event for a failed attempt to connect, so a wait checks this often. */
const checkMs = 250
/** Components stop suspending after this many retries in a row that have asked only for new handles. */
const missesMax = 3

/** A handle, or a store. Only a store has `status`. */
interface Handle {
  readonly value: unknown
  readonly subscribe: object
  readonly status?: object
}

/** The data of a handle or a store. */
export interface Source {
  readonly context: OpenStore
  /** Identifies the data. Copies and proxies of a handle share it. */
  readonly key: object
  /** Returns true while the device has nothing to show. */
  readonly isEmpty: () => boolean
  /** Returns true while it is empty, and no `reason` explains that. */
  readonly isMissing: () => boolean
}

interface Load {
  /** Resolves when the wait ends. Undefined from then on. */
  waiting: Promise<void> | undefined
  /** `Loads.ended` at its start. Undefined once a later retry has asked for the same data. */
  startedAt: number | undefined
  /** Ends the subscription. It does nothing during the wait. */
  release: () => void
}

/** The loads of one store. */
interface Loads {
  readonly byKey: Map<object, Load>
  /** The number of waits that have ended. React retries after each. */
  ended: number
  /** `ended` at the start of the latest load. */
  startedAt: number
  /** The retries in a row that have asked only for new handles, as with `Date.now()` in a filter. */
  misses: number
  /** When a wait last ended without its data. The store counts as offline until it receives a message. */
  gaveUpMs?: number
  /** The last result of `awaitsFirstSync`. */
  awaitsFirstSync?: boolean
}

const loadsOf = /* @__PURE__ */ memoByIdentity(
  (_: StoreContext): Loads => ({ byKey: new Map(), ended: 0, startedAt: 0, misses: 0 }),
)

/** The value of a rows handle, or a live value. */
interface Loading {
  readonly value?: ReadonlyMap<string, unknown>
  readonly isComplete?: boolean
  readonly kind?: string
  readonly reason?: string
}

/** Returns undefined for a value that never suspends, such as that of a weak or bounded field. */
export function sourceOf(handle: Handle): Source | undefined {
  const key = handle.subscribe
  const field = storeFields.get(key)
  const context = (field?.context ?? storeContexts.get(handle.status ?? key)) as OpenStore | undefined
  if (context === undefined) return undefined
  const isEmpty = (): boolean => {
    const state = context.state()
    if (handle.status) return awaitsFirstSync(context) && countPending(state, context.plan) === 0
    if (field) {
      const { of, at, type } = field.place
      return awaitsFirstSync(context) && (shownOf(state, of).state as StructState)[at] === type.bottom
    }
    const { value, isComplete, kind } = handle.value as Loading
    return isComplete === undefined ? kind === 'pending' : !isComplete && !value?.size
  }
  const hasReason = (): boolean => !handle.status && !field && (handle.value as Loading).reason !== undefined
  return { context, key, isEmpty, isMissing: () => isEmpty() && !hasReason() }
}

/** Returns true until a device has a copy of its server's data. Once false, it stays false. */
function awaitsFirstSync(context: OpenStore): boolean {
  const loads = loadsOf(context)
  if (loads.awaitsFirstSync === false) return false
  const state = context.state<Partial<WithLastValues>>()
  const isEmpty = classes.every(of => awaitsData(state, of)) && !state.lastValues?.size
  // A first sync has several messages, so the first one does not make a copy.
  const isArriving = loads.awaitsFirstSync === true && reachesServer(state)
  loads.awaitsFirstSync = (isEmpty || isArriving) && !context.firstSync().isDone
  return loads.awaitsFirstSync
}

/** Returns true if the store has a server that is connected, or if its first attempt to connect is still running. */
function mayReceive(context: OpenStore): boolean {
  const state = context.state()
  if (context.isClosed || !awaitsServer(state)) return false
  const { gaveUpMs } = loadsOf(context)
  const { names, links } = context.currentNode().peers
  if (gaveUpMs !== undefined && ![...names].some(name => Number(links.to(name)?.heardMs) > gaveUpMs)) return false
  if (reachesServer(state)) return true
  const wasConnected = context.firstSync().from !== undefined
  const isRefused = Object.keys(context.refusals.reasons).length > 0
  const isConnecting = context.options.peers?.some(({ role, hasFailed }) => role === 'client' && !hasFailed?.())
  return isConnecting === true && !wasConnected && !isRefused
}

/**
 * Returns the promise that a render must throw, or undefined if it can continue.
 *
 * @param subscribe Loads the data until the function that it returns is called.
 */
export function suspension(source: Source, subscribe: (listener: () => void) => () => void): Promise<void> | undefined {
  const { context, key, isMissing } = source
  const loads = loadsOf(context)
  const known = loads.byKey.get(key)
  if (known?.startedAt !== undefined && known.startedAt < loads.ended) {
    known.startedAt = undefined
    loads.misses = 0
  }
  if (!isMissing() || !mayReceive(context)) return undefined
  if (known) return known.waiting
  if (loads.startedAt < loads.ended) loads.misses++
  loads.startedAt = loads.ended
  if (loads.misses > missesMax) return undefined
  const load: Load = { waiting: undefined, startedAt: loads.ended, release() {} }
  loads.byKey.set(key, load)
  // A subscription may notify other components, which React forbids during a render.
  load.waiting = Promise.resolve().then(() => run(source, load, subscribe))
  return load.waiting
}

/** Subscribes, waits for the data, and then keeps the subscription for React's retry. */
async function run(source: Source, load: Load, subscribe: (listener: () => void) => () => void): Promise<void> {
  const { context, key, isEmpty, isMissing } = source
  const { clock } = context
  const loads = loadsOf(context)
  const isStalled = stallCheck(context)
  const done = ok(undefined)
  let waiting: Waiting | undefined
  let unsubscribe: (() => void) | undefined
  const settle = (): void => waiting?.settle()
  const stopChecks = repeating(clock, checkMs, settle)
  function check(): typeof done | undefined {
    if (!isEmpty()) return done
    const isOver = !mayReceive(context) || isStalled()
    if (!isOver && isMissing()) return undefined
    // Only a reason from a connected server shows that the store is online.
    if (isOver || !reachesServer(context.state())) loads.gaveUpMs = clock.monotonicMs()
    return done
  }
  try {
    unsubscribe = subscribe(settle)
    // The store checks this after each batch of events, and ends it when it closes.
    await context.waiters.wait({ check, over: () => done, onWait: own => (waiting = own) })
  } finally {
    stopChecks()
    loads.ended++
    load.waiting = undefined
    load.release = () => {
      cancelTimer()
      loads.byKey.delete(key)
      if (loads.byKey.size === 0) loads.misses = 0
      unsubscribe?.()
    }
    const cancelTimer = clock.after(context.isClosed ? 0 : holdMs, load.release, false)
  }
}

/** Returns a check that is true once no download has advanced for `silentMs`. */
function stallCheck(context: OpenStore): () => boolean {
  const { clock } = context
  let progress: number | undefined
  let progressMs = clock.monotonicMs()
  return () => {
    const doneBytes = loadedTransfers()?.progressOf(context.currentNode().peers.links.setup).download?.doneBytes
    if (doneBytes !== progress) progressMs = clock.monotonicMs()
    progress = doneBytes
    return clock.monotonicMs() - progressMs >= silentMs
  }
}

/** Ends the subscription that has loaded some data. Call it once a committed component has its own. */
export function release({ context, key }: Source): void {
  loadsOf(context).byKey.get(key)?.release()
}

/** Lets new handles suspend again. Call it when a component has committed without its data. */
export function resetMisses({ context }: Source): void {
  loadsOf(context).misses = 0
}
