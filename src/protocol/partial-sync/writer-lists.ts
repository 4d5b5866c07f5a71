/**
 * Records who writes to the whole fields of followers with partial maps. A state does not show who has removed
 * something, so only a server that has watched every change can leave out the other writers.
 */

import { contextLeq, countDots, emptyContext, subtractContexts } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import {
  countReplicas,
  emptyReplicaMap,
  getOf,
  joinReplicaMaps,
  mapDifferentReplicas,
  replicaMapOf,
} from '../../clocks/replica-map'
import { addWriters } from '../../codec/size-writer'
import { sameItems } from '../../core/collections/arrays'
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
import { namesHeld } from '../sync/core/leaf-fields'
import type { RowsSettings } from './fields'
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
}

/** Returns the properties of a list that accounts for all of confirmed state. */
export function upToNow(context: RowsContext, of: DataClass): Pick<WriterList, 'version' | 'session' | 'ledger'> {
  const { replica: version, session } = context[of].sync
  return { version, session, ledger: ledgerIn(context, of) }
}

/** Returns the writers that the whole fields of a version name. */
function namedIn(type: AnyCrdt, version: Delta<AnyCrdt>, omitted: FieldSet): Set<ReplicaId> {
  const writers = new Set<ReplicaId>()
  addWriters(writers, type, withoutFields(type, version, omitted).state)
  return writers
}

function withMore(writers: WriterList['writers'], ids: Iterable<ReplicaId>): WriterList['writers'] {
  const added = [...new Set(ids)].filter(id => getOf(writers, id) === undefined)
  const pageOf = (at: number): number => 1 + Math.floor((countReplicas(writers) + at) / pageWriters)
  return joinReplicaMaps(writers, replicaMapOf(added.map((id, at) => [id, pageOf(at)])), page => page)
}

/** Starts the list for the followers with some hidden fields, if they need one. */
export function ensureList(context: RowsContext, settings: RowsSettings, of: DataClass, hidden: FieldSet): void {
  const { type } = settings[of]
  const { lists } = context.partial
  const { replica } = context[of].sync
  const count = countReplicas(replica.seen)
  const known = listFor(context, of, hidden)
  if (known !== undefined) {
    setLists(
      context,
      lists.map(list => (list === known ? used(list, settings) : list)),
    )
    return
  }
  if (count < fewPastWriters(settings) || lists.length >= listsMax) return
  if (!hasWholeFields(context, type, of, hidden)) return
  const omitted = omittedFor(hidden, of)
  // A few unknown writers are all listed, so that no follower has to reset.
  const isCutOff = count >= settings.pastWritersMin
  const number = lists.reduce((last, list) => Math.max(last, list.number), 0) + 1
  const writers = withMore(emptyReplicaMap(), isCutOff ? namedIn(type, replica, omitted) : replica.seen.ids)
  const list: WriterList = {
    number,
    of,
    omitted,
    writers,
    dots: writersOf(replica, writers),
    cutoff: isCutOff ? cutoffOf(newInstanceId(context.moment) + 2 * number) : emptyContext(),
    firstDots: countDots(replica.seen),
    usedAt: count,
    ...upToNow(context, of),
  }
  note(context, isCutOff ? 'cutoff' : 'writers listed')
  setLists(context, [...lists, list])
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
  if (replica === version && session === list.session) return list
  if (!contextLeq(version.seen, replica.seen)) return undefined
  const writers = withMore(list.writers, possibleWriters(context, settings[of].type, list))
  const { pastWritersMin } = settings
  if (countReplicas(writers) - countReplicas(list.writers) >= factors.flood * pastWritersMin) return undefined
  const added = mapDifferentReplicas(writers, list.writers, (page, old) => (old === undefined ? page : undefined))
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
