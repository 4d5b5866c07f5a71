/**
 * A register that stores only the winning write.
 *
 * It discards the losers, so a write cannot be removed to reveal them. Use it where writers coordinate, as with a
 * quorum. Otherwise see `lww-register.ts`.
 */
import { hasSeen } from '../clocks/causal-context'
import { compareDots } from '../clocks/dot'
import { checkValue } from '../codec/check-value'
import { forReaders } from '../codec/read-only'
import type { Storable } from '../codec/value'
import { type Crdt, latticeParts, type Scope } from './contract'
import { type DotFun, dotEntry, emptyDotFun, isLive, readDotFun } from './dot-fun'
import { type SchemaOptions, type StandardSchema, valueRule, withSchema } from './schema'

/** The state of a `register`: the winning write, if any. */
export type RegisterState<T> = DotFun<T>

/** The edit methods of a `register`. */
export interface RegisterEdit<T> {
  /** Replaces the value. This is a new write even if the value is equal. */
  set(value: T): void
}

/** The type that {@link register} returns. */
export interface Register<T> extends Crdt<RegisterState<T>, T, RegisterEdit<T>, 'lattice'> {
  readonly schema?: StandardSchema
}

// Unlike in the LWW-Register of Shapiro et al. (2011), a timestamp is never below one that its writer has seen, and
// ties have an order.
/**
 * Creates a single value for `strong` and `quorum` fields. It keeps only the last write, so it cannot be the child of
 * an `orMap`.
 *
 * The value's type follows from `initial`. To narrow it, write `register<'on' | 'off'>('off')`.
 *
 * @param initial The value before the first write. It is not stored, so all replicas must declare the same one.
 * @throws InvariantError `value` when a value is not JSON, bytes or a date, or `options.schema` rejects it.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ seats: strong(register(10)) })
 * const sale = await store.seats.update(seats => seats - 1)
 * sale.kind === 'ok' && sale.value // => 9
 * await store.close()
 * ```
 *
 * @remarks
 * Undo writes the previous or initial value again, unless another replica has written since.
 *
 * It takes about 10 bytes plus the value. Writes and merges cost O(1).
 *
 * @see docs/types/registers.md#register
 */
export function register(initial: string): Register<string>
export function register(initial: number): Register<number>
export function register(initial: boolean): Register<boolean>
export function register(initial: Uint8Array): Register<Uint8Array>
export function register<T extends Storable>(initial: T): Register<T>
export function register<T>(initial: NoInfer<T>, options: SchemaOptions<T>): Register<T>
export function register<T>(initial: T, options?: SchemaOptions<T>): Register<T> {
  const first = forReaders(checkValue(initial))
  const rule = valueRule<T>(options?.schema)
  const bottom = emptyDotFun<T>()
  const type: Register<T> = {
    ...latticeParts('register', bottom, 'lastWrite'),
    join: (a, b) => (wins(b, a) ? b : a),
    view: ([write]) => (write !== undefined && rule.shows(write) ? rule.read(write) : first),
    edit: scope => ({ set: value => emitWrite(scope, rule.store(value)) }),
    alive: ([write]) => write !== undefined,
    since: (newer, older, { selects, claimed }) =>
      (selects ? newer.some(write => hasSeen(claimed, write.id, write.counter)) : wins(newer, older)) ? newer : bottom,
    write: (writer, state) => writer.dots(state, true, ({ value }) => writer.value(value)),
    read(reader) {
      const state = readDotFun<T>(reader, true, () => reader.value() as T)
      return state.length < 2 && state.every(isLive) ? state : reader.refuse('at most one write', state.length)
    },
  }
  return withSchema(type, options)
}

export function emitWrite<T>(scope: Scope<RegisterState<T>>, value: T): void {
  scope.emit([dotEntry(scope.writer, scope.take(), scope.stamp, value)])
}

/** Returns true if `a` has a write, and `b` has none or an earlier one. */
function wins<T>([a]: RegisterState<T>, [b]: RegisterState<T>): boolean {
  if (a === undefined || b === undefined) return a !== undefined
  return a.stamp > b.stamp || (a.stamp === b.stamp && compareDots(a, b) > 0)
}
