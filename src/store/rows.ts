/**
 * The handles that `rows` returns. This is loaded on first use, together with the node's code for rows.
 */

import { invariant, show } from '../core/base/error'
import { inspectable } from '../core/base/inspect'
import { memoByIdentity } from '../core/base/memo'
import type { NodeOptions } from '../node/node-state'
import { confirmedOf } from '../node/outbox/context'
import { hasDots } from '../node/outbox/ledger'
import { awaitsServer } from '../node/outbox/queries'
import type { Part } from '../node/part'
import type { ReplicatedCode } from '../node/replicated/peers'
import { settingsOf } from '../node/replicated/settings'
import type { RowMap } from '../node/rows/fields'
import { whyNoRows } from '../node/rows/fields'
import { markersFor, rowsMarker } from '../node/rows/markers'
import { type RowsRequest, rowsPart } from '../node/rows/part'
import { noFilters, type WithRows } from '../node/rows/state'
import { type Filter, filterOf, isCovered, matches, type RowFilter } from '../node/selection/filter'
import { behindView } from '../types/champ-view'
import { type AnyCrdt, fieldView } from '../types/contract'
import { filter as filterView } from '../views/map-values'
import type { StoreContext } from './context'
import { type Field, type LocalField, type Plan, shownFields } from './plan'
import { soon } from './platform'
import type { Subscribe } from './watchers'

/** The rows that a filter selects. */
export interface Rows<Value> {
  /** The rows that this store has, by key. */
  readonly value: Value
  /** True once the server has sent all rows of the filter. It stays true offline. */
  readonly isComplete: boolean
}

/**
 * The rows that a filter selects. In a field that loads on demand, a subscription loads them.
 *
 * @see docs/rows.md#load-some-rows
 */
export interface RowsHandle<Shown> {
  /** The current rows. It keeps the same reference until they change or become complete. */
  readonly value: Shown
  /** Calls `listener` after each change of the rows, and when they become complete. Returns an unsubscribe function. */
  readonly subscribe: Subscribe<Shown>
}

/** Lets `Hydration` find the same rows in another store. */
export interface WithFilter {
  readonly filter: RowFilter
}

type AnyRows = ReadonlyMap<string, unknown>

/** A store keeps this many handles without subscribers, so that equal filters share one. */
const idleMax = 1000

interface Kept {
  readonly handle: RowsHandle<unknown>
  count: number
}

const handlesOf = /* @__PURE__ */ memoByIdentity((_: StoreContext) => new Map<string, Kept>())

/** Returns the handle of a filter. `make` is called only for a new one. Throws for an invalid filter. */
export function sharedRows<Shown>(
  context: StoreContext,
  { name, label }: Field,
  given: unknown,
  make: (filter: Filter) => RowsHandle<Shown>,
): RowsHandle<Shown> {
  const filter = filterOf(name, given, label)
  const handles = handlesOf(context)
  const known = handles.get(filter.id)
  if (known !== undefined) return known.handle as RowsHandle<Shown>
  for (const [id, { count }] of handles) {
    if (handles.size < idleMax) break
    if (count === 0) handles.delete(id)
  }
  const made = make(filter)
  const kept: Kept = {
    count: 0,
    handle: inspectable<RowsHandle<Shown> & WithFilter>({
      get filter() {
        const { keys, prefix, where } = filter
        return { ...(keys && { keys: [...keys] }), prefix, where: Object.fromEntries(where) }
      },
      get value() {
        return made.value
      },
      subscribe(listener, options) {
        let unsubscribe: (() => void) | undefined = made.subscribe(listener, options)
        kept.count++
        return () => {
          if (unsubscribe !== undefined) kept.count--
          unsubscribe?.()
          unsubscribe = undefined
        }
      },
    }),
  }
  handles.set(filter.id, kept)
  return kept.handle as RowsHandle<Shown>
}

/** Returns a view of the rows that a filter selects. It looks only at the rows that have changed. */
export const selecting = (filter: Filter): ((all: AnyRows) => AnyRows) =>
  filterView((row: unknown, key: string) => matches(filter, key, row))

/** Returns the handle of some rows of an eventual or causal map. */
export function localRows(
  context: StoreContext,
  field: LocalField,
  given: unknown,
  read: () => unknown,
): RowsHandle<Rows<AnyRows>> {
  return sharedRows(context, field, given, filter => {
    const select = selecting(filter)
    let last: Rows<AnyRows> | undefined
    const current = (): Rows<AnyRows> => {
      const [value, isComplete] = [select(read() as AnyRows), hasAllRows(context, field, filter)]
      if (last?.value !== value || last.isComplete !== isComplete) last = Object.freeze({ value, isComplete })
      return last
    }
    const watched = context.watchers.watch(current)
    const count = (count: 1 | -1): void => {
      if (!context.options.onDemand?.includes(field.label)) return
      // Later, because the node takes no request while a recipe runs.
      soon(() => context.isClosed || context.take<RowsRequest>({ kind: 'rows', filter, count }))
    }
    return {
      get value() {
        return current()
      },
      subscribe(listener, options) {
        count(1)
        const unsubscribe = watched.subscribe(listener, options)
        return () => {
          unsubscribe()
          count(-1)
        }
      },
    }
  })
}

function hasAllRows(context: StoreContext, { name, of }: LocalField, filter: Filter): boolean {
  const state = context.state<Partial<WithRows>>()
  if (state.partial.lacks.includes(rowsMarker(of, name))) return isCovered(filter, state.rows?.[of].loaded ?? noFilters)
  // A map that does not load on demand is complete once any data has arrived from the server.
  return !awaitsServer(state) || context.firstSync().isDone || hasDots(confirmedOf(state, of).seen)
}

/** Returns the fields that the option `onDemand` names. Throws `InvariantError` if it is invalid. */
function onDemandFields(plan: Plan, onDemand: unknown = []): readonly Field[] {
  invariant(Array.isArray(onDemand), 'argument', () => {
    return `Store: onDemand must be an array of field names, such as ["cards"], got ${show(onDemand)}.`
  })
  return onDemand.map(label => {
    const field = shownFields(plan.fields).find(each => each.label === label)
    const problem = field ? whyNoRows(shownTypeOf(plan, field), field.datum.guarantee) : 'the schema has no such field'
    invariant(
      problem === undefined,
      'argument',
      () => `Store: onDemand cannot list ${show(label)}, because ${problem}.`,
    )
    return field as Field
  })
}

/**
 * Returns a field's type as the application sees it. A migrated eventual or causal field is still stored with its
 * original type.
 */
function shownTypeOf({ shown, local }: Plan, field: Field): Field['type'] {
  const of = local.find(each => each === field)?.of
  const record = of && (shown[of].lens?.shape ?? shown[of])
  return record?.children.find(([label]) => label === field.label)?.[1] ?? field.type
}

/** Makes the part of a node that sends and receives single rows. */
export function rowsPartOf(plan: Plan, onDemand: string | undefined, options: NodeOptions, code: ReplicatedCode): Part {
  const maps = mapsOf(plan)
  const names = onDemandFields(plan, onDemand && JSON.parse(onDemand)).map(({ name }) => name)
  return rowsPart({
    ...settingsOf(options, code),
    ...code,
    maps,
    onDemand: maps.flatMap(({ name }) => (names.includes(name) ? name : [])),
    markersOf: some => markersFor(some, plan.local),
  })
}

/** A map that a migration has removed counts too, because older clients still use it. */
const mapsOf = /* @__PURE__ */ memoByIdentity((plan: Plan): readonly RowMap[] =>
  plan.local.flatMap(field => {
    const { name, of, at, type, datum } = field
    if (whyNoRows(shownTypeOf(plan, field), datum.guarantee) !== undefined) return []
    const show = behindView(fieldView(plan[of], plan[of].bottom, at) as object)?.show as RowMap['show'] | undefined
    if (show === undefined) return []
    const row = shownTypeOf(plan, field).children[0]?.[1]
    const shape = row?.lens?.shape ?? row
    const properties = shape?.tag === 'struct' ? shape.children.map(([label]) => label) : undefined
    return { name, of, at, type, properties, cell: (type as AnyCrdt & Pick<RowMap, 'cell'>).cell, show }
  }),
)
