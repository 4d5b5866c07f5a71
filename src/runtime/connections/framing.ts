/**
 * The frames of one link, in both directions. The first few messages leave as they come. Once there is more to send or
 * to receive, `transfers/` paces them (docs/internals/transfers.md).
 */

import { putUint32 } from '../../codec/checksum'
import { knowsTransfers } from '../../protocol/base/traffic'
import type { NodeMessage } from '../../protocol/wire/node-message'
import { lazy, nextRetryMs } from '../lazy'
import { soon } from '../platform'
import { type FrameKind, FrameReader, FrameWriter, type Received } from './frame'
import { type FramedLink, longBytesOf } from './framed-link'
import { slowBytes } from './outbound-queue'
import type { Transfers } from './transfers/transfers'

export const transfersCode = /* @__PURE__ */ lazy('slow connections', () => import('./transfers/transfers'))

/** Returns undefined if no store has had a transfer yet. */
export const loadedTransfers = (): typeof import('./transfers/transfers') | undefined =>
  transfersCode.isLoaded() ? transfersCode.get() : undefined

/** Work that waits for the code of transfers. Without the argument, it must do without. */
type Work = (transfers?: Transfers) => void

/** No more received frames wait for that code. They are only hints. */
const waitingMax = 64

export class Framing {
  readonly reader: FrameReader
  transfers: Transfers | undefined
  /** True while the transport reports that datagrams arrive. */
  hasDatagrams = false
  readonly #writer: FrameWriter
  readonly #link: FramedLink
  readonly #slowBytes: number
  /** The bytes that may still leave without pacing. */
  #freeBytes: number
  /** Set while the code loads. */
  #waiting: Work[] | undefined
  /** The newest report that has arrived without that code. It replaces those that wait, and may end their transfer. */
  #report: Received | undefined
  /** Set after a failed load. The link then works without that code, and retries when it next has a use for it. */
  #retry: { readonly pauseMs: number; readonly dueMs: number } | undefined

  constructor(link: FramedLink) {
    const { limits } = link.setup
    this.#link = link
    this.#slowBytes = Math.min(slowBytes, limits.outboundBytesMax)
    this.#freeBytes = longBytesOf(link)
    this.#writer = new FrameWriter(limits.frameBytesMax)
    this.reader = new FrameReader(limits)
  }

  send(bytes: Uint8Array, message: NodeMessage): void {
    const link = this.#link
    this.#freeBytes -= bytes.length
    if (this.transfers) this.transfers.lanes.send(bytes, message)
    else if (this.#freeBytes >= 0) this.write('message', bytes)
    else {
      link.outbound.hold(bytes.length)
      this.withTransfers(transfers => {
        link.outbound.hold(-bytes.length)
        if (transfers) transfers.lanes.send(bytes, message)
        else this.write('message', bytes)
      })
      this.checkQueue()
    }
  }

  /** Writes a frame ahead of the messages that wait. */
  write(kind: FrameKind, body?: Uint8Array, flags?: number): void {
    if (this.#link.stage === 'closed') return
    if (this.#link.outbound.push(this.#writer.frames(kind, body, flags)) > this.#slowBytes) this.checkQueue()
  }

  /** Returns true while bytes may be in flight, in either direction. Earlier releases announce no transfers. */
  isTransferring(): boolean {
    if (!knowsTransfers(this.#link)) return true
    const isUnfinished = this.#link.outbound.waitingBytes() + this.reader.unfinishedBytes > 0
    return isUnfinished || this.transfers?.isAnyBusy() === true
  }

  /** Writes all messages that wait. */
  flush(): void {
    for (const work of this.#waiting?.splice(0) ?? []) work()
    this.transfers?.lanes.flush()
  }

  /** Starts backpressure or closes the link if too much waits. */
  checkQueue(): void {
    const link = this.#link
    const { outbound, stage } = link
    const { outboundBytesMax } = link.setup.limits
    if (stage === 'closed' || outbound.waitingBytes() <= this.#slowBytes) return
    if (stage === 'open' && !outbound.isSlow && outbound.blockingBytes() > this.#slowBytes) outbound.setSlow(true)
    if (outbound.isOver(outboundBytesMax))
      link.stop(`more than ${outboundBytesMax} bytes wait for a peer that does not read them`)
  }

  /** Returns undefined unless the frame is for the link, or completes a message. Throws `DecodeError`. */
  read(frame: Uint8Array): Received | undefined {
    const received = this.reader.take(frame)
    if (received?.kind === 'message' && !received.isKept) return received
    if (received === undefined || this.#link.stage !== 'open') return received
    const { kind, body } = received
    if (kind === 'progress') {
      const time = new Uint8Array(4)
      putUint32(time, 0, this.#link.setup.timers.nowMs())
      // Reports that arrive together are answered in one packet.
      const uncork = this.#link.connection.cork?.()
      if (uncork) soon(uncork)
      this.write('received', time)
    }
    if (this.transfers) return this.transfers.read(received)
    if (kind !== 'progress' && kind !== 'kept') return received
    if (kind === 'progress') this.#report = received
    // A report of only zeros starts no transfer.
    if (body.some(byte => byte > 0) && (this.#waiting?.length ?? 0) < waitingMax)
      this.withTransfers(transfers => transfers?.read(kind === 'kept' ? received : (this.#report as Received)))
    return undefined
  }

  /** Calls `work` at once, unless the code has to be loaded. */
  withTransfers(work: Work): void {
    const link = this.#link
    const { host } = link.setup
    if (this.#waiting) this.#waiting.push(work)
    else if (host === undefined || !knowsTransfers(link) || link.stage !== 'open') work()
    else if (transfersCode.isLoaded()) {
      this.transfers ??= new (transfersCode.get().Transfers)(link, host)
      work(this.transfers)
    } else if (this.#retry) {
      if (link.setup.timers.nowMs() >= this.#retry.dueMs) {
        this.#postponeLoad()
        transfersCode.load().catch(() => {})
      }
      work()
    } else {
      const waiting = [work]
      const resume = (): void => {
        this.#waiting = undefined
        if (!transfersCode.isLoaded()) this.#postponeLoad()
        for (const each of waiting) this.withTransfers(each)
      }
      this.#waiting = waiting
      transfersCode
        .load()
        .then(resume, resume)
        .catch(error => link.fail(error))
    }
  }

  #postponeLoad(): void {
    const pauseMs = nextRetryMs(this.#retry?.pauseMs)
    this.#retry = { pauseMs, dueMs: this.#link.setup.timers.nowMs() + pauseMs }
  }
}
