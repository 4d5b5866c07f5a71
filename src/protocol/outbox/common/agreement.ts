/** Decides whether the confirmed states of two stores can be merged, by comparing their dots and ledgers. */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  type Runs,
  sameContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { type ReplicaId, replicaId } from '../../../clocks/replica-id'
import { replicaMapOf } from '../../../clocks/replica-map'
import { type FieldSet, hasField, noFields } from '../../base/field-set'
import {
  commonDots,
  disputeVoids,
  hasDots,
  type Ledger,
  ledgerOf,
  missingAnywhere,
  missingIn,
  rewriteName,
  voidsOnlyIn,
} from '../../base/ledger'
import { withoutPseudoFields } from '../../base/pseudo-fields'
import { haveSameEdition } from '../../storage/old-editions'
import type { Claim } from '../../wire/outbox-messages'
import { hashOf, type Marker, markersByWriter } from './markers'

/**
 * Returns the markers which record that a server instance has rewritten some changes. Those without a server belong to
 * `returned-dots.ts`.
 */
export function markersOf(server: ReplicaId | undefined, dots: CausalContext): CausalContext {
  if (!hasDots(dots)) return dots
  const name = rewriteName + (server === undefined ? 0 : hashOf(server))
  return replicaMapOf(dots.ids.map((id, at) => [replicaId(name, hashOf(id)), dots.values[at] as Runs]))
}

/** Returns the dots among `dots` that a marker in `voids` names. */
export function markedDots(voids: CausalContext, dots: CausalContext): CausalContext {
  const markers = markersByWriter(voids)
  if (markers.size === 0) return emptyContext()
  let named: CollectedDots
  for (const id of dots.ids)
    for (const [, runs] of markers.get(hashOf(id)) ?? [])
      for (let at = 0; at < runs.length; at += 2)
        named = collectDot(named, id, runs[at] as number, runs[at + 1] as number)
  return commonDots(dots, contextOfDots(named))
}

/** Returns the markers in `voids`, as far as they name `dots`. */
export function markersFor(voids: CausalContext, dots: CausalContext): CausalContext {
  const markers = markersByWriter(voids)
  if (markers.size === 0) return emptyContext()
  const wanted = dots.ids.flatMap((id, at) =>
    (markers.get(hashOf(id)) ?? []).map(([marker]): Marker => [marker, dots.values[at] as Runs]),
  )
  return commonDots(voids, replicaMapOf(wanted))
}

/** Returns true if a marker in `voids` names one of `dots`. */
export const namesAny = (voids: CausalContext, dots: CausalContext): boolean => hasDots(markedDots(voids, dots))

type Version = Pick<Claim, 'seen' | 'ledger'>

/** Returns the version of a peer whose ledger has arrived, but none of its dots. */
export const announced = (ledger: Ledger): Version => ({ seen: emptyContext(), ledger })

/** Returns true if no change is accepted in one version and void in the other. */
export function haveSameVerdicts(a: Version, b: Version): boolean {
  return (
    contextsDisjoint(voidsOnlyIn(a.ledger, b.ledger), b.seen) &&
    contextsDisjoint(voidsOnlyIn(b.ledger, a.ledger), a.seen)
  )
}

/** Returns true if a version has a change that `voids` marks as rewritten, but lacks that marker. */
export const hasOtherForm = ({ seen, ledger }: Version, voids: CausalContext): boolean =>
  namesAny(subtractContexts(voids, ledger.voids), seen)

/** Returns true if two versions have the same verdicts, and no change is rebased or restamped differently in them. */
export const haveSameDecisions = (a: Version, b: Version): boolean =>
  haveSameVerdicts(a, b) && !hasOtherForm(a, b.ledger.voids) && !hasOtherForm(b, a.ledger.voids)

export const disputesIn = (voids: CausalContext): readonly string[] => disputeVoids(voids).ids

/** Returns true if two ledgers include the same disputes. */
export const haveSameDisputes = (a: CausalContext, b: CausalContext): boolean =>
  disputesIn(a).join() === disputesIn(b).join()

export const isSameLedger = (a: Ledger, b: Ledger): boolean => sameContexts(a.voids, b.voids) && haveSameMissing(a, b)

/** Returns true if two ledgers have the same missing dots in each field. */
export function haveSameMissing(a: Ledger, b: Ledger): boolean {
  return listedFields(a, b, noFields).every(field => sameContexts(missingIn(a, field), missingIn(b, field)))
}

const fieldsOfBoth = (a: Ledger, b: Ledger): string[] => [...a.missing.keys(), ...b.missing.keys()]

/** Returns the fields outside `lacks` for which two ledgers may differ. Undefined stands for all unlisted ones. */
export function listedFields(a: Ledger, b: Ledger, lacks: FieldSet): readonly (string | undefined)[] {
  if (lacks.isInverse) return [...withoutPseudoFields(lacks).names]
  return [undefined, ...fieldsOfBoth(a, b).filter(field => !hasField(lacks, field))]
}

/** Returns true if two versions agree about their common changes, apart from content that one of them has lost. */
export function haveSameHistory(a: Version, b: Version): boolean {
  // Compaction can retire old writer ids. States from before and after that cannot be merged.
  return haveSameDecisions(a, b) && haveSameEdition(a.seen, b.seen) && haveSameDisputes(a.ledger.voids, b.ledger.voids)
}

/**
 * Returns true if two versions can be merged: their common dots have the same content in the fields outside `lacks`.
 */
export function agree(a: Version, b: Version, lacks: FieldSet): boolean {
  return haveSameHistory(a, b) && missSameDots(a, b, lacks)
}

/**
 * Returns true if neither version contradicts the ledger of the other, also about dots that the other has not received
 * yet.
 */
export function canCombine(a: Version, b: Version, lacks: FieldSet): boolean {
  const x = withMissingDots(a)
  const y = withMissingDots(b)
  return haveSameDecisions(x, y) && missSameDots(x, y, lacks)
}

/**
 * Returns true if a state holds a removal whose target has not arrived, and the ledger lists that target as lost. A
 * plain merge would drop the removal.
 */
export const waitsForMissing = (state: { readonly ahead: CausalContext }, ledger: Ledger): boolean =>
  !contextsDisjoint(state.ahead, missingAnywhere(ledger))

const withMissingDots = ({ seen, ledger }: Version): Version => ({
  seen: joinContexts(seen, missingAnywhere(ledger)),
  ledger,
})

/** Returns true if the same common dots are missing from two versions, in each field outside `lacks`. */
function missSameDots(a: Version, b: Version, lacks: FieldSet): boolean {
  const differing = listedFields(a.ledger, b.ledger, lacks)
    .map(field => [missingIn(a.ledger, field), missingIn(b.ledger, field)] as const)
    .filter(([ours, theirs]) => !sameContexts(ours, theirs))
  if (differing.length === 0) return true
  const common = commonDots(a.seen, b.seen)
  return differing.every(([ours, theirs]) => sameContexts(commonDots(ours, common), commonDots(theirs, common)))
}

/**
 * Returns the ledger of the merge of two versions that agree. A ledger arrives before its dots, so it may list some as
 * missing that the other version has whole.
 */
export function joinLedgers({ seen, ledger }: Version, { seen: theirs, ledger: other }: Version): Ledger {
  const news = subtractContexts(theirs, seen)
  return ledgerOf(joinContexts(ledger.voids, other.voids), fieldsOfBoth(ledger, other), field =>
    joinContexts(subtractContexts(missingIn(ledger, field), news), subtractContexts(missingIn(other, field), seen)),
  )
}

/** Restricts a ledger to some dots. */
export function ledgerWithin(ledger: Ledger, dots: CausalContext): Ledger {
  const voids = joinContexts(commonDots(ledger.voids, dots), markersFor(ledger.voids, dots))
  return ledgerOf(voids, ledger.missing.keys(), field => commonDots(missingIn(ledger, field), dots))
}

/** Removes all information about hidden fields from a ledger, including their names. */
export function withoutHidden(ledger: Ledger, hidden: FieldSet): Ledger {
  if (ledger.missing.size === 0 && !hasDots(ledger.missingElsewhere)) return ledger
  const fields = hidden.isInverse
    ? withoutPseudoFields(hidden).names
    : [...ledger.missing.keys()].filter(field => !hasField(hidden, field))
  return ledgerOf(ledger.voids, fields, field =>
    field === undefined && hidden.isInverse ? emptyContext() : missingIn(ledger, field),
  )
}
