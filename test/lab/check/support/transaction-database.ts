// An in-memory database that interleaves list transactions and records their history. Each mode has exactly the
// anomalies that its isolation level allows.

import { type History, historyRecorder, type Operation, type PendingCall, type TransactionStep } from 'meldkit/check'
import type { Dice } from './dice'

/**
 * - `strict`: read and write locks.
 * - `serializable`: the same, but read-only transactions see an old state.
 * - `snapshot`: reads from the state at the start, and the first committer wins.
 * - `committed`: reads from the latest committed state, and appends take a lock.
 * - `uncommitted`: no isolation.
 * - `overwriting`: clients write back whole lists.
 */
export type Mode = 'strict' | 'serializable' | 'snapshot' | 'committed' | 'uncommitted' | 'overwriting'

const modes: readonly Mode[] = ['strict', 'serializable', 'snapshot', 'committed', 'uncommitted', 'overwriting']

type Lists = ReadonlyMap<string, readonly number[]>

interface Running {
  readonly call: PendingCall
  readonly steps: readonly TransactionStep[]
  readonly done: TransactionStep[]
  /** Unused in modes without snapshots. */
  readonly snapshot: Lists
  readonly startedAt: number
  readonly own: Map<string, number[]>
}

export interface Workload {
  readonly transactions: number
  readonly clients: number
  readonly keys: number
  readonly stepsMax: number
  /** The length at which a list is replaced by a new one. Default: no limit. */
  readonly length?: number
}

/** Runs the workload and returns the history of its clients. */
export function recordedFrom(mode: Mode, dice: Dice, workload: Workload): History {
  const recorder = historyRecorder()
  const database = databaseOf(mode, dice)
  const running = new Map<string, Running>()
  const appended = new Map<string, number>()
  let begun = 0
  let lists = workload.keys

  const stepOf = (): TransactionStep => {
    const key = `k${lists - 1 - dice(workload.keys)}`
    if (dice(2) === 0) return ['r', key, null]
    const value = (appended.get(key) ?? 0) + 1
    appended.set(key, value)
    if (value === workload.length) lists++
    return ['append', key, value]
  }
  while (begun < workload.transactions || running.size > 0) {
    const client = `c${dice(workload.clients)}`
    const now = running.get(client)
    if (now === undefined) {
      if (begun++ >= workload.transactions) continue
      const steps = Array.from({ length: 1 + dice(workload.stepsMax) }, stepOf)
      const call = recorder.invoke(client, { name: 'txn', input: steps })
      running.set(client, { call, steps, done: [], ...database.begin(steps), own: new Map() })
    } else if (now.done.length < now.steps.length) {
      const answer = database.step(now, now.steps[now.done.length] as TransactionStep)
      if (answer !== undefined) now.done.push(answer)
      else {
        database.abort(now)
        recorder.failed(now.call)
        running.delete(client)
      }
    } else {
      const isCommitted = dice(mode === 'uncommitted' ? 4 : 12) > 0 && database.commit(now)
      if (!isCommitted) database.abort(now)
      if (dice(12) === 0) recorder.unknown(now.call)
      else if (isCommitted) recorder.ok(now.call, { output: now.done })
      else recorder.failed(now.call)
      running.delete(client)
    }
  }
  return recorder.history()
}

/** Few transactions, from a database of any level, now and then with an answer changed. */
export function smallHistory(dice: Dice): History {
  // Favor the mode without isolation, which has the most anomalies.
  const mode = modes[dice(modes.length + 3)] ?? 'uncommitted'
  const history = recordedFrom(mode, dice, { transactions: 2 + dice(4), clients: 3, keys: 2, stepsMax: 3 })
  const touching = dice(2) === 0 ? history : history.map(operation => touchingNext(operation, history))
  return dice(3) > 0 ? touching : touching.map(operation => (dice(3) === 0 ? changed(operation, dice) : operation))
}

/** The operation with its end at the call that follows it, if another process makes it. */
function touchingNext(operation: Operation, history: History): Operation {
  const next = history.find(({ call }) => call === (operation.return ?? 0) + 1)
  const isOther = next !== undefined && next.process !== operation.process && operation.outcome !== 'unknown'
  return isOther ? { ...operation, return: next.call } : operation
}

function changed(operation: Operation, dice: Dice): Operation {
  if (operation.outcome !== 'ok') return operation
  const steps = operation.output as readonly TransactionStep[]
  const output = steps.map(step => {
    if (step[0] === 'append') return step
    const list = step[2] ?? []
    return ['r', step[1], dice(2) === 0 ? list.slice(1) : list.slice(0, -1)]
  })
  return { ...operation, output }
}

function databaseOf(mode: Mode, dice: Dice) {
  let lists: Lists = new Map()
  let commits = 0
  const past: Lists[] = [lists]
  const writtenAt = new Map<string, number>()
  /** Shared read locks and exclusive write locks, by list. */
  const readers = new Map<string, Set<Running>>()
  const writers = new Map<string, Running>()
  const isLocking = mode === 'strict' || mode === 'serializable'

  const isOldReader = ({ steps }: Pick<Running, 'steps'>) =>
    mode === 'serializable' && steps.every(([name]) => name === 'r')
  const listOf = (from: Lists, key: string) => from.get(key) ?? []

  function mayTake(who: Running, key: string, toWrite: boolean): boolean {
    const writer = writers.get(key)
    if (writer !== undefined && writer !== who) return false
    const others = [...(readers.get(key) ?? [])].filter(reader => reader !== who)
    if (toWrite && isLocking && others.length > 0) return false
    if (toWrite) writers.set(key, who)
    else readers.set(key, new Set([...others, who]))
    return true
  }

  function read(who: Running, key: string): readonly number[] {
    if (mode === 'uncommitted') return listOf(lists, key)
    const isOfBegin = mode === 'snapshot' || mode === 'overwriting' || isOldReader(who)
    return [...listOf(isOfBegin ? who.snapshot : lists, key), ...(who.own.get(key) ?? [])]
  }

  return {
    begin(steps: readonly TransactionStep[]) {
      const isOld = isOldReader({ steps })
      return { snapshot: isOld ? (past[dice(past.length)] as Lists) : lists, startedAt: commits }
    },
    /** Returns the step with its result, or undefined if the transaction must abort. */
    step(who: Running, [name, key, value]: TransactionStep): TransactionStep | undefined {
      const list = String(key)
      const isLocked = isLocking ? !isOldReader(who) : mode === 'committed' && name === 'append'
      if (isLocked && !mayTake(who, list, name === 'append')) return undefined
      if (name === 'r') return ['r', key, read(who, list)]
      who.own.set(list, [...(who.own.get(list) ?? []), value as number])
      if (mode === 'uncommitted') lists = new Map(lists).set(list, [...listOf(lists, list), value as number])
      return ['append', key, value]
    },
    commit(who: Running): boolean {
      const isLate = ([key]: readonly [string, unknown]) => (writtenAt.get(key) ?? -1) >= who.startedAt
      if (mode === 'snapshot' && [...who.own].some(isLate)) return false
      if (mode !== 'uncommitted') {
        const next = new Map(lists)
        const base = mode === 'overwriting' ? who.snapshot : lists
        for (const [key, values] of who.own) next.set(key, [...listOf(base, key), ...values])
        lists = next
      }
      for (const key of who.own.keys()) writtenAt.set(key, commits)
      commits++
      if (mode === 'serializable') past.push(lists)
      release(who)
      return true
    },
    abort(who: Running): void {
      if (mode === 'uncommitted') {
        const gone = (key: string, value: number) => who.own.get(key)?.includes(value) === true
        lists = new Map([...lists].map(([key, values]) => [key, values.filter(value => !gone(key, value))]))
      }
      release(who)
    },
  }

  function release(who: Running): void {
    for (const [key, writer] of writers) if (writer === who) writers.delete(key)
    for (const holders of readers.values()) holders.delete(who)
  }
}
