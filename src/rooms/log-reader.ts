/**
 * Reads the stream of a room in an engine.
 *
 * It follows the stream only while a caller waits, since following costs queries. Each time it starts with the message
 * that it read last. An engine that has lost data may give out the same positions again, and only that message shows
 * it.
 */

import { checksum } from '../codec/checksum'
import { show } from '../core/base/error'
import { StorageError } from '../store/adapter'
import type { EnginePosition, RelayEngine } from '../store/engine-adapter'
import type { Clock } from '../store/platform'
import { storageFailure } from './errors'
import type { Records } from './records'
import { applyEntry, decodeEntry, decodeSnapshot, emptyLog, type LogEntry, type LogState, type Owner } from './room-log'
import { ignore } from './waiting'

/** The stream of one room. */
export interface LogSource {
  readonly engine: RelayEngine
  readonly stream: string
  readonly clock: Clock
}

export interface LogReader {
  readonly state: LogState
  position: EnginePosition | undefined
  /** The messages and bytes since the last snapshot, and the size of that. */
  tail: { readonly messages: number; readonly bytes: number; readonly snapshotBytes: number }
  /** The error that has stopped the reading. */
  problem: Error | undefined
  /** True if that is because the engine no longer has the message that was read last. */
  hasGap: boolean
  /** Called after each entry, with the owner before it. An error ends the reading. */
  onEntry: (entry: LogEntry, before: Owner | undefined) => void
  /** Called when there is a problem. */
  onProblem: (problem: Error) => void
  /** Reads until `isDone`. Resolves to false after `ms`, or when there is a problem. One call at a time. */
  readonly until: (isDone: () => boolean, ms: number) => Promise<boolean>
  readonly stop: () => void
}

/** The timeout for a snapshot, and for reading the messages after it. */
export const loadMs = 60_000
/** How long a stream is followed after the last wait. */
const lingerMs = 5000

export const closedError = (stream: string): StorageError =>
  new StorageError('closed', `The storage ${show(stream)} is closed.`)

export const cannotOpen = ({ engine, stream }: LogSource, reason: string): StorageError =>
  storageFailure(`${engine.label} cannot open ${show(stream)}: ${reason}`)

/** Loads the snapshot. @throws StorageError when the engine fails, and `DecodeError` when it holds something else. */
export async function openLog(source: LogSource): Promise<LogReader> {
  const { engine, stream, clock } = source
  const loaded = await engine.loadSnapshot(stream, { deadlineMs: loadMs })
  if (loaded.kind !== 'ok') throw cannotOpen(source, loaded.reason)
  const snapshot = loaded.value
  /** The position before the last message, and the checksum of that message. */
  let last: { readonly after: EnginePosition | undefined; readonly sum: number } | undefined
  let following: Promise<() => void> | undefined
  let [cancelLinger, checkDone] = [ignore, ignore]

  function unfollow(): void {
    cancelLinger()
    void following?.then(end => end())
    following = undefined
  }

  function fail(problem: Error): void {
    log.problem = problem
    log.stop()
    log.onProblem(problem)
  }

  function gap(): void {
    log.hasGap = true
    fail(storageFailure(`${engine.label} has lost the messages of ${show(stream)} that were read last.`))
  }

  function read(message: Uint8Array, at: EnginePosition): void {
    const [entry, { owner }, { tail }] = [decodeEntry(message), log.state, log]
    applyEntry(log.state, entry)
    last = { after: log.position, sum: sumOf(message) }
    log.position = at
    log.tail = { ...tail, messages: tail.messages + 1, bytes: tail.bytes + message.length }
    log.onEntry(entry, owner)
  }

  function follow(): void {
    let repeated = last
    // An engine may deliver messages until its subscription has been ended.
    const ifCurrent = (run: () => void): void => {
      try {
        if (following === mine) run()
      } catch (error) {
        fail(error as Error)
      }
      checkDone()
    }
    const receive = (message: Uint8Array, at: EnginePosition): void => {
      if (repeated === undefined) read(message, at)
      else if (at !== log.position || sumOf(message) !== repeated.sum) gap()
      repeated = undefined
    }
    const after = last === undefined ? log.position : last.after
    const mine: Promise<() => void> = Promise.resolve().then(() =>
      engine.follow(stream, after, {
        message: (message, at) => ifCurrent(() => receive(message, at)),
        gap: () => ifCurrent(gap),
        connected: ignore,
      }),
    )
    following = mine
  }

  const log: LogReader = {
    state: snapshot === undefined ? emptyLog() : decodeSnapshot(snapshot.bytes),
    position: snapshot?.upTo,
    tail: { messages: 0, bytes: 0, snapshotBytes: snapshot?.bytes.length ?? 0 },
    problem: undefined,
    hasGap: false,
    onEntry: ignore,
    onProblem: ignore,
    until: (isDone, ms) =>
      new Promise(resolve => {
        const end = (result: boolean): void => {
          cancel()
          checkDone = ignore
          if (following !== undefined) cancelLinger = clock.after(lingerMs, unfollow, false)
          resolve(result)
        }
        const cancel = clock.after(ms, () => end(false), true)
        checkDone = () => void (log.problem !== undefined ? end(false) : isDone() && end(true))
        cancelLinger()
        if (following === undefined && log.problem === undefined) follow()
        checkDone()
      }),
    stop() {
      unfollow()
      log.problem ??= closedError(stream)
      checkDone()
    },
  }
  return log
}

/** A message starts with its own checksum, so its start and its length identify it. */
const sumOf = (message: Uint8Array): number => checksum(message, 0, Math.min(message.length, 64), message.length)

/** How often reading starts again because the owner has trimmed the stream meanwhile. */
const attemptsMax = 3

/** Resolves to the last saved records of a room. It writes nothing, so the room keeps its owner. */
export async function readLog(source: LogSource): Promise<Records> {
  const { inspector } = source.engine
  if (inspector === undefined)
    throw cannotOpen(source, 'reading a room without owning it needs an engine with an inspector.')
  for (let attempt = 1; ; attempt++) {
    const log = await openLog(source)
    try {
      const end = await inspector.end(source.stream, { deadlineMs: loadMs })
      if (end.kind !== 'ok') throw cannotOpen(source, end.reason)
      const isAtEnd = (): boolean => end.value === undefined || log.position === end.value
      if (isAtEnd() || (await log.until(isAtEnd, loadMs))) return log.state.records
      if (!log.hasGap || attempt === attemptsMax) throw log.problem ?? cannotOpen(source, 'it was not read in time.')
    } finally {
      log.stop()
    }
  }
}
