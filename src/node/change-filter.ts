/**
 * Filters incoming changes before any part of them is applied.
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
} from '../clocks/causal-context'
import { authoredDots, isInitialWriter } from '../clocks/initial-writer'
import { type ReplicaId, replicaIdParts } from '../clocks/replica-id'
import type { DotWithStamp, Writer } from '../codec/format'
import { sizeWriter } from '../codec/size-writer'
import type { Delta } from '../replica/replica'
import type { AnyCrdt } from '../types/contract'
import { fieldView } from '../types/contract'
import type { StructState } from '../types/struct'
import { declaredField } from '../types/struct'
import type { DataClass } from './node-message'
import { fieldsAcross } from './sync/leaf-fields'

/** A change from a peer, as `canApply` receives it. `Values` maps field names to their values. */
export interface IncomingChange<Values = { readonly [field: string]: unknown }> {
  /** The kind of data that it changes. `members` is a change of the member list. */
  readonly of: DataClass | 'weak' | 'strong' | 'quorum' | 'members'
  /** The peer that sent it, which may only be forwarding it. */
  readonly from: string
  /** The names of the stores that made it. */
  readonly writers: readonly string[]
  /** Every field that it would change, including fields of other schema versions. */
  readonly data: readonly string[]
  /**
   * The values that these fields would have after the change. For a weak field, the writer's own value. Undefined for
   * unknown fields.
   */
  readonly value: Values
}

/** A change with what its fields show without it, which rules about content need. */
export interface FilteredChange extends IncomingChange {
  readonly before?: (field: string) => unknown
  /** Returns the bytes of memory that the change adds, about. */
  readonly growth?: () => number
}

/** Values by field, each made when it is looked at: most rules need none. */
export function shownBy(fields: readonly string[], look: (field: string) => unknown): IncomingChange['value'] {
  const values = {}
  for (const field of fields) Object.defineProperty(values, field, { enumerable: true, get: () => look(field) })
  return values
}

/**
 * Returns why a change is rejected; undefined if it is allowed. `isOfRights`: nobody has made it yet, and asked is only
 * whether the peer may change these fields at all. Without fields, it asks about any strong or quorum field, also
 * through an action.
 */
export type ChangeFilter = (change: FilteredChange, isOfRights?: boolean) => string | undefined

/** The part of a change that is about one field. */
export function onlyOf(change: FilteredChange, field: string): FilteredChange {
  return { ...change, data: [field], value: shownBy([field], () => change.value[field]) }
}

/**
 * Describes what replicated data would gain by a merge: only what is new, with every field that differs after it.
 *
 * Who sends a change of others together with its removal leaves no difference, and yet nobody can add it any more. So
 * with the `delta` that came, a field counts as well if something unseen is named there; and all fields do if the
 * sender may have removed what others made.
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
  // Initial content is part of the edit that brings it, so it needs the same permissions.
  const seeds = news.ids.filter(id => isInitialWriter(id))
  const writers = [...new Set(authoredDots(news).ids.map(id => (isInitialWriter(id) ? from : replicaIdParts(id).name)))]
  const fields = fieldsAcross(type, before.state, after.state, delta?.state ?? type.bottom)
  const changed = fields.map(
    ({ name, parts: [old, next] }) => old !== next || seeds.some(id => isInitialWriter(id, name)),
  )
  const changeOf = (are: readonly boolean[]): FilteredChange => {
    const data = [...new Set(fields.flatMap(({ name }, at) => (are[at] ? [name] : [])))]
    return { of, from, writers, data, value: shownBy(data, viewIn(type, after)), before: viewIn(type, before) }
  }
  if (delta === undefined || writers.every(name => name === from)) return changeOf(changed)
  const named = fields.map(field => dotsIn(field.type, field.parts[2]))
  const touched = changed.map((is, at) => is || !contextsDisjoint(named[at]?.dots as CausalContext, news))
  const isVague = fields.some((field, at) => changed[at] && !(namesDots(field.type) && named[at]?.namesAll))
  // Who only forwards has removed nothing.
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
 * Whether the latest change of somebody else shows nowhere. Earlier ones are mostly gone since their writer wrote
 * again.
 */
function hasLost(news: CausalContext, named: CausalContext, from: string): boolean {
  return news.ids.some(id => replicaIdParts(id).name !== from && highestOf(news, id) > highestOf(named, id))
}

/** The types whose states name each change that stands. Texts, lists and counters do not: what is new may be theirs. */
const naming =
  /^(struct|openStruct|orMap|(lww|mv)Map|(lww|mv|max|min)Register|(add|remove)WinsSet|(en|dis)ableWinsFlag|presence)$/

function namesDots({ tag, children }: AnyCrdt): boolean {
  return naming.test(tag) && children.every(([, child]) => namesDots(child))
}

/**
 * The dots that a state names one by one, live or gone. `namesAll` is false if it carries fields, which may be of any
 * type.
 */
export function dotsIn(type: AnyCrdt, state: unknown): { readonly dots: CausalContext; readonly namesAll: boolean } {
  let dots: CollectedDots
  if (state === type.bottom) return { dots: emptyContext(), namesAll: true }
  const writer: Writer = Object.assign(sizeWriter(), {
    dot(id: ReplicaId, counter: number) {
      dots = collectDot(dots, id, counter)
    },
    gone(id: ReplicaId, from: number, to: number) {
      dots = collectDot(dots, id, from, to)
    },
    dots<Entry extends DotWithStamp>(entries: readonly Entry[], _: boolean, write: (entry: Entry, to: Writer) => void) {
      for (const entry of entries) {
        dots = collectDot(dots, entry.id, entry.counter)
        if (entry.stamp >= 0) write(entry, writer)
      }
    },
  })
  type.write(writer, state)
  return { dots: contextOfDots(dots), namesAll: writer.needsForm === undefined }
}
