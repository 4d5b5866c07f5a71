/**
 * Adds the needs of other stores to what this one loads.
 *
 * Neighbors, such as tabs, hold each other's rows. Only one of them has the storage, and each may have to rebase the
 * other's pending changes.
 */

import { contextLeq, joinContexts, subtractContexts } from '../../clocks/causal-context'
import { classes, type DataClass } from '../base/data-class'
import { sameFields } from '../base/field-set'
import { filterWriters, hasDots } from '../base/ledger'
import { allContacts, confirmedOf, contactOf, followerOf, isSourceOpen, ownerOf, post } from '../kernel/outbox-context'
import { withinBudget } from '../selection/budget'
import { basicOf, type Filter, isCovered } from '../selection/filter'
import type { NodeState } from '../state/node-state'
import type { Contact } from '../state/outbox-state'
import { lacksOf } from '../state/partial-state'
import { hasSameFilters, knownTo, type OthersDemand, onDemandAmong, ownFilters, sendFirst } from './demand'
import { knowsIdleWindows } from './earlier-releases'
import { hasMap, type RowsSettings } from './fields'
import { sourcesOf } from './servable'
import { cachedMaps, type RowsContext, refusalOf, setRows, type WithRows } from './state'

export function demandOfOthers(context: RowsContext): OthersDemand {
  const { theirs, sinks, parked } = context.rows
  const ofParked = [...parked.values()].flatMap(({ patches }) => [...(patches.at(-1)?.served.values() ?? [])])
  const shown = new Set(ofParked.map(({ id }) => id))
  const ofNeighbors = [...theirs.values()].flatMap(interest => {
    const filters = [...interest.loaded, ...interest.loading]
    const theirIdle = new Set('idle' in interest ? interest.idle : [])
    for (const { id } of filters) if (!theirIdle.has(id)) shown.add(id)
    return filters
  })
  const ofSinks = [...sinks].flatMap(([peer, sink]) =>
    sourcesOf(context, peer, sink).map(([, source]) => {
      if (!sink.idle.has(source.id)) shown.add(source.id)
      return source
    }),
  )
  return { ofSinks, ofNeighbors, ofParked, shown }
}

/**
 * Requests the changes that a neighbor's pending changes wait for. The upstream may otherwise send their ids (dots)
 * only to that neighbor.
 */
export function requestDots(context: RowsContext): void {
  const { upstream, decides } = context.outbox
  if (upstream === undefined || decides || !isSourceOpen(context, upstream)) return
  for (const of of classes) {
    const { asked } = context.rows
    const { dots: entries } = followerOf(context, of).outbox
    const needed = allContacts(context).reduce(
      (all, { [of]: { receiving } }) => (receiving.state === 'behind' ? joinContexts(all, receiving.needs) : all),
      filterWriters(entries, id => ownerOf(id) !== ownerOf(context.self)),
    )
    const dots = subtractContexts(needed, confirmedOf(context, of).seen)
    if (asked === undefined || !hasDots(dots) || contextLeq(dots, asked.dots[of])) continue
    post(context, upstream, { kind: 'await', of, dots })
    setRows(context, { asked: { ...asked, dots: { ...asked.dots, [of]: joinContexts(asked.dots[of], dots) } } })
  }
}

const classOf = ({ maps }: RowsSettings, { field }: Filter): DataClass | undefined =>
  maps.find(({ name }) => name === field)?.of

/** Returns true if this store has all rows of a filter, or could never get them. */
function hasRows(node: Pick<RowsContext, 'rows' | 'partial'>, settings: RowsSettings, filter: Filter): boolean {
  const of = classOf(settings, filter)
  if (of === undefined || !hasMap(cachedMaps(node, settings, of), filter.field)) return true
  return isCovered(filter, node.rows[of].loaded) || refusalOf(node.rows, filter) !== undefined
}

export function hasRowsOf(context: RowsContext, settings: RowsSettings, neighbor: string): boolean {
  const { loaded = [] } = context.rows.theirs.get(neighbor) ?? {}
  return loaded.every(filter => hasRows(context, settings, filter))
}

export function isCaughtUp(context: RowsContext, settings: RowsSettings): boolean {
  const { patches, informed, theirs } = context.rows
  // An earlier release announces nothing if only its strong maps load on demand.
  const awaited = settings.onDemand.length > 0 ? informed : []
  return patches.length === 0 && awaited.every(name => theirs.has(name) && hasRowsOf(context, settings, name))
}

/** Returns true if this store and a peer are clients with the same read permissions. */
export function sharesRows(context: RowsContext, settings: RowsSettings, { hello }: Contact): boolean {
  if (context.outbox.decides || hello?.role !== 'follower' || hello.decides) return false
  return classes.every(of => sameFields(hello.lacks[of], lacksOf(context, settings[of])))
}

/** Sends this store's filters to the neighbors that have the same read permissions. */
export function informNeighbors(
  context: RowsContext,
  settings: RowsSettings,
  earlier: NodeState & Partial<WithRows>,
): void {
  const { contacts, decides } = context.outbox
  if (decides || settings.allOnDemand.length === 0) return
  const neighbors = [...contacts].flatMap(([name, contact]) => (sharesRows(context, settings, contact) ? name : []))
  const { rows } = context
  if (neighbors.length + rows.informed.length === 0) return
  const isSame = hasSameFilters(rows, earlier.rows)
  const uninformed = neighbors.filter(name => !isSame || !rows.informed.includes(name))
  if (uninformed.length === 0 && neighbors.length === rows.informed.length) return
  const { used, idle } = ownFilters(rows)
  const own = withinBudget(onDemandAmong(settings, [...used, ...idle]))
  // Only tabs get the filters on strong maps, which may name private rows. They load them once this store has left.
  const strong = withinBudget(
    [...used, ...idle].filter(
      ({ field }) => !settings.onDemand.includes(field) && settings.allOnDemand.includes(field),
    ),
  )
  const isLoaded = (filter: Filter): boolean =>
    [filter, basicOf(filter)].some(({ id }) => rows[classOf(settings, filter) as DataClass].loaded.has(id))
  const idleIds = idle.flatMap(({ id, limit }) => (limit === undefined ? [] : id))
  for (const name of uninformed) {
    const known = knownTo(context, name, own)
    const loaded = known.filter(isLoaded)
    const ofTab = knownTo(context, name, contactOf(context, name).event.isTab ? strong : [])
    const loading = [...known.filter(each => !isLoaded(each)), ...ofTab]
    const hasIdle = idleIds.length > 0 && knowsIdleWindows(context, name)
    const interest = { kind: 'interest', loaded, loading } as const
    sendFirst(context, name, hasIdle ? { ...interest, kind: 'idle interest', idle: idleIds } : interest)
  }
  setRows(context, { informed: neighbors })
}
