/** The definition of a law, and the comparisons that laws share. */

import { cut } from './timeline'
import type { Trial } from './trial'
import type { AnyDelta } from './verbs'
import { viewText } from './view-text'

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

/** Returns the first problem that `check` finds. */
export function firstOf<Item>(items: Iterable<Item>, check: (item: Item) => string | undefined): string | undefined {
  for (const item of items) {
    const complaint = check(item)
    if (complaint !== undefined) return complaint
  }
  return undefined
}

/** The ordered pairs of different items. */
export function* pairs<Item>(items: readonly Item[]): IterableIterator<readonly [Item, Item]> {
  for (const a of items) for (const b of items) if (a !== b) yield [a, b]
}

/** Returns a problem unless two values have the same bytes and the same view. */
export function sameBytes(trial: Trial, a: AnyDelta, b: AnyDelta, what: () => string): string | undefined {
  if (a === b) return undefined
  // A delta group may list removals of its own writes, which a state omits. So compare both as states.
  if (a.names !== b.names) return sameBytes(trial, trial.settled(a), trial.settled(b), what)
  if (trial.bytes(a) !== trial.bytes(b)) return `${what()}: ${differing(jsonOf(trial, a), jsonOf(trial, b))}`
  return sameView(trial, a, b, what)
}

export function sameView(trial: Trial, a: AnyDelta, b: AnyDelta, what: () => string): string | undefined {
  const [viewA, viewB] = [trial.view(a), trial.view(b)]
  return viewA === viewB ? undefined : `${what()}: the views are ${cut(viewA, 120)} and ${cut(viewB, 120)}`
}

export function jsonOf({ world }: Trial, value: AnyDelta): string {
  return JSON.stringify(world.verbs.toJson(world.subject.type, value))
}

/** Shows two texts from a little before where they differ. */
export function differing(a: string, b: string): string {
  let at = 0
  while (at < a.length && a[at] === b[at]) at++
  const from = Math.max(0, at - 60)
  return `${from > 0 ? '…' : ''}${cut(a.slice(from), 160)} is not ${from > 0 ? '…' : ''}${cut(b.slice(from), 160)}`
}

/** Returns the view as text, bypassing the cache of `trial.view`. */
export function shown({ world }: Trial, value: AnyDelta): string {
  return viewText(world.subject, world.verbs, value)
}
