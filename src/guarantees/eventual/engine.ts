/**
 * Syncs eventual and causal data through the stream of a relay engine, in addition to peers or instead of them.
 *
 * A store has one message in flight, and the next one carries all local changes that the stream lacks. So everything
 * that a sender had seen is in its message or earlier in the stream. Every prefix of the stream is therefore causally
 * closed, and duplicates are harmless.
 */

import { DecodeError } from '../../codec/decode-error'
import type { Limits } from '../../codec/format'
import { InvariantError } from '../../core/base/error'
import { backOffMs } from '../../quorum/protocols/round'
import type { EnginePosition, RelayEngine, RelaySnapshot } from '../../store/engine-adapter'
import { engineName } from '../../store/engine-adapter'
import type { Plan } from '../../store/plan'
import { afterTurn, type Clock } from '../../store/platform'
import type { RelayStatus } from '../../store/status/status'
import type { Translator } from '../../types/versions/version-reader'
import type { Now } from '../bounded/age'
import { assembly, cut, decodePart, type Part } from './engine-chunks'
import { isDamage, problemOf, streamCodec } from './engine-codec'
import { isLayoutPart, streamLayouts } from './engine-layouts'
import { isNoticePart, streamNotices } from './engine-notices'
import { type TakingParts, taking } from './engine-receive'
import { countOf, type EngineStream, engineStream, type StreamContent } from './engine-stream'
import { gatheringOf, type RelayOptions, snapshotDuty } from './engine-timing'
import { streamWriters } from './engine-writers'

/** The stream of a store. */
export interface EngineRelay extends Pick<EngineStream, 'hasDot'> {
  readonly status: () => RelayStatus
  /**
   * Returns the send time of the last message that was read back. The store has all that the stream had at that time.
   */
  readonly provenAt: () => Now | undefined
  /** Returns true if the store has caught up with the stream, and the stream has all local changes. */
  readonly isEqual: () => boolean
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

export interface EngineRelayParts extends Omit<TakingParts, 'label'> {
  /** `self`: the name of the store. */
  readonly context: TakingParts['context'] & { readonly self: () => string }
  readonly engine: RelayEngine
  readonly store: string
  readonly plan: Plan
  readonly translator: () => Translator
  readonly clock: Clock
  readonly random: () => number
  readonly limits: Limits
  readonly options: RelayOptions
  /** The interval of the heartbeats that prove freshness. Undefined without bounded fields. */
  readonly provenMs: number | undefined
  /** Called when receipts or the status may have changed. */
  readonly settled: () => void
  /** Receives a `schema` error that is found after `begin` has settled. */
  readonly onError: (error: unknown) => void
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

const nothing: StreamContent = { eventual: undefined, causal: undefined }

function schemaError(label: string, what: string): InvariantError {
  return new InvariantError(
    'schema',
    `Schema: the stream of ${label} has another type. ${what} Declare the change with evolve() of meldkit/schema, or give the new field a new name.`,
  )
}

/** Follows the stream of a store, and writes to it. */
export function engineRelay(parts: EngineRelayParts): EngineRelay {
  const { engine, plan, clock, random, limits, options, context, settled } = parts
  const stream = engineName(parts.store, 'stream')
  /** The sender prefix of this store's messages. The store's name follows it. */
  const self = `${random()}-${random()} `
  const writers = streamWriters()
  const held = engineStream(plan, of => context.state()[of].sync, writers)
  const takeIn = taking({ ...parts, label: engine.label })
  const begun = assembly()
  const layouts = streamLayouts(plan, begun, engine)
  const codec = streamCodec(plan, limits, layouts, parts.translator)
  const notices = streamNotices({ context, clock, engine, self, begun, codec, held, takeIn, isEnding: () => isEnding })
  const duty = snapshotDuty(options)
  const gathering = gatheringOf(clock, random, options, () => {
    const behind = isBehind()
    if (behind === 'later') writers.clear()
    if (behind !== 'no') void attempt(send)
  })
  let status: RelayStatus = { label: engine.label, isConnected: false, isCaughtUp: false, problem: undefined }
  let [isEnding, isSending, isOver, isToldOfSnapshot, isLastOwn] = [false, false, false, true, false]
  let [sent, readBack, gaps] = [0, 0, 0]
  /** The first message sent since subscribing. An earlier one may be in the snapshot, and never be read back. */
  let firstSince = 1
  let unfollow = () => {}
  let upTo: EnginePosition | undefined
  let sliceEndMs = 0
  /** The send time of the latest message. */
  let sentAt = clockNow()
  /** The content of that message, which saves decoding it when it is read back. */
  let own: { readonly number: number; readonly read: () => ReturnType<typeof read> } | undefined
  let provenAt: Now | undefined
  /** The last message that was preceded by this schema's layout (its field names and types). */
  let describedAt = 0
  /**
   * Set while content is not read, since it may depend on something unreadable. Layouts still are: one may explain it.
   */
  let blocked: InvariantError | DecodeError | undefined
  /** The status text for `blocked`, set once the end of the stream is reached. */
  let blockedProblem: string | undefined
  let checking: { readonly resolve: () => void; readonly reject: (error: unknown) => void } | undefined

  const isBehind = (): ReturnType<EngineStream['isBehind']> => (notices.isDue() ? 'now' : held.isBehind())

  function clockNow(): Now {
    return { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() }
  }

  function endCheck(): void {
    checking?.resolve()
    checking = undefined
  }

  function become(change: Partial<RelayStatus>): void {
    status = {
      ...status,
      ...change,
      ...(blockedProblem !== undefined && { problem: blockedProblem, isConnected: false }),
    }
    if (status.isCaughtUp || status.problem !== undefined) endCheck()
    settled()
  }
  const pause = (ms: number, holds = false) => new Promise<void>(resolve => void clock.after(ms, resolve, holds))

  /** Loads the snapshot, if there is one, and follows what comes after it. */
  async function join(): Promise<void> {
    unfollow()
    // Otherwise changes in the unread part of the stream would be published again.
    if (status.isCaughtUp) become({ isCaughtUp: false })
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
      become({ problem: loaded.reason, isConnected: false })
      await pause(backOffMs(failureMs, failures, random()))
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
    begun.clear()
    layouts.update()
    upTo = undefined
    void attempt(async () => {
      await join()
      look()
    })
  }
  const connected = (isConnected: boolean, problem?: string) => become({ isConnected, problem })

  function takeSnapshot(snapshot: RelaySnapshot): void {
    try {
      const content = codec.decode(snapshot.bytes, from => {
        begun.read(from)
        updateLayouts()
      })
      if (blocked !== undefined) return
      const voids = notices.fromSnapshot()
      if (!isEnding) takeIn(content, voids)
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
    const report = checking?.reject ?? parts.onError
    if (!isUnknown) report(error)
    // A store that is not caught up writes no content.
    become({ isCaughtUp: status.isCaughtUp && isUnknown })
  }

  async function message(bytes: Uint8Array, position: EnginePosition): Promise<void> {
    if (isOver) return
    await attempt(async () => {
      let part: Part | undefined
      isLastOwn = false
      try {
        part = decodePart(bytes)
        hear(part)
      } catch (error) {
        if (error instanceof DecodeError && (isDamage(error) || isStray(error, part)))
          parts.refused(`The stream holds an invalid message. ${error.message}`)
        else blockAt(error)
      }
      if (blocked !== undefined) return
      upTo = position
      // A closing store no longer applies what it reads, so its snapshot would lack that.
      if (duty.read(bytes.length) && isLastOwn && !isEnding) void attempt(save)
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
  function isStray({ code }: DecodeError, part: Part | undefined): boolean {
    return code === 'type' && part?.from.includes(' ') === false && codec.failedAtFieldOf(held.versions())
  }

  function hear(part: Part): void {
    const isOwn = part.from.startsWith(self)
    isLastOwn = isOwn
    if (isNoticePart(part) && blocked === undefined) {
      notices.read(part, status.isCaughtUp)
      return
    }
    const whole = begun.take(part)
    if (isLayoutPart(part)) {
      if (updateLayouts() && blocked !== undefined) gap()
      return
    }
    if (!isOwn) writers.add(part.from.slice(part.from.indexOf(' ') + 1))
    if (whole === undefined) return
    if (isOwn) readBack = part.number
    if (blocked !== undefined) {
      if (isOwn && part.number >= firstSince) reportBlocked(blocked)
      return
    }
    if (isOwn) {
      if (part.number === sent) provenAt = sentAt
      // The first sent message was read back, so everything before it has been read.
      if (!status.isCaughtUp && part.number >= firstSince) {
        blockedProblem = undefined
        // Claims the types at once. If this is lost, the first message with content repeats it.
        for (const each of layouts.renewal()) void engine.publish(stream, each, { deadlineMs: messageMs })
        become({ isCaughtUp: true, isConnected: true, problem: undefined })
      } else if (parts.provenMs !== undefined) settled()
    }
    const { content, hasSnapshot } = isOwn && own?.number === part.number ? own.read() : read(whole)
    if (!isOwn && !isEnding) takeIn(content)
    // This includes the store's own messages. A snapshot up to here must have them, even before `publish` resolves.
    held.holds(content)
    if (hasSnapshot) duty.saved(undefined)
  }

  function read(whole: Uint8Array) {
    let hasSnapshot = false
    const content = codec.decode(whole, from => {
      hasSnapshot = from.head.uint() === 1
    })
    return { content, hasSnapshot }
  }

  async function save(): Promise<void> {
    if (upTo === undefined) return
    const snapshot = {
      upTo,
      bytes: codec.encode(held.versions(), to => begun.write(to, [...layouts.forSnapshot(), ...notices.forSnapshot()])),
    }
    const outcome = await engine.saveSnapshot(stream, snapshot, { deadlineMs: snapshotMs })
    if (outcome.kind !== 'ok') return
    duty.saved(snapshot.bytes.length)
    isToldOfSnapshot = false
    void send()
  }

  /** Publishes the changes that the stream lacks, and retries until it succeeds. */
  async function send(): Promise<void> {
    if (isSending) return
    isSending = true
    for (let failures = 1; !isOver; failures++) {
      // The missing changes are unknown until the stream is read. An empty message marks its end.
      const { content, versions } = status.isCaughtUp ? held.lacking() : { content: nothing, versions: nothing }
      const count = countOf(content)
      gathering.sent(count)
      const isTelling = !isToldOfSnapshot
      const gapsBefore = gaps
      const isKnown = () => gaps === gapsBefore
      sentAt = clockNow()
      const body = codec.encode(content, to => to.head.uint(isTelling ? 1 : 0))
      own = { number: ++sent, read: () => ({ content: isKnown() ? versions : content, hasSnapshot: isTelling }) }
      const [before, noticed] = status.isCaughtUp ? notices.lacking(sent) : [[], undefined]
      const layout = count + before.length > 0 && readBack >= describedAt ? layouts.renewal() : []
      const problem = await publish(sent, [...layout, ...before], body)
      if (problem === undefined) {
        if (layout.length > 0 && isKnown()) describedAt = sent
        if (isTelling) isToldOfSnapshot = true
        // After a gap, even an acknowledged message may be lost. If it is not, it will be read again.
        if (isKnown()) {
          noticed?.()
          held.holds(versions)
        }
        if (sent >= firstSince) break
        continue
      }
      become({ problem })
      await pause(backOffMs(failureMs, failures, random()))
    }
    isSending = false
    become({ problem: undefined })
    look()
  }

  /** Resolves to undefined once the message is in the stream, or else to the reason why that is uncertain. */
  async function publish(number: number, before: readonly Uint8Array[], body: Uint8Array): Promise<string | undefined> {
    const messages = cut(`${self}${context.self()}`, number, body, engine.messageBytesMax)
    for (const each of [...before, ...messages]) {
      const outcome = await engine.publish(stream, each, { deadlineMs: messageMs })
      if (outcome.kind !== 'ok' && readBack < number) return outcome.reason
    }
    // All readers drop a message whose parts are too far apart, so only reading it back confirms it.
    const endMs = clock.monotonicMs() + snapshotMs
    while (messages.length > 1 && readBack < number && number >= firstSince && !isOver) {
      if (clock.monotonicMs() > endMs) return 'A large message did not appear in the stream in time.'
      await pause(failureMs)
    }
    return undefined
  }

  function look(): void {
    if (isOver || !status.isCaughtUp) return
    notices.reportSaved()
    if (isSending) return
    const behind = isBehind()
    if (behind === 'no') gathering.end()
    else gathering.begin(behind)
  }

  /** Sends heartbeats. Reading one back proves how fresh the data is. */
  function prove(everyMs: number): void {
    const again = () => {
      if (isOver) return
      if (provenAt === undefined || clock.monotonicMs() - provenAt.monotonicMs >= everyMs) void attempt(send)
      prove(everyMs)
    }
    clock.after(everyMs, again, false)
  }

  /** Stops reading at a message that is too large or has a newer format, because later messages may depend on it. */
  async function attempt(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      unfollow()
      if (error instanceof DecodeError) become({ problem: problemOf(error), isConnected: false })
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
        checking = { resolve, reject }
      })
      const cancel = clock.after(checkMs, endCheck, true)
      void attempt(join)
      if (parts.provenMs !== undefined) prove(parts.provenMs)
      await checked.finally(cancel)
    },
    async end() {
      const endMs = clock.monotonicMs() + lastMs
      isEnding = true
      while (status.problem === undefined && held.isBehind() === 'now' && clock.monotonicMs() < endMs) {
        if (status.isCaughtUp) void attempt(send)
        // Nothing else may keep the process alive until `close` resolves.
        await pause(2, true)
      }
      isOver = true
      gathering.end()
      unfollow()
      await engine.close()
    },
  }
}
