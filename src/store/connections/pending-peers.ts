/**
 * Connections whose peers are not let in yet: how many may wait, and how much they may make this side hold.
 *
 * Each has a small allowance of its own. What goes beyond it, such as long credentials, comes out of a budget that all share.
 */
import { FewMap, FewSet } from '../few'

/** Counts what one peer sends before it is let in. */
export interface Stranger {
  /** A frame of so many bytes has come. Returns why it cannot stay; undefined if it can. */
  readonly sent: (bytes: number) => string | undefined
  /** The peer was let in, or its connection has closed. */
  readonly gone: () => void
}

/** All peers that wait to be let in. */
export interface Strangers {
  /**
   * Takes one more. Where too many wait, the oldest that has sent nothing is closed; undefined if all have sent something.
   *
   * @param isClient whether the peer connected to this side. It has nothing to send but its hello, since it is told nothing yet.
   */
  readonly enter: (close: (reason: string) => void, isClient: boolean) => Stranger | undefined
  readonly count: () => number
}

/** What one stranger makes this side hold at most, but for the shared budget. */
const ownBytesMax = 4096
/** What all strangers together may make it hold beyond that. */
const sharedBytesMax = 2 * 1024 * 1024
/** What a client may send after its hello. */
const laterBytesMax = 1024
/** What a waiting frame takes beside its bytes, as measured. */
const frameOverheadBytes = 200

/** Begins without any. O(1) for each connection and frame. */
export const strangers = (countMax: number): Strangers => new Waiting(countMax)

class Waiting implements Strangers {
  readonly all = new FewSet<Stranger>()
  /** Those that have sent nothing, the oldest first. */
  readonly silent = new FewMap<Stranger, (reason: string) => void>()
  sharedBytes = 0

  constructor(private readonly countMax: number) {}

  count(): number {
    return this.all.size
  }

  enter(close: (reason: string) => void, isClient: boolean): Stranger | undefined {
    if (this.all.size >= this.countMax) {
      const [oldest] = this.silent.values()
      if (oldest === undefined) return undefined
      oldest('nothing was sent while other clients wait to connect')
    }
    const it = new Counted(this, isClient)
    this.all.add(it)
    this.silent.set(it, close)
    return it
  }
}

class Counted implements Stranger {
  private ownBytes = 0
  private borrowedBytes = 0
  private laterBytes = 0

  constructor(
    private readonly others: Waiting,
    private readonly isClient: boolean,
  ) {}

  sent(bytes: number): string | undefined {
    // Text takes up to twice its bytes in memory.
    const cost = frameOverheadBytes + (this.others.silent.delete(this) ? 2 * bytes : bytes)
    if (this.ownBytes > 0) this.laterBytes += cost
    if (this.isClient && this.laterBytes > laterBytesMax) return 'data was sent before the handshake finished'
    const borrowed = Math.max(0, this.ownBytes + cost - ownBytesMax) - this.borrowedBytes
    this.ownBytes += cost
    if (borrowed <= 0) return undefined
    if (this.others.sharedBytes + borrowed > sharedBytesMax)
      return 'too many large handshakes are waiting for authorization'
    this.borrowedBytes += borrowed
    this.others.sharedBytes += borrowed
    return undefined
  }

  gone(): void {
    if (!this.others.all.delete(this)) return
    this.others.silent.delete(this)
    this.others.sharedBytes -= this.borrowedBytes
  }
}
