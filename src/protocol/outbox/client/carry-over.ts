/**
 * Moves pending changes between stores: through an export, or when a tab takes over a storage. They stay separate, so
 * each still gets its own verdict.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  sameContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { merge } from '../../../replica/merge'
import { deltaOf, replicaOf } from '../../../replica/replica'
import type { AnyCrdt, Schemas } from '../../../types/contract'
import { cutoffsIn, mixedCutoff } from '../../base/cutoff'
import type { DataClass } from '../../base/data-class'
import { sameFields } from '../../base/field-set'
import { commonDots, hasDots, hasMissing, type Ledger } from '../../base/ledger'
import { privateMapsIn } from '../../base/pseudo-fields'
import type { ClassSettings } from '../../kernel/class-settings'
import {
  addIrreversible,
  addVoids,
  baseOf,
  confirmedOf,
  followerOf,
  hasSinks,
  keepReasons,
  ledgerIn,
  markDirty,
  setFollower,
  shownOf,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { keepOwn, write } from '../../replicated/class-data'
import { dotsOf, type Entry, type Exported } from '../../state/entry'
import type { NodeState } from '../../state/node-state'
import { allEntries, emptyOutbox, endOf, type Outbox, standingDots, withEntry, withNewEntry } from '../../state/pages'
import { lacksOf } from '../../state/partial-state'
import { schemasOf } from '../../state/schema-state'
import { editionOf } from '../../storage/old-editions'
import { replaced, rewritten } from '../../storage/record-log'
import type { OutboxSettings, TakenOver } from '../common/settings'
import { awaitsServer } from './queries'
import { rebuildShown, setReplica } from './shown'

const isEmptyLedger = (ledger: Ledger): boolean => !hasDots(ledger.voids) && !hasMissing(ledger)

/**
 * Merges a follower's in-memory state with a storage that it gets late, as a second tab does. It needs lazy code only
 * if a change was ever rejected or lost, or if the two have different fields.
 */
export function takeOverFrom(context: StepContext, settings: OutboxSettings, of: DataClass, previous: NodeState): void {
  const { type } = settings[of]
  const stored = confirmedOf(context, of)
  const memory = confirmedOf(previous, of)
  const ours = followerOf(context, of)
  const theirs = followerOf(previous, of)
  const { lacks } = context.partial
  keepReasons(context, of, previous.outbox[of].reasons)
  addIrreversible(context, of, previous.outbox[of].irreversible)
  const isPlain =
    isEmptyLedger(ledgerIn(context, of)) &&
    isEmptyLedger(ledgerIn(previous, of)) &&
    sameFields(lacksOf(context, settings[of]), lacksOf(previous, settings[of])) &&
    editionOf(stored.seen) === editionOf(memory.seen)
  const {
    stored: first,
    memory: second,
    winner,
  }: TakenOver = isPlain
    ? { stored: ours.outbox, memory: theirs.outbox }
    : settings.settling().compareTakenOver(context, settings, of, previous)
  const outbox = joinOutboxes(type, schemasOf(context), first, second, stored.seen)
  const replica = winner ? replicaOf(stored.id, winner, winner.log) : merge(type, stored, deltaOf(memory))
  if (replica.state !== stored.state || replica.seen !== stored.seen) {
    setReplica(context, settings[of], replica)
    context[of] = { ...context[of], disk: (winner ? replaced : rewritten)(context[of].disk, replica) }
  }
  // A change is verified if either state has it from a server.
  const verified = joinContexts(
    subtractContexts(stored.seen, ours.unverified),
    subtractContexts(memory.seen, theirs.unverified),
  )
  const unverified = subtractContexts(replica.seen, verified)
  setFollower(context, of, {
    outbox,
    unverified,
    doubtful: joinContexts(ours.doubtful, theirs.doubtful),
    provisional: joinContexts(ours.provisional, theirs.provisional),
    isExact: false,
  })
  rebuildShown(context, settings[of])
  markDirty(context, settings[of], true)
  // This step writes the new list of hidden fields. Beside the old state, a field would seem complete, and stay empty.
  if (context.partial.lacks !== lacks) write(context, settings[of])
}

/** Appends the entries of `second` to `first`. `decided` has the dots that the owner of `first` has from its server. */
function joinOutboxes(
  type: AnyCrdt,
  schemas: Schemas | undefined,
  first: Outbox,
  second: Outbox,
  decided: CausalContext,
): Outbox {
  const entriesOf = (outbox: Outbox) => allEntries(type, outbox, schemas)
  const append = (to: Outbox, entries: readonly Entry[]): Outbox =>
    entries.reduce((all, entry) => withNewEntry(type, all, entry), to)
  const empty = emptyOutbox(endOf(first))
  // A placeholder from an edge server is not final. The original entry must stay, so that its rejection is reported and
  // later entries are rebased.
  if (!contextsDisjoint(first.voids, standingDots(second)))
    return append(empty, [...entriesOf(second), ...entriesOf(first)])
  const hasLeft = !contextLeq(commonDots(second.dots, decided), first.dots)
  if (!hasLeft || contextLeq(first.dots, decided)) return append(first, entriesOf(second))
  // An entry that has left `first` must not return behind later ones. They would leave with it, ahead of their calls.
  const all = [...entriesOf(first), ...entriesOf(second)]
  return append(empty, [...all.filter(({ delta }) => contextLeq(dotsOf(delta), decided)), ...all])
}

/**
 * Without a server, or with `isMerged`, pending changes are in the version. Stores with equal content then export
 * equal bytes.
 */
export function exportedOf(state: NodeState, type: AnyCrdt, of: DataClass, isMerged: boolean): Exported {
  const { ledger, follower } = state.outbox[of]
  const isApart = !isMerged && follower?.hasPending === true && awaitsServer(state)
  const version = isApart ? baseOf(state, of) : shownOf(state, of)
  const entries = isApart ? allEntries(type, follower.outbox, schemasOf(state)) : []
  return {
    version,
    voids: isMerged ? emptyContext() : ledger.voids,
    entries: entries.filter(({ delta }) => !contextLeq(dotsOf(delta), version.seen)),
  }
}

/** Returns the entries of an export, settled against the voids that are known here. */
export function settledHere(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  { version, entries }: Exported,
): readonly Entry[] {
  const { voids } = ledgerIn(context, of)
  const isStale = entries.some(({ delta, isVoid }) => !isVoid && !contextsDisjoint(dotsOf(delta), voids))
  if (!isStale) return entries
  const privateMaps = privateMapsIn(lacksOf(context, settings[of]), of)
  return settings.settling().settleAll(settings[of].type, version, voids, entries, privateMaps, settings.sequences)
}

/**
 * Adds the voids among some imported dots to the ledger. It must precede their placeholders. Only an empty store takes
 * the other voids too, such as markers, because another one may have their changes in another form.
 */
export function importVoids(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  voids: CausalContext,
  dots: CausalContext,
): void {
  const { seen } = shownOf(context, of)
  const news = subtractContexts(
    hasDots(seen) ? commonDots(voids, subtractContexts(dots, seen)) : voids,
    ledgerIn(context, of).voids,
  )
  if (!hasDots(news)) return
  addVoids(context, settings[of], news)
  if (hasSinks(context)) settings.serving().publishVoids(context, of, news)
}

/**
 * Makes a store reset after an import with another cutoff. The merge may restore removed content, if only one side has
 * the dots of its writer.
 */
export function compareCutoffs(context: StepContext, settings: ClassSettings, voids: CausalContext): void {
  const own = cutoffsIn(ledgerIn(context, settings.of).voids)
  if (hasDots(own) && !sameContexts(own, cutoffsIn(voids))) addVoids(context, settings, mixedCutoff())
}

/** Appends imported entries to the outbox. A store without one merges them. */
export function importEntries(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  entries: readonly Entry[],
): void {
  const { type } = settings[of]
  for (const entry of entries) {
    const before = shownOf(context, of)
    const shown = merge(type, before, entry.delta)
    const { follower } = context.outbox[of]
    if (shown === before) continue
    if (follower === undefined) {
      if (entry.isVoid) importVoids(context, settings, of, dotsOf(entry.delta), dotsOf(entry.delta))
      keepOwn(context, settings[of], shown, entry.delta)
    } else {
      setFollower(context, of, {
        shown,
        outbox: withEntry(type, follower.outbox, entry),
        hasPending: true,
        isExact: false,
      })
      if (entry.isVetoed) addIrreversible(context, of, dotsOf(entry.delta))
      markDirty(context, settings[of], entry.isVetoed)
    }
  }
}
