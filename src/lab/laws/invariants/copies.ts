/**
 * One replica's copies of all fields: reading them, running an operation on them, and merging writes into them.
 *
 * A *weak* field holds unsaved values that expire, such as presence.
 */

import { checkValue } from '../../../codec/check-value'
import { frozenMap, type Json } from '../../../codec/value'
import { InvariantError, show } from '../../../core/base/error'
import { escapeControls } from '../../../core/base/log-text'
import { isError, isProgramError } from '../../../core/base/realms'
import { withItem } from '../../../core/collections/arrays'
import { type Delta, type Replica, seedingOf } from '../../../replica/replica'
import { changeInScope, merge, replica } from '../../../replica/verbs'
import { refusePromise } from '../../../runtime/context'
import type { AnyCrdt, Scope } from '../../../types/contract'
import { view } from '../../../views/view'
import { unique } from '../../check/collections'
import { type ByField, type Field, type InvariantContext, type Model, type Operation, reject } from './model'

/** The latest weak value of one writer. `content` is undefined after `leave` or expiry. */
export interface Slot {
  readonly writer: string
  readonly stamp: number
  readonly content: Json | undefined
}

/** A copy of one field: slots for a weak field, sorted by writer, and otherwise a replica. */
export type Copy = Replica<AnyCrdt> | readonly Slot[]

/** The edits of one operation in one field. */
export interface Write {
  /** The index of the field. */
  readonly at: number
  readonly delta: Delta<AnyCrdt> | Slot
  /** The writer's copy after the edits. */
  readonly after: Copy
}

/** One call of an operation. `id` identifies it in a history, and `now` is the time on its replica's clock. */
export interface Call {
  readonly id: number
  readonly operation: Operation
  readonly input: unknown
  readonly now: number
}

/** The writes of a call in the order of their first edits, or the error with which it refused. */
export interface Execution {
  readonly writes: readonly Write[]
  /** The delta of each single edit, with the index of its field. */
  readonly deltas: readonly (readonly [at: number, delta: unknown])[]
  readonly refusal?: { readonly error: unknown }
}

/** Returns a copy that has received only the initial content. A strong field has one writer, as in a store. */
export function firstCopy({ type, level }: Field, writer: string): Copy {
  if (level === 'weak') return []
  const empty = replica(type, level === 'strong' ? 'strong' : writer)
  return (seedingOf(type)?.seeds(type) ?? []).reduce((copy, seed) => merge(type, copy, seed.delta), empty)
}

/** Returns what an application reads from these copies. */
export function valuesOf({ fields }: Model, copies: readonly Copy[]): ByField {
  return Object.freeze(Object.fromEntries(fields.map((field, at) => [field.name, shown(field, copies[at] as Copy)])))
}

function shown({ type }: Field, copy: Copy): unknown {
  if ('id' in copy) return view(type, copy)
  const live = copy.filter(slot => slot.content !== undefined)
  if (type.tag === 'presence') return frozenMap(live.map(slot => [slot.writer, slot.content]))
  return live.length === 0 ? type.view(type.bottom) : live.reduce((a, b) => (b.stamp >= a.stamp ? b : a)).content
}

/** Merges a write into a copy of its field. */
export function withWrite({ type }: Field, copy: Copy, { delta }: Pick<Write, 'delta'>): Copy {
  if ('id' in copy) return merge(type, copy, delta as Delta<AnyCrdt>)
  const slot = delta as Slot
  if (copy.some(held => held.writer === slot.writer && held.stamp > slot.stamp)) return copy
  return [...copy.filter(held => held.writer !== slot.writer), slot].sort((a, b) => (a.writer < b.writer ? -1 : 1))
}

/**
 * Runs an operation on the copies of a replica.
 *
 * @throws InvariantError `argument` if the operation is async, or throws an error that only a bug causes.
 */
export function execute(
  model: Model,
  copies: readonly Copy[],
  call: Call,
  names: Omit<InvariantContext, 'newId'>,
  values: ByField = valuesOf(model, copies),
): Execution {
  const { operation, input, now } = call
  const edits: [name: string, edit: unknown][] = []
  const deltas: [at: number, delta: unknown][] = []
  const writes = new Map<number, Write>()
  const stamps = latestStamps(model, copies)
  let ids = 0
  let result: unknown
  const newId = (): string => (++ids === 1 ? `id-${call.id}` : `id-${call.id}-${ids}`)

  // Each field has a change of its own, so the changes nest and the operation runs in the innermost one.
  const openFrom = (at: number): void => {
    const field = model.fields[at]
    const copy = copies[at]
    if (field === undefined || copy === undefined) {
      result = operation.run(Object.fromEntries(edits), input, values, { ...names, newId })
    } else if ('id' in copy) {
      const work = (scope: Scope<unknown>): void => {
        const emit = (delta: unknown, next?: unknown): void => {
          deltas.push([at, delta])
          scope.emit(delta, next)
        }
        edits.push([field.name, editOf(field, { ...scope, emit })])
        openFrom(at + 1)
      }
      const stamp = stamps.get(field.lane) as number
      const before = copy.stamp === stamp ? copy : { ...copy, stamp }
      const [after, delta] = changeInScope(field.type, before, work, { now })
      if (after !== before) writes.set(at, { at, delta, after })
    } else {
      const put = (content: Json | undefined): void => {
        const delta = { writer: names.replica, stamp: Math.max(now, ...copy.map(slot => slot.stamp + 1)), content }
        deltas.push([at, content])
        writes.set(at, { at, delta, after: withWrite(field, copy, { delta }) })
      }
      edits.push([field.name, { set: (value: Json) => put(checkValue(value)), leave: () => put(undefined) }])
      openFrom(at + 1)
    }
  }

  try {
    openFrom(0)
  } catch (error) {
    if (!isProgramError(error)) return { writes: [], deltas: [], refusal: { error } }
    const what = `the operation ${show(operation.name)} threw ${error.name} for the input ${show(input)}`
    throw mistake(`${what}. Fix it, or throw a plain Error to refuse.`, error)
  }
  if (result !== undefined)
    refusePromise(result, `checkInvariant: the operation ${show(operation.name)} must be synchronous. Remove async.`)
  return { writes: unique(deltas.map(([at]) => at)).flatMap(at => writes.get(at) ?? []), deltas }
}

/** Runs calls in sequence. The write to each field carries its whole state, so one merge delivers all calls. */
export function executeSeries(
  model: Model,
  from: readonly Copy[],
  calls: readonly Call[],
  names: Omit<InvariantContext, 'newId'>,
): Execution {
  const latest = new Map<number, Write>()
  let copies = from
  for (const call of calls) {
    const { writes } = execute(model, copies, call, names)
    for (const write of writes) latest.set(write.at, write)
    copies = afterWrites(copies, writes)
  }
  const writes = [...latest.values()].map(write => ('id' in write.after ? { ...write, delta: write.after } : write))
  return { writes, deltas: [] }
}

/** Returns the copies of the replica that made the writes. */
export function afterWrites(copies: readonly Copy[], writes: readonly Write[]): readonly Copy[] {
  return writes.reduce((all, { at, after }) => withItem(all, at, after), copies)
}

/** Fields that sync together (a lane) share a clock, as in a store. So a transaction wins in all of them or in none. */
function latestStamps({ fields }: Model, copies: readonly Copy[]): ReadonlyMap<string, number> {
  const stamps = new Map<string, number>()
  fields.forEach(({ lane }, at) => {
    const copy = copies[at] as Copy
    if ('id' in copy) stamps.set(lane, Math.max(stamps.get(lane) ?? 0, copy.stamp))
  })
  return stamps
}

/**
 * The search also tries weak fields with stronger guarantees, which have no `leave` method. There, `leave` sets the
 * initial value.
 */
function editOf({ type, declared }: Field, scope: Scope<unknown>): unknown {
  const edit = type.edit(scope)
  return declared.guarantee === 'weak' ? { leave: () => edit.set(type.view(type.bottom)), ...edit } : edit
}

/** Values that break the invariant, with its error if it threw. */
export interface Breach {
  readonly values: ByField
  readonly thrown?: { readonly error: unknown }
}

/** Evaluates the invariant on the copies of a replica. Returns undefined if it holds. */
export function breachOf(model: Model, copies: readonly Copy[]): Breach | undefined {
  const values = valuesOf(model, copies)
  let result: unknown
  try {
    result = model.rule.invariant(values)
  } catch (error) {
    return { values, thrown: { error } }
  }
  if (result === true) return undefined
  refusePromise(result, 'checkInvariant: the invariant must be synchronous. Remove async.')
  if (result !== false) reject(`the invariant must return true or false, got ${show(result)}.`)
  return { values }
}

/** Returns the error for a mistake in the caller's functions, with the error that revealed it. */
export function mistake(message: string, cause: unknown): InvariantError {
  const text = escapeControls(`checkInvariant: ${message} The error was ${errorText(cause)}`)
  return Object.assign(new InvariantError('argument', text), { cause })
}

/** Returns a thrown value as text. */
export function errorText(error: unknown): string {
  return isError(error) ? `${error.name}: ${error.message}` : show(error)
}
