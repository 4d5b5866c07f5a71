/**
 * Syncs eventual and causal data through the stream of a relay engine, in addition to peers or instead of them.
 *
 * A store has one message in flight, and the next one carries all local changes that the stream lacks. So everything
 * that a sender had seen is in its message or earlier in the stream. Every prefix of the stream is therefore causally
 * closed, and duplicates are harmless.
 */

import { DecodeError } from '../../codec/format'
import { InvariantError } from '../../core/base/error'
import type { ChangeFilter } from '../../protocol/base/change-filter'
import { backOffMs } from '../../quorum/protocols/rounds'
import type { RelayStream, StoreContext } from '../../runtime/context'
import { type EnginePosition, engineName, type RelayEngine, type RelaySnapshot } from '../../runtime/engine-adapter'
import { fieldsWith } from '../../runtime/plan'
import { afterTurn, momentOf, sleep } from '../../runtime/platform'
import type { RelayStatus } from '../../runtime/status'
import { alarm } from '../../runtime/timers'
import type { Translator } from '../../types/versions/version-reader'
import type { Now } from '../bounded/age'
import { assembly, type Chunk, cut, decodeChunk } from './engine-chunks'
import { isDamage, isLayoutChunk, problemOf, streamCodec, streamLayouts } from './engine-codec'
import { isNoticeChunk, streamNotices } from './engine-notices'
import {
  countOf,
  type EngineStream,
  engineStream,
  laterMs,
  pauseAfter,
  type StreamContent,
  snapshotDuty,
  streamReceiver,
} from './engine-stream'

/** The stream of a store. */
export interface EngineRelay extends RelayStream {
  /**
   * Starts to follow. Resolves once the stream was read to its end, has a problem, or takes too long.
   * Rejects with code `schema` if it has another type for a field.
   */
  readonly begin: () => Promise<void>
  /** Schedules a message if one is needed. Called after each batch of events. */
  readonly look: () => void
  /** Tries briefly to send the remaining changes, and closes the engine. */
  readonly end: () => Promise<void>
}

/** The deadlines for a message and for a snapshot. */
const messageMs = 5_000
const snapshotMs = 60_000
/** The initial backoff after a failure. */
const failureMs = 50
/** Reading yields to the event loop after this time. */
const sliceMs = 8
/** How long a closing store waits for its unsent changes. */
const lastMs = 3_000
/** How long `open` waits for the types of the stream. */
const checkMs = 1_000

/** Bounds the memory for stores that restart under new names. */
const writersMax = 1000

const nothing: StreamContent = {}

function schemaError(label: string, what: string): InvariantError {
  return new InvariantError(
    'schema',
    `Schema: the stream of ${label} has another type. ` +
      `${what} Declare the change with evolve() of meldkit/schema, or give the new field a new name.`,
  )
}

/** Follows the stream of a store, and writes to it. */
export function engineRelay(
  context: StoreContext,
  engine: RelayEngine,
  store: string,
  changeFilter: ChangeFilter | undefined,
  translator: () => Translator,
): EngineRelay {
  const { plan, clock, random, refusals } = context
  const { limits = {}, stream: options = {} } = context.options
  const stream = engineName(store, 'stream')
  const boundsMs = fieldsWith(plan, 'bounded').map(field => field.datum.stalenessMs)
  /** The sender prefix of this store's messages. The store's name follows it. */
  const self = `${random()}-${random()} `
  const held = engineStream(context)
  const apply = streamReceiver(context, engine.label, changeFilter, refused)
  const begun = assembly()
  const layouts = streamLayouts(plan, begun, engine, () => context.currentNode().peers.access)
  const codec = streamCodec(plan, limits, layouts, translator)
  const notices = streamNotices(context, self, { begun, codec, held, apply, isEnding: () => isEnding })
  const duty = snapshotDuty(options)
  const sendTimer = alarm(clock, () => {
    const behind = isBehind()
    // The stores that should have published these changes did not. This store relies on each of them again only after
    // its next message.
    if (behind === 'later') held.writers.clear()
    if (behind !== 'no') void attempt(send)
  })
  let status: RelayStatus = { label: engine.label, isConnected: false, isCaughtUp: false, problem: undefined }
  let isEnding = false
  let isSending = false
  let isOver = false
  /** True from writing a snapshot until a message has announced it to the other stores. */
  let hasNewSnapshot = false
  let sent = 0
  let readBack = 0
  let gaps = 0
  /** The first message sent since subscribing. An earlier one may be in the snapshot, and never be read back. */
  let firstSince = 1
  let unfollow = () => {}
  let upTo: EnginePosition | undefined
  let sliceEndMs = 0
  /** The earliest time of the next message. Changes are batched until then. */
  let nextSendMs = 0
  /** The send time of the latest message. */
  let sentAt = momentOf(clock)
  /** The content of that message, which saves decoding it when it is read back. */
  let own: { readonly number: number; readonly read: () => ReturnType<typeof read> } | undefined
  let provenAt: Now | undefined
  /** The last message that was preceded by this schema's layout (its field names and types). */
  let describedAt = 0
  /**
   * Set after an unreadable message. Later content may depend on it, and is skipped. Layouts are still read, because
   * one may make that message readable.
   */
  let blocked: InvariantError | DecodeError | undefined
  /** The status text for `blocked`, set once the end of the stream is reached. */
  let blockedProblem: string | undefined
  /** Settles `begin`, and rejects it if there is an error. Undefined once it has settled. */
  let settleBegin: ((error?: unknown) => void) | undefined

  const isBehind = (): ReturnType<EngineStream['isBehind']> => (notices.isDue() ? 'now' : held.isBehind())

  function refused(reason: string): void {
    refusals.log(engine.label, reason)
    refusals.report(engine.label, reason)
  }

  function endCheck(): void {
    settleBegin?.()
    settleBegin = undefined
  }

  function setStatus(change: Partial<RelayStatus>): void {
    status = {
      ...status,
      ...change,
      ...(blockedProblem !== undefined && { problem: blockedProblem, isConnected: false }),
    }
    if (status.isCaughtUp || status.problem !== undefined) endCheck()
    context.settled()
  }
  const append = (message: Uint8Array) => engine.publish(stream, message, { deadlineMs: messageMs })

  /** Loads the snapshot, if there is one, and follows what comes after it. */
  async function join(): Promise<void> {
    unfollow()
    // Otherwise changes that are further on in the stream would be published again.
    if (status.isCaughtUp) setStatus({ isCaughtUp: false })
    for (let failures = 1; !isOver; failures++) {
      const loaded = await engine.loadSnapshot(stream, { deadlineMs: snapshotMs })
      if (isOver) return
      if (loaded.kind === 'ok') {
        blocked = undefined
        describedAt = 0
        if (loaded.value !== undefined) takeSnapshot(loaded.value)
        firstSince = sent + 1
        unfollow = await engine.follow(stream, loaded.value?.upTo, { message, gap, connected })
        if (isOver) unfollow()
        else void attempt(send)
        return
      }
      setStatus({ problem: loaded.reason, isConnected: false })
      await sleep(clock, backOffMs(failureMs, failures, random()))
    }
  }

  /**
   * The next messages were compacted into a snapshot, or the engine lost them. Reloads, and resends whatever is
   * missing.
   */
  const gap = () => {
    gaps++
    held.forget()
    notices.forget()
    begun.pending.clear()
    layouts.update()
    upTo = undefined
    void attempt(async () => {
      await join()
      look()
    })
  }
  const connected = (isConnected: boolean, problem?: string) => setStatus({ isConnected, problem })

  function takeSnapshot(snapshot: RelaySnapshot): void {
    try {
      const content = codec.decode(snapshot.bytes, from => {
        begun.read(from)
        updateLayouts()
      })
      if (blocked !== undefined) return
      const voids = notices.fromSnapshot()
      if (!isEnding) apply(content, voids)
      held.holds(content)
      upTo = snapshot.upTo
      duty.saved(snapshot.bytes.length)
    } catch (error) {
      blockAt(error)
    }
  }

  /** Returns true if there is a new layout, and no conflict. */
  function updateLayouts(): boolean {
    const isNew = layouts.update()
    const conflict = layouts.conflict()
    if (conflict !== undefined) block(schemaError(engine.label, conflict))
    return isNew && conflict === undefined
  }

  /** Rethrows errors that no layout could resolve. */
  function blockAt(error: unknown): void {
    if (!(error instanceof DecodeError) || (error.code !== 'type' && error.code !== 'upgrade')) throw error
    block(error.code === 'type' ? schemaError(engine.label, error.message) : error)
  }

  function block(error: InvariantError | DecodeError): void {
    blocked ??= error
    if (status.isCaughtUp) reportBlocked(blocked)
  }

  function reportBlocked(error: InvariantError | DecodeError): void {
    const isUnknown = error instanceof DecodeError
    const problem = isUnknown ? problemOf(error) : error.message
    if (problem === blockedProblem) return
    blockedProblem = problem
    const report = settleBegin ?? context.onError
    if (!isUnknown) report(error)
    // A store that is not caught up writes no content.
    setStatus({ isCaughtUp: status.isCaughtUp && isUnknown })
  }

  async function message(bytes: Uint8Array, position: EnginePosition): Promise<void> {
    if (isOver) return
    await attempt(async () => {
      let chunk: Chunk | undefined

      try {
        chunk = decodeChunk(bytes)
        receive(chunk)
      } catch (error) {
        if (error instanceof DecodeError && (isDamage(error) || isStray(error, chunk)))
          refused(`The stream holds an invalid message. ${error.message}`)
        else blockAt(error)
      }
      if (blocked !== undefined) return
      upTo = position
      const isOwn = chunk?.from.startsWith(self) === true
      const isDue = duty.read(bytes.length) || (status.isCaughtUp && duty.hasShrunk(held.versions, isOwn))
      // A closing store no longer applies what it reads, so its snapshot would lack that.
      if (isDue && isOwn && !isEnding) void attempt(save)
      look()
    })
    if (clock.monotonicMs() < sliceEndMs) return
    await new Promise<void>(afterTurn)
    sliceEndMs = clock.monotonicMs() + sliceMs
  }

  /**
   * Release 4cafbd4, whose senders have no name, may write a second type to a field. Its readers skip that, so nothing
   * depends on it.
   */
  function isStray({ code }: DecodeError, chunk: Chunk | undefined): boolean {
    return code === 'type' && chunk?.from.includes(' ') === false && codec.failedAtFieldOf(held.versions())
  }

  function receive(chunk: Chunk): void {
    if (isNoticeChunk(chunk) && blocked === undefined) {
      notices.read(chunk, status.isCaughtUp)
      return
    }
    const whole = begun.take(chunk)
    if (isLayoutChunk(chunk)) {
      if (updateLayouts() && blocked !== undefined) gap()
      return
    }
    const isOwn = chunk.from.startsWith(self)
    if (!isOwn) noteWriter(chunk.from)
    if (whole === undefined) return
    if (isOwn) receiveOwn(chunk.number, whole)
    else if (blocked === undefined) {
      const [content, hasSnapshot] = read(whole)
      if (!isEnding) apply(content)
      noteContent(content, hasSnapshot)
    }
  }

  /** Remembers a store that publishes its own changes. */
  function noteWriter(sender: string): void {
    if (held.writers.size >= writersMax) held.writers.clear()
    held.writers.add(sender.slice(sender.indexOf(' ') + 1))
  }

  /** Handles a message of this store that was read back. So everything before it has been read. */
  function receiveOwn(number: number, whole: Uint8Array): void {
    readBack = number
    const isSinceSubscribing = number >= firstSince
    if (blocked !== undefined) {
      if (isSinceSubscribing) reportBlocked(blocked)
      return
    }
    if (number === sent) provenAt = sentAt
    if (!status.isCaughtUp && isSinceSubscribing) reportCaughtUp()
    else if (boundsMs.length > 0) context.settled()
    // A snapshot up to here must have this content, even before `publish` resolves.
    noteContent(...(own?.number === number ? own.read() : read(whole)))
  }

  function reportCaughtUp(): void {
    blockedProblem = undefined
    // Publishes this schema's layout at once, because the first recorded type of a field wins. If this is lost, the
    // first message with content repeats it.
    for (const each of layouts.renewal()) void append(each)
    setStatus({ isCaughtUp: true, isConnected: true, problem: undefined })
  }

  /** Records that the stream has this content, and maybe a new snapshot. */
  function noteContent(content: StreamContent, hasSnapshot: boolean): void {
    held.holds(content)
    if (hasSnapshot) duty.saved(undefined)
  }

  function read(whole: Uint8Array): readonly [StreamContent, hasSnapshot: boolean] {
    let hasSnapshot = false
    const content = codec.decode(whole, from => {
      hasSnapshot = from.head.uint() === 1
    })
    return [content, hasSnapshot]
  }

  async function save(): Promise<void> {
    if (upTo === undefined) return
    const bytes = codec.encode(held.versions(), to =>
      begun.write(to, [...layouts.forSnapshot(), ...notices.forSnapshot()]),
    )
    const outcome = await engine.saveSnapshot(stream, { upTo, bytes }, { deadlineMs: snapshotMs })
    if (outcome.kind !== 'ok') return
    duty.saved(bytes.length)
    hasNewSnapshot = true
    void send()
  }

  /** Publishes the changes that the stream lacks, and retries until it succeeds. */
  async function send(): Promise<void> {
    if (isSending) return
    isSending = true
    for (let failures = 1; !isOver; failures++) {
      // The missing changes are unknown until the stream is read. An empty message marks its end.
      const [content, versions] = status.isCaughtUp ? held.lacking() : [nothing, nothing]
      const count = countOf(content)
      nextSendMs = clock.monotonicMs() + pauseAfter(count, options)
      const hasSnapshot = hasNewSnapshot
      const gapsBefore = gaps
      const isKnown = () => gaps === gapsBefore
      sentAt = momentOf(clock)
      const body = codec.encode(content, to => to.head.uint(hasSnapshot ? 1 : 0))
      own = { number: ++sent, read: () => [isKnown() ? versions : content, hasSnapshot] }
      const [before, noticed] = status.isCaughtUp ? notices.lacking(sent, engine.messageBytesMax) : [[], undefined]
      const layout = count + before.length > 0 && readBack >= describedAt ? layouts.renewal() : []
      const problem = await publish(sent, [...layout, ...before], body)
      if (problem === undefined) {
        if (layout.length > 0 && isKnown()) describedAt = sent
        if (hasSnapshot) hasNewSnapshot = false
        // After a gap, even an acknowledged message may be lost. If it is not, it will be read again.
        if (isKnown()) {
          noticed?.()
          held.holds(versions)
        }
        if (sent >= firstSince) break
        continue
      }
      setStatus({ problem })
      await sleep(clock, backOffMs(failureMs, failures, random()))
    }
    isSending = false
    setStatus({ problem: undefined })
    look()
  }

  /** Resolves to undefined once the message is in the stream, or else to the reason why that is uncertain. */
  async function publish(number: number, before: readonly Uint8Array[], body: Uint8Array): Promise<string | undefined> {
    const messages = cut(`${self}${context.self()}`, number, body, engine.messageBytesMax)
    for (const each of [...before, ...messages]) {
      const outcome = await append(each)
      if (outcome.kind !== 'ok' && readBack < number) return outcome.reason
    }
    // All readers drop a message whose chunks are too far apart, so only reading it back confirms it.
    const endMs = clock.monotonicMs() + snapshotMs
    while (messages.length > 1 && readBack < number && number >= firstSince && !isOver) {
      if (clock.monotonicMs() > endMs) return 'A large message did not appear in the stream in time.'
      await sleep(clock, failureMs)
    }
    return undefined
  }

  function look(): void {
    if (isOver || !status.isCaughtUp) return
    notices.reportSaved()
    if (isSending) return
    const behind = isBehind()
    if (behind === 'no') sendTimer.cancel()
    else
      sendTimer.set(behind === 'now' ? Math.max(0, nextSendMs - clock.monotonicMs()) : laterMs + (random() % laterMs))
  }

  /** Sends heartbeats. Reading one back proves how fresh the data is. */
  function prove(everyMs: number): void {
    const beat = () => {
      if (isOver) return
      if (provenAt === undefined || clock.monotonicMs() - provenAt.monotonicMs >= everyMs) void attempt(send)
      prove(everyMs)
    }
    clock.after(everyMs, beat, false)
  }

  /** Stops reading at a message that is too large or has a newer format, because later messages may depend on it. */
  async function attempt(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      unfollow()
      if (error instanceof DecodeError) setStatus({ problem: problemOf(error), isConnected: false })
      else if (!(error instanceof InvariantError) || error.code !== 'closed') throw error
    }
  }

  return {
    hasDot: held.hasDot,
    status: () => status,
    provenAt: () => provenAt,
    isEqual: () => status.isCaughtUp && held.isBehind() === 'no',
    look,
    async begin() {
      const checked = new Promise<void>((resolve, reject) => {
        settleBegin = error => (error ? reject(error) : resolve())
      })
      const cancel = clock.after(checkMs, endCheck, true)
      void attempt(join)
      // Three heartbeats per staleness limit, like the polls of members.
      if (boundsMs.length > 0) prove(Math.max(1, Math.floor(Math.min(...boundsMs) / 3)))
      await checked.finally(cancel)
    },
    async end() {
      const endMs = clock.monotonicMs() + lastMs
      isEnding = true
      while (status.problem === undefined && held.isBehind() === 'now' && clock.monotonicMs() < endMs) {
        if (status.isCaughtUp) void attempt(send)
        // Nothing else may keep the process alive until `close` resolves.
        await sleep(clock, 2, true)
      }
      isOver = true
      sendTimer.cancel()
      unfollow()
      await engine.close()
    },
  }
}
