/**
 * Interns the states of a model as integers and memoizes its transitions, for the duration of one search.
 *
 * A search tries the same operation in the same state thousands of times. Interchangeable operations share a column.
 */

import { getOrAdd } from './collections'
import type { Operation } from './history'
import { illegal, type Model } from './model'
import { valueText } from './value-text'

/** States by number; 0 is the initial one. */
export interface StateTable {
  /** Returns the next state, or -1 if the operation's result is impossible in this state. */
  readonly step: (state: number, operation: number) => number
  /** For each operation a number that it shares with those that are interchangeable with it. */
  readonly columns: Int32Array
  /** Once this is true, the results of `step` are unreliable. */
  readonly isFull: () => boolean
  readonly text: (state: number) => string
}

/** About 2 million. This bounds memory, because the key of each state is kept. */
const statesMax = 0x200000
/** The size of the transition cache, in 4-byte cells. Further transitions are recomputed. */
const cellsMax = 0x800000
const uncached = -2

export function stateTable<State>(model: Model<State>, operations: readonly Operation[]): StateTable {
  const { columns, count } = columnsOf(operations)
  const numbers = new Map<string | number, number>()
  const states: State[] = []
  const rows: (Int32Array | undefined)[] = []
  const rowsMax = Math.floor(cellsMax / count)

  const numberOf = (state: State): number => {
    const key = model.stateKey === undefined ? defaultKey(state) : model.stateKey(state)
    const known = numbers.get(key)
    if (known !== undefined) return known
    const number = states.length
    if (number >= statesMax) return 0
    numbers.set(key, number)
    states.push(state)
    rows.push(number < rowsMax ? new Int32Array(count).fill(uncached) : undefined)
    return number
  }

  const compute = (state: number, operation: number): number => {
    const next = model.step(states[state] as State, operations[operation] as Operation)
    return next === illegal ? -1 : numberOf(next as State)
  }

  numberOf(model.initial)
  return {
    step(state, operation) {
      const row = rows[state]
      if (row === undefined) return compute(state, operation)
      const column = columns[operation] as number
      const known = row[column] as number
      if (known !== uncached) return known
      const next = compute(state, operation)
      row[column] = next
      return next
    },
    columns,
    isFull: () => states.length >= statesMax,
    text: state => valueText(states[state]),
  }
}

function defaultKey(state: unknown): string | number {
  return typeof state === 'number' ? state : valueText(state)
}

function columnsOf(operations: readonly Operation[]): { readonly columns: Int32Array; readonly count: number } {
  const known = new Map<string, number>()
  const columns = Int32Array.from(operations, ({ name, input, output, outcome }) => {
    // Arrays keep an absent value apart from null: a `dequeue` without a result differs from one on an empty queue.
    const result = outcome === 'ok' && output !== undefined ? [output] : []
    const text = valueText([name, outcome, input === undefined ? [] : [input], result])
    return getOrAdd(known, text, () => known.size)
  })
  return { columns, count: known.size }
}
