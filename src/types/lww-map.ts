/** A map from strings to plain values in which the last `set` or `delete` of a key wins. */

import { hasSeen } from '../clocks/causal-context'
import { compareDots } from '../clocks/dot'
import { forWriter } from '../codec/read-only'
import type { Json, Storable } from '../codec/value'
import { once } from '../core/base/memo'
import { champGet, champSingle, champUpdate } from '../core/collections/champ'
import { buildChamp } from '../core/collections/champ-build'
import { joinChamps } from '../core/collections/champ-join'
import { mapView } from './champ-view'
import type { Crdt, Scope } from './contract'
import { type DotFun, dotEntry, dotFunType, emptyDotFun, isLive, latestEntry, liveEntries, replacing } from './dot-fun'
import { checkKey, type DotMap, keyedType, someValue, textMapParts, withSize } from './dot-map'
import { withoutLosers } from './lww-register'
import { type SchemaOptions, type StandardSchema, shown, type ValueRule, valueRule, withSchema } from './schema'

// Writes compute the next state directly, which saves a join. They are buffered until the change is next used, so that
// a large batch can build its trie at once.

type Cell<T> = DotFun<T | undefined>
type MapScope<T> = Scope<DotMap<string, Cell<T>>>

/** Fewer writes are faster one by one. */
const bulkMin = 32

/** Returns the function that writes a checked key and value. A delete writes undefined. */
function lwwWriter<T>(scope: MapScope<T>): (key: string, value: T | undefined) => void {
  let waiting: { readonly keys: string[]; readonly values: (T | undefined)[] } | undefined
  function flush(): void {
    const { keys, values } = waiting as NonNullable<typeof waiting>
    waiting = undefined
    if (keys.length >= bulkMin) writeAll(scope, keys, values)
    else for (let i = 0; i < keys.length; i++) writeOne(scope, keys[i] as string, values[i])
  }
  return (key, value) => {
    if (!scope.defer?.(flush)) writeJoined(scope, key, value)
    else if (waiting === undefined) waiting = { keys: [key], values: [value] }
    else {
      waiting.keys.push(key)
      waiting.values.push(value)
    }
  }
}

/** Writes through a join, for a scope that may alter the delta. */
function writeJoined<T>(scope: MapScope<T>, key: string, value: T | undefined): void {
  const now = champGet(scope.peek(), key) ?? emptyDotFun<T | undefined>()
  scope.emit(champSingle(key, replacing(now, dotEntry(scope.writer, scope.take(), scope.stamp, value))))
}

function writeOne<T>(scope: MapScope<T>, key: string, value: T | undefined): void {
  const fresh = dotEntry(scope.writer, scope.take(), scope.stamp, value)
  const cell: Cell<T> = [fresh]
  let delta = cell
  const overwrite = (now: Cell<T> | undefined): Cell<T> => {
    if (now === undefined) return cell
    delta = replacing(now, fresh)
    return overwritten(now, cell)
  }
  const next = champUpdate(scope.peek(), key, overwrite, scope.owner())
  scope.emit(champSingle(key, delta), next)
}

/**
 * Gives the same state and delta as single writes: each takes a dot (write id), and one that the same change replaces
 * leaves no trace.
 */
function writeAll<T>(scope: MapScope<T>, keys: readonly string[], values: readonly (T | undefined)[]): void {
  const { writer, stamp } = scope
  const state = scope.peek()
  const first = scope.take(keys.length)
  const delta = buildChamp<string, Cell<T>>(keys, i => {
    const now = state.size === 0 ? undefined : champGet(state, keys[i] as string)
    return replacing(now ?? emptyDotFun(), dotEntry(writer, first + i, stamp, values[i]))
  })
  const both = (now: Cell<T>, written: Cell<T>): Cell<T> => overwritten(now, [written.find(isLive) as Cell<T>[number]])
  scope.emit(delta, joinChamps(state, delta, { both, onlyA: null, onlyB: null }))
}

/** A write replaces the live entries. Tombstones stay until the writes that they remove arrive. */
function overwritten<T>(now: Cell<T>, written: Cell<T>): Cell<T> {
  return now.every(isLive) ? written : [...now.filter(entry => !isLive(entry)), ...written].sort(compareDots)
}

/** The state of an `lwwMap`: for each key, the writes that no later write has seen. A delete writes undefined. */
export type LwwMapState<T> = DotMap<string, DotFun<T | undefined>>

/** The edit methods of an `lwwMap`. */
export interface LwwMapEdit<T> {
  /** Sets the value of a key. This is a new write even if the value is equal. */
  set(key: string, value: T): void
  /** Deletes a key, unless a later concurrent `set` wins. Does nothing if the key is absent. */
  delete(key: string): void
  /** Deletes all keys. O(n). */
  clear(): void
  /** Returns the value of a key or undefined, including edits made earlier in this change. */
  get(key: string): T | undefined
  /** Returns true if the key exists, including edits made earlier in this change. */
  has(key: string): boolean
  /** The number of keys. The first read is O(n). */
  readonly size: number
}

/** The type that {@link lwwMap} returns. */
export interface LwwMap<T> extends Crdt<LwwMapState<T>, ReadonlyMap<string, T>, LwwMapEdit<T>, 'causal'> {
  readonly schema?: StandardSchema
}

// Unlike in Shapiro et al. (2011), a write removes the dots of the writes that it has seen. So a key has one entry
// after sequential use, and its tombstone can be compacted.
/**
 * Creates a map from strings to plain values in which the last `set` or `delete` of each key wins.
 *
 * @throws InvariantError `value` when a key is not a well-formed string, a value is not JSON, bytes or a date, or
 * `options.schema` rejects it.
 *
 * @example
 * ```ts
 * import { eventual, lwwMap } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ settings: eventual(lwwMap<string>()) })
 * store.settings.change(settings => settings.set('theme', 'dark'))
 * store.settings.value.get('theme') // => 'dark'
 * ```
 *
 * @see docs/types/maps.md#lwwmap
 */
export function lwwMap<T extends Storable = Json>(): LwwMap<T>
export function lwwMap<T>(options: SchemaOptions<T>): LwwMap<T>
export function lwwMap<T>(options?: SchemaOptions<T>): LwwMap<T> {
  return options === undefined ? (plainMap() as LwwMap<unknown> as LwwMap<T>) : makeMap(options)
}

/** All maps without a validator share one object, so that store schemas can be compared by identity. */
const plainMap = /* @__PURE__ */ once(() => makeMap<Storable>(undefined))

function makeMap<T>(options: SchemaOptions<T> | undefined): LwwMap<T> {
  const rule = valueRule<T>(options?.schema)
  const cell = { ...cellType<T>(rule), schema: options?.schema }
  const parts = textMapParts(cell)
  const shows = (state: Cell<T>): boolean => latestEntry(shown(state, rule))?.value !== undefined
  const type: LwwMap<T> = {
    ...keyedType('lwwMap', parts),
    // A deleted key still has an entry, which must not count.
    alive: state => someValue(state, shows),
    view: mapView<string, Cell<T>, T>({ shows, value: state => cell.view(state) as T }),
    edit(scope) {
      const at = (key: string): Cell<T> => champGet(scope.peek(), checkKey(key)) ?? cell.bottom
      const has = (key: string): boolean => shows(at(key))
      const write = lwwWriter<T>(scope)
      return withSize(() => type.view(scope.read()).size, {
        set: (key, value) => write(checkKey(key), rule.store(value)),
        delete: key => {
          if (has(key)) write(key, undefined)
        },
        clear() {
          for (const key of type.view(scope.read()).keys()) write(key, undefined)
        },
        get: key => forWriter(cell.view(at(key))),
        has,
      })
    },
  }
  return withSchema(type, options)
}

/** Creates the type stored under each key: a register that a delete sets to undefined. */
function cellType<T>(rule: ValueRule<T>): Crdt<Cell<T>, T | undefined, unknown, 'causal'> {
  return dotFunType<T | undefined, T | undefined, unknown>({
    tag: 'lwwMapCell',
    view(state) {
      const won = latestEntry(shown(state, rule))
      return won && rule.read(won)
    },
    edit: () => undefined,
    stamped: true,
    writeValue: (writer, value) => writer.optional(value),
    readValue: reader => reader.optional() as T | undefined,
    compact(state, horizon) {
      const live = liveEntries(state)
      const isDeleted =
        live.length > 0 &&
        latestEntry(live)?.value === undefined &&
        live.every(entry => hasSeen(horizon, entry.id, entry.counter))
      // Once all replicas have seen all writes of a deleted key, the delete has nothing left to hide.
      return isDeleted ? state.filter(entry => !isLive(entry)) : withoutLosers(state, horizon, rule)
    },
  })
}
