/**
 * Detects dead peers: pings a silent peer, and closes the connection if it does not respond.
 *
 * It counts ticks instead of time, so a machine that slept or a busy page pings once before it closes. The connecting peer pings
 * first, which also shows that it is alive. The accepting peer pings only if no ping arrives.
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

/** Timers for heartbeats. All connections share the repeating timer. */
export interface HeartbeatTimers extends Later {
  /** Calls `run` every `ms` milliseconds. Returns a function that stops the timer. */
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
      if (this.trust === undefined) this.tick(side.isAsked ? 2 : 1, `nothing was received for ${3 * keepAliveMs} ms`)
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
