/** The live value of a strong or quorum field. `handle-reads.ts` keeps it up to date. */

import { traced, tracedAsync } from '../../codec/caller-stack'
import { DecodeError } from '../../codec/format'
import { InvariantError } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import { failed, mapOutcome, type Outcome, ok } from '../../core/base/outcome'
import { isAlone } from '../../protocol/base/members'
import { type StoreContext, storeContexts } from '../../runtime/context'
import type { Field } from '../../runtime/plan'
import type { AskOptions } from '../../runtime/receipt'
import type { Subscribe } from '../../runtime/watchers'
import type { RegisterValue } from '../strong/register/register-value'
import {
  endRead,
  isStopped,
  markOf,
  newReads,
  problemOf,
  type Read,
  type Reads,
  startReads,
  stopReads,
} from './handle-reads'
import { type KeepRequest, lastValueOf, stampOf, type WithLastValues } from './last-values'

/** A field's value as entries that can be saved. */
export interface Saveable<V> {
  readonly read: (options: AskOptions) => Promise<Outcome<RegisterValue>>
  /** Throws if the entries are of another type. */
  readonly show: (data: RegisterValue) => V
}

/** Returns true if the last value of a field is saved by some tab. A sole member can always read its own data. */
export function isSaved(context: StoreContext, field: Field): boolean {
  const { disk, lastSaved } = context.currentNode()
  const hasStorage = (disk.found ?? lastSaved) !== undefined
  const isInEngine = context.strong !== undefined && field.datum.guarantee === 'strong'
  return !context.isClosed && hasStorage && (isInEngine || !isAlone(context.state()))
}

/** Returns a saved value; undefined if there is none that this schema can read. */
function savedValue<V>(data: RegisterValue | undefined, { show }: Saveable<V>): LiveValue<V> | undefined {
  try {
    return data && { kind: 'stale', value: show(data) }
  } catch (error) {
    if (error instanceof InvariantError || error instanceof DecodeError) return undefined
    throw error
  }
}

/** The last known value of a strong or quorum field. It is up to date only if `kind` is `current`. */
export type LiveValue<V> =
  /** No value has been read yet. `reason` explains why the last read failed. */
  | { readonly kind: 'pending'; readonly value?: undefined; readonly reason?: string }
  | { readonly kind: 'current'; readonly value: V; readonly reason?: undefined }
  /** The value may have changed. If there is no `reason`, a read is in progress. */
  | { readonly kind: 'stale'; readonly value: V; readonly reason?: string }

/**
 * The subscription methods of a strong or quorum field.
 *
 * @see docs/store.md#live-values
 */
export interface LiveHandle<V> {
  /** The last value read for subscribers, with its status. It keeps the same reference until either changes. */
  readonly value: LiveValue<V>
  /**
   * Calls `listener` with each newly agreed value, and when the last one becomes stale. Returns an unsubscribe
   * function.
   *
   * @example
   * ```ts
   * import { register, strong } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ stock: strong(register(10)) })
   * const unsubscribe = store.stock.subscribe(stock => console.log(stock.kind === 'current' ? stock.value : 'loading'))
   * unsubscribe()
   * ```
   */
  readonly subscribe: Subscribe<LiveValue<V>>
}

/** A handle without its live value. */
export type Methods<Handle> = Omit<Handle, keyof LiveHandle<unknown>>

/** Call it when a read begins. It returns the function that decodes and saves the entries of that read. */
type BeginRead<V> = () => (data: RegisterValue) => V

/** A live value with subscribers. A read of several fields can update it. */
export interface Followed {
  readonly field: Field
  /** Returns true if it is not read for now. */
  readonly isPaused: () => boolean
  /** Returns true if no read has succeeded since the last notice. */
  readonly isOutdated: () => boolean
  /** Returns true if none has even been tried. */
  readonly isUntried: () => boolean
  readonly beginRead: BeginRead<void>
  /** Returns what the subscribers see. */
  readonly value: () => LiveValue<unknown>
}

export const followedIn: (context: StoreContext) => Set<Followed> = /* @__PURE__ */ memoByIdentity(
  (_: StoreContext) => new Set<Followed>(),
)

const noSubscribers = 'The field has no subscribers.'

const pending: LiveValue<never> = /* @__PURE__ */ Object.freeze({ kind: 'pending' })

/**
 * Adds `value` and `subscribe` to the methods of a handle.
 *
 * @param isPaused While it returns true, the value is stale, and is not read.
 */
export function withLive<V>(
  context: StoreContext,
  field: Field,
  methods: object,
  saveable: Saveable<V>,
  isPaused: () => boolean = () => false,
): LiveHandle<V> {
  const savedStamp = (): number => stampOf(context.state<WithLastValues>(), field.name)
  /** The stamp of this store's last read. */
  let readStamp = 0
  // Saves each value that is read for subscribers, so that it can be shown after a reload.
  const beginRead: BeginRead<V> = () => {
    const stamp = Math.max(Math.floor(context.clock.wallMs()), savedStamp() + 1)
    return data => {
      const value = saveable.show(data)
      if (isSaved(context, field)) context.take<KeepRequest>({ kind: 'keep', field: field.name, data, stamp })
      readStamp = Math.max(readStamp, stamp)
      return value
    }
  }
  let follower: Follower<V> | undefined
  /** The value that this store has read itself. */
  let own: LiveValue<V> = pending
  let shown: LiveValue<V> = pending
  let count = 0
  let saved: { readonly data: RegisterValue | undefined; readonly value: LiveValue<V> | undefined } | undefined
  /** The saved value stands in until the first read, and while only another tab can read the field. */
  const orSaved = (live: LiveValue<V>): LiveValue<V> => {
    const isBehind = live.kind === 'stale' && savedStamp() > readStamp
    if (live.kind !== 'pending' && !isBehind) return live
    const data = lastValueOf(context.state<WithLastValues>(), field.name)
    if (saved?.data !== data) saved = { data, value: savedValue(data, saveable) }
    if (saved?.value === undefined) return live
    const reason = follower === undefined ? noSubscribers : follower.problem()
    return reason === undefined ? saved.value : staleCopy(saved.value, reason)
  }
  const value = (): LiveValue<V> => {
    own = follower?.value() ?? staleCopy(own, noSubscribers)
    const next = orSaved(own)
    if (next.kind !== shown.kind || next.reason !== shown.reason || next.value !== shown.value)
      shown = Object.freeze(next)
    return shown
  }
  const watched = context.watchers.watch(value)
  const handle: LiveHandle<V> = {
    ...tracedMethods(methods),
    get value() {
      return value()
    },
    subscribe(listener, options) {
      if (count === 0 && !context.isClosed)
        follower = follow(context, field, saveable.read, beginRead, own, value, isPaused)
      count++
      let unsubscribe: (() => void) | undefined = watched.subscribe(listener, options)
      return () => {
        unsubscribe?.()
        if (unsubscribe !== undefined && --count === 0) {
          follower?.stop()
          follower = undefined
        }
        unsubscribe = undefined
      }
    },
  }
  storeContexts.set(handle.subscribe, context)
  return handle
}

function staleCopy<V>(last: LiveValue<V>, reason: string): LiveValue<V> {
  return last.kind === 'pending' ? last : { kind: 'stale', value: last.value, reason }
}

interface Follower<V> {
  readonly value: () => LiveValue<V>
  /** Returns why a known value cannot be brought up to date. */
  readonly problem: () => string | undefined
  readonly stop: () => void
}

/** Keeps a value up to date. `first` is shown as stale until the first read. */
function follow<V>(
  context: StoreContext,
  field: Field,
  readEntries: Read<RegisterValue>,
  beginRead: BeginRead<V>,
  first: LiveValue<V>,
  shown: () => LiveValue<V>,
  isPaused: () => boolean,
): Follower<V> {
  const read: Read<V> = async options => {
    const receive = beginRead()
    const outcome = await readEntries(options)
    // Nothing would keep a value up to date that is saved after its last subscriber has left.
    return isStopped(reads) ? failed(noSubscribers) : mapOutcome(outcome, receive)
  }
  const reads: Reads<V> = newReads(context, field, read, first.kind === 'pending' ? undefined : first, isPaused)
  const followed: Followed = {
    field,
    value: shown,
    isPaused,
    isOutdated: () => reads.readAt !== markOf(reads),
    isUntried: () => reads.triedAt !== markOf(reads),
    beginRead: () => beginJointRead(reads, beginRead),
  }
  followedIn(context).add(followed)
  startReads(reads, () => followedIn(context).delete(followed))
  return { stop: () => stopReads(reads), problem: () => problemOf(reads), value: () => liveValueOf(reads) }
}

/** Lets a read of several fields count as a read of this one. */
function beginJointRead<V>(reads: Reads<V>, beginRead: BeginRead<V>): (data: RegisterValue) => void {
  const at = markOf(reads)
  const receive = beginRead()
  return data => {
    try {
      if (!isStopped(reads)) endRead(reads, at, ok(receive(data)))
    } catch (error) {
      endRead(reads, at, failed((error as Error).message))
    }
  }
}

function liveValueOf<V>(reads: Reads<V>): LiveValue<V> {
  const { last, failure } = reads
  if (last === undefined) return failure === undefined ? pending : { kind: 'pending', reason: failure }
  const reason = problemOf(reads)
  if (reason !== undefined) return { kind: 'stale', value: last.value, reason }
  return { kind: reads.readAt === markOf(reads) ? 'current' : 'stale', value: last.value } as LiveValue<V>
}

/** The methods that write run their function later, inside a step of the node. */
function tracedMethods(methods: object): object {
  const wrapperOf = (name: string): typeof tracedAsync =>
    ['change', 'update', 'write'].includes(name) ? tracedAsync : traced
  return Object.fromEntries(Object.entries(methods).map(([name, method]) => [name, wrapperOf(name)(method)]))
}
