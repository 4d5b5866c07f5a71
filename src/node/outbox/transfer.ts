/**
 * The voids and pending changes in an export. An import keeps pending changes separate, so each still gets its own
 * verdict.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  subtractContexts,
} from '../../clocks/causal-context'
import { merge } from '../../replica/merge'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../node-message'
import type { NodeState } from '../node-state'
import type { StepContext } from '../part'
import { keepOwn } from '../replicated/class-data'
import { schemasOf } from '../schema/state'
import { addIrreversible, addVoids, baseOf, hasSinks, ledgerIn, markDirty, setFollower, shownOf } from './context'
import type { Exported } from './entry'
import { dotsOf, type Entry } from './entry'
import { commonDots, hasDots } from './ledger'
import { allEntries, withEntry } from './pages'
import { awaitsServer } from './queries'
import type { OutboxSettings } from './settings'

/**
 * Without a server, or with `isMerged`, pending changes are part of the version. Stores with equal content then export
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
  return isStale ? settings.settling().settleAll(settings[of].type, version, voids, entries) : entries
}

/**
 * Adds the voids among some imported dots to the ledger. It must precede their blanks. Only an empty store takes the
 * other voids too, such as markers, because another one may have their changes in another form.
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
