/** Records which rows each sink wants. */

import { type CausalContext, emptyContext, joinContexts, subtractContexts } from '../../clocks/causal-context'
import { memoByIdentity } from '../../core/base/memo'
import { classes, type DataClass } from '../base/data-class'
import { hasField, isHidden } from '../base/field-set'
import { commonDots } from '../base/ledger'
import { partialMaps, withPartialMaps } from '../base/pseudo-fields'
import {
  byClass,
  contactOf,
  disconnect,
  hasUpstream,
  isFollower,
  setContact,
  setOutbox,
  syncedOf,
} from '../kernel/outbox-context'
import { bytesOfFilter, filterBytesMax, withinBudget } from '../selection/budget'
import { type Filter, type Filters, filterOf } from '../selection/filter'
import { fieldsOf, hiddenFor, lacksOf, syncWith } from '../state/partial-state'
import { withoutBuffer } from '../sync/core/queries'
import { withoutStaleProgress } from '../sync/sending/parking'
import type { Follow } from '../wire/outbox-messages'
import type { FilterChange, Resume, Want } from '../wire/row-messages'
import { dotsBy, mapsOf, type RowMap, type RowsSettings } from './fields'
import { sendParents } from './parents'
import { canResume, park, resume } from './series'
import type { Sink, Stream } from './sink-state'
import { filtersOf, noFilters, type RowsContext, setRows } from './state'

const newSink: Sink = {
  want: undefined,
  wanted: noFilters,
  refused: [],
  idle: new Map(),
  uncounted: [],
  streams: undefined,
  queue: [],
  isHeld: false,
  hellos: [],
  resumes: {},
}

export function setSink(context: RowsContext, peer: string, changes: Partial<Sink>): void {
  const { sinks, due } = context.rows
  const sink = { ...(sinks.get(peer) ?? newSink), ...changes }
  setRows(context, { sinks: sinks.with(peer, sink), due: due.includes(peer) ? due : [...due, peer] })
}

/** Returns true while a follower's first patch waits for rows of this store's upstream, for hashes or for its job. */
export const isLoading = ({ streams }: Sink): boolean => classes.some(of => streams?.[of]?.mode === 'first')

/** Only an earlier release sends more filters than fit. Those wait until they do, as far as there is memory. */
function setWanted(context: RowsContext, peer: string, wanted: Filters): void {
  const bytes = [...wanted.values()].reduce((sum, filter) => sum + bytesOfFilter(filter), 0)
  if (bytes > filterBytesMax) disconnect(context, peer, 'Too many filters: at most 4 MiB in all.')
  else setSink(context, peer, { wanted })
  context.hasNewDemand = true
}

export function receiveWant(context: RowsContext, settings: RowsSettings, peer: string, want: Want): void {
  const { event } = contactOf(context, peer)
  const { hidden = [] } = event
  // Mark a map as partly loaded for the peer only if this store has all of it. Marking any other would stop the two
  // stores from exchanging pending changes.
  const isWhole = ({ name, of }: RowMap): boolean =>
    !settings.onDemand.includes(name) && !hasField(withPartialMaps(lacksOf(context, settings[of]), of), name)
  const names = settings.maps.flatMap(map =>
    want.onDemand.includes(map.name) && !isHidden(hidden, map.name) && isWhole(map) ? map.name : [],
  )
  const added = settings.pseudoFieldsOf(names).filter(name => !hidden.includes(name))
  if (added.length > 0) {
    setContact(context, peer, { event: { ...event, hidden: [...hidden, ...added] } })
    setOutbox(context, { hidesFields: true })
  }
  // The request stays in memory, so a peer must not fill it with maps and dots that do not exist.
  const held = settings.maps.flatMap(({ name }) => want.held.find(({ map }) => map === name) ?? [])
  const onDemand = settings.maps.flatMap(({ name }) => (want.onDemand.includes(name) ? name : []))
  const dots = byClass(of => dotsBy(syncedOf(context, of).seen, want.dots[of].ids))
  park(context, peer)
  setSink(context, peer, { ...newSink, want: { ...want, filters: [], onDemand, held, dots } })
  setWanted(context, peer, filtersOf(want.filters))
}

export function receiveFilters(context: RowsContext, peer: string, { added, removed }: FilterChange): void {
  const wanted = new Map(context.rows.sinks.get(peer)?.wanted)
  for (const { id } of removed) wanted.delete(id)
  for (const filter of added) wanted.set(filter.id, filter)
  setWanted(context, peer, wanted)
}

export function receiveResume(context: RowsContext, peer: string, asked: Resume): void {
  const sink = context.rows.sinks.get(peer)
  if (sink?.want?.round === asked.round) setSink(context, peer, { resumes: { ...sink.resumes, [asked.of]: asked } })
}

const everyRow = /* @__PURE__ */ memoByIdentity(({ name }: RowMap) => filterOf(name, {}))

const admitted = /* @__PURE__ */ memoByIdentity((wanted: Filters) => withinBudget([...wanted.values()]))

/** Returns a follower's filters on a map. If it does not load that on demand, it gets all rows that it may read. */
export function filtersIn({ want, wanted }: Sink, map: RowMap): Filter[] {
  return want?.onDemand.includes(map.name)
    ? admitted(wanted).filter(({ field }) => field === map.name)
    : [everyRow(map)]
}

export function serve(
  context: RowsContext,
  settings: RowsSettings,
  peer: string,
  follow: Follow,
  restartSync: Sink['restartSync'],
): void {
  // A client that has taken this edge for an authority follows again when it learns better. Rows would only delay that.
  if (context.outbox.isEdge && isFollower(context) && classes.some(of => follow.sessions[of] !== 0)) return
  // A neighbor may have asked before this store reached its server. It has sent no `want`, which would mean all rows.
  const isOffer = follow.isMutual && isFollower(context) && !(context.outbox.decides && hasUpstream(context))
  const mode = isOffer ? 'offer' : 'first'
  const { want, resumes } = context.rows.sinks.get(peer) ?? newSink
  const queue: Sink['queue'][number][] = []
  const streams = byClass(of => {
    const maps = mapsSentAsRows(context, settings, peer, of)
    if (maps === undefined) return undefined
    if (isFollower(context)) dropBufferedDeltas(context, peer, of)
    const stream = newStream(follow, of, maps, mode, want?.dots[of] ?? emptyContext())
    const resumed = resume(context, settings, of, peer, stream, resumes[of])
    for (const item of resumed?.queue ?? []) queue.push(item)
    return resumed?.stream ?? stream
  })
  if (classes.some(of => streams[of])) sendParents(context, peer)
  // The hashes in a request from an earlier handshake are outdated.
  const current = want?.round === follow.round ? want : want && { ...want, held: [] }
  setSink(context, peer, { want: current, streams, queue, hellos: [], resumes: {}, restartSync })
  context.hasNewDemand = true
}

/** Ends the streams of a peer. Its `want` stays, because that of its next handshake overtakes `unfollow`. */
export function endServing(context: RowsContext, peer: string): void {
  if (context.rows.sinks.get(peer)?.streams === undefined) return
  park(context, peer)
  setSink(context, peer, { streams: undefined, queue: [], isHeld: false, hellos: [] })
  context.hasNewDemand = true
}

/**
 * Returns the partial maps that a peer may read. Undefined if neither store has one, so that it needs no patches.
 */
function mapsSentAsRows(
  context: RowsContext,
  settings: RowsSettings,
  peer: string,
  of: DataClass,
): RowMap[] | undefined {
  const hidden = fieldsOf(context, settings[of], hiddenFor(context, peer))
  const names = [...partialMaps(hidden, of), ...partialMaps(lacksOf(context, settings[of]), of)]
  if (names.length === 0) return undefined
  return mapsOf(settings, of).filter(map => names.includes(map.name) && !hasField(hidden, map.name))
}

/** Makes a peer catch up in one message. With several, it would show the other fields of a change before its rows. */
function dropBufferedDeltas(context: RowsContext, peer: string, of: DataClass): void {
  const sync = withoutStaleProgress(context[of].sync, peer, fields => !canResume(context, peer, of, fields))
  context[of] = { ...context[of], sync: withoutBuffer(sync) }
}

function newStream(
  { round, claims }: Follow,
  of: DataClass,
  maps: readonly RowMap[],
  mode: Stream['mode'],
  unsent: CausalContext,
): Stream {
  const { seen } = claims[of]
  return {
    round,
    maps,
    mode,
    hasPatch: false,
    served: noFilters,
    holdings: new Map(),
    base: undefined,
    isDue: true,
    needed: seen,
    unsent,
    sent: seen,
    searched: seen,
    series: undefined,
    comparison: { state: 'none' },
  }
}

export function mention(context: RowsContext, peer: string, of: DataClass, dots: CausalContext): void {
  const streams = context.rows.sinks.get(peer)?.streams
  const stream = streams?.[of]
  if (streams === undefined || stream === undefined) return
  // The dots that neither an earlier patch nor anti-entropy delivers.
  const unknown = subtractContexts(subtractContexts(dots, stream.sent), syncWith(context, of, peer).replica.seen)
  const unsent = joinContexts(stream.unsent, commonDots(unknown, syncedOf(context, of).seen))
  if (unsent !== stream.unsent) setSink(context, peer, { streams: { ...streams, [of]: { ...stream, unsent } } })
}
