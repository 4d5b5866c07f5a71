/**
 * A room's stream in an engine: its entries, the state that they produce, and its reader. All processes read the same
 * order, so they agree on the owner.
 *
 * A *claim* is an entry with which a process asks to own the room. It wins if the room has no owner, or if it names the
 * current one. Only the current owner's writes count, each once. This fences off a process that was wrongly declared
 * dead.
 *
 * Some engines can remove the stream of an emptied room. Its owner first passes it to `nobody`, and saves a snapshot.
 * The next claim starts a new stream, which continues that snapshot.
 */

import { checksum } from '../codec/checksum'
import { show } from '../core/base/error'
import { checked, opened, readBlobs, withBlobs } from '../protocol/wire/blobs'
import { bytes, flag, number, recordOf } from '../protocol/wire/formats'
import { bodyFormat } from '../protocol/wire/outbox-codec'
import { type RecordChange, StorageError } from '../runtime/adapter'
import type { EngineOutcome, EnginePosition, RelayEngine, RelayMark } from '../runtime/engine-adapter'
import type { Clock } from '../runtime/platform'
import { storageFailure } from './errors'
import { applyChanges, changeList, isEmpty, type Records, recordMap, text, unlimited } from './records'
import { ignore } from './scheduling'

/** A claim on a room. `key` is unique, and starts with the id of its process. */
export interface Owner {
  readonly key: string
  readonly address: string
}

/** Stands for no owner in a snapshot, which must name one. Every release replaces it without waiting. */
export const nobody: Owner = { key: '', address: '' }

/** Returns true if a room was saved once, and has no content now. */
export const isEmptied = (records: Records): boolean => records.size > 0 && isEmpty(records)

/** One message. Writes are numbered from 1 in each claim; a long one is several. */
export type LogEntry =
  | ({ readonly kind: 'claim'; readonly replaces: string } & Owner)
  | { readonly kind: 'release'; readonly key: string }
  | {
      readonly kind: 'write'
      readonly key: string
      readonly number: number
      readonly isLast: boolean
      readonly bytes: Uint8Array
    }

/** A stream, read up to some position. It is changed in place. */
interface LogState {
  owner: Owner | undefined
  /** The owner's last write. */
  number: number
  /** The first parts of a long write. */
  parts: Uint8Array[]
  readonly records: Records
}

const entryMark = 0x4d4c01
const snapshotMark = 0x4d5301
/** The maximum overhead of a write entry. */
const entryHeadBytes = 128

export const emptyLog = (): LogState => ({ owner: undefined, number: 0, parts: [], records: new Map() })

export function applyEntry(state: LogState, entry: LogEntry): void {
  const isOwner = state.owner?.key === entry.key
  if (entry.kind === 'claim') {
    if (state.owner === undefined || state.owner.key === entry.replaces)
      Object.assign(state, { owner: { key: entry.key, address: entry.address }, number: 0, parts: [] })
  } else if (entry.kind === 'release') {
    if (isOwner) state.owner = undefined
  } else if (isOwner && entry.number === state.number + 1) {
    state.number++
    state.parts.push(entry.bytes)
    if (entry.isLast)
      applyChanges(state.records, readBlobs(Buffer.concat(state.parts.splice(0)), unlimited, changeList.read))
  }
}

/** Returns the entries of one write, which follows the write `last`. */
export function entriesOf(
  key: string,
  last: number,
  changes: readonly RecordChange[],
  bytesMax: number,
): readonly Extract<LogEntry, { kind: 'write' }>[] {
  const whole = withBlobs(to => changeList.write(to, changes))
  const size = bytesMax - entryHeadBytes
  const count = Math.ceil(whole.length / size)
  return Array.from({ length: count }, (_, i) => {
    const bytes = whole.subarray(i * size, (i + 1) * size)
    return { kind: 'write', key, number: last + i + 1, isLast: i === count - 1, bytes }
  })
}

const entryFormat = bodyFormat<LogEntry>(
  {
    claim: { key: text, address: text, replaces: text },
    release: { key: text },
    write: { key: text, number, isLast: flag, bytes },
  },
  'a kind of entry',
)

export const encodeEntry = (entry: LogEntry): Uint8Array => checked(entryMark, to => entryFormat.write(to, entry))

/** @throws DecodeError */
export const decodeEntry = (message: Uint8Array): LogEntry => opened(message, entryMark, entryFormat.read)

const snapshotFormat = recordOf({ owner: recordOf<Owner>({ key: text, address: text }), number, records: recordMap })

/** Only an owner takes snapshots, and only between its writes. */
export const encodeSnapshot = (state: LogState, owner: Owner): Uint8Array =>
  checked(snapshotMark, to => snapshotFormat.write(to, { ...state, owner }))

/** @throws DecodeError */
export const decodeSnapshot = (snapshot: Uint8Array): LogState => ({
  ...opened(snapshot, snapshotMark, snapshotFormat.read, unlimited),
  parts: [],
})

// A reader subscribes only while a caller waits, since a subscription costs queries. It resumes by reading its last
// message again. An engine that has lost data may reuse positions, and only that message reveals it.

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
  /** True if the reading has stopped because the engine no longer has the message that was read last. */
  hasGap: boolean
  /** Called after each entry, with the owner before it. An error ends the reading. */
  onEntry: (entry: LogEntry, before: Owner | undefined) => void
  /** Called when there is a problem. */
  onProblem: (problem: Error) => void
  /** Called if the stream no longer ends with a write that was not read back. The next write finds out why. */
  onOtherEnd: () => void
  /** Reads until `isDone`. Resolves to false after `ms`, or when there is a problem. One call at a time. */
  readonly until: (isDone: () => boolean, ms: number) => Promise<boolean>
  /**
   * Publishes a message. If the engine reports that it directly follows the one read last, it is applied at once.
   * Otherwise the caller reads it back, which finds a claim or a gap before it.
   */
  readonly publish: (message: Uint8Array, deadlineMs: number) => Promise<EngineOutcome<EnginePosition>>
  readonly stop: () => void
}

/** The timeout for a snapshot, and for reading the messages after it. */
export const loadMs = 60_000
/** How long a stream is followed after the last wait, or watched after the last write. */
const lingerMs = 5000
/** The first bytes of a message, which hold its checksum and the key of its claim. */
const startBytes = 64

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
  /** The last message, its checksum, and the position before it. */
  let last: { readonly mark: RelayMark; readonly sum: number; readonly after: EnginePosition | undefined } | undefined
  let following: Promise<() => void> | undefined
  let cancelLinger = ignore
  let unwatch = ignore
  let isPublishing = false
  /** True after a watch has reported another end. The next write is read back, so a wrong report does not repeat. */
  let isEndInDoubt = false
  let checkDone = ignore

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
    const entry = decodeEntry(message)
    const { owner } = log.state
    const { tail } = log
    applyEntry(log.state, entry)
    const mark = { position: at, start: new Uint8Array(message.subarray(0, startBytes)) }
    last = { mark, sum: sumOf(message), after: log.position }
    log.position = at
    log.tail = { ...tail, messages: tail.messages + 1, bytes: tail.bytes + message.length }
    log.onEntry(entry, owner)
  }

  /** Notices that a failover has lost a write. Only an answer ends the watch, so it outlasts an outage. */
  function watch(mark: RelayMark): void {
    const endMs = clock.monotonicMs() + lingerMs
    let isOver = false
    const watching = engine.inspector?.watchEnd?.({ ...mark, stream }, isSame => {
      // The next write changes the end, and makes the same comparison.
      if (isOver || isPublishing) return
      isEndInDoubt = !isSame
      if (isEndInDoubt || clock.monotonicMs() >= endMs) unwatch()
      if (isEndInDoubt) log.onOtherEnd()
    })
    // The earlier watch ends only now, since an engine without subscriptions gives up its listening connection.
    unwatch()
    unwatch = () => {
      if (!isOver) void watching?.then(end => end())
      isOver = true
    }
  }

  function follow(): void {
    unwatch()
    isEndInDoubt = false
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
    onOtherEnd: ignore,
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
    async publish(message, deadlineMs) {
      const before = engine.inspector?.watchEnd && last
      isPublishing = true
      const sent = await engine.publish(stream, message, {
        deadlineMs,
        isQuiet: true,
        ...(before && { after: before.mark }),
      })
      isPublishing = false
      // The subscription may have been faster.
      if (sent.kind !== 'ok' || !before || before !== last || log.problem !== undefined) return sent
      // A subscription would resume after this position, and so never see the message.
      if (sent.value === before.after) gap()
      if (!sent.isNext || isEndInDoubt) return sent
      unfollow()
      read(message, sent.value)
      watch(last.mark)
      return sent
    },
    stop() {
      unwatch()
      unfollow()
      log.problem ??= closedError(stream)
      checkDone()
    },
  }
  return log
}

/** A message starts with its own checksum, so its start and its length identify it. */
const sumOf = (message: Uint8Array): number =>
  checksum(message, 0, Math.min(message.length, startBytes), message.length)

/** Resolves to true if the engine removes streams, and this one has no message. */
export async function isRemoved({ engine, stream }: LogSource): Promise<boolean> {
  const end = engine.remover && (await engine.inspector?.end(stream, { deadlineMs: loadMs }))
  return end?.kind === 'ok' && end.value === undefined
}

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
      // The stream may have been removed after this snapshot was loaded.
      if (end.value === undefined && attempt === 1 && !isEmpty(log.state.records)) continue
      const isAtEnd = (): boolean => end.value === undefined || log.position === end.value
      if (isAtEnd() || (await log.until(isAtEnd, loadMs))) return log.state.records
      if (!log.hasGap || attempt === attemptsMax) throw log.problem ?? cannotOpen(source, 'it was not read in time.')
    } finally {
      log.stop()
    }
  }
}
