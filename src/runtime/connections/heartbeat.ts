/**
 * Detects a dead connection: pings a silent peer, and closes the link if it stays silent.
 *
 * It counts ticks instead of time, so a machine that slept, or a page that is busy or hidden, pings before it closes.
 */

import type { FramedLink } from './framed-link'

/** `link.ts` describes these members. */
interface WatchedLink extends Pick<FramedLink, 'setup' | 'isIncoming' | 'stage' | 'stop'> {
  readonly heardMs: number
  readonly roundTripMs: number
  readonly isReading: boolean
  readonly framing: { readonly isTransferring: () => boolean }
  readonly write: (kind: 'ping') => void
}

/** The accepting peer uses a longer interval. Both timers often start together, and otherwise both peers would ping. */
const incomingSlowdown = 1.1
/** The time between the pings of a test, plus the round trip. Two unanswered pings close the link. */
const quickMs = 300
/** The same for a link that is probably healthy. It allows for a phone's idle radio, and for a busy server. */
const patientMs = 1500
/** By default, a peer closes a link that was silent for this long. */
const abandonedMs = 60_000
/** A user who keeps switching windows causes at most one test in this time. */
export const retestMs = 5000

export class Heartbeat {
  /** The ticks since the peer's last frame. */
  quietTicks = 0
  /** Set during a test, which replaces the regular ticks. */
  #cancelTest: (() => void) | undefined
  #pauseMs = quickMs
  /** The time of the last test after a sleep. */
  #testedMs: number | undefined
  readonly #stopTicks: () => void
  readonly #link: WatchedLink

  constructor(link: WatchedLink) {
    const { isIncoming, setup } = link
    const { keepAliveMs } = setup.limits
    this.#link = link
    this.#stopTicks = setup.timers.every((isIncoming ? incomingSlowdown : 1) * keepAliveMs, () => {
      if (this.#cancelTest === undefined)
        this.#tick(isIncoming ? 2 : 1, `nothing was received for ${3 * keepAliveMs} ms`)
    })
  }

  /** Tests an open link that may be dead: the heartbeat runs fast until the peer answers. */
  test(pauseMs: number = quickMs): void {
    if (this.#link.stage !== 'open') return
    // A patient test must not delay a quick one.
    if (this.#cancelTest !== undefined && this.quietTicks > 0 && pauseMs >= this.#pauseMs) return
    this.#cancelTest?.()
    this.#pauseMs = pauseMs
    this.quietTicks = 1
    this.#continueTest()
  }

  /** Tests the link because the device may have slept. `sleptMs` is the time that the monotonic clock has missed. */
  testAfterSleep(sleptMs: number): void {
    const { heardMs, framing, setup } = this.#link
    const nowMs = setup.timers.nowMs()
    const isAbandoned = nowMs + sleptMs - heardMs >= abandonedMs
    // On a slow line, one piece of a transfer can delay the answer by many seconds.
    const isTransferring = framing.isTransferring()
    if (!isAbandoned && (isTransferring || nowMs + sleptMs - (this.#testedMs ?? -Infinity) < retestMs)) return
    this.#testedMs = nowMs
    this.test(isAbandoned && !isTransferring ? quickMs : patientMs)
  }

  stop(): void {
    this.#stopTicks()
    this.#cancelTest?.()
  }

  #continueTest(): void {
    const { setup, roundTripMs } = this.#link
    this.#cancelTest = undefined
    if (this.quietTicks === 0) return
    this.#cancelTest = setup.timers.after(this.#pauseMs + roundTripMs, () => this.#continueTest())
    // Earlier releases know this reason as harmless (`earlier-releases.ts`).
    this.#tick(1, 'the network changed, and the peer did not answer')
  }

  #tick(pingAfter: number, reason: string): void {
    const link = this.#link
    if (!link.isReading) this.quietTicks = 0
    // A transport may deliver the answer while the ping is being written.
    const ticks = this.quietTicks++
    if (ticks >= 3) link.stop(reason)
    else if (ticks >= pingAfter && link.stage === 'open') link.write('ping')
  }
}
