// What must hold after a round: the same checkers that the simulated nodes are put to, over what real processes were
// told.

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

/** A counter that is increased by one; both operations answer what it is then. */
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

/** What is wrong with strong data. */
export function strongProblems(history: History): readonly string[] {
  const of = (wanted: boolean) => history.filter(({ key }) => isCounter(key) === wanted)
  return [checkLinearizable(casRegisterModel(0), of(false)), checkLinearizable(counterModel, of(true))]
    .filter(({ kind }) => kind !== 'ok')
    .map(verdictText)
}

/** What is wrong with causal data. */
export function causalProblems(history: History): readonly string[] {
  const verdict = checkCausalDots(history)
  return verdict.kind === 'ok' ? [] : [verdictText(verdict)]
}

/** Of a change: where it was said to be saved, and whether a majority was said to have it. */
export interface Promised {
  readonly savedBy?: string
  readonly isMajority?: boolean
}

/** What is wrong with what processes show when all is quiet: they must be equal, whole, and have what was promised. */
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
      const isOwed = isMajority || (savedBy !== undefined && !wiped.has(savedBy))
      if (isOwed && !has.has(number))
        problems.push(`${number} was saved by ${isMajority ? 'a majority' : savedBy} and is lost at ${name}`)
    }
  }
  return problems
}
