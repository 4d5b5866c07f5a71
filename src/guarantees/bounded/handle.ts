/**
 * The handle of a bounded field.
 *
 * A read returns the same object until its kind or value changes, so listeners are not called in between. The age is
 * measured on each access. `age.ts` proves it.
 */

import { inspectable } from '../../core/base/inspect'
import { failed, type Outcome, ok } from '../../core/base/outcome'
import { weakerReads } from '../../development/weaker-reads'
import type { DataClass } from '../../protocol/base/data-class'
import { type Runtime, type StoreContext, waitFor } from '../../runtime/context'
import type { LocalField } from '../../runtime/plan'
import { momentOf } from '../../runtime/platform'
import type { ReachedOptions, Receipt } from '../../runtime/receipt'
import { alarm } from '../../runtime/timers'
import type { Subscribe } from '../../runtime/watchers'
import type { Bounded } from '../../schema/fields/bounded'
import type { AnyCrdt, Edit, Value } from '../../types/contract'
import { localChange, localReader } from '../eventual/handle'
import { ageIn, memberAge, missingWrites, type Now, othersIn, passedMs, type WithAges } from './age'
import { agePart } from './part'

/** The result of reading a bounded field. Check `kind` before you use `value`. */
export type BoundedRead<V, Otherwise extends 'fail' | 'serve'> =
  | Fresh<V>
  | (Otherwise extends 'serve' ? TooStale & { readonly value: V | undefined } : TooStale)

/** The maximum staleness of a bounded read. */
export interface Age {
  /**
   * The maximum age in milliseconds, measured on each access. Undefined until the members have answered since the store
   * opened.
   */
  readonly stalenessMs: number | undefined
  /**
   * The number of writes that members are known to have and this replica lacks. It covers all fields of the same `over`
   * guarantee.
   */
  readonly missing: number
}

/** A read within the staleness limit. */
export interface Fresh<V> extends Age {
  readonly kind: 'fresh'
  readonly value: V
  readonly stalenessMs: number
}

/** A read that may exceed the staleness limit. With `otherwise: 'serve'` it still has a `value`, up to `serveUpTo`. */
export interface TooStale extends Age {
  readonly kind: 'tooStale'
}

/**
 * The handle of a bounded field.
 *
 * @see docs/guarantees/bounded.md
 */
export interface BoundedHandle<T extends AnyCrdt, Otherwise extends 'fail' | 'serve'> {
  /** The current read: `fresh` with a value, or `tooStale`. It is the same object until its kind or value changes. */
  readonly value: BoundedRead<Value<T>, Otherwise>
  /**
   * Waits until the value is fresh and resolves to it. The outcome is `failed` if the deadline passes first.
   *
   * @example
   * ```ts
   * import { bounded, lwwRegister } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ price: bounded(lwwRegister(5), { staleness: '5s' }) }, { replica: 'a', members: ['a'] })
   * const price = await store.price.fresh({ deadline: '1s' })
   * price.kind === 'ok' && price.value // => 5
   * ```
   */
  readonly fresh: (options?: ReachedOptions) => Promise<Outcome<Value<T>>>
  /**
   * Applies a change locally and returns its receipt. It also works while the value is stale.
   *
   * @example
   * ```ts
   * import { bounded, lwwRegister } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ price: bounded(lwwRegister(5), { staleness: '5s' }) }, { replica: 'a', members: ['a'] })
   * store.price.change(price => price.set(6))
   * store.price.value.kind === 'fresh' && store.price.value.value // => 6
   * ```
   */
  readonly change: (recipe: (edit: Edit<T>) => unknown) => Receipt
  /**
   * Calls `listener` when the value changes, becomes stale or becomes fresh again. Returns an unsubscribe function.
   *
   * @example
   * ```ts
   * import { bounded, lwwRegister } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ price: bounded(lwwRegister(5), { staleness: '5s' }) }, { replica: 'a', members: ['a'] })
   * const unsubscribe = store.price.subscribe(read => console.log(read.kind === 'fresh' ? read.value : 'stale'))
   * unsubscribe()
   * ```
   */
  readonly subscribe: Subscribe<BoundedRead<Value<T>, Otherwise>>
}

/** A cached read, with its latest age measurement. */
interface Shown {
  readonly read: Age & { readonly kind: 'fresh' | 'tooStale'; readonly value?: unknown }
  measured: Measured
}

interface Measured extends Now {
  readonly ageMs: number | undefined
  readonly missing: number
}

export const runtime: Runtime<Bounded<AnyCrdt>> = {
  part(fields) {
    // The polling interval follows the strictest limit among the eventual fields, and among the causal ones.
    const bounds: { [Of in DataClass]?: number } = {}
    for (const { datum } of fields)
      bounds[datum.over] = Math.min(bounds[datum.over] ?? datum.stalenessMs, datum.stalenessMs)
    return agePart(bounds)
  },
  handle: boundedHandle,
}

function boundedHandle<T extends AnyCrdt>(
  context: StoreContext,
  field: LocalField<Bounded<T>>,
): BoundedHandle<T, 'serve'> {
  type Read = BoundedRead<Value<T>, 'serve'>
  const { of, datum } = field
  const { stalenessMs, versions, otherwise, serveMs } = datum
  const change = localChange<T>(context, field)
  const readPlain = localReader<T>(context, field)
  const countMissing = missingCounter(context, of)
  let last: Shown | undefined

  const now = (): Now => momentOf(context.clock)
  const subscriptions = new Set<() => void>()

  function currentRead(): Read {
    const at = now()
    const ageMs = ageOf(context, of, at)
    const measured = { ...at, ageMs, missing: countMissing() }
    const isFresh = ageMs !== undefined && ageMs <= stalenessMs && measured.missing <= versions
    const isServed = otherwise === 'serve' && (ageMs ?? Number.MAX_SAFE_INTEGER) <= serveMs
    const kind = isFresh ? 'fresh' : 'tooStale'
    const value = isFresh || isServed ? readPlain() : undefined
    if (last?.read.kind !== kind || !Object.is(last.read.value, value))
      last = shownOf(isFresh || otherwise === 'serve' ? { kind, value } : { kind }, measured, now)
    else last.measured = measured
    // Notifies subscribers when the limit passes. Until then, only an event can change the read.
    if (subscriptions.size > 0 && ageMs !== undefined && (isFresh || isServed))
      expiry.set((isFresh ? stalenessMs : serveMs) - ageMs + 1)
    return last.read as Read
  }

  const watched = context.watchers.watch(currentRead)
  const expiry = alarm(context.clock, () => context.watchers.notify())

  return {
    get value() {
      weakerReads.read?.(field.label, 'bounded')
      return currentRead()
    },
    fresh: async (options = {}) =>
      waitFor<Value<T>>(context, options, {
        check() {
          const read = currentRead()
          return read.kind === 'fresh' ? ok(read.value) : undefined
        },
        over: reason => tooStale(context, of, now(), stalenessMs, reason),
      }),
    change,
    subscribe(listener, options) {
      const unsubscribe = watched.subscribe(listener, options)
      subscriptions.add(unsubscribe)
      currentRead()
      return () => {
        unsubscribe()
        subscriptions.delete(unsubscribe)
        if (subscriptions.size === 0) expiry.cancel()
      }
    },
  }
}

/**
 * Returns the data's maximum age, as measured against the members and against the relay engine. The larger age counts.
 */
function ageOf(context: StoreContext, of: DataClass, at: Now): number | undefined {
  const byMembers = ageIn(context.state<WithAges>(), of, at)
  if (context.relay === undefined) return byMembers
  const proven = context.relay.provenAt()
  const hasMembers = context.state().members.members.length > 0
  if (proven === undefined || (hasMembers && byMembers === undefined)) return undefined
  return Math.max(byMembers ?? 0, passedMs(proven, at))
}

/** Creates a read whose age keeps growing while the application holds it. */
function shownOf(content: Omit<Shown['read'], keyof Age>, measured: Measured, now: () => Now): Shown {
  const read = {
    ...content,
    get stalenessMs() {
      const { ageMs } = shown.measured
      return ageMs === undefined ? undefined : ageMs + passedMs(shown.measured, now())
    },
    get missing() {
      return shown.measured.missing
    },
  }
  const shown: Shown = { read: inspectable(read), measured }
  return shown
}

/** Counts the missing writes, and caches the count until one of its inputs changes. */
function missingCounter(context: StoreContext, of: DataClass): () => number {
  let last: readonly unknown[] = []
  let missing = 0
  return () => {
    const { members, ages, [of]: data } = context.state<WithAges>()
    const now = [members, ages[of], data.sync.replica.seen, data.sync.peers]
    if (now.some((input, i) => input !== last[i])) missing = missingWrites(context.state<WithAges>(), of)
    last = now
    return missing
  }
}

function tooStale(context: StoreContext, of: DataClass, now: Now, boundMs: number, reason: string) {
  const state = context.state<WithAges>()
  const { relay } = context
  const others = othersIn(state)
  const by = others.filter(name => memberAge(state, of, name, now) <= boundMs)
  const silent = others.filter(name => !by.includes(name))
  const cause = (): string => {
    if (silent.length > 0) return `Still waiting for changes or a response from ${silent.join(', ')}.`
    if (state.members.members.length > 0) return 'Too many writes are missing.'
    if (relay) return `No response from the engine ${relay.status().label}.`
    return 'No members are known. Open the store with the members option.'
  }
  return failed(`${cause()} ${reason}`, { needed: others.length, got: by.length, by })
}
