/**
 * One step of settling, for clients and servers alike. An entry becomes its placeholder, or the change that its author
 * would have made without the rejected ones before it.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  hasSeen,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import type { ReplicaId } from '../../../clocks/replica-id'
import { countReplicas } from '../../../clocks/replica-map'
import { type Champ, champEntries, champGet } from '../../../core/collections/champ'
import { merge } from '../../../replica/merge'
import { type Delta, emptyDelta, makeDelta } from '../../../replica/replica'
import { authorOf, blankDelta, rebaseDelta, removesMissing, type Sequences } from '../../../replica/settle'
import { replacesVoidWrite, undoRevealsVoid, withLastWrites } from '../../../replica/undo-after-void'
import { type AnyCrdt, namedSeen } from '../../../types/contract'
import { hasProperties, isCreated, type Row } from '../../../types/row-marks'
import { hasDots, hasMissing, type Ledger } from '../../base/ledger'
import { dotsOf, dotsOfAll, type Entry } from '../../state/entry'
import { fieldsAcross } from '../../sync/core/leaf-fields'
import { lostIn } from '../common/returned-dots'
import { isDecided, withoutDots } from '../common/seen-dots'
import { type SharedVersions, startTrail, type Trail, type Versions, versionsFor, withStep } from './author-versions'

/** *Settling* is the rebase of the entries that follow a rejected one. This is its state between two entries. */
export interface Pass<Version extends Delta<AnyCrdt> = Delta<AnyCrdt>> extends SharedVersions {
  readonly now: Version
  /** Undefined while both versions are the same, and without `hasSeveralWriters`. */
  readonly trail: Trail | undefined
  /** False if all entries have one writer, who then saw every void. */
  readonly hasSeveralWriters: boolean
  readonly voids: CausalContext
  /** The changes of this pass whose undo would restore rejected content. */
  readonly irreversible: CausalContext
  /** The stored names of the maps that may have a read rule. */
  readonly privateMaps: readonly string[]
  readonly sequences: Sequences
  /** Set only if the server has lost content: the ledger, and the merged original forms of the rejected changes. */
  readonly loss?: { readonly ledger: Ledger; readonly rejected: Delta<AnyCrdt> } | undefined
}

/**
 * Returns the entries that a version has not decided, and that version without their dots, so that they can be merged
 * again.
 */
export function undecidedIn(
  type: AnyCrdt,
  version: Delta<AnyCrdt>,
  ledger: Ledger,
  entries: readonly Entry[],
): readonly [undecided: readonly Entry[], start: Delta<AnyCrdt>] {
  const undecided = entries.filter(({ delta }) => !isDecided(type, version.seen, ledger, delta))
  return [undecided, withoutDots(version, dotsOfAll(undecided))]
}

/** @param hasUndo by default true if an undo history may have some of the entries. */
export function startPass<Version extends Delta<AnyCrdt>>(
  base: Version,
  voids: CausalContext,
  entries: readonly Entry[],
  privateMaps: readonly string[],
  sequences: Sequences,
  hasUndo = entries.some(({ undoes }) => undoes !== undefined),
): Pass<Version> {
  const hasSeveralWriters = new Set(entries.map(({ delta }) => authorOf(delta))).size > 1
  return {
    was: base,
    now: base,
    trail: undefined,
    hasSeveralWriters,
    voids,
    irreversible: emptyContext(),
    hasUndo,
    privateMaps,
    sequences,
  }
}

/** Adds the ledger to a pass if it lists lost content. */
export function withLoss<P extends Pass>(type: AnyCrdt, pass: P, ledger: Ledger): P {
  return hasMissing(ledger) ? { ...pass, loss: { ledger, rejected: emptyDelta(type) } } : pass
}

function needsMissing(type: AnyCrdt, { loss, now }: Pass, { delta }: Entry): boolean {
  if (loss === undefined) return false
  return fieldsAcross(type, delta.state, loss.rejected.state, now.state).some(({ name, type: field, states }) =>
    removesMissing(field, states[0], states.slice(1), lostIn(loss.ledger, name)),
  )
}

const undoesVoid = 'It reverts a change that was rejected.'
const restoresVoid = 'It restores what a rejected change had written.'
export const needsVoid = 'It depends on a change that was rejected.'
export const needsLost = 'It depends on a change that the server has lost.'

const authorsVersions = (type: AnyCrdt, pass: Pass, entry: Entry): Versions =>
  pass.trail === undefined ? pass : versionsFor(type, pass.trail, pass, entry)

/** The outcome of rebasing one entry: its new form, or the reason why it becomes void. */
export type Rebased =
  | { readonly kind: 'kept'; readonly entry: Entry }
  | { readonly kind: 'void'; readonly reason: string }

export const keptAs = (entry: Entry): Rebased => ({ kind: 'kept', entry })
export const voidFor = (reason: string): Rebased => ({ kind: 'void', reason })

/** Rebases an entry that is not void itself. */
export function rebased(type: AnyCrdt, pass: Pass, entry: Entry): Rebased {
  const { voids, irreversible, sequences } = pass
  const { undoes = emptyContext() } = entry
  if (!contextsDisjoint(undoes, voids)) return voidFor(undoesVoid)
  if (!contextsDisjoint(undoes, irreversible)) return voidFor(restoresVoid)
  if (entry.isVetoed) return voidFor(hasDots(undoes) ? restoresVoid : needsVoid)
  if (needsMissing(type, pass, entry)) return voidFor(needsLost)
  const { was, now } = authorsVersions(type, pass, entry)
  const delta = rebaseDelta(type, entry.delta, was, now, { sequences, voids })
  if (delta === entry.delta) return keptAs(entry)
  if (delta === undefined || createsPrivateRow(type, pass, entry.delta, delta)) return voidFor(needsVoid)
  return keptAs({ ...entry, delta })
}

/**
 * Returns true if an edit would now create its row, because the row's creation was rejected. All other properties would
 * have their defaults, and those must not decide who reads the edit.
 */
function createsPrivateRow(
  type: AnyCrdt,
  { privateMaps }: Pass,
  made: Delta<AnyCrdt>,
  settled: Delta<AnyCrdt>,
): boolean {
  return fieldsAcross(type, made.state, settled.state).some(({ name, type: map, states }) => {
    if (!privateMaps.includes(name) || !map.isKeyed || !hasProperties(map.children[0]?.[1])) return false
    const [edits, rebased] = states as [Champ<string, Row>, Champ<string, Row>]
    return [...champEntries(edits)].some(([key, edit]) => !isCreated(edit) && isCreated(champGet(rebased, key) ?? edit))
  })
}

/**
 * Like `rebased`, for a client. A failed rebase is not final: another user may have created the same row meanwhile, and
 * another tab may get the entry accepted. So the entry is only vetoed: it asks the server for a rejection, and stays
 * until the verdict.
 *
 * An undo of a void change is void at once, unless it is vetoed or also reverts a change outside `decided`. Without the
 * undo, a repeated removal would become empty, and could not replace that change if it is rejected too.
 */
export function rebasedOrVetoed(type: AnyCrdt, pass: Pass, entry: Entry, decided: CausalContext): Rebased {
  const form = rebased(type, pass, entry)
  if (form.kind === 'kept') return form
  const isCertain = form.reason === undoesVoid && !entry.isVetoed
  if (isCertain && contextLeq(subtractContexts(entry.undoes as CausalContext, pass.voids), decided)) return form
  const { was, now } = authorsVersions(type, pass, entry)
  const delta = rebaseDelta(type, entry.delta, was, now, { sequences: pass.sequences, isForced: true }) ?? entry.delta
  return keptAs({ ...entry, delta, isVetoed: true })
}

/** Returns true if the dots of an entry are among those of some whole changes, such as the voids. O(log n). */
export function isIn(changes: CausalContext, { delta }: Entry): boolean {
  const { ids, values } = dotsOf(delta)
  return hasSeen(changes, ids[0] as ReplicaId, values[0]?.[0] as number)
}

export function asPlaceholder(type: AnyCrdt, entry: Entry, sequences: Sequences): Entry {
  return { ...entry, delta: blankDelta(type, entry.delta, sequences), undoes: undefined, isVoid: true, isVetoed: false }
}

/**
 * Returns the pass after one entry: `was` gains it as it was `made`, and `now` as it is `settled`.
 *
 * @param settled undefined for an entry that is dropped.
 * @param next `now` with the settled entry, if the caller has merged them already.
 */
export function advanced<Version extends Delta<AnyCrdt>>(
  type: AnyCrdt,
  pass: Pass<Version>,
  made: Entry,
  settled: Entry | undefined,
  next = settled === undefined ? pass.now : (merge(type, pass.now, settled.delta) as Version),
): Pass<Version> {
  const { was, now, trail, hasSeveralWriters, voids, irreversible, hasUndo, loss, lastWrites = type.bottom } = pass
  const { delta } = made
  const isSame = was === now && (made === settled || made.isVoid)
  const after = isSame
    ? next
    : ((settled && sharing(type, { was, now, next }, delta, settled.delta)) ?? merge(type, was, delta))
  const isKept = settled?.isVoid === false
  const dots = dotsOf(delta)
  const isIrreversible = hasUndo && isKept && undoWouldReveal(type, pass, { was: after, now: next }, made, settled)
  return {
    was: after,
    now: next,
    trail: isSame || !hasSeveralWriters ? undefined : withStep(type, trail ?? startTrail(now), pass, made, settled),
    hasSeveralWriters,
    voids: isKept || isIn(voids, made) ? voids : joinContexts(voids, dots),
    irreversible: isIrreversible ? joinContexts(irreversible, dots) : irreversible,
    hasUndo,
    privateMaps: pass.privateMaps,
    sequences: pass.sequences,
    loss: loss && !isKept ? { ...loss, rejected: merge(type, loss.rejected, delta) } : loss,
    lastWrites: hasUndo && !isSame ? withLastWrites(type, lastWrites, delta.state) : undefined,
  }
}

/** Returns true if an undo of a kept entry would restore rejected content. `after` has the versions with the entry. */
function undoWouldReveal(type: AnyCrdt, pass: Pass, after: Versions, made: Entry, kept: Entry): boolean {
  const { delta } = made
  // An undo history holds the versions of the author, in which no other tab has replaced the void content yet.
  const own = authorsVersions(type, pass, made)
  if (own.was === own.now) return false
  if (replacesVoidWrite(type, delta.state, own.lastWrites ?? type.bottom, pass.voids)) return true
  const ownWas = own.was === pass.was ? after.was : merge(type, own.was, delta)
  const ownNow = own.now === pass.now ? after.now : merge(type, own.now, kept.delta)
  const isRebased = kept.delta.stamp === delta.stamp && kept.delta.state !== delta.state
  const isAffected = isRebased || !contextsDisjoint(delta.ahead, pass.voids)
  return undoRevealsVoid(type, delta, [own.was, ownWas], [own.now, ownNow], isAffected)
}

/**
 * Merges a change into `was` by joining only the fields that differ from `now`. So the other fields need no rebase
 * either. Returns undefined if the two differ in their dots too, or carry unknown fields.
 */
function sharing(
  type: AnyCrdt,
  { was, now, next }: Readonly<Record<'was' | 'now' | 'next', Delta<AnyCrdt>>>,
  made: Delta<AnyCrdt>,
  settled: Delta<AnyCrdt>,
): Delta<AnyCrdt> | undefined {
  const isPlain = [was, made, next].every(({ state }) => state.length === type.children.length)
  if (!isPlain || !made.names || next === now || was.seen !== now.seen || made.seen !== settled.seen) return undefined
  const state = type.children.map(([, child], at): unknown => {
    const old = was.state[at]
    const change = made.state[at]
    if (old === now.state[at] && change === settled.state[at]) return next.state[at]
    return change === child.bottom ? old : child.join(old, change, was.seen, namedSeen(made.seen), null)
  })
  return makeDelta<AnyCrdt>(false, next.seen, next.ahead, next.chains, next.stamp, state)
}

/** Settles entries that were made on `base` against some voids. */
export function settleAll(
  type: AnyCrdt,
  base: Delta<AnyCrdt>,
  voids: CausalContext,
  entries: readonly Entry[],
  privateMaps: readonly string[],
  sequences: Sequences,
): readonly Entry[] {
  let pass = startPass(base, voids, entries, privateMaps, sequences)
  const settledForm = (entry: Entry): Entry => {
    if (entry.isVoid) return entry
    if (isIn(voids, entry)) return asPlaceholder(type, entry, sequences)
    const form = rebasedOrVetoed(type, pass, entry, base.seen)
    return form.kind === 'kept' ? form.entry : asPlaceholder(type, entry, sequences)
  }
  return entries.map(entry => {
    const settled = settledForm(entry)
    pass = advanced(type, pass, entry, settled)
    return settled
  })
}

/** Limits the cost: each author with separate versions needs another merge of all entries. */
const ownVersionsMax = 8

/** Returns true if a server should leave the rest of the rebasing to the sender. */
export function isCostly({ trail }: Pass): boolean {
  return trail !== undefined && countReplicas(trail.versions) >= ownVersionsMax
}
