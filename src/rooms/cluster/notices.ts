/**
 * The stream that all processes of a cluster subscribe to. It carries heartbeats, room ownership and permission
 * changes.
 *
 * A process ignores everything before its own first message. So it only learns of processes that currently use this
 * engine, even if the engine holds a restored backup.
 *
 * A *claim* is the entry in a room's stream with which a process takes ownership. It has a unique key. A *feed* copies
 * the changed rows of rooms to another system, such as SQL tables.
 */

import { byteReader } from '../../codec/byte-reader'
import { byteWriter } from '../../codec/byte-writer'
import { sizeOfValue } from '../../codec/size-writer'
import type { Json } from '../../codec/value'
import { ifReadable } from '../../guarantees/quorum/copy'
import type { Plan } from '../../runtime/plan'
import { storageFailure } from '../errors'
import { schemaHash } from '../feeds/content'
import type { ClientFilter, RoomServerOptions } from '../options'
import type { LogSource } from '../room-log'
import { ignore, type Signal, signal, sleep, within } from '../scheduling'

export interface Profile {
  readonly startedMs: number
  /**
   * 2 with rules or actions, 1 with other checks, hooks or feeds, and 0 for a process that only opens rooms, such as a
   * job.
   */
  readonly guard: number
  /** A hash of its schema, the source text of its rules and actions, its feeds and its `version`. */
  readonly code: string
  /** The key for deriving the secret that it shares with each other process. The engine never holds that secret. */
  readonly publicKey: string
  /** Missing up to release 0.3. Such a process cannot open a room again whose stream was removed after its last use. */
  readonly knowsRemoval?: true
}

export function profileOf(options: RoomServerOptions, plan: Plan, startedMs: number, publicKey: string): Profile {
  const { rules, canApply, actions, authorize, onOpen, onChange, feeds = {}, version } = options
  const runs = Object.entries(actions?.byName ?? {}).map(([name, { run }]) => [`${name}()`, run])
  const filters = canApply ? [['canApply', canApply]] : []
  const texts = [...(rules?.byField ?? []), ...filters, ...runs].map(([name, code]) => `${name} ${code}`).sort()
  const fed = Object.entries(feeds).map(([name, { fields }]) => `${name} ${fields}`)

  const guard = texts.length > 0 ? 2 : authorize || onOpen || onChange || fed.length > 0 ? 1 : 0
  return { startedMs, guard, code: schemaHash(plan, texts, fed.sort(), version), publicKey, knowsRemoval: true }
}

/**
 * Returns true if `a` should take rooms over from `b`. The relation is asymmetric, so rooms never bounce between two
 * processes.
 */
export function outranks(a: Profile, b: Profile): boolean {
  return a.guard === b.guard ? a.code !== b.code && a.startedMs > b.startedMs : a.guard > b.guard
}

export type Notice =
  /**
   * The sender has started, or has missed notices. Every process answers with `alive`, and with `owns` for each of its
   * rooms.
   */
  | { readonly kind: 'hello'; readonly profile: Profile }
  | { readonly kind: 'alive'; readonly profile: Profile; readonly address: string | null }
  /** Asks a process for `alive`. `shared` is an address of it at which another process has answered. */
  | { readonly kind: 'ask'; readonly to: string; readonly shared: string | null }
  | { readonly kind: 'closing' | 'left' }
  /**
   * The sender has won a claim, has replaced a claim, or has closed the room. `revision` is 0 unless the room has
   * strong data.
   */
  | { readonly kind: 'owns' | 'moved'; readonly room: string; readonly key: string }
  | { readonly kind: 'closed'; readonly room: string; readonly key: string; readonly revision: number }
  /** Asks an owner to save and close a room. */
  | { readonly kind: 'want'; readonly room: string; readonly key: string; readonly isUnreachable: boolean }
  | { readonly kind: 'reauthorize'; readonly filter: ClientFilter }

/** One message of the stream. */
interface Batch {
  readonly from: string
  readonly number: number
  readonly notices: readonly Notice[]
}

export interface NoticesHost extends LogSource {
  /** The id of this process. */
  readonly self: string
  readonly hello: Notice
  /** Receives the notices of all processes, including this one. */
  readonly receive: (notice: Notice, from: string) => void
  /** Called when notices may have been lost. */
  readonly missed: () => void
}

export interface Notices {
  /** Resolves once the notice has been read back. @throws StorageError when the engine does not confirm it. */
  readonly send: (notice: Notice) => Promise<void>
  /** Sends a notice without waiting. If it is lost, the next hello replaces it. */
  readonly post: (notice: Notice) => void
  /** The first hello. Resolves to true if the stream had earlier messages. */
  readonly joined: Promise<boolean>
  /** Sends another hello. */
  readonly joinAgain: () => Promise<void>
  /** Returns why the engine cannot be used now. */
  readonly problem: () => string | undefined
  readonly stop: () => void
}

const answerMs = 5000
const retryMs = 500
/** Every engine takes messages of this size. */
const batchBytesMax = 32 * 1024
/**
 * An empty snapshot lets the engine drop old notices. All processes count from a snapshot, so they take it at the same
 * position.
 */
const kilobytesPerSnapshot = 1000

export function notices(host: NoticesHost): Notices {
  const { engine, stream, clock, self } = host
  const deadline = { deadlineMs: answerMs }
  const queue: { readonly notice: Notice; readonly done: ((failure: string | undefined) => void) | undefined }[] = []
  let unfollow = ignore
  let number = 0
  let hasHistory = false
  let isFollowing = false
  let isSending = false
  let isStopped = false
  let needsHello = false
  let readBack: Signal<true> | undefined
  let failure: string | undefined = 'There is no connection yet.'
  let disconnected: string | undefined

  async function follow(): Promise<string | undefined> {
    const snapshot = await engine.loadSnapshot(stream, deadline)
    if (snapshot.kind !== 'ok') return snapshot.reason
    const first = number + 1
    let isLive = false
    let kilobytes = 0
    unfollow = await engine.follow(stream, snapshot.value?.upTo, {
      message(bytes, upTo) {
        kilobytes += Math.ceil(bytes.length / 1024)
        if (kilobytes >= kilobytesPerSnapshot) {
          kilobytes = 0
          void engine.saveSnapshot(stream, { bytes: Uint8Array.of(0), upTo }, deadline)
        }
        const batch = batchIn(bytes)
        isLive ||= batch?.from === self && batch.number >= first
        hasHistory ||= !isLive
        if (!isLive || batch === undefined) return
        if (batch.from === self && batch.number === number) readBack?.resolve(true)
        for (const notice of batch.notices) host.receive(notice, batch.from)
      },
      gap() {
        isFollowing = false
        needsHello = true
        readBack?.resolve(true)
        host.missed()
        void sendAll()
      },
      connected(isConnected, reason = 'There is no connection.') {
        disconnected = isConnected ? undefined : reason
      },
    })
    isFollowing = true
    if (isStopped) unfollow()
    return undefined
  }

  /** Resolves to the reason if it fails. */
  async function publish(all: readonly Notice[]): Promise<string | undefined> {
    const message = encodeValue({ from: self, number: ++number, notices: all } satisfies Batch)
    readBack = signal()
    const sent = await engine.publish(stream, message, deadline)
    if (sent.kind !== 'ok') return sent.reason
    const isRead = (await within(clock, answerMs, readBack.promise)) && isFollowing
    return isRead ? undefined : 'A message was not read back.'
  }

  async function sendAll(): Promise<void> {
    if (isSending) return
    isSending = true
    while (!isStopped && (needsHello || queue.length > 0)) {
      let bytes = 0
      const end = queue.findIndex(({ notice }) => {
        bytes += sizeOfValue(notice as Json)
        return bytes > batchBytesMax
      })
      const taken = queue.splice(0, end < 0 ? queue.length : Math.max(1, end))
      const all = [...(needsHello ? [host.hello] : []), ...taken.map(({ notice }) => notice)]
      needsHello = false
      failure = (isFollowing ? undefined : await follow()) ?? (await publish(all))
      for (const { done } of failure === undefined ? taken : [...taken, ...queue.splice(0)]) done?.(failure)
      needsHello ||= failure !== undefined
      if (failure !== undefined) await sleep(clock, retryMs)
    }
    isSending = false
  }

  function enqueue(notice: Notice, done?: (failure: string | undefined) => void): void {
    queue.push({ notice, done })
    void sendAll()
  }

  function send(notice: Notice): Promise<void> {
    return new Promise((resolve, reject) => {
      const done = (reason: string | undefined): void => {
        if (reason === undefined) resolve()
        else reject(storageFailure(`The other processes may not have been notified. ${engine.label}: ${reason}`))
      }
      if (isStopped) return done('The engine is closed.')
      enqueue(notice, done)
    })
  }

  return {
    send,
    post: enqueue,
    joined: send(host.hello).then(() => hasHistory),
    joinAgain: () => send(host.hello),
    problem: () => disconnected ?? failure,
    stop() {
      isStopped = true
      unfollow()
      readBack?.resolve(true)
      for (const { done } of queue.splice(0)) done?.('The engine is closed.')
    },
  }
}

/** Returns undefined for a message of another release. */
function batchIn(bytes: Uint8Array): Batch | undefined {
  const batch = ifReadable(() => decodeValue(bytes)) as Batch | null | undefined
  return Array.isArray(batch?.notices) ? batch : undefined
}

export function encodeValue(value: unknown): Uint8Array {
  const writer = byteWriter()
  writer.value(value as Json)
  return writer.copy()
}

export const decodeValue = (bytes: Uint8Array): unknown => byteReader(bytes, 0, bytes.length).value()
