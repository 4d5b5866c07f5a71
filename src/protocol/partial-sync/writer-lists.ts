/**
 * Records who writes to the whole fields of followers with partial maps. A state does not show who has removed
 * something, so only a server that has watched every change can leave out the other writers.
 */

import { contextLeq, countDots, emptyContext, subtractContexts } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import {
  countReplicas,
  emptyReplicaMap,
  entriesOnlyIn,
  getOf,
  joinReplicaMaps,
  replicaMapOf,
} from '../../clocks/replica-map'
import { addWriters } from '../../codec/size-writer'
import { sameItems, withItem } from '../../core/collections/arrays'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { cutoffOf } from '../base/cutoff'
import type { DataClass } from '../base/data-class'
import { type FieldSet, hasField, sameFields, withoutFields } from '../base/field-set'
import { filterWriters, hasDots, missingAnywhere, unionOf } from '../base/ledger'
import { newInstanceId, note } from '../kernel/effects'
import { ledgerIn } from '../kernel/outbox-context'
import {
  fewPastWriters,
  hasWholeFields,
  listFor,
  omittedFor,
  showsEffects,
  writersOf,
} from '../replicated/kept-writers'
import { partialWith, type WriterList } from '../state/partial-state'
import { bytesOf } from '../sync/core/item-size'
import { namesHeld } from '../sync/core/leaf-fields'
import type { Want } from '../wire/row-messages'
import { rowsPerBucket } from './compare'
import { hasMap, mapsOf, type RowsSettings } from './fields'
import { isOlder, wallMsOf } from './record-dates'
import type { RowsContext } from './state'

/** Followers with yet other whole fields get all writers. */
const listsMax = 8

/** The writers of a list are saved in records of this many. */
const pageWriters = 128

/** The thresholds of a list, as multiples of `pastWritersMin`. */
const factors = {
  /** A step that adds this many, such as an import, ends the list. The next one leaves them out. */
  flood: 4,
  /** A list ends once the room has gained this many while no follower has used it. */
  unused: 16,
  /** A list gets a successor if that has this many fewer. */
  needless: 1 / 4,
  /** The same for each row of the largest follower. Those writers then take about a fifth of the bytes of its rows. */
  needlessPerRow: 1 / 640,
  /** And for each byte of the whole fields, which other visits do not fetch. The writers then take ten times that. */
  needlessPerByte: 1 / 1280,
}

/** The time between two reviews of a list, as a multiple of `pastAfterMs`. */
const reviewWeeks = 4

/** Returns the properties of a list that accounts for all of confirmed state. */
export function upToNow(context: RowsContext, of: DataClass): Pick<WriterList, 'version' | 'session' | 'ledger'> {
  const { replica: version, session } = context[of].sync
  return { version, session, ledger: ledgerIn(context, of) }
}

/** Returns the writers that the whole fields of a version name. */
const namedIn = (type: AnyCrdt, version: Delta<AnyCrdt>, omitted: FieldSet): Set<ReplicaId> =>
  addWriters(new Set(), type, withoutFields(type, version, omitted).state)

function withMore(writers: WriterList['writers'], ids: Iterable<ReplicaId>): WriterList['writers'] {
  const added = [...new Set(ids)].filter(id => getOf(writers, id) === undefined)
  const pageOf = (at: number): number => 1 + Math.floor((countReplicas(writers) + at) / pageWriters)
  return joinReplicaMaps(writers, replicaMapOf(added.map((id, at) => [id, pageOf(at)])), page => page)
}

/** Starts or reviews the list for a follower with some hidden fields, if it needs one. */
export function ensureList(
  context: RowsContext,
  settings: RowsSettings,
  of: DataClass,
  hidden: FieldSet,
  want?: Want,
): void {
  const { lists } = context.partial
  const count = countReplicas(context[of].sync.replica.seen)
  const known = listFor(context, of, hidden)
  const omitted = omittedFor(hidden, of)
  if (known === undefined) {
    const isFull = lists.filter(list => !successorOf(lists, list)).length >= listsMax
    if (count >= fewPastWriters(settings) && !isFull && hasWholeFields(context, settings[of].type, of, hidden))
      addList(context, newList(context, settings, of, omitted))
    return
  }
  const rows = rowsHeld(settings, of, want)
  const list = used(rows > known.rowsMax ? { ...known, rowsMax: rows } : known, settings)
  const isDue = count >= settings.pastWritersMin && isOlder(context, list, reviewWeeks * settings.pastAfterMs)
  const next = isDue ? { ...list, wallMs: wallMsOf(context), rowsMax: rows } : list
  setLists(context, withItem(lists, lists.indexOf(known), next))
  if (!isDue || successorOf(lists, known)) return
  const successor = newList(context, settings, of, omitted)
  if (isWorthReset(settings, list, successor)) addList(context, successor)
}

function newList(context: RowsContext, settings: RowsSettings, of: DataClass, omitted: FieldSet): WriterList {
  const { replica } = context[of].sync
  const count = countReplicas(replica.seen)
  // A few unknown writers are all listed, so that no follower has to reset.
  const isCutOff = count >= settings.pastWritersMin
  const number = context.partial.lists.reduce((last, list) => Math.max(last, list.number), 0) + 1
  const ids = isCutOff ? namedIn(settings[of].type, replica, omitted) : replica.seen.ids
  const writers = withMore(emptyReplicaMap(), ids)
  return {
    number,
    cacheKey: {},
    of,
    omitted,
    writers,
    dots: writersOf(replica, writers),
    cutoff: isCutOff ? cutoffOf(newInstanceId(context.moment) + 2 * number) : emptyContext(),
    firstDots: countDots(replica.seen),
    usedAt: count,
    wallMs: wallMsOf(context),
    rowsMax: 0,
    ...upToNow(context, of),
  }
}

function addList(context: RowsContext, list: WriterList): void {
  note(context, hasDots(list.cutoff) ? 'cutoff' : 'writers listed')
  setLists(context, [...context.partial.lists, list])
}

/**
 * Returns the later list for the same fields, which replaces this one after a week. By then, recent backups know its
 * cutoff, so that its followers can still return a lost removal.
 */
const successorOf = (lists: readonly WriterList[], { number, of, omitted }: WriterList): WriterList | undefined =>
  lists.find(other => other.number > number && other.of === of && sameFields(other.omitted, omitted))

/** Estimates the rows that a follower holds from the number of their hashes. */
const rowsHeld = (settings: RowsSettings, of: DataClass, want: Want | undefined): number =>
  (want?.held ?? []).reduce(
    (sum, { map, hashes }) => sum + (hasMap(mapsOf(settings, of), map) ? (hashes.length * rowsPerBucket) / 2 : 0),
    0,
  )

/** Returns true if a successor leaves out enough writers for all followers to fetch their data again. */
function isWorthReset(settings: RowsSettings, list: WriterList, successor: WriterList): boolean {
  const { of, omitted, version, rowsMax } = list
  const { type } = settings[of]
  const wholeBytes = bytesOf(type, withoutFields(type, version, omitted).state)
  const cost = factors.needlessPerRow * rowsMax + factors.needlessPerByte * wholeBytes
  const needless = countReplicas(list.writers) - countReplicas(successor.writers)
  return needless >= settings.pastWritersMin * Math.max(factors.needless, cost)
}

/** Moves `usedAt` only in long steps, since each costs a write. */
function used(list: WriterList, { pastWritersMin }: RowsSettings): WriterList {
  const count = countReplicas(list.version.seen)
  return count < list.usedAt + pastWritersMin ? list : { ...list, usedAt: count }
}

function setLists(context: RowsContext, lists: readonly WriterList[]): void {
  if (!sameItems(lists, context.partial.lists)) context.partial = partialWith(context.partial, { lists })
}

/** Brings the lists up to confirmed state. It must run before the step's deltas leave `context.gained`. */
export function updateLists(context: RowsContext, settings: RowsSettings): void {
  const { lists } = context.partial
  if (lists.length === 0) return
  const next = lists.flatMap(list => {
    const updated = withNewWriters(context, settings, list)
    // Its followers must get another cutoff, or none.
    if (updated === undefined) context.gained.unshift({ of: list.of, delta: undefined })
    return updated ?? []
  })
  setLists(context, next)
}

/** Returns undefined if the list ends. */
function withNewWriters(context: RowsContext, settings: RowsSettings, list: WriterList): WriterList | undefined {
  const { of, version } = list
  const { replica, session } = context[of].sync
  const successor = successorOf(context.partial.lists, list)
  if (successor && isOlder(context, successor, settings.pastAfterMs)) return undefined
  if (replica === version && session === list.session) return list
  if (!contextLeq(version.seen, replica.seen)) return undefined
  const writers = withMore(list.writers, possibleWriters(context, settings[of].type, list))
  const { pastWritersMin } = settings
  if (countReplicas(writers) - countReplicas(list.writers) >= factors.flood * pastWritersMin) return undefined
  const added = entriesOnlyIn(writers, list.writers)
  const continued = filterWriters(subtractContexts(replica.seen, version.seen), id => getOf(writers, id) !== undefined)
  // A repair can also change the marks of known dots.
  const dots =
    session === list.session
      ? writersOf(replica, added, writersOf(replica, continued, list.dots))
      : writersOf(replica, writers)
  const next = { ...list, writers, dots, ...upToNow(context, of) }
  if (hasFollowers(context, list)) return used(next, settings)
  return countReplicas(replica.seen) < list.usedAt + factors.unused * pastWritersMin ? next : undefined
}

const hasFollowers = ({ partial }: RowsContext, { of, omitted }: WriterList): boolean =>
  [...partial.copies.values()].some(
    copy => copy.of === of && copy.peers.size > 0 && sameFields(omittedFor(copy.hidden, of), omitted),
  )

/**
 * Returns the writers that may have affected the whole fields since the list's version. A new dot is ruled out only by
 * a delta that shows all its effects, and has none there.
 */
function possibleWriters(context: RowsContext, type: AnyCrdt, list: WriterList): ReplicaId[] {
  const { of, omitted, version } = list
  const { replica, session } = context[of].sync
  const news = subtractContexts(replica.seen, version.seen)
  const deltas = context.gained.flatMap(({ of: other, delta }) =>
    other === of && delta && showsEffects(context, of, delta) ? delta : [],
  )
  const hasContent = ({ state }: Delta<AnyCrdt>): boolean =>
    namesHeld(type, state).some(name => !hasField(omitted, name))
  const unrelated = unionOf(deltas, delta => (hasContent(delta) ? emptyContext() : delta.seen))
  // A repair or a purge can change the content of known dots.
  const isRewritten = session !== list.session || (!hasDots(news) && replica.state !== version.state)
  return [
    ...subtractContexts(news, unrelated).ids,
    ...deltas.filter(hasContent).flatMap(delta => [...delta.seen.ids, ...namedIn(type, delta, omitted)]),
    ...(isRewritten ? [...namedIn(type, replica, omitted), ...missingAnywhere(list.ledger).ids] : []),
  ]
}
