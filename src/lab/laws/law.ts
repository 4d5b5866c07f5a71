/**
 * The definition of a law, and the comparisons that laws share.
 *
 * The *subject* is the data type under test, with its edits.
 */

import { textOf } from '../../codec/plain'
import { firstOf } from '../check/collections'
import { cutText } from '../check/report-text'
import { type Change, type World, writesOf } from './interpret'
import { type AnyDelta, type AnySubject, jsonOf } from './subject'
import type { Point, Trial } from './trial'

/** A property that every replicated data type must have. */
export interface Law {
  readonly name: string
  /** The description of the law. */
  readonly says: string
  /** Returns a description of the violation, or undefined if the law holds in this trial. */
  check(trial: Trial): string | undefined
  /** Returns the reason if the law has nothing to check in this trial. Default: it always applies. */
  skips?(trial: Trial): string | undefined
}

/** The problems that a law finds. Comparisons that pass yield undefined. */
export type Problems = Iterable<string | undefined>

/** Defines a law by a generator, which runs only up to its first problem. */
export function law(name: string, description: string, problems: (trial: Trial, world: World) => Problems): Law {
  return { name, says: description, check: trial => firstProblem(problems(trial, trial.world)) }
}

export const firstProblem = (problems: Problems): string | undefined => firstOf(problems, problem => problem)

/** Skips a law, with a reason, for the subjects that it does not apply to. */
export function onlyFor(applies: (subject: AnySubject) => boolean, reason: string, inner: Law): Law {
  return {
    ...inner,
    check: trial => (applies(trial.world.subject) ? inner.check(trial) : undefined),
    skips: trial => (applies(trial.world.subject) ? inner.skips?.(trial) : reason),
  }
}

export const short = (text: string): string => cutText(text, 120)

/** The ordered pairs of different items. */
export function* pairs<Item>(items: readonly Item[]): IterableIterator<readonly [Item, Item]> {
  for (const a of items) for (const b of items) if (a !== b) yield [a, b]
}

/** Returns a problem unless two values have the same bytes and the same view. */
export function sameBytes(trial: Trial, a: AnyDelta, b: AnyDelta, what: string): string | undefined {
  if (a === b) return undefined
  // A merge of several deltas may list removals of its own writes, which a state omits. So compare both as states.
  if (a.names !== b.names) return sameBytes(trial, trial.settled(a), trial.settled(b), what)
  if (trial.bytes(a) !== trial.bytes(b)) return `${what}: ${differing(jsonOf(trial.world, a), jsonOf(trial.world, b))}`
  return sameView(trial, a, b, what)
}

export function sameView(trial: Trial, a: AnyDelta, b: AnyDelta, what: string): string | undefined {
  const viewA = trial.view(a)
  const viewB = trial.view(b)
  return viewA === viewB ? undefined : `${what}: the views are ${short(viewA)} and ${short(viewB)}`
}

/** Shows two texts from a little before where they differ. */
export function differing(a: string, b: string): string {
  let at = 0
  while (at < a.length && a[at] === b[at]) at++
  const from = Math.max(0, at - 60)
  return [a, b].map(text => `${from > 0 ? '…' : ''}${cutText(text.slice(from), 160)}`).join(' is not ')
}

export const joinText = (...points: readonly Point[]): string => points.map(({ label }) => label).join(' ⊔ ')
export const diffText = (newer: Point, older: Point): string => `diff(${newer.label}, ${older.label})`

/** Compares a view with the oracle's result for some changes. `what` starts the sentence. */
export function oracleProblem(
  trial: Trial,
  value: AnyDelta,
  changes: readonly Change[],
  what: string,
): string | undefined {
  const expected = textOf(trial.world.subject.oracle?.(writesOf(changes)))
  const got = trial.view(value)
  return got === expected ? undefined : `${what} ${short(got)}, expected ${short(expected)}`
}

export function failureText({ failure }: World): string | undefined {
  return failure && `step ${failure.step} throws ${String(failure.error)}`
}
