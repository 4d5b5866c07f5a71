// The plain computation that says what is right. It is told who wrote which batch knowing which others, and keeps for
// each place the list of all writes. It shares the rules of the airline with the program, and nothing with the library.

import type { Batch, Known } from './messages'
import { logLine } from './operations'
import { type Cell, cellValue, forget, type Knows, standing } from './oracle-cells'
import { append, type Line, linesOf, putLines, startOfLog } from './oracle-log'
import { carryOut, handOf, pairsOf } from './oracle-tasks'
import { type Region, type RegionOf, regions } from './regions'

/** All that a replica should show, by path: `airports/LAX/departures`. */
export type Values = ReadonlyMap<string, number | string | boolean>
/** The same for each replica. */
export type Expected = Readonly<Record<Region, Values>>

/** A batch that was written. */
export interface Written {
  readonly batch: number
  /** When it was written, by the machine's clock. */
  readonly atMs: number
  /** The replica's lives are counted from 1. */
  readonly life: number
  /** What the replica had come to know since it said so last, or in this life; without what was lost at its death. */
  news: Known
  /** Whether it is in the board and in the log; not all of a batch survives the death of its writer. */
  board: boolean
  log: boolean
  /** Whether the replica said that it is on its disk, and with it all that it knew before. */
  isSaved: boolean
}

/** Three replicas in the mind of the oracle. */
export interface Oracle {
  /** Takes note of what a replica writes next. May still be changed until the next question. */
  readonly note: (region: Region, written: Written) => void
  /** What each replica should show, when these are the batches that it shows. */
  readonly expected: (known: Readonly<Record<Region, Known>>) => Expected
  /** What a replica shows in the log without showing all that its writer had seen. */
  readonly causeless: (known: Known) => readonly string[]
}

/** What a replica knows in its present life, and its clock. */
interface Mind {
  life: number
  board: boolean[]
  log: boolean[]
  /** What it knows of the board, and has not said to be on its disk; what is. */
  unsafe: number[]
  safe: boolean[]
  stamp: number
}

/** An oracle before anything happened. */
export function oracleOf(batches: readonly Batch[], regionOf: RegionOf): Oracle {
  const cells = new Map<string, Cell>()
  const log = startOfLog()
  const stamps: number[] = []
  const done = { board: new Set<number>(), log: new Set<number>() }
  /** For each batch with lines, the others that its writer showed. */
  const causes = new Map<number, readonly number[]>()
  const pairs = pairsOf(
    batches.flatMap(({ tasks }) => tasks),
    regionOf,
  )
  const queues: Record<Region, Written[]> = { west: [], central: [], east: [] }
  const minds: Record<Region, Mind> = { west: mind(0), central: mind(0), east: mind(0) }
  let steps = 0

  const isSafe = (batch: number): boolean => regions.every(region => minds[region].safe[batch])
  /**
   * Whether all that the replica knew is here already: what others wrote may be told later than what was made of it.
   */
  const isReady = ({ news }: Written): boolean =>
    news.board.every(batch => done.board.has(batch)) && news.log.every(batch => done.log.has(batch))

  function learn(region: Region, { life, news }: Written): Mind {
    // Who begins anew knows what is on its disk and what it has heard again.
    if (minds[region].life !== life) minds[region] = { ...mind(life), safe: minds[region].safe }
    const own = minds[region]
    for (const batch of news.board) {
      own.board[batch] = true
      own.stamp = Math.max(own.stamp, stamps[batch] as number)
    }
    for (const batch of news.log) own.log[batch] = true
    own.unsafe.push(...news.board)
    return own
  }

  function perform(region: Region, written: Written): void {
    const own = learn(region, written)
    const { batch, atMs, life } = written
    const { tasks } = batches[batch] as Batch
    const writer = `${region}#${life}`
    if (written.isSaved) for (const known of [...own.unsafe.splice(0), batch]) own.safe[known] = true
    if (written.board) {
      own.board[batch] = true
      own.stamp = stamps[batch] = Math.max(own.stamp + 1, atMs * 1024)
      const hand = handOf(cells, own.board, { batch, writer, stamp: own.stamp })
      for (const task of tasks) carryOut(task, hand, pairs)
      done.board.add(batch)
    }
    if (written.log) {
      causes.set(
        batch,
        [...own.log.keys()].filter(known => own.log[known]),
      )
      own.log[batch] = true
      for (const text of tasks.flatMap(task => logLine(task) ?? [])) append(log, own.log, { batch, writer, text })
      done.log.add(batch)
    }
    if (++steps % 50 === 0) for (const cell of cells.values()) forget(cell, isSafe)
  }

  /** Plays what was noted, each batch after all that its writer knew. */
  function catchUp(): void {
    for (let played = 1; played > 0; ) {
      played = 0
      for (const region of regions) {
        const queue = queues[region]
        for (; queue[0] !== undefined && isReady(queue[0]); played++) perform(region, queue.shift() as Written)
      }
    }
    const stuck = regions.flatMap(region => queues[region].slice(0, 1))
    if (stuck.length > 0) throw new Error(`Batch ${stuck[0]?.batch} depends on a batch that was never written.`)
  }

  return {
    note: (region, written) => queues[region].push(written),
    expected(known) {
      catchUp()
      const each = (region: Region) => valuesOf(cells, log, knows(known[region].board), knows(known[region].log))
      return { west: each('west'), central: each('central'), east: each('east') }
    },
    causeless(known) {
      catchUp()
      const shown = new Set(known.log)
      return known.log.flatMap(batch =>
        (causes.get(batch) ?? []).filter(cause => !shown.has(cause)).map(cause => `batch ${batch} without ${cause}`),
      )
    },
  }
}

function mind(life: number): Mind {
  return { life, board: [], log: [], unsafe: [], safe: [], stamp: 0 }
}

function knows(batches: readonly number[]): Knows {
  const known: boolean[] = []
  for (const batch of batches) known[batch] = true
  return known
}

function valuesOf(cells: ReadonlyMap<string, Cell>, log: Line, onBoard: Knows, inLog: Knows): Values {
  const values = new Map<string, number | string | boolean>()
  for (const [path, cell] of cells) {
    const items = standing(cell, onBoard)
    if (items.length === 0) continue
    // What stands anywhere in an entry makes the entry present.
    values.set(path.split('/').slice(0, 2).join('/'), true)
    const value = cellValue(cell, onBoard, items)
    if (value !== undefined && value !== 0) values.set(path, value)
  }
  putLines(
    values,
    linesOf(log, inLog).map(({ text }) => text),
  )
  return values
}
