/**
 * Draws the inputs of operations.
 *
 * Independent samples of `fc.string()` are almost never equal, but most conflicts need equal keys. So the parts of an
 * input borrow from earlier inputs, and from the strings and numbers that the replica shows.
 */

import { isBytes } from '../../../codec/byte-values'
import { isPlainObject } from '../../../codec/value'
import { getOrAdd } from '../../../core/base/objects'
import { isObject, times } from '../../check/collections'
import type { Dice } from '../../simulate/keyed-random'
import type { Operation, Rule } from './model'
import {
  type Choice,
  type Draw,
  type Generate,
  generatorOf,
  type Part,
  type Proposal,
  type Propose,
  type Seed,
  type Seeds,
  sampleOf,
  seedsOf,
} from './parts'
import { type Twins, twinsOf } from './spellings'

export type Leaf = string | number

const isLeaf = (value: unknown): value is Leaf => typeof value === 'string' || typeof value === 'number'

/** The generators of all operations of a rule. */
export interface Inputs {
  readonly seeds: Seeds
  draw(operation: Operation, seed: Seed, propose: Propose): Draw
  /** Returns pairs of spellings that a part generates, by kind. */
  twins(part: Part): readonly (readonly Twins[])[]
}

export function inputsOf(rule: Pick<Rule, 'seed'>): Inputs {
  const seeds = seedsOf(rule.seed)
  const generators = new Map<Operation, Generate>()
  const twins = new WeakMap<Part, readonly (readonly Twins[])[]>()
  return {
    seeds,
    twins: part => getOrAdd(twins, part, () => twinsOf(part, seeds)),
    draw: (operation, seed, propose) =>
      getOrAdd(generators, operation, () => generatorOf(operation.input, seeds))(seed, propose),
  }
}

/** Picks an earlier choice for a part. It favors recent ones, and those of an equal arbitrary. */
export function borrowEarlier(dice: Dice, part: Part, earlier: readonly Choice[]): Choice | undefined {
  const alike = earlier.filter(choice => choice.part.traits().kind === part.traits().kind)
  const choices = alike.length > 0 && dice.chance(85) ? alike : earlier
  return choices.length === 0 ? undefined : dice.pick(dice.chance(50) ? choices.slice(-3) : choices)
}

/** Picks a string or number that a replica shows, such as a generated id. */
export function borrowShown(dice: Dice, part: Part, values: object): Proposal | undefined {
  const fields = Object.values(values)
    .map(value => leavesOf(value, 32).filter(part.recognizes))
    .filter(leaves => leaves.length > 0)
  return fields.length === 0 ? undefined : { value: dice.pick(dice.pick(fields)) }
}

/** The inputs of one prefix (the sequential operations that start a history) and of the histories that share it. */
export interface InputPool {
  /** Draws an input. `shown` returns the replica's values, and is given if an earlier input had no effect. */
  draw(operation: Operation, shown?: () => object): Draw
  /** Draws an input that shares parts with the last one kept, as a reply names the latest message. */
  drawLinked(operation: Operation): Draw
  /** Records that an input had an effect, so that later ones can repeat it. */
  keep(operation: Operation, draw: Draw): void
}

/** The source of a part: a new sample, the same position in the operation's last input, or any earlier input. */
type Source = 'sample' | 'same' | 'earlier'
type Habit = Source | 'varied'
const sources: readonly Source[] = ['sample', 'same', 'earlier']

/**
 * Creates a pool. Each position in an input follows one pattern (`Habit`), such as "always the same event, always a new
 * guest".
 */
export function inputPool(inputs: Inputs, dice: Dice, known: readonly Choice[] = []): InputPool {
  const habits = new Map<Operation, readonly Habit[]>()
  const lastDraws = new Map<Operation, Draw>()
  const earlier = [...known]
  let latest: readonly Choice[] = []

  function sourceAt(operation: Operation, position: number): Source {
    const drawHabit = (): Habit => dice.pick([...sources, 'sample', 'varied', 'varied'])
    const habit = getOrAdd(habits, operation, () => times(4, drawHabit))[position % 4] as Habit
    return habit === 'varied' ? dice.pick(sources) : habit
  }

  function sampleOtherThan(part: Part, last: Choice | undefined): Choice {
    const sample = sampleOf(part, dice.pick(inputs.seeds.common))
    return sample.value === last?.value ? sampleOf(part, dice.pick(inputs.seeds.common)) : sample
  }

  function draw(operation: Operation, shown?: () => object): Draw {
    const isRetry = shown !== undefined && dice.chance(70)
    const values = isRetry && dice.chance(50) ? shown() : undefined
    return inputs.draw(operation, dice.pick(inputs.seeds.common), (part, position) => {
      const source = isRetry ? dice.pick<Source>(['earlier', 'earlier', 'sample']) : sourceAt(operation, position)
      const last = lastDraws.get(operation)?.choices[position]
      if (source === 'same') return last
      if (source === 'sample') return sampleOtherThan(part, last)
      return (values && borrowShown(dice, part, values)) ?? borrowEarlier(dice, part, earlier)
    })
  }

  function drawLinked(operation: Operation): Draw {
    const linked = dice.below(lastDraws.get(operation)?.choices.length || 1)
    return inputs.draw(operation, dice.pick(inputs.seeds.common), (part, position) =>
      position === linked || dice.chance(30) ? borrowEarlier(dice, part, latest) : undefined,
    )
  }

  function keep(operation: Operation, kept: Draw): void {
    latest = kept.choices
    lastDraws.set(operation, kept)
    earlier.push(...latest)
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
