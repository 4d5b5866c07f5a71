// Runs the simulator's checkers on the histories of real processes.

import {
  casRegisterModel,
  checkCausalDots,
  checkLinearizable,
  type History,
  illegal,
  type Model,
  verdictText,
} from 'meldkit/check'
import type { Shown } from './orders'

/** A counter whose increment and read both return its new value. */
const counterModel: Model<number> = {
  name: 'counter',
  initial: 0,
  step(value, { name, outcome, output }) {
    const next = name === 'increment' ? value + 1 : value
    return outcome === 'ok' && output !== next ? illegal : next
  },
  isRead: ({ name }) => name === 'read',
}

const isCounter = (key: string): boolean => key === 'count' || key === 'bank'

export function strongProblems(history: History): readonly string[] {
  const of = (wanted: boolean) => history.filter(({ key }) => isCounter(key) === wanted)
  return [checkLinearizable(casRegisterModel(0), of(false)), checkLinearizable(counterModel, of(true))]
    .filter(({ kind }) => kind !== 'ok')
    .map(verdictText)
}

export function causalProblems(history: History): readonly string[] {
  const verdict = checkCausalDots(history)
  return verdict.kind === 'ok' ? [] : [verdictText(verdict)]
}

/** The acknowledgements of a change: saved on one disk, or on a majority. */
export interface Promised {
  readonly savedBy?: string
  readonly isMajority?: boolean
}

/** Checks that the final states are equal, causally complete, and contain all acknowledged changes. */
export function shownProblems(
  shown: ReadonlyMap<string, Shown>,
  promised: ReadonlyMap<number, Promised>,
  wiped: ReadonlySet<string>,
): readonly string[] {
  const problems: string[] = []
  const [first, ...others] = [...shown]
  for (const [name, { hash }] of others)
    if (hash !== first![1].hash) problems.push(`${name} and ${first![0]} do not show the same`)
  for (const [name, { items, notes, hits }] of shown) {
    if (hits !== items.length) problems.push(`${name} has ${items.length} items and counts ${hits}`)
    const has = new Set([...items, ...notes])
    for (const [number, { savedBy, isMajority = false }] of promised) {
      const isRequired = isMajority || (savedBy !== undefined && !wiped.has(savedBy))
      if (isRequired && !has.has(number))
        problems.push(`${number} was saved by ${isMajority ? 'a majority' : savedBy} and is lost at ${name}`)
    }
  }
  return problems
}
