// The input of the simulation's oracles: calls, their outcomes and times, and the injected faults.

import type { Loss } from './world'

/** Each run of a recipe adds a new item, so a value shows which runs have taken effect. */
export interface Run {
  readonly write: Write
  readonly atMs: number
  /** The items of the value that the recipe received. */
  readonly saw: readonly number[]
  /** True if the older version of the program ran it. */
  readonly isOld: boolean
}

interface Span {
  readonly startMs: number
  readonly endMs: number
}

/** A change or a delete, with all calls that resumed it. It ends with its first `ok`. A `look` edits nothing. */
export interface Write extends Span {
  readonly id: number
  readonly key: string
  readonly kind: 'add' | 'look' | 'delete'
  /** The number of servers that it must read. */
  readonly reads: number
  outcome: 'ok' | 'failed' | 'unknown'
  endMs: number
  /** When the last call that resumed it ended. */
  lastMs: number
  by: readonly string[]
  /** The items before it, if the outcome has a result. */
  before?: readonly number[]
  /** The items of the outcome's value. */
  after: readonly number[]
}

/** One look at a key: by a read, by a recipe, in the outcome of a write, or in a list. */
export interface Sight extends Span {
  readonly source: 'read' | 'recipe' | 'outcome' | 'list'
  readonly key: string
  /** A list shows only that a key has some items. */
  readonly items: readonly number[] | 'some'
  /** The number of servers that it must read. */
  readonly reads: number
  /** The servers that answered, if the outcome names them. */
  readonly by?: readonly string[] | undefined
}

export interface History {
  readonly servers: readonly string[]
  /** The run of each item. */
  readonly runs: Run[]
  readonly writes: Write[]
  readonly sights: Sight[]
  /** The repairs that were `ok`. */
  readonly repairs: Span[]
  readonly losses: readonly Loss[]
}

/** Reports a broken promise. `rule` has no details, so that tests can name it. */
export type Report = (rule: string, details: unknown) => void
