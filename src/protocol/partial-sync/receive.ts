/**
 * Collects the row patches that a client receives, and applies each as soon as anti-entropy has delivered the other
 * fields of its changes.
 */

import { contextLeq, emptyContext, joinContexts, subtractContexts } from '../../clocks/causal-context'
import { getOf, mapReplicas } from '../../clocks/replica-map'
import { DecodeError } from '../../codec/format'
import { findLast } from '../../core/collections/arrays'
import { type Chains, joinChains, latestStamp, marksWithin } from '../../replica/chain'
import { decode, encodeQuickly } from '../../replica/encode'
import { type Delta, makeDelta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../base/data-class'
import { fieldSet, withoutFields } from '../base/field-set'
import { hasDots, unionOf } from '../base/ledger'
import { partFor } from '../kernel/effects'
import { confirmedOf, contactOf, disconnect, isAuthorityPeer, syncedOf } from '../kernel/outbox-context'
import { rebuildShown, setReplica } from '../outbox/client/shown'
import { write } from '../replicated/class-data'
import { schemasOf } from '../state/schema-state'
import { rewritten } from '../storage/record-log'
import type { ClassMessage } from '../wire/node-message'
import type { PatchEnd, PatchPortion } from '../wire/row-messages'
import {
  applyPatch,
  combine,
  combineConfirmed,
  type Draft,
  draftOf,
  finish,
  type Offered,
  removeUnconfirmed,
} from './cache'
import { cellsIn, cellsOfAll, hasMap, type RowsSettings, tableOf } from './fields'
import { countPortion, isCurrent, isOutdatedPortion } from './progress'
import { filtersOf, noFilters, type Patch, type RowsContext, setRows } from './state'

export function receivePortion(
  context: RowsContext,
  settings: RowsSettings,
  from: string,
  portion: PatchPortion,
): void {
  const { of, round, rows, end } = portion
  if (!isCurrent(context, { from, round })) return
  const { type } = settings[of]
  const limits = { ...settings.decodeLimits, sizeMax: Infinity, schemas: schemasOf(context, from) }
  try {
    const version = decode(type, rows, limits)
    const edits = end?.edits && decode(type, end.edits, limits)
    const { patches } = context.rows
    const begun = findLast(patches, each => each.from === from && each.of === of && each.round === round && !each.end)
    const isOutdated = isOutdatedPortion(context, from, portion)
    countPortion(context, from, portion)
    const patch = { from, of, round, portions: [...(begun?.portions ?? []), version], edits, end, isOutdated }
    setRows(context, { patches: [...patches.filter(each => each !== begun), patch] })
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
    disconnect(context, from, error.message)
  }
}

/**
 * Returns true if a patch only ends filters, and this store has asked for one of them again meanwhile. An authority
 * then sends that filter next, and both patches together leave its rows in place.
 */
function isCrossed(context: RowsContext, { from, portions, edits, end }: Patch): boolean {
  const { rows } = context
  if (!end?.removed.some(filter => rows.asked?.filters.has(filter.id) && !rows.uncounted.has(filter.id))) return false
  const hasNews = edits !== undefined || end.added.length > 0 || portions.some(({ seen }) => hasDots(seen))
  return !hasNews && isAuthorityPeer(contactOf(context, from))
}

/** Returns the first patch of a class that can be applied now. */
function nextPatch(context: RowsContext, of: DataClass): Patch | undefined {
  const { patches } = context.rows
  const { replica, peers } = context[of].sync
  // Outdated patches wait for the current one, unless a resumed download brings the other fields of their version.
  const hasNewFields = context.rows[of].seen !== replica.seen
  const waiting: string[] = []
  for (const each of patches) {
    const { from, of: other, end, isOutdated } = each
    if (other !== of || waiting.includes(from)) continue
    if (!(end && peers.get(from)?.out && contextLeq(end.needs, replica.seen))) waiting.push(from)
    else if (hasNewFields || !(isOutdated || isCrossed(context, each)))
      return patches.find(patch => patch.from === from && patch.of === of)
  }
  return undefined
}

/**
 * Adds the dots of a patch to confirmed state, as a change without content that its sender's sync machine could have
 * sent.
 */
function adoptDots(context: RowsContext, settings: RowsSettings, { from, of, portions }: Patch): void {
  const { type } = settings[of]
  const { replica, peers, session: to } = context[of].sync
  const all = unionOf(portions, ({ seen }) => seen)
  const news = subtractContexts(all, replica.seen)
  if (!hasDots(news)) return
  const ends = portions.map(({ chains }) => chains).reduce((a, b): Chains => joinChains(a, b, all))
  const marks = marksWithin(replica.chains, ends, news)
  // A range of dots can be encoded only if the hash chain has an entry for its end.
  const seen = mapReplicas(news, (runs, id) => {
    const marked = runs.filter((_, at) => getOf(marks, id)?.some(({ counter }) => counter === runs[at | 1]))
    return marked.length > 0 ? marked : undefined
  })
  const chains = marksWithin(marks, marks, seen)
  const bytes = encodeQuickly(
    type,
    makeDelta<AnyCrdt>(true, seen, emptyContext(), chains, latestStamp(chains), type.bottom),
  )
  context.adopted = { ...context.adopted, [of]: joinContexts(context.adopted?.[of] ?? emptyContext(), seen) }
  const session = peers.get(from)?.out?.life as number
  const sync = { kind: 'changes', session, to, from: 0, upTo: 0, bytes, isPatient: true } as const
  partFor(context, of)?.message?.(context, from, { to: of, sync } satisfies ClassMessage)
}

function offeredIn({ maps }: Draft, { portions }: Patch, end: PatchEnd): Offered {
  const table = tableOf(maps, map => cellsOfAll(portions, map))
  const added = end.added.filter(({ field }) => hasMap(maps, field))
  return { table, loaded: filtersOf(added), position: end.position }
}

/**
 * Moves imported rows from confirmed state to the cache. Anti-entropy would otherwise treat them as deleted. Returns
 * false if there are none.
 */
function moveImported(draft: Draft): boolean {
  const { context, settings, of, maps } = draft
  const replica = syncedOf(context, of)
  const table = tableOf(maps, map => cellsIn(replica.state, map))
  if (table.length === 0) return false
  const rest = withoutFields(settings[of].type, replica, fieldSet(maps.map(({ name }) => name)))
  setReplica(context, settings[of], rest)
  context[of] = { ...context[of], disk: rewritten(context[of].disk, rest) }
  write(context, settings[of])
  combine(draft, { table, loaded: noFilters, position: 0 })
  return true
}

/** Applies the patches that are ready. */
function applyReady(draft: Draft): void {
  const { context, settings, of } = draft
  for (let patch = nextPatch(context, of); patch?.end; patch = nextPatch(context, of)) {
    const { end, edits } = patch
    adoptDots(context, settings, patch)
    setRows(context, { patches: context.rows.patches.filter(each => each !== patch && isCurrent(context, each)) })
    // Merging the dots may have revealed a conflict, and ended the sync.
    if (!isCurrent(context, patch)) return
    if (end.mode === 'offer') combine(draft, offeredIn(draft, patch, end))
    else applyPatch(draft, patch, end)
    // This store's own clients can reuse the edits, unless the patch also has whole rows.
    const isOnlyEdits = patch.portions.every(({ state }) => state === settings[of].type.bottom) && end.mode === 'next'
    context.rowGains = new Map(context.rowGains).set(patch, { of, delta: isOnlyEdits ? edits : undefined })
  }
}

function isLive(context: RowsContext, of: DataClass): boolean {
  const { patches, [of]: cache } = context.rows
  const isOpen = isCurrent(context, { from: context.outbox.upstream, round: cache.round })
  return isOpen && !patches.some(patch => patch.of === of)
}

/** Drops the patches whose sync has ended. */
export function dropEndedPatches(context: RowsContext): void {
  const { patches } = context.rows
  const current = patches.filter(patch => isCurrent(context, patch))
  if (current.length < patches.length) setRows(context, { patches: current })
}

/** Makes the rows of a class fit confirmed state and the outbox. Returns false if they do already. */
export function updateRows(context: RowsContext, settings: RowsSettings, of: DataClass, offered?: Offered): boolean {
  const { follower } = context.outbox[of]
  if (follower === undefined || follower.reset !== undefined) return false
  const cache = context.rows[of]
  dropEndedPatches(context)
  // A rejection renumbers the outbox entries, and may release a row without adding dots.
  const isSettled = cache.kept.size > 0 && cache.first !== follower.outbox.first
  const isSame = cache.seen === confirmedOf(context, of).seen && cache.lacks === context.partial.lacks && !isSettled
  if (isSame && offered === undefined && nextPatch(context, of) === undefined) return false
  const draft = draftOf(context, settings, of)
  // `shown` has the imported rows already, also those that the cache does not take.
  const hasImport = moveImported(draft)
  if (offered !== undefined) combineConfirmed(draft, offered)
  applyReady(draft)
  finish(draft, isLive(context, of))
  if (hasImport || draft.table !== cache.table || cache.lacks === undefined) rebuildShown(context, settings[of])
  return true
}

/**
 * Rebuilds the cache after confirmed state was replaced. A map that was fully loaded becomes a cache too, and the first
 * patch drops its surplus rows.
 */
export function afterReset(context: RowsContext, settings: RowsSettings, of: DataClass, old: Delta<AnyCrdt>): void {
  const draft = draftOf(context, settings, of)
  draft.table = tableOf(draft.maps, map => cellsIn(old.state, map), draft.table)
  applyReady(draft)
  const live = isLive(context, of)
  removeUnconfirmed(draft, id => !live || draft.kept.has(id))
  finish(draft, live)
}
