/**
 * Limits the number and the memory of connections that are not authorized yet.
 *
 * Each has a small allowance. Anything beyond it, such as long credentials, comes out of a shared budget.
 */
import { FewMap } from '../collections'

/** Counts the bytes that one peer sends before it is authorized. */
export interface PendingPeer {
  /** Counts a received frame. Returns the reason to close the connection if it exceeds a limit. */
  readonly sent: (bytes: number) => string | undefined
  /** Called when the peer is accepted, or its connection closes. */
  readonly gone: () => void
}

/** The allowance of one peer. */
const ownBytesMax = 4096
/** The budget that all peers share beyond their allowances. */
const sharedBytesMax = 2 * 1024 * 1024
/** The bytes that a client may send after its hello. */
const laterBytesMax = 1024
/** The measured memory overhead of a queued frame. */
const frameOverheadBytes = 200

/** All peers that wait for authorization. O(1) for each connection and frame. */
export class PendingPeers {
  count = 0
  /** Those that have sent nothing, the oldest first. */
  readonly #silent = new FewMap<PendingPeer, (reason: string) => void>()
  #sharedBytes = 0
  readonly #countMax: number

  constructor(countMax: number) {
    this.#countMax = countMax
  }

  /**
   * Adds a peer. If too many wait, the oldest silent one is closed. Returns undefined if all have sent something.
   *
   * @param isClient true if the peer connected to this node. It has nothing to send but its hello, since it has
   * received nothing yet.
   */
  enter(close: (reason: string) => void, isClient: boolean): PendingPeer | undefined {
    const silent = this.#silent
    if (this.count >= this.#countMax) {
      const [closeOldest] = silent.values()
      if (closeOldest === undefined) return undefined
      closeOldest('nothing was sent while other clients wait to connect')
    }
    let isGone = false
    let heldBytes = 0
    let laterBytes = 0
    let borrowedBytes = 0
    const stranger: PendingPeer = {
      sent: bytes => {
        const isFirst = silent.delete(stranger)
        // Text takes up to twice its bytes in memory.
        const cost = frameOverheadBytes + (isFirst ? 2 * bytes : bytes)
        if (!isFirst) laterBytes += cost
        if (isClient && laterBytes > laterBytesMax) return 'data was sent before the handshake finished'
        heldBytes += cost
        const more = Math.max(0, heldBytes - ownBytesMax) - borrowedBytes
        if (this.#sharedBytes + more > sharedBytesMax) return 'too many large handshakes are waiting for authorization'
        borrowedBytes += more
        this.#sharedBytes += more
        return undefined
      },
      gone: () => {
        if (isGone) return
        isGone = true
        this.count--
        this.#sharedBytes -= borrowedBytes
        silent.delete(stranger)
      },
    }
    this.count++
    silent.set(stranger, close)
    return stranger
  }
}
