/**
 * Edits a replica: one recipe (the callback of `change`) produces one change and one delta.
 *
 * The new version is built with transient builders, but the function is pure to its caller. Every change uses a
 * contiguous range of at least one dot (write id), even a removal, so version vectors cover all edits.
 */

import { type CausalContext, emptyContext } from '../clocks/causal-context'
import { counterMax } from '../clocks/dot'
import { hlcTick, type Stamp } from '../clocks/hlc'
import { countReplicas, getOf, mapOfOne, setOf } from '../clocks/replica-map'
import { hashChange } from '../codec/hash-writer'
import { InvariantError } from '../core/base/error'
import type { AnyCrdt, Edit, Scope, State } from '../types/contract'
import { extendMarks, type Mark, retain } from './chain'
import { type Delta, emptyDelta, logAfter, makeDelta, makeReplica, type Replica, seedingOf } from './replica'

/** Options for {@link change}. */
export interface ChangeOptions {
  /**
   * The wall time in whole milliseconds since 1970, such as `Date.now()`. Default: none, so timestamps are Lamport
   * times.
   */
  readonly now?: number
}

/** Edits a replica and returns `[next, delta]`. */
export function change<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  recipe: (edit: Edit<T>) => unknown,
  options?: ChangeOptions,
): readonly [Replica<T>, Delta<T>] {
  if (type.seeding) return changeInScope(type, replica, inScope(type, recipe), options)
  const scope = openScope(type, replica, hlcTick(replica.stamp as Stamp, options?.now === undefined ? 0 : options.now))
  try {
    return finishChange(type, replica, scope, recipe(type.edit(scope) as Edit<T>))
  } finally {
    scope.change.isOpen = false
  }
}

/**
 * Wraps a recipe as a function of a scope, the object through which mutators read and write the state. A closure in
 * `change` itself would cost each call an allocation.
 */
export function inScope<T extends AnyCrdt>(
  type: T,
  recipe: (edit: Edit<T>) => unknown,
): (scope: Scope<State<T>>) => unknown {
  return scope => recipe(type.edit(scope) as Edit<T>)
}

/** Like `change`, but the callback receives the scope instead of the mutators. */
export function changeInScope<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  work: (scope: Scope<State<T>>) => unknown,
  { now = 0 }: ChangeOptions = {},
): readonly [Replica<T>, Delta<T>] {
  const make = (base: Replica<T>): readonly [Replica<T>, Delta<T>] => {
    const scope = openScope(type, base, hlcTick(base.stamp as Stamp, now))
    try {
      return finishChange(type, base, scope, work(scope))
    } finally {
      scope.change.isOpen = false
    }
  }
  return seedingOf(type)?.change(type, replica, make) ?? make(replica)
}

/** Makes an empty change. Under causal delivery, a replica that has its dot also has everything its writer had seen. */
export function attest<T extends AnyCrdt>(type: T, replica: Replica<T>): readonly [Replica<T>, Delta<T>] {
  const scope = openScope(type, replica, hlcTick(replica.stamp as Stamp, 0))
  scope.take()
  scope.change.isOpen = false
  return seal(type, replica, scope.change, scope.stamp)
}

/** Finishes a change. `result` is the recipe's return value. */
function finishChange<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  scope: ChangeScope,
  result: unknown,
): readonly [Replica<T>, Delta<T>] {
  const change = flushed(scope)
  // A change that only removes takes a dot as well.
  if (change.delta !== type.bottom && change.last < change.from) scope.take()
  change.isOpen = false
  if (typeof (result as { then?: unknown } | undefined)?.then === 'function')
    throw new InvariantError(
      'argument',
      'The recipe of a change must be synchronous, but it returned a promise. Await first, then change.',
    )
  return change.delta === type.bottom ? [replica, emptyDelta(type)] : seal(type, replica, change, scope.stamp)
}

/** A change in progress. It is mutable, and exists only during one call. */
interface OpenChange {
  readonly type: AnyCrdt
  /** The first dot of the change. */
  readonly from: number
  /** The dot taken last. */
  last: number
  state: unknown
  /** The join of all emitted deltas. In a replica's first change (`isFirst`), this is simply the state. */
  delta: unknown
  readonly isFirst: boolean
  /** The token that allows mutating the state in place. `taken` doubles as the token for the delta. */
  owner: object
  /**
   * `seen` has the replica's dots including this change, and `taken` only this change's. Each emit extends both by
   * mutating the last number of their runs.
   */
  readonly seen: CausalContext
  readonly seenRuns: number[]
  readonly taken: CausalContext
  readonly takenRuns: number[]
  isOpen: boolean
  /** Applies the edits that a type has deferred. */
  flush: (() => void) | undefined
}

/** All mutable data is in `change`, so a spread copy of a scope still edits the same change. */
interface ChangeScope extends Scope<unknown> {
  readonly change: OpenChange
}

/** Every change creates a scope, so its methods are shared functions instead of closures. */
function openScope(type: AnyCrdt, replica: Replica<AnyCrdt>, stamp: number): ChangeScope {
  const { id } = replica
  const runs = getOf(replica.seen, id)
  const last = runs === undefined ? 0 : (runs[runs.length - 1] as number)
  const seenRuns = runs === undefined || runs.length === 2 ? [runs?.[0] ?? 1, last] : runs.slice()
  const takenRuns = [last + 1, last]
  const change: OpenChange = {
    type,
    from: last + 1,
    last,
    state: replica.state,
    delta: type.bottom,
    isFirst: replica.state === type.bottom && countReplicas(replica.seen) === 0,
    owner: takenRuns,
    seen: setOf(replica.seen, id, seenRuns),
    seenRuns,
    // If this is the only writer, reuse its array of ids.
    taken: mapOfOne(runs !== undefined && countReplicas(replica.seen) === 1 ? replica.seen.ids : [id], takenRuns),
    takenRuns,
    isOpen: true,
    flush: undefined,
  }
  return {
    writer: id,
    stamp,
    change,
    read: readState,
    peek: peekState,
    take: takeDots,
    emit: emitPart,
    owner: ownerOfState,
    needsDelta,
    defer,
  }
}

/** Returns the change of a scope, with all deferred edits applied. */
function flushed(scope: unknown): OpenChange {
  const { change } = scope as ChangeScope
  const { flush } = change
  if (flush === undefined) return change
  change.flush = undefined
  flush()
  return change
}

function defer(this: unknown, flush: () => void): boolean {
  const { change, emit } = this as ChangeScope
  if (emit !== emitPart || !change.isOpen) return false
  if (change.flush !== flush) flushed(this).flush = flush
  return true
}

function readState(this: unknown): unknown {
  const change = flushed(this)
  // The caller may keep this state, so a new token stops further mutation of it.
  change.owner = {}
  return change.state
}

function peekState(this: unknown): unknown {
  return flushed(this).state
}

function needsDelta(this: unknown): boolean {
  return !(this as ChangeScope).change.isFirst
}

function ownerOfState(this: unknown): object | null {
  return (this as ChangeScope).change.owner
}

function takeDots(this: unknown, count = 1): number {
  const change = flushed(this)
  if (!change.isOpen) throw closed()
  if (change.last + count > counterMax)
    throw new InvariantError(
      'counter-exhausted',
      `Replica ${(this as ChangeScope).writer} has used all its 2^50 - 1 dots. Use a new incarnation.`,
    )
  const first = change.last + 1
  change.last += count
  return first
}

function emitPart(this: unknown, part: unknown, next?: unknown): void {
  const change = flushed(this)
  if (!change.isOpen) throw closed()
  const { type } = change
  change.state = next ?? type.join(change.state, part, change.seen, emptyContext(), change.owner)
  if (change.isFirst) change.delta = change.state
  else if (change.delta === type.bottom) change.delta = part
  else change.delta = type.join(change.delta, part, change.taken, emptyContext(), change.taken)
  change.seenRuns[change.seenRuns.length - 1] = change.last
  change.takenRuns[1] = change.last
}

/** Hashes the change (see `chain.ts`), and builds its delta and the next replica. */
function seal<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  { from, last, seen, seenRuns, taken, takenRuns, state, delta }: OpenChange,
  stamp: number,
): readonly [Replica<T>, Delta<T>] {
  // A dot taken after the last emit belongs to the change as well.
  seenRuns[seenRuns.length - 1] = last
  takenRuns[1] = last
  const { id } = replica
  const known = getOf(replica.chains, id)
  const before = known?.[known.length - 1]
  const writer = hashChange(type, before?.hash ?? 0, last, stamp, delta)
  const mark: Mark = { counter: last, hash: writer.hash(), stamp }
  const marks = mapOfOne(taken.ids, before === undefined ? [mark] : [before, mark])
  const part = makeDelta<T>(true, taken, writer.ahead(), marks, stamp, delta as State<T>)
  const chains = setOf(
    replica.chains,
    id,
    before?.counter === from - 1
      ? extendMarks(known as readonly Mark[], mark, seenRuns)
      : retain(id, [...(known ?? []), mark], seenRuns),
  )
  const after = makeReplica<T>(
    id,
    seen,
    replica.ahead,
    chains,
    stamp,
    state as State<T>,
    logAfter(type, state, replica.log, part),
  )
  return [after, part]
}

function closed(): InvariantError {
  return new InvariantError(
    'edit-outside-change',
    'A mutator was called after its change ended. Use mutators only inside the recipe.',
  )
}
