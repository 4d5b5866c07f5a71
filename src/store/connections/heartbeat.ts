/**
 * Notices that a peer is gone: asks one that is silent, and gives it up when it does not answer.
 *
 * Counts by ticks, not by a clock: a machine that slept, and a page that was busy, ask once before they give a peer up. The side that
 * connected asks first, and the other hears it by that. It asks, too, when nobody else does.
 */
import type { Later } from './outbound-queue'

/** What a heartbeat needs of its connection. */
export interface Beating {
  /** Whether the peer has connected, and so asks first. */
  readonly isAsked: boolean
  readonly isOpen: () => boolean
  /** A side that has stopped reading hears nothing. */
  readonly isReading: boolean
  readonly ask: () => void
  readonly giveUp: (reason: string) => void
}

/** Timers, of which the second is shared by all connections. */
export interface HeartbeatTimers extends Later {
  /** Runs it again and again until the function given back is called. */
  readonly every: (ms: number, run: () => void) => () => void
}

/** Follows one connection. */
export interface Heartbeat {
  /** The peer has sent something. */
  readonly heard: () => void
  /** The connection may be dead: asks now, and gives the peer up soon. */
  readonly doubt: () => void
  readonly stop: () => void
}

/** The side that is asked counts slower: the timers of both often begin together, and then both would ask. */
const asked = 1.1
/** Between the questions to a peer that the network may not reach any more: two without an answer are enough. */
const doubtMs = 300

/** Begins to count. */
export const heartbeat = (side: Beating, keepAliveMs: number, timers: HeartbeatTimers): Heartbeat =>
  new TickCounter(side, keepAliveMs, timers)

class TickCounter implements Heartbeat {
  private quietTicks = 0
  /** Ends the doubt; undefined while there is none. */
  private trust: (() => void) | undefined = undefined
  private readonly end: () => void

  constructor(
    private readonly side: Beating,
    keepAliveMs: number,
    private readonly timers: HeartbeatTimers,
  ) {
    this.end = timers.every(side.isAsked ? asked * keepAliveMs : keepAliveMs, () => {
      if (this.trust === undefined) this.tick(side.isAsked ? 2 : 1, `nothing was heard for ${3 * keepAliveMs} ms`)
    })
  }

  heard(): void {
    this.quietTicks = 0
  }

  doubt(): void {
    if (!this.side.isOpen() || this.trust !== undefined) return
    this.quietTicks = 1
    this.doubted()
  }

  stop(): void {
    this.end()
    this.trust?.()
  }

  private tick(askAfter: number, reason: string): void {
    if (!this.side.isReading) this.quietTicks = 0
    if (this.quietTicks >= 3) this.side.giveUp(reason)
    else if (this.quietTicks >= askAfter && this.side.isOpen()) this.side.ask()
    this.quietTicks++
  }

  private doubted(): void {
    this.trust = this.quietTicks === 0 ? undefined : this.timers.after(doubtMs, () => this.doubted())
    if (this.trust !== undefined) this.tick(1, 'the network changed, and the peer did not answer')
  }
}
