/**
 * Tables: the form in which lazy views pass rows to each other.
 *
 * Applications see a table through a facade, which costs more to create than most updates. So a chain of views creates
 * one only for its last result.
 */

import { invariant } from '../core/base/error'
import { type Facade, source, withPlaceholder } from '../core/base/facade'
import { memoByIdentity, once } from '../core/base/memo'
import { withPrototype } from '../core/base/objects'
import { checkSameBuild } from '../core/base/package-copy'
import { type AnyChamp, emptyChamp } from '../core/collections/champ'
import { behindView, mapView, type Show, setView } from '../types/champ-view'

/** Turns a *row*, which is what a trie stores under a key, into the value that callbacks receive. */
export type AnyShow = Show<unknown, unknown>

const tableMark: unique symbol = /* @__PURE__ */ Symbol('table')

/** One version of a map, set or sorted list. */
export interface Table {
  readonly [tableMark]: true
  readonly map: AnyChamp
  readonly show: AnyShow
  readonly isSet: boolean
  /** Shared by the versions of one map, of one group, or of one view's result. */
  readonly series: object
  /** The states that views computed from this table. An entry lasts as long as both the table and its view. */
  cache: WeakMap<object, unknown> | undefined
  facade: object | undefined
  createFacade(): object
  /** In a sorted table: puts a result that was computed from this table into its order. */
  inOrder?(result: Table): Table
  /** In a sorted table: creates the function that sorts a group of its rows. */
  groupSorter?(): (group: Table) => Table
}

const TableRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      readonly map: AnyChamp,
      readonly show: AnyShow,
      readonly isSet: boolean,
      readonly series: object,
      readonly cache: undefined = undefined,
      readonly facade: undefined = undefined,
    ) {}
  },
  /* @__PURE__ */ tableMethods({}),
)

/** Completes the prototype of a kind of tables. */
export function tableMethods(methods: object): object {
  return Object.setPrototypeOf(methods, { [tableMark]: true, createFacade })
}

/** The data behind the facade of a result. It asks for the trie only when a row is read. */
const BehindResult = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      readonly show: AnyShow,
      readonly table: () => Table,
    ) {}
  },
  {
    count: (map: AnyChamp): number => map.size,
    get map(): AnyChamp {
      return (this as unknown as Required<Linked>).table().map
    },
  },
)

/** Results have the prototypes of replicated maps and sets, so that strict comparisons can find them equal. */
const facadePrototypes = /* @__PURE__ */ once((): object[] =>
  [mapView({ shows, value: valueOfRow })(emptyChamp()), setView({ shows })(emptyChamp())].map(Object.getPrototypeOf),
)

function createFacade(this: Table): object {
  const native: object = Object.setPrototypeOf(
    this.isSet ? new Set() : new Map(),
    facadePrototypes()[Number(this.isSet)] as object,
  )
  const behind = new BehindResult(this.show, () => this)
  return Object.freeze(Object.defineProperty(withPlaceholder(native), source, { value: behind }))
}

export function isTable(value: unknown): value is Table {
  return typeof value === 'object' && value !== null && (value as Table)[tableMark] === true
}

function newTable(map: AnyChamp, show: AnyShow, isSet: boolean, series: object): Table {
  return new TableRecord(map, show, isSet, series) as unknown as Table
}

/** Returns the version of a table that has the rows `map`. */
export function withRows(table: Table, map: AnyChamp): Table {
  return map === table.map ? table : newTable(map, table.show, table.isSet, table.series)
}

/**
 * The data behind a facade refers to its table, through a function that hides it from tools that freeze deeply.
 * A `WeakMap` would keep every version alive until a full garbage collection.
 */
interface Linked {
  table?: () => Table
}

/** Returns the linked table, which is `table` unless there was one before. */
function link(behind: Linked, table: Table): Table {
  const holder = Object.isExtensible(behind) ? behind : holderOfFrozen(behind)
  holder.table ??= () => table
  return holder.table()
}

const holderOfFrozen: (behind: object) => Linked = /* @__PURE__ */ memoByIdentity(() => ({}))

/** Returns the table of a view's input. */
export function tableOf(input: unknown): Table {
  const table = findTable(input)
  if (table !== undefined) return table
  // The views of old versions have `toContent`.
  checkSameBuild('The input of a lazy view', input as object, 'toContent' in Object(input))
  invariant(false, 'argument', () => {
    const kind = Object.prototype.toString.call(input).slice(8, -1)
    const needs = 'the value of a replicated map or set, or a map that another view returned'
    return `A lazy view needs ${needs}, got ${kind}. A plain Map can change in place: compute from it directly.`
  })
}

/** Returns the table behind a value, or `undefined` if no view accepts the value. */
export function findTable(value: unknown): Table | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  if (isTable(value)) return value
  const behind = behindView(value)
  if (behind !== undefined)
    return (
      (behind as Linked).table?.() ??
      link(behind as Linked, newTable(behind.map, behind.show, !('get' in value), behind.show))
    )
  const sorted = (value as Partial<Facade<unknown>>)[source]
  return typeof sorted === 'function' ? sorted() : undefined
}

/** Returns the facade of a table, and any other value as it is. */
export function publish(result: unknown): unknown {
  if (!isTable(result)) return result
  result.facade ??= result.createFacade()
  return result.facade
}

/** A view that also accepts a table, and that may return one. */
export type Step = (input: unknown) => unknown

const stepKey: unique symbol = /* @__PURE__ */ Symbol('step')

/** Creates the function that applications call. */
export function viewOf<View>(step: Step): View {
  return Object.defineProperty((input: unknown) => publish(step(input)), stepKey, { value: step }) as View
}

/** Returns the step of a function from {@link viewOf}, or `undefined` for any other function. */
export function stepOf(view: object): Step | undefined {
  return (view as { readonly [stepKey]?: Step })[stepKey]
}

/** Represents the value `undefined`, which a trie cannot hold. */
const storedUndefined: unique symbol = /* @__PURE__ */ Symbol('undefined')

/** Returns the row that represents a value in a table from {@link newSeries}. */
export const rowOf = (value: unknown): unknown => (value === undefined ? storedUndefined : value)

const valueOfRow = (row: unknown): unknown => (row === storedUndefined ? undefined : row)
const shows = (): boolean => true

/** Starts a series of results, and returns its empty table. */
export function newSeries(isSet: boolean, value: AnyShow['value'] = valueOfRow): Table {
  const show: AnyShow = { shows, value }
  return newTable(emptyChamp(), show, isSet, show)
}
