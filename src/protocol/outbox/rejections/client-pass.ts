/** A follower's pass over its outbox, which removes rejected content and rebases later entries. It has no effect. */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
} from '../../../clocks/causal-context'
import { merge } from '../../../replica/merge'
import { type Delta, emptyDelta, type Seed } from '../../../replica/replica'
import { neighborsOf, omitsSeed, rebasesAlone, type Sequences } from '../../../replica/settle'
import type { AnyCrdt } from '../../../types/contract'
import { type FieldSet, hasField, isEmpty } from '../../base/field-set'
import { privateMapsIn } from '../../base/pseudo-fields'
import type { ClassSettings } from '../../kernel/class-settings'
import { followerOf, hasUpstream, unknownReason } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { dotsOf, type Entry } from '../../state/entry'
import { allEntries, emptyOutbox, endOf, entriesMax, type Outbox, withEntry } from '../../state/pages'
import { schemasOf } from '../../state/schema-state'
import { fieldsAcross, namesHeld } from '../../sync/core/leaf-fields'
import type { Reason } from '../../wire/outbox-messages'
import type { Base } from '../common/settings'
import { hasMissed } from './author-versions'
import {
  advanced,
  asPlaceholder,
  isIn,
  keptAs,
  type Pass,
  type Rebased,
  rebasedOrVetoed,
  startPass,
  undecidedIn,
  voidFor,
  withLoss,
} from './rebase-entry'

export interface Settled {
  outbox: Outbox
  /** The versions after the last entry. */
  pass: Pass
  /** The entries that ask the server for a void. */
  vetoed: CausalContext
  /** The reasons that this store has not had before. */
  readonly reasons: Reason[]
  /** The rejections that the application does not know yet. */
  readonly unreported: RejectedEntry[]
  /** The fields in which an insertion has moved away from dropped content. */
  readonly moved: string[]
}

export interface RejectedEntry {
  readonly entry: Entry
  readonly why: Reason
  /** The version on which it was made. */
  readonly before: Delta<AnyCrdt>
}

/** The rejected changes in fields that this store may not read. Testing their join first avoids most single checks. */
interface HiddenVoids {
  readonly each: Delta<AnyCrdt>[]
  join: Delta<AnyCrdt>
}

/**
 * Goes through the outbox in order. Each entry is dropped, becomes its placeholder, or is kept: rebased if it is still
 * undecided, and vetoed if this store cannot rebase it.
 */
export function settleEntries(
  context: StepContext,
  { of, type }: ClassSettings,
  base: Base,
  dropped: Reason | undefined,
  sequences: Sequences,
): Settled {
  const { ledger, reasons } = context.outbox[of]
  const { outbox: before, reported } = followerOf(context, of)
  const entries = withSeeds(type, allEntries(type, before, schemasOf(context)), base.lostSeeds ?? [])
  const [undecided, start] = undecidedIn(type, base.version, base.ledger, entries)
  const open = new Set(undecided)
  const known = new Map(reasons.map(reason => [keyOf(reason.dots), reason]))
  const hidden: HiddenVoids = { each: [], join: emptyDelta(type) }
  const refused = dropped !== undefined && !contextLeq(dropped.dots, base.version.seen) ? dropped : undefined
  // A connected authority has decided about a whole submit and confirms it next, so these entries need not be packed
  // into pages.
  const recentMax = hasUpstream(context) && entries.length <= entriesMax ? entriesMax : undefined
  const settled: Settled = {
    outbox: emptyOutbox(endOf(before)),
    pass: withLoss(
      type,
      startPass(start, ledger.voids, undecided, privateMapsIn(base.lacks, of), sequences),
      base.ledger,
    ),
    vetoed: emptyContext(),
    reasons: [],
    unreported: [],
    moved: [],
  }

  for (const entry of entries) {
    if (dropped !== undefined && contextLeq(dotsOf(entry.delta), dropped.dots)) drop(entry, dropped)
    else {
      const form = formOf(entry)
      if (form.kind === 'kept') keep(entry, form.entry)
      else makeVoid(entry, form.reason)
    }
  }
  // One reason covers a whole drop, also its placeholders. Without it, this store would take those entries back from a
  // neighbor.
  if (refused !== undefined) settled.reasons.push(refused)
  return settled

  function formOf(entry: Entry): Rebased {
    if (entry.isVoid) return keptAs(entry)
    if (isIn(ledger.voids, entry)) return voidFor(unknownReason)
    const isVetoed = (base.vetoed !== undefined && isIn(base.vetoed, entry)) || (open.has(entry) && mustVeto(entry))
    const form = isVetoed ? { ...entry, isVetoed } : entry
    return open.has(entry) ? rebasedOrVetoed(type, settled.pass, form, start.seen) : keptAs(form)
  }

  function mustVeto(entry: Entry): boolean {
    // Another store can still get a dropped change accepted, and a rebased removal would then miss it.
    const named = [entry.delta.ahead, entry.undoes]
    if (refused !== undefined && named.some(dots => dots && !contextsDisjoint(dots, refused.dots))) return true
    const needs = (rejected: Delta<AnyCrdt>): boolean => needsHidden(type, rejected, entry, base.lacks)
    return (
      needs(hidden.join) && hidden.each.some(each => !hasMissed(settled.pass.trail, entry, dotsOf(each)) && needs(each))
    )
  }

  function keep(entry: Entry, form: Entry): void {
    advance(entry, form)
    if (form.isVetoed) settled.vetoed = joinContexts(settled.vetoed, dotsOf(entry.delta))
    if (refused !== undefined) settled.moved.push(...fieldsWithMoves(type, entry, form, sequences))
  }

  function makeVoid(entry: Entry, reason: string): void {
    const dots = dotsOf(entry.delta)
    const why = known.get(keyOf(dots)) ?? { dots, reason, data: [] }
    if (!known.has(keyOf(dots))) settled.reasons.push(why)
    noteRejected(entry, why)
    advance(entry, asPlaceholder(type, entry, sequences))
  }

  function drop(entry: Entry, why: Reason): void {
    const dots = dotsOf(entry.delta)
    // Another follower may still restore a change that the authority has lost, so later entries stay as they are.
    if (contextLeq(dots, base.version.seen)) settled.pass = advanced(type, settled.pass, entry, entry)
    else {
      if (!entry.isVoid) noteRejected(entry, { ...why, dots })
      advance(entry, undefined)
    }
  }

  function noteRejected(entry: Entry, why: Reason): void {
    const { delta } = entry
    if (!isEmpty(base.lacks) && namesHeld(type, delta.state).some(name => hasField(base.lacks, name))) {
      hidden.each.push(delta)
      hidden.join = merge(type, hidden.join, delta)
    }
    if (!isIn(base.reported ?? reported, entry)) settled.unreported.push({ entry, why, before: settled.pass.was })
  }

  function advance(entry: Entry, form: Entry | undefined): void {
    if (open.has(entry)) settled.pass = advanced(type, settled.pass, entry, form)
    if (form !== undefined) settled.outbox = withEntry(type, settled.outbox, form, recentMax)
  }
}

/** Returns the fields in which a rebase has moved an insertion of an entry next to another element. */
function fieldsWithMoves(type: AnyCrdt, made: Entry, settled: Entry, sequences: Sequences): readonly string[] {
  if (made.delta === settled.delta) return []
  return fieldsAcross(type, made.delta.state, settled.delta.state)
    .filter(
      ({ type: field, states }) =>
        !contextLeq(neighborsOf(field, states[0], sequences), neighborsOf(field, states[1], sequences)),
    )
    .map(({ name }) => name)
}

/**
 * Adds each lost seed (the initial content of a field) to the first edit of that field, which would otherwise replace
 * it.
 */
export function withSeeds(type: AnyCrdt, entries: readonly Entry[], seeds: readonly Seed[]): readonly Entry[] {
  if (seeds.length === 0) return entries
  let left = seeds
  return entries.map(entry => {
    const omitted = left.filter(seed => omitsSeed(entry.delta, seed))
    left = left.filter(seed => seed.isUntouched(entry.delta.state))
    const delta = omitted.reduce((all, seed) => merge(type, all, seed.delta), entry.delta)
    return delta === entry.delta ? entry : { ...entry, delta }
  })
}

/**
 * Returns true if an entry follows a rejected change in a field that this store may no longer read. A rebase needs that
 * field's content, unless `rebasesAlone` holds.
 *
 * @param rejected The join of the rejected changes. The versions of a pass would not show what they removed from a
 * hidden field.
 */
export function needsHidden(type: AnyCrdt, rejected: Delta<AnyCrdt>, { delta }: Entry, lacks: FieldSet): boolean {
  if (rejected.state === type.bottom) return false
  return fieldsAcross(type, delta.state, rejected.state).some(
    ({ name, type: field, states }) => hasField(lacks, name) && !rebasesAlone(field, states[0], states[1]),
  )
}

const keyOf = (dots: CausalContext): string => `${dots.ids[0]} ${dots.values[0]?.[0]}`
