// The oracle computes the expected values from the list of all writes, and from the batches that each writer had seen.
// It shares the business rules with the program, and no code with the library.

import type { Batch, Known } from './messages'
import { logLine } from './operations'
import { type Cell, cellValue, forget, type Knows, standing } from './oracle-cells'
import { append, type Line, linesOf, putLines, startOfLog } from './oracle-log'
import { carryOut, cellWriter, pairsOf } from './oracle-tasks'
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
  /** The instance of the replica, counted from 1. */
  readonly instanceId: number
  /** The batches that this instance has received since its last report, except those lost in its crash. */
  news: Known
  /** True if the batch reached the board, or the log. A crash can lose either part. */
  board: boolean
  log: boolean
  /** True if the replica acknowledged it as saved, which includes all batches that it had seen. */
  isSaved: boolean
}

/** A model of the three replicas. */
export interface Oracle {
  /** Records a replica's next write. The record may be changed until the next query. */
  readonly note: (region: Region, written: Written) => void
  /** Returns the values that each replica should show, given the batches that it has. */
  readonly expected: (known: Readonly<Record<Region, Known>>) => Expected
  /** Returns the log entries that are visible without all their causal dependencies. */
  readonly causeless: (known: Known) => readonly string[]
}

/** The knowledge and the clock of a replica's current instance. */
interface Knowledge {
  instanceId: number
  board: boolean[]
  log: boolean[]
  /** The board batches that it has not acknowledged as saved yet, and those that it has. */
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
  /** For each batch with log lines, the batches that its writer had seen. */
  const causes = new Map<number, readonly number[]>()
  const pairs = pairsOf(
    batches.flatMap(({ tasks }) => tasks),
    regionOf,
  )
  const queues: Record<Region, Written[]> = { west: [], central: [], east: [] }
  const minds: Record<Region, Knowledge> = { west: mind(0), central: mind(0), east: mind(0) }
  let steps = 0

  const isSafe = (batch: number): boolean => regions.every(region => minds[region].safe[batch])
  /** Reports of different replicas arrive in any order, so a batch must wait for those that it has seen. */
  const isReady = ({ news }: Written): boolean =>
    news.board.every(batch => done.board.has(batch)) && news.log.every(batch => done.log.has(batch))

  function learn(region: Region, { instanceId, news }: Written): Knowledge {
    // A restarted replica knows only its saved batches, and those that it receives again.
    if (minds[region].instanceId !== instanceId) minds[region] = { ...mind(instanceId), safe: minds[region].safe }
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
    const { batch, atMs, instanceId } = written
    const { tasks } = batches[batch] as Batch
    const writer = `${region}#${instanceId}`
    if (written.isSaved) for (const known of [...own.unsafe.splice(0), batch]) own.safe[known] = true
    if (written.board) {
      own.board[batch] = true
      own.stamp = stamps[batch] = Math.max(own.stamp + 1, atMs * 1024)
      const hand = cellWriter(cells, own.board, { batch, writer, stamp: own.stamp })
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

  /** Replays the recorded batches in causal order. */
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

function mind(instanceId: number): Knowledge {
  return { instanceId, board: [], log: [], unsafe: [], safe: [], stamp: 0 }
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
    // An entry exists if any value inside it does.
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
