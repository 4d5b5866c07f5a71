/**
 * Frames that wait to be handed to a connection, some at a time: a long message must not fill what the connection buffers.
 *
 * A connection that takes less than it is sent is reported as slow, and its peer gets joined changes meanwhile (backpressure).
 * Sync repeats what is not acknowledged in time. The repetition of a long message is dropped while the first copy is still leaving.
 */
import type { NodeMessage } from '../../node/node-message'
import type { Connection } from '../adapter'
import { FewMap } from '../few'

/** The frames that one connection is still to be given. */
export interface OutboundQueue {
  /** Queues the frames of one message and hands over what the connection takes now. */
  readonly push: (frames: readonly Uint8Array[]) => void
  /** Bytes that have not left yet, in the connection's own buffer included. */
  readonly waitingBytes: () => number
  /** Whether more waits than allowed. The longest message of several frames does not count: it may be longer than that. */
  readonly isOver: (bytesMax: number) => boolean
  /** Hands over everything at once, before a connection is closed. */
  readonly flush: () => void
  /** Drops what waits. */
  readonly clear: () => void
}

/** The connection gets no more frames while it buffers more than this. */
const bufferedBytesMax = 1024 * 1024
/** How often it is asked whether it takes more. No transport says when it does. */
const pollMs = 5

/** Makes an empty queue. `after` runs a function later, unless what it returns was called before. */
export const outboundQueue = (connection: Connection, timers: Later): OutboundQueue =>
  new FrameQueue(connection, timers)

/** A one-shot timer. */
export interface Later {
  /** Calls `run` after `ms` milliseconds. Returns a function that cancels the timer. */
  readonly after: (ms: number, run: () => void) => () => void
}

class FrameQueue implements OutboundQueue {
  private queue: Uint8Array[] = []
  private next = 0
  private bytes = 0
  private longest = 0
  private cancel: (() => void) | undefined = undefined

  constructor(
    private readonly connection: Connection,
    private readonly timers: Later,
  ) {}

  push(frames: readonly Uint8Array[]): void {
    // Mostly nothing waits, and it is one.
    if (this.queue.length === 0 && frames.length === 1 && this.connection.bufferedBytes() === 0) {
      this.longest = 0
      this.connection.send(frames[0] as Uint8Array)
      return
    }
    const length = frames.reduce((sum, frame) => sum + frame.length, 0)
    if (this.waitingBytes() === 0) this.longest = 0
    if (frames.length > 1) this.longest = Math.max(this.longest, length)
    for (const frame of frames) this.queue.push(frame)
    this.bytes += length
    this.hand(false)
  }

  waitingBytes(): number {
    return this.bytes + this.connection.bufferedBytes()
  }

  isOver(bytesMax: number): boolean {
    return this.waitingBytes() > bytesMax + this.longest
  }

  flush(): void {
    this.hand(true)
  }

  clear(): void {
    this.cancel?.()
    this.queue = []
    this.next = 0
    this.bytes = 0
  }

  private hand(isLast: boolean): void {
    const { connection } = this
    while (this.next < this.queue.length && (isLast || connection.bufferedBytes() <= bufferedBytesMax)) {
      const frame = this.queue[this.next] as Uint8Array
      // What was handed over is the connection's.
      this.queue[this.next++] = nothing
      this.bytes -= frame.length
      connection.send(frame)
    }
    if (this.next === this.queue.length) {
      this.queue = []
      this.next = 0
    } else
      this.cancel ??= this.timers.after(pollMs, () => {
        this.cancel = undefined
        this.hand(false)
      })
  }
}

const nothing = /* @__PURE__ */ new Uint8Array(0)

/**
 * A connection is slow when more than this waits to be sent, until at most half of it does. The half must not be below 64 KiB: ports
 * confirm what has arrived in steps of that size, so up to 64 KiB can look unsent for ever.
 */
export const slowBytes: number = 128 * 1024
/** How often it is looked at a slow connection. No transport says when it takes more. */
const lookMs = 20

/** Follows one connection. */
export interface BackPressure {
  /** Something was sent, and more than `slowBytes` waits. */
  readonly isFull: () => void
  readonly isSlow: () => boolean
  readonly stop: () => void
}

/** @param changed is called when the connection has become slow, and when it has caught up. */
export function backPressure(
  outbound: Pick<OutboundQueue, 'waitingBytes'>,
  timers: Later,
  changed: (isSlow: boolean) => void,
): BackPressure {
  let cancel: (() => void) | undefined

  function look(): void {
    if (outbound.waitingBytes() > slowBytes / 2) cancel = timers.after(lookMs, look)
    else {
      cancel = undefined
      changed(false)
    }
  }

  return {
    isFull() {
      if (cancel !== undefined) return
      cancel = timers.after(lookMs, look)
      changed(true)
    },
    isSlow: () => cancel !== undefined,
    stop: () => cancel?.(),
  }
}

/** Decides which messages are sent. */
export interface Repeats {
  /** Whether a message of so many bytes is to be sent now, on the way to its peer. */
  readonly isDue: (to: string, message: NodeMessage, bytes: number, way: Pick<OutboundQueue, 'waitingBytes'>) => boolean
  /** The connection to the peer is gone, and what waited with it. */
  readonly forget: (to: string) => void
}

/** Shorter messages delay nobody. */
const longBytes = 256 * 1024

/** Remembers the long messages that are on their way out to each peer. */
export function repeats(): Repeats {
  return new LongMessages()
}

class LongMessages implements Repeats {
  private leaving: FewMap<string, Map<string, number>> | undefined = undefined

  isDue(to: string, message: NodeMessage, bytes: number, way: Pick<OutboundQueue, 'waitingBytes'>): boolean {
    const name = bytes < longBytes ? undefined : nameOf(message)
    if (name === undefined) return true
    this.leaving ??= new FewMap()
    const waitingBytes = way.waitingBytes()
    const known = waitingBytes === 0 ? undefined : this.leaving.get(to)
    const before = known?.get(name)
    if (before !== undefined && waitingBytes > before / 2) return false
    this.leaving.set(to, new Map(known).set(name, bytes))
    return true
  }

  forget(to: string): void {
    this.leaving?.delete(to)
  }
}

/** What a message and its repetition have in common; undefined for what is not repeated. */
function nameOf(message: NodeMessage): string | undefined {
  if (!('sync' in message)) return undefined
  const { sync, to } = message
  return sync.kind === 'changes' ? `${to} changes` : sync.kind === 'fragment' ? `${to} ${sync.number}` : undefined
}
