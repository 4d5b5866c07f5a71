/**
 * The core functions that the laws call, with erased types. `leq`, `equal` and `select` are omitted because they only
 * inspect results.
 */

import type { CausalContext } from '../../clocks/causal-context'
import type { VersionVector } from '../../clocks/version-vector'
import type { ChangeOptions } from '../../replica/change'
import { changesSince } from '../../replica/changes-since'
import { compact } from '../../replica/compact'
import type { Changes } from '../../replica/diff'
import { decode } from '../../replica/encode'
import { fromJson, toJson } from '../../replica/json'
import type { Delta, Replica } from '../../replica/replica'
import { branch, change, diff, encode, merge, replica } from '../../replica/verbs'
import type { AnyCrdt } from '../../types/contract'
import { view } from '../../views/view'
import { isObject } from '../check/collections'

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
