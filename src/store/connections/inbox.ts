/**
 * Frames that have arrived and wait to be taken in: bounded by bytes, with a word to the transport before the bound.
 */

/** A queue of frames. */
export interface Inbox {
  /** False when it would hold more than `bytesMax`, and the frame was not taken. */
  readonly push: (frame: Uint8Array, bytesMax: number) => boolean
  /** The next frame, unless there is none. */
  readonly shift: () => Uint8Array | undefined
  /** What the next frame costs; 0 if there is none. */
  readonly nextCost: () => number
  readonly clear: () => void
}

/** What a waiting frame costs beside its bytes: a flood of empty frames is one, too. */
const frameOverheadBytes = 64

/**
 * Makes an empty inbox. `setReading` is told false when more than half of what is allowed waits, and true when it is down to
 * an eighth. Each frame costs O(1) on average.
 */
export const inbox = (reader: Reader): Inbox => new BoundedInbox(reader)

/** What the inbox asks to stop reading from the network, and to go on. */
export interface Reader {
  readonly setReading: (isReading: boolean) => void
}

const costOf = (frame: Uint8Array | undefined): number => (frame === undefined ? 0 : frame.length + frameOverheadBytes)

class BoundedInbox implements Inbox {
  private queue: Uint8Array[] = []
  private taken = 0
  private bytes = 0
  private lowBytes = 0
  private isReading = true

  constructor(private readonly reader: Reader) {}

  push(frame: Uint8Array, bytesMax: number): boolean {
    const after = this.bytes + costOf(frame)
    if (after > bytesMax) return false
    this.bytes = after
    this.lowBytes = bytesMax / 8
    this.queue.push(frame)
    if (after > bytesMax / 2) this.read(false)
    return true
  }

  shift(): Uint8Array | undefined {
    const frame = this.queue[this.taken]
    if (frame === undefined) return undefined
    this.bytes -= costOf(frame)
    this.taken++
    if (2 * this.taken > this.queue.length) {
      this.queue = this.queue.slice(this.taken)
      this.taken = 0
    }
    if (this.bytes <= this.lowBytes) this.read(true)
    return frame
  }

  nextCost(): number {
    return costOf(this.queue[this.taken])
  }

  clear(): void {
    this.queue = []
    this.taken = 0
    this.bytes = 0
  }

  private read(reads: boolean): void {
    if (this.isReading === reads) return
    this.isReading = reads
    this.reader.setReading(reads)
  }
}
