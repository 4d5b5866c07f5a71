/**
 * Eventual and causal data over a stream of an engine, beside the peers or in their place.
 *
 * One message is under way at a time, and the next one has all that is here by then and not in the stream. So a message
 * holds whatever its sender had seen, or the stream has that before it: every beginning of the stream is causally
 * closed, whoever wrote it, and it does no harm when a message comes twice. Left out: what is lacking
 * (`engine-stream.ts`), what becomes of what comes (`engine-receive.ts`), who makes snapshots (`engine-timing.ts`),
 * messages larger than the engine takes (`engine-chunks.ts`), other versions of the schema (`engine-layouts.ts`,
 * `engine-codec.ts`), voids and holds (`engine-notices.ts`).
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
  /** When the last message was sent that has come back: all that the stream had then is here. */
  readonly provenAt: () => Now | undefined
  /** Whether the stream has all that is here, and everything that it had when the store was opened is here. */
  readonly isEqual: () => boolean
  /**
   * Starts to follow. Resolves once the stream was read to its end, has a problem, or takes too long.
   * Rejects with code `schema` if it has another type for a field.
   */
  readonly begin: () => Promise<void>
  /** Looks after each batch whether something is to be sent. */
  readonly look: () => void
  /** Sends what is left, if that is possible soon, and ends. */
  readonly end: () => Promise<void>
}

/** What it needs. */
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
  /** How old the proof may be that nothing is missing; undefined when nobody asks for one. */
  readonly provenMs: number | undefined
  /** Something that receipts and the status tell is another. */
  readonly settled: () => void
  /** Receives a `schema` error that is found after `begin` has settled. */
  readonly onError: (error: unknown) => void
}

/** How long a message, and how long a snapshot may take. */
const messageMs = 5_000
const snapshotMs = 60_000
/** How long it is waited after a failure, at first, and when the stream holds what is not understood. */
const failureMs = 50
/** How long messages are taken in before the event loop has a turn. */
const sliceMs = 8
/** How long a store that is closed waits for what it has not sent yet. */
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
  /** Tells own messages from others; the name of the store follows. */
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
  /** The first message since the stream is followed: an earlier one may be in the snapshot, and not come back. */
  let firstSince = 1
  let unfollow = () => {}
  let upTo: EnginePosition | undefined
  let sliceEndMs = 0
  /** When the message was sent that is under way, or was last. */
  let sentAt = clockNow()
  /** What that message says, so that it need not be decoded when it is read back. */
  let own: { readonly number: number; readonly read: () => ReturnType<typeof read> } | undefined
  let provenAt: Now | undefined
  /** The last message that was preceded by the own layout. */
  let describedAt = 0
  /**
   * Set while content is not read, since it may depend on something unreadable. Layouts still are: one may explain it.
   */
  let blocked: InvariantError | DecodeError | undefined
  /** What the status says about it, once the end of the stream was reached. */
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
    // What is not read yet would be sent a second time.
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
   * What comes next was dropped, so a snapshot has it. Or the engine has lost it, and what is lacking then is sent
   * again.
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
      // What was sent first has come back: all that was there before it was read.
      if (!status.isCaughtUp && part.number >= firstSince) {
        blockedProblem = undefined
        // Claims the types at once. If this is lost, the first message with content repeats it.
        for (const each of layouts.renewal()) void engine.publish(stream, each, { deadlineMs: messageMs })
        become({ isCaughtUp: true, isConnected: true, problem: undefined })
      } else if (parts.provenMs !== undefined) settled()
    }
    const { content, hasSnapshot } = isOwn && own?.number === part.number ? own.read() : read(whole)
    if (!isOwn && !isEnding) takeIn(content)
    // Own ones, too: a snapshot up to here has them, though their answer may still be on its way.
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

  /** Sends what the stream lacks, again and again, until it has it. */
  async function send(): Promise<void> {
    if (isSending) return
    isSending = true
    for (let failures = 1; !isOver; failures++) {
      // Before all is read, nobody can say what is lacking: a message without content finds the end.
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
        // After a gap it may be lost in spite of the answer; else it is read once more.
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

  /** Whether a message is in the stream; else why that is not known. */
  async function publish(number: number, before: readonly Uint8Array[], body: Uint8Array): Promise<string | undefined> {
    const messages = cut(`${self}${context.self()}`, number, body, engine.messageBytesMax)
    for (const each of [...before, ...messages]) {
      const outcome = await engine.publish(stream, each, { deadlineMs: messageMs })
      if (outcome.kind !== 'ok' && readBack < number) return outcome.reason
    }
    // Parts that are too far from each other are given up by all, also here.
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

  /** Sends something, be it nothing, often enough. */
  function prove(everyMs: number): void {
    const again = () => {
      if (isOver) return
      if (provenAt === undefined || clock.monotonicMs() - provenAt.monotonicMs >= everyMs) void attempt(send)
      prove(everyMs)
    }
    clock.after(everyMs, again, false)
  }

  /** What is of a newer format, or too large, ends the following: what comes later may rest on it. */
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
