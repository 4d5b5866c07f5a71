/** Bounds the memory for resuming. All stores of a clock share it, so the bound holds for a server with many rooms. */

import { memoByIdentity } from '../../../core/base/memo'
import type { Clock } from '../../platform'

export const resumeBytesMax: number = 128 * 1024 * 1024
/** Counted for the objects of each block or message. */
export const overheadBytes = 400

export interface Holder {
  /** Frees all its memory, and calls `release`. */
  readonly drop: () => void
}

export class ResumeBudget {
  bytes = 0
  /** The least recently used is first. */
  readonly #held = new Map<Holder, number>()

  /** Changes the bytes of a holder. Above the bound, holders are dropped, this one last. */
  add(holder: Holder, bytes: number): void {
    const total = this.release(holder) + bytes
    this.#held.set(holder, total)
    this.bytes += total
    for (const oldest of this.#held.keys()) {
      if (this.bytes <= resumeBytesMax) return
      oldest.drop()
    }
  }

  /** Returns the bytes that it had. */
  release(holder: Holder): number {
    const bytes = this.#held.get(holder) ?? 0
    this.#held.delete(holder)
    this.bytes -= bytes
    return bytes
  }
}

export const budgetOf: (clock: Clock) => ResumeBudget = /* @__PURE__ */ memoByIdentity(() => new ResumeBudget())
