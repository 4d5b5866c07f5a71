/**
 * Draws the inputs of operations.
 *
 * Independent samples of `fc.string()` are almost never equal, but most conflicts need equal keys. So the strings and
 * numbers in a sample, its leaves, are replaced by earlier ones whenever the arbitrary could have generated the result.
 */

import * as fc from 'fast-check'
import { isBytes } from '../../../codec/byte-values'
import { isPlainObject } from '../../../codec/value'
import { isObject, times } from '../../check/collections'
import type { Dice } from '../../simulate/keyed-random'
import type { Operation, Rule } from './model'

export type Leaf = string | number

const isLeaf = (value: unknown): value is Leaf => typeof value === 'string' || typeof value === 'number'

/** Samples of the input of each operation. */
export type Samples = ReadonlyMap<Operation, readonly unknown[]>

/** Samples with one seed for all operations, so that equal arbitraries have equal values at each index. */
export function samplesOf({ operations, seed, prefixMax }: Rule): Samples {
  const samples = ({ input }: Operation): readonly unknown[] =>
    input === undefined ? [undefined] : [...new Set(fc.sample(input, { seed, numRuns: 100 + 2 * prefixMax }))]
  return new Map(operations.map(operation => [operation, samples(operation)]))
}

/** The inputs of one prefix (the sequential operations that start a history) and of the histories that share it. */
export interface InputPool {
  /** Draws an input. `shown` returns the replica's values, and is given if an earlier input had no effect. */
  draw(operation: Operation, shown?: () => unknown): unknown
  /** Draws an input that shares leaves with the last one kept, as a reply names the latest message. */
  drawLinked(operation: Operation): unknown
  /** Records that the last input drawn had an effect, so that later ones can repeat it. */
  keep(operation: Operation, input: unknown): void
}

/** The source of a leaf: the sample, the same position in the operation's last input, or any earlier input. */
type Source = 'sample' | 'same' | 'earlier'
export type Habit = Source | 'varied'
const sources: readonly Source[] = ['sample', 'same', 'earlier']
const leavesMax = 8

/**
 * Returns the input patterns that fill a collection: every leaf is new, or one repeats as the key of the collection.
 */
export function fillingHabits(samples: Samples, operation: Operation): readonly (readonly Habit[])[] {
  const count = leavesOf(samples.get(operation)?.[0], 3).length
  const keys = count < 2 ? [] : times(count, key => key)
  return [-1, ...keys].map(key => times(leavesMax, at => (at === key ? 'same' : 'sample')))
}

/**
 * Creates a pool. Each position in an input follows one pattern (`Habit`), such as "always the same event, always a new
 * guest".
 *
 * @param fixed The habits of all operations. Default: random ones.
 */
export function inputPool(samples: Samples, dice: Dice, fixed?: readonly Habit[]): InputPool {
  const habits = new Map<Operation, readonly Habit[]>()
  const lastLeaves = new Map<Operation, readonly Leaf[]>()
  const leaves: Leaf[] = []
  const indexes: number[] = []
  let cursor = dice.below(1000)
  let index = cursor
  let latest: readonly Leaf[] = []
  const recent = <Item>(items: readonly Item[]): Item | undefined =>
    items.length === 0 ? undefined : dice.pick(dice.chance(60) ? items.slice(-3) : items)

  function sourceAt(operation: Operation, position: number): Source {
    const drawHabit = (): Habit => dice.pick([...sources, 'sample', 'varied', 'varied'])
    const habit = fixed ?? habits.get(operation) ?? [0, 1, 2].map(drawHabit)
    habits.set(operation, habit)
    const source = habit[position % habit.length] as Habit
    return source === 'varied' ? dice.pick(sources) : source
  }

  function draw(operation: Operation, shown?: () => unknown): unknown {
    const all = samples.get(operation) as readonly unknown[]
    const isRetry = shown !== undefined && dice.chance(70)
    index = cursor++
    let input = all[index % all.length]
    if (operation.input === undefined) return input
    // Some arbitraries, such as those from `map`, cannot recognize their values. Only whole samples can repeat then.
    if (!canGenerate(operation, input) || leavesOf(input, 1).length === 0) {
      if (isRetry || sourceAt(operation, 0) !== 'sample') index = recent(indexes) ?? index
      return all[index % all.length]
    }
    const known = isRetry && dice.chance(50) ? leavesOf(shown(), 64) : leaves
    leavesOf(input, leavesMax).forEach((leaf, position) => {
      const isKey = fixed?.[position] === 'same' && lastLeaves.has(operation)
      const source = isRetry && !isKey && dice.chance(70) ? 'earlier' : sourceAt(operation, position)
      if (source === 'sample') return
      const other =
        source === 'same'
          ? lastLeaves.get(operation)?.[position]
          : recent(known.filter(each => typeof each === typeof leaf))
      if (other === undefined || other === leaf) return
      const next = mapLeaves(input, (each, at) => (at === position ? other : each))
      if (canGenerate(operation, next)) input = next
    })
    return input
  }

  function drawLinked(operation: Operation): unknown {
    const all = samples.get(operation) as readonly unknown[]
    const input = all[cursor++ % all.length]
    const shared = latest.length === 0 ? undefined : dice.pick(latest)
    const position = dice.below(leavesOf(input, leavesMax).length || 1)
    const linked = mapLeaves(input, (leaf, at) => (at === position ? (shared ?? leaf) : leaf))
    return canGenerate(operation, linked) ? linked : all[(indexes.at(-1) ?? index) % all.length]
  }

  function keep(operation: Operation, input: unknown): void {
    latest = leavesOf(input, leavesMax)
    lastLeaves.set(operation, latest)
    leaves.push(...latest)
    indexes.push(index)
  }

  return { draw, drawLinked, keep }
}

/** True if the operation's arbitrary recognizes `input` as one of its values. */
export function canGenerate(operation: Operation, input: unknown): boolean {
  return operation.input?.canShrinkWithoutContext(input) === true
}

/** Returns the first strings and numbers in an input or a value. The keys of maps count, property names do not. */
export function leavesOf(value: unknown, countMax: number, found: Leaf[] = []): readonly Leaf[] {
  if (isLeaf(value)) found.push(value)
  else if (isObject(value) && !isBytes(value))
    for (const item of Symbol.iterator in value ? (value as Iterable<unknown>) : Object.values(value)) {
      if (found.length >= countMax) break
      leavesOf(item, countMax, found)
    }
  return found
}

/** Returns an input with other leaves. Only arrays and plain objects are copied. */
export function mapLeaves(input: unknown, replace: (leaf: Leaf, position: number) => Leaf): unknown {
  let position = 0
  const visit = (value: unknown): unknown => {
    if (isLeaf(value)) return replace(value, position++)
    if (Array.isArray(value)) return value.map(visit)
    if (!isPlainObject(value)) return value
    return Object.fromEntries(Object.entries(value as object).map(([key, item]) => [key, visit(item)]))
  }
  return visit(input)
}
