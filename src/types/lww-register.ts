/** A register in which the last write wins. Timestamps only decide between concurrent writes. */
import { type CausalContext, hasSeen } from '../clocks/causal-context'
import { checkValue } from '../codec/check-value'
import { forReaders } from '../codec/read-only'
import type { Storable } from '../codec/value'
import type { Crdt } from './contract'
import { type DotFun, dotFunType, latestEntry, liveEntries, overwrite, plainValues } from './dot-fun'
import { type SchemaOptions, type StandardSchema, shown, type ValueRule, valueRule, withSchema } from './schema'

/** The state of an `lwwRegister`: the writes that no later write has seen. */
export type LwwRegisterState<T> = DotFun<T>

/** The edit methods of an `lwwRegister`. */
export interface LwwRegisterEdit<T> {
  /** Replaces the value. This is a new write even if the value is equal. */
  set(value: T): void
}

/** The type that {@link lwwRegister} returns. */
export interface LwwRegister<T> extends Crdt<LwwRegisterState<T>, T, LwwRegisterEdit<T>, 'causal'> {
  readonly schema?: StandardSchema
}

// Unlike in Shapiro et al. (2011), causal order comes before timestamps: a write removes the writes that it has seen.
// So a slow clock cannot hide a later write (the trap of riak_dt issue 100).
/**
 * Creates a single value in which the last write wins.
 *
 * The value's type follows from `initial`. To narrow it, write `lwwRegister<'on' | 'off'>('off')`.
 *
 * @param initial The value before the first write. It is not stored, so all replicas must declare the same one.
 * @throws InvariantError `value` when a value is not JSON, bytes or a date, or `options.schema` rejects it.
 *
 * @example
 * ```ts
 * import { eventual, lwwRegister } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ title: eventual(lwwRegister('Untitled')) })
 * store.title.change(title => title.set('Groceries'))
 * store.title.value // => 'Groceries'
 * ```
 *
 * @remarks
 * An edit costs O(c) for c concurrent writes.
 *
 * @see docs/types/registers.md#lwwregister
 */
export function lwwRegister(initial: string): LwwRegister<string>
export function lwwRegister(initial: number): LwwRegister<number>
export function lwwRegister(initial: boolean): LwwRegister<boolean>
export function lwwRegister(initial: Uint8Array): LwwRegister<Uint8Array>
export function lwwRegister<T extends Storable>(initial: T): LwwRegister<T>
export function lwwRegister<T>(initial: NoInfer<T>, options: SchemaOptions<T>): LwwRegister<T>
export function lwwRegister<T>(initial: T, options?: SchemaOptions<T>): LwwRegister<T> {
  const first = forReaders(checkValue(initial))
  const rule = valueRule<T>(options?.schema)
  const type = dotFunType<T, T, LwwRegisterEdit<T>>({
    tag: 'lwwRegister',
    view(state) {
      const won = latestEntry(shown(state, rule))
      return won === undefined ? first : rule.read(won)
    },
    edit: scope => ({
      set: value => overwrite(scope, rule.store(value), scope.stamp),
    }),
    stamped: true,
    ...plainValues,
    compact: (state, horizon) => withoutLosers(state, horizon, rule),
  })
  return withSchema(type, options)
}

/**
 * Drops the losers among the writes that all replicas have seen, because any later write replaces them all. It keeps
 * the winner, and the latest write that passes validation.
 */
export function withoutLosers<T>(
  state: LwwRegisterState<T>,
  horizon: CausalContext,
  rule: Pick<ValueRule<never>, 'shows'>,
): LwwRegisterState<T> {
  if (state.length < 2) return state
  const stable = liveEntries(state).filter(entry => hasSeen(horizon, entry.id, entry.counter))
  if (stable.length < 2) return state
  const winners = [latestEntry(stable), latestEntry(shown(stable, rule))]
  return state.filter(entry => winners.includes(entry) || !stable.includes(entry))
}
