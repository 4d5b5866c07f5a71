/**
 * Finds the entries that were made on top of an *overturned* change: one that the server had confirmed, then lost, and
 * has now rejected. The client no longer has it as a separate change, and so cannot rebase past it.
 */

import {
  type CausalContext,
  contextsDisjoint,
  emptyContext,
  highestOf,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import type { ReplicaId } from '../../../clocks/replica-id'
import { addWriters } from '../../../codec/size-writer'
import { merge } from '../../../replica/merge'
import { type Delta, makeDelta } from '../../../replica/replica'
import { authorOf, hasTotals, rebaseDelta, type Sequences } from '../../../replica/settle'
import type { AnyCrdt } from '../../../types/contract'
import { showsSame } from '../../../types/shows-same'
import { commonDots, hasDots, voidsOnlyIn } from '../../base/ledger'
import { dotsOf, type Entry } from '../../state/entry'
import { type FieldStates, fieldsAcross } from '../../sync/core/leaf-fields'
import type { Base } from '../common/settings'
import { asSeenBy } from './author-versions'
import { undecidedIn } from './rebase-entry'

type Version = Delta<AnyCrdt>

/** Returns the dots that the old state had as accepted, and the next one has as void. */
export const overturnedBy = (old: Base, next: Base): CausalContext =>
  commonDots(voidsOnlyIn(next.ledger, old.ledger), old.version.seen)

/**
 * Returns the dots of the entries that would have a different effect on `next` than their authors saw on `old`. An
 * entry that was itself confirmed and lost counts only if it holds a counter total with an overturned amount, which
 * would cancel that writer's later increments.
 */
export function dependentOn(
  type: AnyCrdt,
  overturned: CausalContext,
  bases: readonly [old: Base, next: Base],
  entries: readonly Entry[],
  sequences: Sequences,
): CausalContext {
  const found = dependentInOrder(type, overturned, bases, entries, sequences)
  if (!hasDots(found)) return found
  // If two tabs replace the same overturned value, the first entry hides that value from the second.
  return [...new Set(entries.map(({ delta }) => authorOf(delta)))].reduce((all, id) => {
    const own = asSeenBy(id, entries)
    const hasSeenAll = own.every((entry, at) => entry === entries[at])
    return hasSeenAll ? all : joinContexts(all, dependentInOrder(type, overturned, bases, own, sequences))
  }, found)
}

/** Like `dependentOn`, assuming that each author had seen all earlier entries. */
function dependentInOrder(
  type: AnyCrdt,
  overturned: CausalContext,
  [{ version: old }, { version, ledger }]: readonly [Base, Base],
  entries: readonly Entry[],
  sequences: Sequences,
): CausalContext {
  const [undecided, next] = undecidedIn(type, version, ledger, entries)
  if (undecided.length === 0) return emptyContext()
  // Both versions have the concurrent changes, so they differ only by what the server has lost.
  const state: unknown = type.join(old.state, next.state, old.seen, subtractContexts(next.seen, overturned), null)
  const seen = joinContexts(old.seen, next.seen)
  let was = makeDelta<AnyCrdt>(false, seen, next.ahead, next.chains, next.stamp, state)
  // The next state with the entries as they are, and with their rebased forms.
  let actual = next
  let ideal = next
  // The later totals of these writers hide their overturned amounts in both versions.
  const continued = overturned.ids.filter(id => highestOf(next.seen, id) > highestOf(old.seen, id))
  /** Returns `ideal` with the rebased form of an entry, or undefined if that is impossible or differs in its effect. */
  const withRebased = (delta: Version, isOpen: boolean, after: Version): Version | undefined => {
    if (isOpen && hasTotalsOf(type, delta, continued)) return undefined
    const form = isOpen ? rebaseDelta(type, delta, was, ideal, { sequences }) : delta
    if (form === undefined) return undefined
    const rebased = form === delta && ideal === actual ? after : merge(type, ideal, form)
    return hasSameEffect(type, [delta, form], [after, rebased]) ? rebased : undefined
  }
  let dependent = emptyContext()
  for (const { delta, isVoid } of undecided) {
    const isOpen = !isVoid && (contextsDisjoint(dotsOf(delta), old.seen) || hasTotalsOf(type, delta, overturned.ids))
    const after = merge(type, actual, delta)
    const rebased = withRebased(delta, isOpen, after)
    if (isOpen && rebased === undefined) dependent = joinContexts(dependent, dotsOf(delta))
    ;[was, actual, ideal] = [merge(type, was, delta), after, rebased ?? after]
  }
  return dependent
}

/** Returns true if some changes hold a counter total of one of these writers, as a counter reset does. */
export function hasTotalsOf(type: AnyCrdt, { state }: Version, writers: readonly ReplicaId[]): boolean {
  return (
    writers.length > 0 &&
    fieldsAcross(type, state).some(field => hasTotals(field.type, field.states[0]) && namesWriter(field, writers))
  )
}

/** Returns true if the state of a field refers to one of these writers. */
export function namesWriter({ type, states }: FieldStates, writers: readonly ReplicaId[]): boolean {
  const named = addWriters(new Set(), type, states[0])
  return writers.some(id => named.has(id))
}

/**
 * Compares the fields that a change touches. A wrong total can show only after later counts, so any correction of one
 * matters.
 */
function hasSameEffect(type: AnyCrdt, forms: readonly Version[], results: readonly Version[]): boolean {
  return fieldsAcross(type, ...[...forms, ...results].map(({ state }): unknown => state)).every(
    ({ type: field, states: [made, rebased, actual, ideal] }) =>
      made === field.bottom || ((made === rebased || !hasTotals(field, made)) && showsSame(field, actual, ideal)),
  )
}
