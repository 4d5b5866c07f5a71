/**
 * What a replicated data type is: a plain object with a join, a view and mutators.
 *
 * A data type is a value (a *descriptor*); the verbs in `replica/` take it as their first argument. Its State is opaque
 * outside its own file, immutable, and a function of the set of changes seen. A delta is a small State: the same `join`
 * merges a delta, a group of deltas or a whole replica.
 *
 * What must hold is what `meldkit/laws` checks. See docs/write-a-type.md for a type made step by step.
 */
import { InvariantError, show } from '../core/base/error'
import type { CausalContext } from '../core/clock/causal-context'
import type { Dot } from '../core/clock/dot'
import type { ReplicaId } from '../core/clock/replica-id'
import { copyReplicaMap, countReplicas } from '../core/clock/replica-map'
import type { Reader, Writer } from '../core/codec/format'
import type { Scalar } from '../core/collections/key'

/**
 * `causal`: observed state can be removed, so the type may live under a removable key. `lattice`: it only grows.
 */
export type Kind = 'causal' | 'lattice'

/** A replicated data type. */
export interface Crdt<State, Value, Edit, K extends Kind = Kind> {
  /** Wire identity: with `version` and the children it makes the fingerprint that every message carries. */
  readonly tag: string
  readonly version: number
  readonly kind: K
  /** The children's descriptors by name, in the order in which they are written; none for leaf types. */
  readonly children: readonly (readonly [name: string, child: AnyCrdt])[]
  /** Whether the children are no part of the wire identity: then each is named, with its own, where its state is written. */
  readonly isOpen?: boolean
  /**
   * Whether the state is a persistent map whose keys stand for themselves: any part of the map is a state, and the whole is
   * the join of its parts. Then large states travel in parts, and what differs is found key by key.
   */
  readonly isKeyed?: boolean
  /** Splits long texts and lists for transfer. @internal */
  readonly cutting?: Cutting
  /** Containers: returns the same container around another child. @internal */
  readonly withChild?: (child: never) => AnyCrdt
  /** Set if a migration has changed the view and the mutators. @internal */
  readonly lens?: Lens
  /** A field of a migrated store: returns what the application sees of it in a state of its class. @internal */
  readonly viewIn?: (record: AnyCrdt, state: readonly unknown[]) => unknown
  /** Set by `upcast`. @internal */
  readonly isUpcast?: true
  /** Set by `withInitial`. @internal */
  readonly template?: Template
  /** Set if this type or one of its fields has a template; see `replica/seeding.ts`. @internal */
  readonly seeding?: { shown(type: AnyCrdt, state: unknown): unknown } | undefined
  /** The state that adds nothing. */
  readonly bottom: State

  /**
   * The least upper bound of two states; total. Must return `a` itself when `b` adds nothing.
   *
   * What only one side holds survives unless the other side has seen its dot; see {@link Seen} for when that question
   * need not be asked.
   *
   * @param owner a transient builder's token: parts of `a` that carry it may be changed in place.
   */
  join(a: State, b: State, seenByA: Seen, seenByB: Seen, owner: object | null): State

  /** What an application reads. The same reference for the same state. */
  view(state: State): Value

  /** The mutators, each in terms of the scope's read, take and emit. */
  edit(scope: Scope<State>): Edit

  /** Causal types: the delta that removes all that `state` shows; bottom when there is nothing to remove. */
  clear(state: State): State

  /**
   * Causal types: whether `clear` would remove anything that shows. Decides if a map's key is present; marks that
   * `compact` may drop do not count.
   */
  alive(state: State): boolean

  /**
   * The state without what is kept only for changes that may still arrive, where everything that arrives from now on comes
   * after all dots of `horizon`. Never changes a view; the same reference when nothing goes.
   *
   * What goes must be what `since` can say as removals: live dots of `horizon`, seen, and absent in what is kept.
   */
  compact(state: State, horizon: CausalContext): State

  /** The part of `newer` that a reader who holds `older` lacks. See {@link Gap}. Minimal. */
  since(newer: State, older: State, gap: Gap): State

  /**
   * Types that keep their history: the state as it was when just these dots had been seen.
   *
   * @param isExact whether it is to be compared with, so that nothing may have been dropped since, also what never shows.
   * @throws InvariantError `history` when what is needed for it was dropped.
   */
  at?(state: State, seen: CausalContext, isExact: boolean): State
  /** The same types: whether `at` is exact for all that the state has seen, so that no log of deltas is needed beside it. */
  remembersAll?(state: State): boolean
  /** The same types: the state without what is kept only for `at`. Never changes a view. */
  withoutHistory?(state: State): State

  /** Canonical: equal states make equal calls. */
  write(writer: Writer, state: State): void

  /** Accepts exactly what `write` writes, else throws through `reader.refuse`. */
  read(reader: Reader): State

  /** What not every program needs; most types of Meldkit keep theirs apart, see `facets.ts`. */
  readonly facets?: Facets<State>
  /** The same for a type with children, told how to find theirs. For `why`, only their `why` and `part` are passed. */
  readonly facetsFrom?: (facetsOf: FacetsOf) => Facets<State>
}

/** Called only when a decoder meets the bytes of another version of the program. @internal */
export type Schemas = () => VersionReader

/** Reads the bytes of other versions. Its functions may throw while code is not loaded. @internal */
export interface VersionReader {
  /** Returns the type that carries fields with this outline; undefined for an unknown custom type. */
  readonly carrierOf: (outline: string) => AnyCrdt | undefined
  /** Reads the named form after its mark. */
  readNamed(type: AnyCrdt, reader: Reader): unknown
  /**
   * Finds out how to read positional bytes of a type with this identity (28 bits of its fingerprint). Without `own` they are read into a
   * carried type. Returns undefined if the identity is unknown, or does not fit `own`.
   */
  fieldReader(own: AnyCrdt | undefined, identity: number): FieldReader | undefined
  /** The same for a whole message, in either form. */
  typeReader(own: AnyCrdt, fingerprint: number): Pick<AnyCrdt, 'read'> | undefined
  /** Returns the first known layout as a type, which hashes changes as their writer did. */
  writerType(): AnyCrdt | undefined
}

/** @internal */
export interface FieldReader {
  readonly type: AnyCrdt
  read(reader: Reader): unknown
}

/** Describes a migrated type. @internal */
export interface Lens {
  /** The type whose states and bytes it has. */
  readonly stored: AnyCrdt
  /** A type whose view and mutators have the same form. */
  readonly shape: AnyCrdt
  /** Converts single values, for weak data. `to` returns undefined for a value that it cannot convert. */
  readonly values?: { readonly [Way in 'to' | 'back']: (value: unknown) => unknown }
}

/** Returns the type whose tag and children describe what the application sees. */
export function shownType(type: AnyCrdt): AnyCrdt {
  return type.lens?.shape ?? type
}

/** Initial content, and the type that writes it. @internal */
export interface Template {
  readonly type: AnyCrdt
  readonly content: unknown
}

/** Returns the state of a whole replica with initial content in its untouched fields. Read this one; merge and send the other. */
export function shownState<S>(type: AnyCrdt, state: S): S {
  return type.seeding === undefined ? state : (type.seeding.shown(type, state) as S)
}

/** Returns what the application sees of a field in a class of a store. */
export function fieldView(record: AnyCrdt, stored: readonly unknown[], at: number): unknown {
  const state = shownState(record, stored)
  const type = record.children[at]?.[1]
  return type?.viewIn ? type.viewIn(record, state) : type?.view(state[at])
}

/** Splits a state into parts whose join is the state again. @internal */
export interface Cutting {
  /** Returns the length of a state, where a map entry counts as 1. */
  size(state: unknown): number
  /** Returns true if most parts would wait for other parts, because many writers wrote little each. */
  isTangled(state: unknown): boolean
  /** Returns a part of length `most` and the next position. The position is undefined before the first part and after the last. */
  next(state: unknown, at: unknown, most: number): readonly [part: unknown, next: unknown]
}

/**
 * What a type can do besides: plain values in, undo, reasons. Apart from the type itself, so that a program
 * that does none of this does not ship it; `facetsOf(type)` finds them.
 */
export interface Facets<State> {
  /** Edits that turn the view of the scope's state into `next`, as an application would write them by hand. */
  reconcile(scope: Scope<State>, next: unknown, keyOf: KeyOf): void

  /**
   * Edits that undo what a change from `before` to `after` did and what still stands of it, and nothing of others. What
   * was not alive before and holds nothing of others is not alive afterwards.
   */
  inverse(scope: Scope<State>, before: State, after: State, restored: Restored): void

  /** Why the view is what it is. */
  why(state: State): Explanation

  /** The child that one step of a path leads to, with its state; composite types only. Undefined where there is none. */
  part?(state: State, step: Scalar): readonly [type: AnyCrdt, state: unknown] | undefined
}

/** How `reconcile` reads a plain next value: called with a record out of an array, it gives the key of that record. */
export interface KeyOf {
  (item: unknown): unknown
  /** The field that holds the key, if one does: it belongs to the array, and a struct need not declare it. */
  readonly field?: string
  /** The steps that led to the part that is being read; what throws leaves them, and the message names them. */
  readonly path?: (string | number)[]
  /** The keys, or elements, in which a next value differs from a view, where that is known without comparing all of them. */
  readonly changed?: (now: object, next: object) => Iterable<Scalar> | undefined
  /** The item of an array view that each item of a next array is, or is an edited copy of, where that is known. */
  readonly origins?: (now: readonly unknown[], next: readonly unknown[]) => readonly unknown[] | undefined
}

/** Under which dots undone writes stand again: an undo writes what it brings back under fresh dots. */
export interface Restored {
  /** Set to take out a rejected change: counters undo only this writer's counts, and no row keeps what the change wrote. @internal */
  readonly author?: ReplicaId
  /** The dot under which the write of a dot stands now; the dot itself when it was never brought back. */
  find(dot: Dot): Dot
  /** Notes that a write was brought back under another dot; `keeps` its names for changes of what it holds. */
  note(from: Dot, to: Dot, keeps?: boolean): void
}

/** A descriptor whose parts are not known here. */
// The one place where descriptor types are erased: State occurs in argument and result positions, so `unknown` fits neither.
// biome-ignore lint/suspicious/noExplicitAny: see above
export type AnyCrdt = Crdt<any, any, any>
/** A descriptor that may live under a removable key. */
// biome-ignore lint/suspicious/noExplicitAny: as for AnyCrdt
export type AnyCausalCrdt = Crdt<any, any, any, 'causal'>

/** How a composite type finds the facets of its children. */
// biome-ignore lint/suspicious/noExplicitAny: as for AnyCrdt
export type FacetsOf = (type: AnyCrdt) => Facets<any>

/** The state of a descriptor. */
export type State<T extends AnyCrdt> = T['bottom']
/** What a descriptor's view gives. */
export type Value<T extends AnyCrdt> = ReturnType<T['view']>
/** The mutators of a descriptor. */
export type Edit<T extends AnyCrdt> = ReturnType<T['edit']>

/** Through this a mutator sees and changes the state, during one change. */
export interface Scope<State> {
  /** The replica that makes the change. */
  readonly writer: ReplicaId
  /** The stamp of this change: larger than every stamp that the writer has seen. */
  readonly stamp: number
  /** The state, edits made so far in this change included; a value to keep. */
  read(): State
  /** The same for a look only: it may change in place with the next emit, so it must not be kept, iterated or memoized. */
  peek(): State
  /** Takes the next dots of the writer, one if nothing is said, and returns the counter of the first: one per element written. */
  take(count?: number): number
  /**
   * Joins a delta into the state and into the delta of this change. Emit dots in the order in which they were taken.
   *
   * @param next the state with the delta, for types that have it at hand.
   */
  emit(delta: State, next?: State): void
  /** The token with which the state may be changed in place until it is read. */
  owner(): object | null
  /** Whether the delta that is emitted with a next state is looked at: not by the first change of all, whose state is its delta. */
  needsDelta(): boolean
}

/**
 * What one side of a join has seen. With `names`, that side names every dot that it has seen where it stands, live or
 * gone: then a key that it does not name is untouched by it. An empty context touches nothing either.
 */
export interface Seen extends CausalContext {
  readonly names?: boolean
}

/** The same dots of a side that names them. */
export function namedSeen(seen: CausalContext): Seen {
  const named: CausalContext & { names?: boolean } = copyReplicaMap(seen)
  named.names = true
  return named
}

/** The dots up to which a state is compacted. `isOpen`: replicas that have not seen them may still write, so sequences keep their tombstones. */
export type Horizon = CausalContext & {
  readonly isOpen?: boolean
  /** Deleted rows that a late edit could restore are kept if their deletion has a larger stamp. @internal */
  readonly keepsAfter?: number
}

/** Whether a side of a join leaves alone what it does not name. */
export function touchesOnlyNamed(seen: Seen): boolean {
  return seen.names === true || countReplicas(seen) === 0
}

/**
 * Whether joining a part with itself gives itself. Not so when just one side names removals of dots of its own: those
 * go, and versions may share the part that holds them.
 */
export function keepsShared(seenByA: Seen, seenByB: Seen): boolean {
  return seenByA.names !== true && seenByB.names !== true
}

/** What two replicas have seen, for `since`. */
export interface Gap {
  /** The dots that the delta will count as seen: the reader lacks them, or some of them. */
  readonly claimed: CausalContext
  /** Whether the reader holds some claimed dots already, beyond a gap; then equal parts must be looked into as well. */
  readonly resend: boolean
  readonly seenByNewer: CausalContext
  readonly seenByOlder: CausalContext
}

/** Why a value is what it is. */
export interface Explanation {
  /** The writes that make the value, as dots with what they wrote. */
  readonly winners: readonly Contribution[]
  /** The writes that are kept but do not show. */
  readonly losers: readonly Contribution[]
}

/** One write and what it says. */
export interface Contribution {
  /** The text form of a dot, `3@alice`. */
  readonly dot: string
  readonly value?: unknown
  /** The clock stamp, for types that compare it. */
  readonly stamp?: number
  /** The key under which it stands, for maps and sets. */
  readonly key?: string | number | boolean | null
}

// Scopes for parts of a state: how a composite type hands a child its own.

/**
 * A scope for a part of the state: `part` finds it, `wrap` makes a delta of the whole from one of the part, and `put` a
 * whole with another part; without it the part is never changed in place, as the whole would not learn of it.
 */
export function childScope<Parent, Child>(
  scope: Scope<Parent>,
  part: (state: Parent, at: undefined) => Child,
  wrap: (delta: Child, at: undefined) => Parent,
  put?: (state: Parent, next: Child, at: undefined) => Parent,
): Scope<Child> {
  return scopeAt(scope, undefined, part, wrap, put)
}

/** The same where functions that do not depend on the place are told it: scopes are made for every edit. */
export function scopeAt<Parent, Child, At>(
  scope: Scope<Parent>,
  at: At,
  part: (state: Parent, at: At) => Child,
  wrap: (delta: Child, at: At) => Parent,
  put?: (state: Parent, next: Child, at: At) => Parent,
): Scope<Child> {
  // Shared functions make it one object instead of five.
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

function emitPart(this: unknown, delta: unknown, next?: unknown): void {
  const { scope, wrap, put, at } = this as AnyChildScope
  const whole = next === undefined || put === undefined ? undefined : put(scope.peek(), next, at)
  scope.emit(wrap(delta, at), whole)
}

/** Emits the removal of all that a scope's state shows, if there is any. */
export function emitClear<State>(
  scope: Scope<State>,
  type: { readonly bottom: State; clear(state: State): State },
): void {
  const delta = type.clear(scope.peek())
  if (delta !== type.bottom) scope.emit(delta)
}

// Refuses what cannot stand inside of a data type: values, functions that were not called, types that cannot be removed.

/** `place` says where the type stands: an outer type, or a field. What `isRemoved` with its key or element must be causal. */
export function checkType(place: string, type: AnyCrdt, isRemoved = false, isElement = isRemoved): void {
  if (isElement && type?.seeding)
    throw new InvariantError(
      'argument',
      `${place}: elements cannot have initial content. Use withInitial(${place}(…), …).`,
    )
  const tag = type?.tag
  if (type?.kind === 'causal' || (tag && !isRemoved)) return
  const got = tag ? `${tag}, which is a lattice and cannot be removed` : show(type)
  throw new InvariantError('argument', `${place}: expected a type such as lwwRegister, got ${got}.`)
}
