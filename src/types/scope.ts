/** Scopes: the handles through which mutators read and edit a state, or a part of one, during a change. */

import type { ReplicaId } from '../clocks/replica-id'

/** The interface through which a mutator reads and edits the state during one change. */
export interface Scope<State> {
  /** The id of the replica that makes the change. */
  readonly writer: ReplicaId
  /** The timestamp of this change. It is larger than every stamp that the writer has seen. */
  readonly stamp: number
  /** Returns the state, including earlier edits of this change. The result is safe to keep. */
  read(): State
  /** Returns the state for a quick lookup. The next `emit` may mutate it, so do not keep, iterate or memoize it. */
  peek(): State
  /**
   * Reserves `count` dots (write ids; default: 1) and returns the counter of the first. Reserve one for each element
   * written.
   */
  take(count?: number): number
  /**
   * Applies a delta to the state and adds it to this change. Emit dots in the order in which you reserved them.
   *
   * @param next The resulting state, if the type has already computed it.
   */
  emit(delta: State, next?: State): void
  /** Returns the token that allows changing the state in place until the next `read`. */
  owner(): object | null
  /**
   * True if `emit` uses its delta even when it receives `next`. False in a replica's first change, whose state is its
   * delta.
   */
  needsDelta(): boolean
  /**
   * Has `flush` called before the next use of the change. Returns false if this scope must see each edit at once.
   * @internal
   */
  defer?(flush: () => void): boolean
}

/**
 * Creates the scope for a part of a state.
 *
 * `part` selects the part, and `wrap` turns its delta into a delta of the parent. `put` replaces the part in the
 * parent. Without `put`, the part is never changed in place.
 *
 * @example
 * ```ts
 * import { childScope, type Scope } from 'meldkit/types'
 *
 * type Pair = [string[], string[]]
 * const first = (pair: Scope<Pair>) => childScope(pair, state => state[0], (delta): Pair => [delta, []])
 * ```
 */
export function childScope<Parent, Child>(
  scope: Scope<Parent>,
  part: (state: Parent, at: undefined) => Child,
  wrap: (delta: Child, at: undefined) => Parent,
  put?: (state: Parent, next: Child, at: undefined) => Parent,
): Scope<Child> {
  return scopeAt(scope, undefined, part, wrap, put)
}

/** Like `childScope`, but passes `at` to the callbacks. Every edit creates scopes, and this avoids closures. */
export function scopeAt<Parent, Child, At>(
  scope: Scope<Parent>,
  at: At,
  part: (state: Parent, at: At) => Child,
  wrap: (delta: Child, at: At) => Parent,
  put?: (state: Parent, next: Child, at: At) => Parent,
): Scope<Child> {
  // Shared methods allocate one object instead of five.
  const child: ChildScope<Parent, Child, At> = {
    scope,
    at,
    part,
    wrap,
    put,
    writer: scope.writer,
    stamp: scope.stamp,
    read: readPart,
    peek: peekPart,
    take: takePart,
    emit: emitPart,
    owner: ownerOfWhole,
    needsDelta: wholeNeedsDelta,
    defer: deferInWhole,
  }
  return child
}

interface ChildScope<Parent, Child, At> extends Scope<Child> {
  readonly scope: Scope<Parent>
  readonly at: At
  readonly part: (state: Parent, at: At) => Child
  readonly wrap: (delta: Child, at: At) => Parent
  readonly put: ((state: Parent, next: Child, at: At) => Parent) | undefined
}

type AnyChildScope = ChildScope<unknown, unknown, unknown>

function readPart<Child>(this: unknown): Child {
  const { scope, part, at } = this as AnyChildScope
  return part(scope.read(), at) as Child
}

function peekPart<Child>(this: unknown): Child {
  const { scope, part, at } = this as AnyChildScope
  return part(scope.peek(), at) as Child
}

function takePart(this: unknown, count?: number): number {
  return (this as AnyChildScope).scope.take(count)
}

function ownerOfWhole(this: unknown): object | null {
  const { scope, put } = this as AnyChildScope
  return put === undefined ? null : scope.owner()
}

function wholeNeedsDelta(this: unknown): boolean {
  const { scope, put } = this as AnyChildScope
  return put === undefined || scope.needsDelta()
}

/** A copy of a scope that overrides `emit` must see each edit immediately. */
function deferInWhole(this: unknown, flush: () => void): boolean {
  const { scope, put, emit } = this as AnyChildScope
  return emit === emitPart && put !== undefined && scope.defer?.(flush) === true
}

function emitPart(this: unknown, delta: unknown, next?: unknown): void {
  const { scope, wrap, put, at } = this as AnyChildScope
  const whole = next === undefined || put === undefined ? undefined : put(scope.peek(), next, at)
  scope.emit(wrap(delta, at), whole)
}

/**
 * Emits the delta that removes all content of a scope, if it has any.
 *
 * @example
 * ```ts
 * import { type AnyCrdt, change, gCounter, replica, view } from 'meldkit'
 * import { emitClear } from 'meldkit/types'
 *
 * const Count: AnyCrdt = { ...gCounter(), edit: scope => () => emitClear(scope, gCounter()) }
 * const [five] = change(gCounter(), replica(gCounter(), 'alice'), count => count.increment(5))
 * view(Count, change(Count, five, reset => reset())[0]) // => 0
 * ```
 */
export function emitClear<State>(
  scope: Scope<State>,
  type: { readonly bottom: State; clear(state: State): State },
): void {
  const delta = type.clear(scope.peek())
  if (delta !== type.bottom) scope.emit(delta)
}
