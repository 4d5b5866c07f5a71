/** The two caches of a search: the transitions of a model, and the visited configurations. */

import { getOrAdd } from '../../core/base/objects'
import type { Operation } from './history'
import { illegal, type Model, valueText } from './model'

// Interns the states of a model as integers and memoizes its transitions, for the duration of one search.
//
// A search tries the same operation in the same state thousands of times. Interchangeable operations share a column.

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
const transitionsMax = 0x800000
const uncached = -2

export function stateTable<State>(model: Model<State>, operations: readonly Operation[]): StateTable {
  const { columns, count } = columnsOf(operations)
  const numbers = new Map<string | number, number>()
  const states: State[] = []
  const rows: (Int32Array | undefined)[] = []
  const rowsMax = Math.floor(transitionsMax / count)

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

// The visited set of a search: an open-addressing hash set of fixed-width integer records in one typed array.
//
// A native Set of strings is limited to 2^24 entries and needs about a hundred bytes for each. This one needs twice the
// record's size. When full, it overwrites entries, so a search may repeat work but stays correct.

export interface Visited {
  /** The caller fills this buffer before each `add`. */
  readonly record: Int32Array
  /** Returns false if the record was already present. */
  readonly add: () => boolean
}

/** A cell has four bytes, so this is 256 MiB. */
const cellsMax = 0x4000000
const probesMax = 16

/**
 * An empty set.
 *
 * @param width The length of a record. Its first number must not be -1, which marks an empty slot.
 */
export function visited(width: number, cellsLimit: number = cellsMax): Visited {
  const record = new Int32Array(width)
  let slots = 16
  let cells = new Int32Array(slots * width).fill(-1)
  let count = 0

  const grow = (): void => {
    const old = cells
    slots *= 2
    cells = new Int32Array(slots * width).fill(-1)
    for (let at = 0; at < old.length; at += width) {
      if (old[at] === -1) continue
      const moved = old.subarray(at, at + width)
      cells.set(moved, find(cells, slots, moved, slots))
    }
  }

  return {
    record,
    add() {
      const isLast = slots * width * 2 > cellsLimit
      // Probe sequences are short below half load. A table that cannot grow exceeds that load, so it needs a limit.
      const at = find(cells, slots, record, isLast ? probesMax : slots)
      if (at < 0) return false
      // A full table overwrites another record here.
      if (cells[at] === -1) count++
      cells.set(record, at)
      if (count * 2 > slots && !isLast) grow()
      return true
    },
  }
}

/** Returns the offset for a new record, or -1 if it is present. */
function find(cells: Int32Array, slots: number, record: Int32Array, probes: number): number {
  const width = record.length
  const home = hash(record) & (slots - 1)
  let slot = home
  for (let probe = 0; probe < probes; probe++) {
    const at = slot * width
    if (cells[at] === -1) return at
    let same = 0
    while (same < width && cells[at + same] === record[same]) same++
    if (same === width) return -1
    slot = (slot + 1) & (slots - 1)
  }
  return home * width
}

/** Mixes each number in, then all bits, as MurmurHash3 (Austin Appleby) does. */
function hash(record: Int32Array): number {
  let mixed = record.length
  for (let i = 0; i < record.length; i++) {
    const spread = Math.imul(record[i] as number, 0xcc9e2d51)
    mixed ^= Math.imul((spread << 15) | (spread >>> 17), 0x1b873593)
    mixed = (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) | 0
  }
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b)
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
  return (mixed ^ (mixed >>> 16)) >>> 0
}
