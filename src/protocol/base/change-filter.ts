/**
 * Filters incoming changes before they have any effect.
 *
 * One filter serves all guarantees, so a rule holds whether a change arrives alone, in a snapshot, or through another
 * peer.
 */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  contextsDisjoint,
  emptyContext,
  highestOf,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import { authoredDots, isInitialWriter } from '../../clocks/initial-writer'
import { type ReplicaId, replicaIdParts } from '../../clocks/replica-id'
import type { Steps } from '../../core/base/steps'
import type { Delta } from '../../replica/replica'
import { type AnyCrdt, fieldView, shownState } from '../../types/contract'
import { declaredField, type StructState } from '../../types/struct'
import { scanningWriter } from '../sync/core/item-size'
import { fieldsAcross } from '../sync/core/leaf-fields'
import type { DataClass } from './data-class'

/** A change from a peer, as `canApply` receives it. `Values` maps field names to their values. */
export interface IncomingChange<Values = { readonly [field: string]: unknown }> {
  /**
   * The kind of data that it changes. `members` is a change of the member list.
   *
   * Bounded fields count as their `over` guarantee, and session fields as `causal`.
   */
  readonly of: DataClass | 'weak' | 'strong' | 'quorum' | 'members'
  /**
   * The peer that sent it, which may only be forwarding it.
   *
   * If tokens prove names of the form `user:device`, `from.split(':')[0]` identifies the user.
   */
  readonly from: string
  /**
   * The names of the stores that made it.
   *
   * It includes the sender, unless the sender is a member or this store's server, or has `forward`.
   */
  readonly writers: readonly string[]
  /** Every field that it would change, including fields of other schema versions. */
  readonly data: readonly string[]
  /**
   * The values that these fields would have after the change. For a weak field, the writer's own value. Undefined for
   * unknown fields.
   */
  readonly value: Values
}

/** The states of a field before and after a change. Unlike its values, they include what the schema does not show. */
export interface StoredChange {
  readonly type: AnyCrdt
  readonly before: unknown
  readonly after: unknown
  /** True if equal subtrees need not be identical, because the two states may have been decoded separately. */
  readonly mayBeCopies?: boolean
  /** True if rules see the old value even if it is invalid, as that of a strong register. */
  readonly showsInvalid?: boolean
}

/** The reason to reject a change that would leave a private row incomplete. */
export const splitRowReason = 'This row was deleted and edited at the same time, so its read rule cannot be checked.'

/** The answer to joined changes if a rule reads a field that they change. No client receives it. */
export const checkSinglyReason = 'These changes must be checked one by one.'

/** Thrown by a filter that needs too long for one step. The host runs `rest` in slices, and repeats the step. */
export class LongCheck extends Error {
  constructor(readonly rest: Steps<void>) {
    super('This check continues in slices.')
  }
}

/** The circumstances of a check, which matter to rules that read other rows. */
export interface Checking {
  /** True if the change may consist of several, and the caller can check those one by one. */
  readonly isJoined?: boolean
  /**
   * Returns a change that starts before a repair. Returned rows have lost their order, so a rule may also see the other
   * fields as they were then.
   */
  readonly earlier?: (() => FilteredChange) | undefined
  /** Receives the stored names of the fields that a refusing rule has read through `value` or `parent`. */
  readonly reads?: Set<string>
}

/** An incoming change with the previous values of its fields, which rules about content need. */
export interface FilteredChange extends IncomingChange {
  readonly before?: (field: string) => unknown
  /** Returns the states under a stored name, the declared type first. Other schema versions may add further types. */
  readonly stored?: (field: string) => readonly StoredChange[]
  /** Returns the approximate memory that the change adds, in bytes. */
  readonly growth?: () => number
  readonly checking?: Checking | undefined
}

/** Returns the values of fields as getters, because most rules never read them. */
export function shownBy(fields: readonly string[], look: (field: string) => unknown): IncomingChange['value'] {
  const values = {}
  for (const field of fields) Object.defineProperty(values, field, { enumerable: true, get: () => look(field) })
  return values
}

/**
 * Returns the reason why a change is rejected, or undefined if it is allowed.
 *
 * With `isOfRights` there is no change yet, and only the peer's write permission for the fields is checked. An empty
 * list of fields then stands for any strong or quorum field, including access through an action.
 */
export type ChangeFilter = (change: FilteredChange, isOfRights?: boolean) => string | undefined

/** Restricts a change to one field. */
export function onlyOf(change: FilteredChange, field: string): FilteredChange {
  return { ...change, data: [field], value: shownBy([field], () => change.value[field]) }
}

/**
 * Describes a merge for the change filter: the writers of the new changes, and every field that differs afterwards.
 *
 * A peer could send another writer's change together with its removal. No field would differ, but the real change could
 * never be applied again. So if the received `delta` is given, a field also counts if it contains a new dot (a change
 * id). All fields count if the sender may have removed another writer's change without a trace.
 */
export function incomingOf(
  of: DataClass,
  from: string,
  type: AnyCrdt,
  before: Delta<AnyCrdt>,
  after: Delta<AnyCrdt>,
  delta?: Delta<AnyCrdt>,
): FilteredChange {
  const news = subtractContexts(after.seen, before.seen)
  // Initial content belongs to the edit that brings it, so it needs the same permissions.
  const seeds = news.ids.filter(id => isInitialWriter(id))
  const writers = [...new Set(authoredDots(news).ids.map(id => (isInitialWriter(id) ? from : replicaIdParts(id).name)))]
  const fields = fieldsAcross(type, before.state, after.state, delta?.state ?? type.bottom)
  const changed = fields.map(
    ({ name, states: [old, next] }) => old !== next || seeds.some(id => isInitialWriter(id, name)),
  )
  const stored = (name: string): readonly StoredChange[] =>
    fieldsAcross(type, shownState(type, before.state), shownState(type, after.state))
      .filter(field => field.name === name)
      .map(field => ({ type: field.type, before: field.states[0], after: field.states[1] }))
  const changeOf = (are: readonly boolean[]): FilteredChange => {
    const data = [...new Set(fields.flatMap(({ name }, at) => (are[at] ? [name] : [])))]
    return { of, from, writers, data, value: shownBy(data, viewIn(type, after)), before: viewIn(type, before), stored }
  }
  if (delta === undefined || writers.every(name => name === from)) return changeOf(changed)
  const named = fields.map(field => dotsIn(field.type, field.states[2]))
  const touched = changed.map((is, at) => is || !contextsDisjoint(named[at]?.dots as CausalContext, news))
  const isVague = fields.some((field, at) => changed[at] && !(namesDots(field.type) && named[at]?.namesAll))
  // A peer that only forwards changes cannot have removed anything.
  const isHidden =
    !isVague &&
    writers.includes(from) &&
    hasLost(
      authoredDots(news),
      named.reduce((all, { dots }) => joinContexts(all, dots), emptyContext()),
      from,
    )
  return changeOf(isHidden ? changed.map(() => true) : touched)
}

const viewIn =
  (type: AnyCrdt, { state }: Delta<AnyCrdt>) =>
  (name: string): unknown => {
    const field = declaredField(type, name)
    return field && fieldView(type, state as StructState, field.at)
  }

/**
 * Returns true if the latest change of a writer other than the sender is missing from the state. Earlier changes are
 * not checked, because their own writer has usually overwritten them.
 */
function hasLost(news: CausalContext, named: CausalContext, from: string): boolean {
  return news.ids.some(id => replicaIdParts(id).name !== from && highestOf(news, id) > highestOf(named, id))
}

/**
 * Matches the types whose state contains the dot of every change still in effect. Texts, lists and counters do not, so
 * a new dot that is found nowhere may belong to them.
 */
const naming =
  /^(struct|openStruct|orMap|(lww|mv)Map|(lww|mv|max|min)Register|(add|remove)WinsSet|(en|dis)ableWinsFlag|presence)$/

function namesDots({ tag, children }: AnyCrdt): boolean {
  return naming.test(tag) && children.every(([, child]) => namesDots(child))
}

/**
 * Returns the dots that a state lists, including tombstones. `namesAll` is false if the state has fields of another
 * schema version, whose types may not list their dots.
 */
export function dotsIn(type: AnyCrdt, state: unknown): { readonly dots: CausalContext; readonly namesAll: boolean } {
  let dots: CollectedDots
  if (state === type.bottom) return { dots: emptyContext(), namesAll: true }
  const add = (id: ReplicaId, from: number, to?: number): void => {
    dots = collectDot(dots, id, from, to)
  }
  const writer = scanningWriter({ dot: (id, counter) => add(id, counter), gone: add }, entry =>
    add(entry.id, entry.counter),
  )
  type.write(writer, state)
  return { dots: contextOfDots(dots), namesAll: writer.needsForm === undefined }
}
