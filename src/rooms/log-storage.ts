/**
 * Claims a room in an engine, and stores it there. A write resolves once it has been read back with no other claim before it.
 *
 * The stream is followed only while writes are coming, since following costs a connection or queries. Left out: its content
 * (`room-log.ts`).
 */

import { show } from '../core/base/error'
import { type RecordChange, type Storage, StorageError, type StorageSession } from '../store/adapter'
import type { EnginePosition, RelayEngine } from '../store/engine-adapter'
import type { Clock } from '../store/platform'
import {
  applyEntry,
  decodeEntry,
  decodeSnapshot,
  emptyLog,
  encodeEntry,
  encodeSnapshot,
  entriesOf,
  type LogEntry,
  type LogState,
  type Owner,
} from './room-log'

/** What a claim needs. */
export interface Claim {
  readonly engine: RelayEngine
  readonly stream: string
  readonly clock: Clock
  readonly self: Owner
  /** The key of an owner that could not be reached, or empty. */
  readonly replaces: string
  /** Called when this process finds that it no longer has the room. */
  readonly lost: (why: Error) => void
  readonly onError: (error: unknown) => void
}

/** How long a message may take, and how long a snapshot, or all that follows it. */
const messageMs = 5000
const loadMs = 60_000
const retryMs = 250
/** How long a stream is followed after a write. */
const lingerMs = 5000
/** A snapshot is due after so many messages, or so many bytes and at least its own size. */
const snapshotMessages = 500
const snapshotBytes = 256 * 1024

/**
 * Resolves to the storage of a room if the claim wins, and otherwise to its owner.
 *
 * @throws StorageError when the engine fails, and `DecodeError` when it holds something else.
 */
export async function claimRoom(claim: Claim): Promise<Storage | Owner> {
  const { engine, stream, self, replaces } = claim
  const failure = (reason: string) =>
    new StorageError('failed', `${engine.label} cannot open ${show(stream)}: ${reason}`)
  const snapshot = await engine.loadSnapshot(stream, { deadlineMs: loadMs })
  if (snapshot.kind !== 'ok') throw failure(snapshot.reason)
  const log = logReader(claim, snapshot.value)
  try {
    const sent = await engine.publish(stream, encodeEntry({ kind: 'claim', ...self, replaces }), {
      deadlineMs: messageMs,
    })
    if (sent.kind !== 'ok') throw failure(sent.reason)
    if (!(await log.until(() => log.winner !== undefined, loadMs)))
      throw log.problem ?? failure('the claim was not read back.')
    if (log.winner?.key === self.key) return logStorage(claim, log)
    log.stop()
    return log.winner as Owner
  } catch (error) {
    log.stop()
    throw error
  }
}

/** Reads a stream. */
interface LogReader {
  readonly state: LogState
  /** The owner right after this process's claim; undefined until that has been read. */
  winner: Owner | undefined
  /** Why the stream cannot be read on. */
  problem: Error | undefined
  /** Reads until `isDone`. Resolves to false after `ms`, or when there is a problem. One call at a time. */
  readonly until: (isDone: () => boolean, ms: number) => Promise<boolean>
  /** Saves a snapshot if one is due. */
  readonly trim: () => void
  readonly stop: () => void
}

function logReader(
  { engine, stream, clock, self, lost }: Claim,
  snapshot: { readonly bytes: Uint8Array; readonly upTo: EnginePosition } | undefined,
): LogReader {
  const state = snapshot === undefined ? emptyLog() : decodeSnapshot(snapshot.bytes)
  let position = snapshot?.upTo
  let [messages, bytes, lastSize] = [0, 0, snapshot?.bytes.length ?? 0]
  let following: Promise<() => void> | undefined
  let cancelLinger = (): void => {}
  let look = (): void => {}

  function unfollow(): void {
    cancelLinger()
    void following?.then(end => end())
    following = undefined
  }

  function fail(problem: Error): void {
    const wasOwner = log.problem === undefined && log.winner?.key === self.key
    log.stop()
    log.problem = problem
    look()
    if (wasOwner) lost(problem)
  }

  function read(message: Uint8Array, at: EnginePosition): void {
    const entry = decodeEntry(message)
    applyEntry(state, entry)
    ;[position, messages, bytes] = [at, messages + 1, bytes + message.length]
    if (entry.kind === 'claim' && entry.key === self.key) log.winner ??= state.owner
    if (log.winner?.key === self.key && state.owner?.key !== self.key)
      throw new StorageError('locked', `Another process has taken over ${show(stream)}.`)
  }

  function follow(): void {
    // An engine may deliver messages until its subscription has been ended.
    const ifCurrent = (run: () => void): void => {
      try {
        if (following === mine) run()
      } catch (error) {
        fail(error as Error)
      }
      look()
    }
    const gap = new StorageError(
      'failed',
      `${engine.label} has lost the messages of ${show(stream)} that this process read last.`,
    )
    const mine: Promise<() => void> = Promise.resolve().then(() =>
      engine.follow(stream, position, {
        message: (message, at) => ifCurrent(() => read(message, at)),
        gap: () => ifCurrent(() => fail(gap)),
        connected() {},
      }),
    )
    following = mine
  }

  const log: LogReader = {
    state,
    winner: undefined,
    problem: undefined,
    until: (isDone, ms) =>
      new Promise(resolve => {
        const end = (result: boolean): void => {
          cancel()
          look = () => {}
          if (following !== undefined) cancelLinger = clock.after(lingerMs, unfollow, false)
          resolve(result)
        }
        const cancel = clock.after(ms, () => end(false), true)
        look = () => void (log.problem !== undefined ? end(false) : isDone() && end(true))
        cancelLinger()
        if (following === undefined && log.problem === undefined) follow()
        look()
      }),
    trim() {
      // A snapshot names this process as the owner, and holds no parts of a write.
      if (log.problem !== undefined || state.parts.length > 0) return
      if (position === undefined || (messages < snapshotMessages && bytes < Math.max(snapshotBytes, lastSize))) return
      const next = { bytes: encodeSnapshot(state, self), upTo: position }
      ;[messages, bytes, lastSize] = [0, 0, next.bytes.length]
      // If it fails, the stream is longer until the next one.
      void engine.saveSnapshot(stream, next, { deadlineMs: loadMs })
    },
    stop() {
      unfollow()
      log.problem ??= new StorageError('closed', `The storage ${show(stream)} is closed.`)
      look()
    },
  }
  return log
}

function logStorage({ engine, stream, self, onError }: Claim, log: LogReader): Storage {
  const { state } = log
  let last = Promise.resolve()

  /** Repeats an entry until it has been read back. Its number keeps it from counting twice. */
  async function append(entry: Extract<LogEntry, { kind: 'write' }>): Promise<void> {
    const isRead = (): boolean => state.number >= entry.number
    for (let attempt = 0; log.problem === undefined; attempt++) {
      const sent = await engine.publish(stream, encodeEntry(entry), { deadlineMs: messageMs })
      if (await log.until(isRead, sent.kind === 'ok' ? messageMs : retryMs)) return
      if (attempt === 0 && sent.kind !== 'ok')
        onError(
          new StorageError('failed', `${engine.label} did not accept a write, which will be retried: ${sent.reason}`),
        )
    }
    throw log.problem
  }

  async function write(changes: readonly RecordChange[]): Promise<void> {
    for (const entry of entriesOf(self.key, state.number, changes, engine.messageBytesMax)) await append(entry)
    log.trim()
  }

  const session: StorageSession = {
    records: state.records,
    damaged: [],
    write(changes) {
      last = last.then(() => write(changes))
      return last
    },
    async close() {
      if (log.problem !== undefined) return
      log.trim()
      log.stop()
      await engine.publish(stream, encodeEntry({ kind: 'release', key: self.key }), { deadlineMs: messageMs })
    },
  }
  return {
    label: engine.label,
    async open() {
      if (log.problem !== undefined) throw log.problem
      return session
    },
  }
}
