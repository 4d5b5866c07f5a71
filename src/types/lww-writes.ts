/**
 * Writes compute the next state directly, which saves a join. They are buffered until the change is next used, so that
 * a large batch can build its trie at once.
 */

import { compareDots } from '../clocks/dot'
import { champGet, champSingle, champUpdate } from '../core/collections/champ'
import { buildChamp } from '../core/collections/champ-build'
import { joinChamps } from '../core/collections/champ-join'
import type { Scope } from './contract'
import { type DotFun, dotEntry, emptyDotFun, isLive, replacing } from './dot-fun'
import type { DotMap } from './dot-map'

export type Cell<T> = DotFun<T | undefined>
type MapScope<T> = Scope<DotMap<string, Cell<T>>>

/** Fewer writes are faster one by one. */
const bulkMin = 32

/** Returns the function that writes a checked key and value. A delete writes undefined. */
export function lwwWriter<T>(scope: MapScope<T>): (key: string, value: T | undefined) => void {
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

/** For a scope that may alter the delta, and so has to join it. */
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
 * Gives the same state and delta as single writes: each takes a dot, and one that the same change replaces leaves no
 * trace.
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
