/** The subject of the laws (a data type, its edits and its expected behavior), and the operations on its values. */

import type { Arbitrary } from 'fast-check'
import type { CausalContext } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import type { VersionVector } from '../../clocks/version-vector'
import { textOf } from '../../codec/plain'
import type { ChangeOptions } from '../../replica/change'
import { changesSince } from '../../replica/changes-since'
import { compact } from '../../replica/compact'
import type { Changes } from '../../replica/diff'
import { decode } from '../../replica/encode'
import { fromJson, toJson } from '../../replica/json'
import type { Delta, Replica } from '../../replica/replica'
import { branch, change, diff, encode, merge, replica } from '../../replica/verbs'
import type { AnyCrdt, Edit, Value } from '../../types/contract'
import { view } from '../../views/view'
import { isObject } from '../check/collections'

// The core functions that the laws call, with erased types. `leq`, `equal` and `select` are omitted because they only
// inspect results.

/** A delta or a replica of any type. */
export type AnyDelta = Delta<AnyCrdt>
/** A replica of any type. */
export type AnyReplica = Replica<AnyCrdt>

/** The core functions under test. Each corresponds to the `meldkit` export of the same name. */
export interface Verbs {
  readonly replica: (type: AnyCrdt, id: string, from?: AnyDelta) => AnyReplica
  readonly branch: (type: AnyCrdt, from: AnyReplica, id: string) => AnyReplica
  readonly change: (
    type: AnyCrdt,
    replica: AnyReplica,
    recipe: (edit: unknown) => unknown,
    options?: ChangeOptions,
  ) => readonly [AnyReplica, AnyDelta]
  readonly compact: (type: AnyCrdt, replica: AnyReplica, stable: VersionVector) => readonly [AnyReplica, AnyDelta]
  readonly merge: <Target extends AnyDelta>(type: AnyCrdt, target: Target, source: AnyDelta) => Target
  readonly diff: (type: AnyCrdt, newer: AnyDelta, older: AnyDelta) => AnyDelta
  readonly changesSince: (type: AnyCrdt, replica: AnyReplica, seen: CausalContext) => Changes<AnyCrdt>
  readonly encode: (type: AnyCrdt, value: AnyDelta) => Uint8Array
  readonly decode: (type: AnyCrdt, bytes: Uint8Array) => AnyDelta
  readonly toJson: (type: AnyCrdt, value: AnyDelta) => { readonly state: unknown }
  readonly fromJson: (type: AnyCrdt, json: unknown) => AnyDelta
  readonly view: (type: AnyCrdt, value: AnyDelta) => unknown
}

/**
 * Meldkit's own core functions, which a subject's `verbs` can wrap or replace.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { standardVerbs } from 'meldkit/laws'
 *
 * const Likes = pnCounter()
 * standardVerbs.view(Likes, standardVerbs.replica(Likes, 'west')) // => 0
 * ```
 */
export const standardVerbs: Verbs = {
  replica,
  branch,
  change,
  compact,
  // The compiler cannot see that the overloads of `merge` match this generic signature.
  merge: merge as Verbs['merge'],
  diff,
  changesSince,
  encode,
  decode,
  toJson,
  fromJson,
  view,
}

/** Freezes the replicas and deltas that a history creates, so that mutating one later throws. */
export function freezingVerbs(verbs: Verbs): Verbs {
  const freeze = deepFreezer()
  const names = ['replica', 'branch', 'change', 'compact', 'merge', 'diff', 'changesSince', 'decode'] as const
  const frozen = names.map(name => [name, (...args: unknown[]) => freeze(Reflect.apply(verbs[name], verbs, args))])
  return { ...verbs, ...Object.fromEntries(frozen) }
}

/** Skips the `log` of a replica, because versions share its last chunk and append to it. */
function deepFreezer(): <Value>(value: Value) => Value {
  const known = new WeakSet<object>()
  const visit = (value: unknown): void => {
    if (!isObject(value) || ArrayBuffer.isView(value) || known.has(value)) return
    known.add(value)
    Object.freeze(value)
    for (const key of Object.keys(value)) if (key !== 'log') visit(value[key])
  }
  return value => {
    visit(value)
    return value
  }
}

/**
 * A data type under test, with its edits. Use few keys and values, so that edits conflict often.
 *
 * @remarks
 * A correct type need not reach every view: a lattice only grows. If its `reconcile` rejects a view with an
 * `InvariantError` of code `value`, the laws do not expect `reconcile` or undo to reach that view. Set `reconciles` or
 * `undoes` on the subject to decide this yourself. `() => true` forbids every rejection.
 *
 * @see docs/laws.md
 */
export interface Subject<T extends AnyCrdt, Op> {
  /** The name of the type in reports. */
  readonly name: string
  /** The data type to test. */
  readonly type: T
  /** A fast-check arbitrary of edits as plain data. */
  readonly edits: Arbitrary<Op>
  /** Applies one edit through the type's mutators. */
  apply(edit: Edit<T>, op: Op): void
  /** Formats an edit for the timeline. Default: JSON. */
  show?(op: Op): string
  /**
   * Returns the expected view of a replica that has seen exactly these edits, listed in creation order. Without an
   * oracle, replicas only have to agree.
   */
  oracle?(writes: readonly Write<Op>[]): unknown
  /** Converts a view to plain data for comparison. Default: `plainOf`. */
  plain?(view: Value<T>): unknown
  /** Returns true if `reconcile` must turn one plain view into the other. Default: unless the type rejects it. */
  reconciles?(from: unknown, to: unknown): boolean
  /** Returns true if undo must restore the plain view `before`. Default: unless `reconcile` rejects that view. */
  undoes?(before: unknown, after: unknown): boolean
  /**
   * Returns true if an edit picks its targets from the view, as an index or a `clear` does. The law `rejections`
   * does not expect such an edit to have the same effect without a rejected change. Default: false.
   */
  dependsOnView?(op: Op): boolean
  /** True if deleting a part also removes concurrent writes to it. Default: false. */
  readonly deletionsWin?: boolean
  /** Replacements for Meldkit's core functions, for example to test a wrapper around `merge`. */
  readonly verbs?: Partial<Verbs>
}

/** A {@link Subject} of any type. */
export type AnySubject = Subject<AnyCrdt, unknown>

/** One edit of a history, as an oracle receives it. */
export interface Write<Op> {
  /** The index of the edit in the history, across all replicas. */
  readonly number: number
  readonly by: ReplicaId
  readonly op: Op
  /** The logical timestamp of its change, larger than every timestamp that its author had seen. */
  readonly stamp: number
  /** The numbers of the edits that its author had seen, including earlier edits in the same change. */
  readonly saw: ReadonlySet<number>
}

/** A subject with the implementation of the core functions to run it on. */
export interface Tested {
  readonly subject: AnySubject
  readonly verbs: Verbs
}

export function replicaFor({ subject, verbs }: Tested, id: string, from?: AnyDelta): AnyReplica {
  return verbs.replica(subject.type, id, from)
}

/** Merges from left to right. */
export function mergeAll<Target extends AnyDelta>(
  { subject, verbs }: Tested,
  target: Target,
  ...sources: readonly AnyDelta[]
): Target {
  return sources.reduce<Target>((sum, source) => verbs.merge(subject.type, sum, source), target)
}

/** Merges one or more deltas into a delta group. */
export function groupOf(tested: Tested, [first, ...rest]: readonly AnyDelta[]): AnyDelta {
  return mergeAll(tested, first as AnyDelta, ...rest)
}

export function diffOf({ subject, verbs }: Tested, newer: AnyDelta, older: AnyDelta): AnyDelta {
  return verbs.diff(subject.type, newer, older)
}

/** Applies edits as one change. */
export function applyOps(
  { subject, verbs }: Tested,
  from: AnyReplica,
  ops: readonly unknown[],
  options?: ChangeOptions,
): readonly [AnyReplica, AnyDelta] {
  return verbs.change(subject.type, from, edit => ops.forEach(op => subject.apply(edit as never, op)), options)
}

/** Applies one edit. It passes the result of `apply` on, so that `change` rejects an asynchronous one. */
export function applyOp({ subject, verbs }: Tested, from: AnyReplica, op: unknown): readonly [AnyReplica, AnyDelta] {
  return verbs.change(subject.type, from, edit => subject.apply(edit as never, op))
}

export function opsText(subject: Pick<AnySubject, 'show'>, ops: readonly unknown[]): string {
  return ops.map(op => subject.show?.(op) ?? JSON.stringify(op)).join(', ')
}

export function decodedCopy({ subject, verbs }: Tested, value: AnyDelta): AnyDelta {
  return verbs.decode(subject.type, verbs.encode(subject.type, value))
}

/** Returns the encoded bytes as a string, for comparison. */
export function bytesText({ subject, verbs }: Tested, value: AnyDelta, type = subject.type): string {
  const bytes = verbs.encode(type, value)
  let text = ''
  // Chunks keep the number of arguments within the engine's limit.
  for (let at = 0; at < bytes.length; at += 4096)
    text += String.fromCharCode.apply(null, bytes.subarray(at, at + 4096) as never)
  return text
}

export function jsonOf({ subject, verbs }: Tested, value: AnyDelta): string {
  return JSON.stringify(verbs.toJson(subject.type, value))
}

export const isEmpty = ({ seen }: AnyDelta): boolean => seen.ids.length === 0

export function viewText(subject: AnySubject, verbs: Verbs, value: AnyDelta): string {
  const view = verbs.view(subject.type, value)
  return textOf(subject.plain === undefined ? view : subject.plain(view as never))
}

export const shown = ({ subject, verbs }: Tested, value: AnyDelta): string => viewText(subject, verbs, value)
