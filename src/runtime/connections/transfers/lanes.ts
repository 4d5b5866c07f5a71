/** Sends the messages of one link in pieces, as the window allows. The lanes take turns, one piece each. */

import { uint32At } from '../../../codec/checksum'
import { DecodeError } from '../../../codec/format'
import type { Lane } from '../../../protocol/base/traffic'
import type { NodeMessage } from '../../../protocol/wire/node-message'
import { Queue } from '../../collections'
import { frameHeaderBytes, isKeptPiece, isLastPiece } from '../frame'
import { type FramedLink, longBytesOf } from '../framed-link'
import { estimateIn, laneOf, mayRepeat, requestLanes } from './message-lanes'
import type { Cursor, OfferedBlocks } from './offered-blocks'
import { BusyTime, encodeReport, laneNames, type Report } from './report'
import { ByteWindow } from './window'

interface Waiting extends Cursor {
  readonly mayRepeat: boolean
}

interface LaneQueue {
  readonly name: Lane
  readonly number: number
  readonly messages: Queue<Waiting>
  readonly busy: BusyTime
  /** The number of the last report that covers bytes of this lane. */
  lastReport: number
}

const hasWaiting = (lane: LaneQueue): boolean => lane.messages.first() !== undefined

export class Lanes {
  /** The lanes that were used, in the order of their next turn. */
  readonly #lanes: LaneQueue[] = []
  readonly #window: ByteWindow<Report>
  readonly #link: FramedLink
  readonly #offered: OfferedBlocks
  readonly #onReport: (report: Report) => void
  #reports = 0
  #answers = 0
  /** The current transfer: its bytes that have left, that wait here, and that the node has yet to make. */
  #sentBytes = 0
  #waitingBytes = 0
  #estimates: Map<string, number> | undefined
  /** True if the last report has announced more. */
  #hasAnnounced = false
  #isSending = false
  /** True from `resume` until the peer's next answer. Long messages do not begin meanwhile. */
  #awaitsOffer = false

  /** @param onReport is called when the peer has received everything before a report. */
  constructor(link: FramedLink, offered: OfferedBlocks, onReport: (report: Report) => void) {
    this.#link = link
    this.#offered = offered
    this.#onReport = onReport
    this.#window = new ByteWindow(longBytesOf(link))
  }

  send(bytes: Uint8Array, message: NodeMessage): void {
    const link = this.#link
    const isLong = bytes.length > longBytesOf(link)
    const name = laneOf(message, isLong)
    const lane = name && (this.#find(name) ?? this.#add(name))
    const estimate = estimateIn(message)
    if (estimate) this.#estimates = (this.#estimates ?? new Map()).set(estimate.transfer, estimate.bytes)
    this.#window.shrinkIfUnused(link.setup.timers)
    const mustQueue = isLong || (lane !== undefined && hasWaiting(lane))
    // Admission bounds the short calls in flight, so they need no window.
    if (lane === undefined || (name === 'calls' && !mustQueue)) link.framing.write('message', bytes)
    else if (mustQueue || !this.#window.hasRoom()) this.#queue(lane, bytes, message)
    else {
      this.#write(lane, 'message', bytes, this.#hasAnnounced ? bytes.length : 0)
      if (this.#window.openBytes >= this.#window.size / 2 || (estimate && this.#hasAnnounced)) this.#report()
    }
  }

  /**
   * Prepares a new link for a transfer that was interrupted. A long message that left before the peer's offer would
   * repeat its start on every connection. The peer offers as its link opens, so its first answer follows the offer.
   */
  resume(): void {
    this.startSmall()
    this.#awaitsOffer = true
    this.#report()
  }

  startSmall(): void {
    this.#window.startSmall()
  }

  /** Writes everything, regardless of the window. */
  flush(): void {
    this.#awaitsOffer = false
    this.#sendWhile(() => true)
  }

  /** Handles a `received` frame. Throws `DecodeError`. */
  answered(body: Uint8Array): void {
    const { setup, outbound } = this.#link
    const report = body.length < 4 ? undefined : this.#window.answer(setup.timers.nowMs(), uint32At(body, 0))
    if (report === undefined) throw new DecodeError('malformed', 0, 'the answer to a progress report', 'another frame')
    this.#answers++
    this.#awaitsOffer = false
    this.#sendMore()
    if (outbound.isSlow && this.#link.stage === 'open') outbound.checkSlow()
    this.#onReport(report)
  }

  isBusy(name: Lane, nowMs: number): boolean {
    return this.#find(name)?.busy.isBusy(nowMs) === true
  }

  busyTimes(): BusyTime[] {
    return this.#lanes.map(({ busy }) => busy)
  }

  isFull(name: Lane): boolean {
    return this.#find(name)?.messages.first() !== undefined
  }

  /** Ends a transfer whose announced messages have not come. */
  dropEstimates(): void {
    this.#estimates = undefined
    if (this.#hasAnnounced) this.#report()
  }

  #find(name: Lane): LaneQueue | undefined {
    for (const lane of this.#lanes) if (lane.name === name) return lane
    return undefined
  }

  #add(name: Lane): LaneQueue {
    const number = laneNames.indexOf(name)
    const lane = { name, number, messages: new Queue<Waiting>(), busy: new BusyTime(), lastReport: 0 }
    this.#lanes.unshift(lane)
    return lane
  }

  #queue(lane: LaneQueue, bytes: Uint8Array, message: NodeMessage): void {
    const { outbound, framing } = this.#link
    outbound.hold(bytes.length, requestLanes.includes(lane.name))
    if (lane.name !== 'weak') this.#waitingBytes += bytes.length
    const isFirst = !hasWaiting(lane)
    lane.messages.push({ bytes, offset: 0, newUpTo: 0, mayRepeat: mayRepeat(message) })
    // The peer's timeout may be shorter than the time of one piece.
    if (isFirst && lane.name === 'votes') this.#report()
    this.#sendMore()
    framing.checkQueue()
  }

  #sendMore(): void {
    // A transport may deliver an answer while a frame is being written.
    if (!this.#isSending) this.#sendWhile(() => this.#window.hasRoom())
  }

  #sendWhile(hasRoom: () => boolean): void {
    const link = this.#link
    const window = this.#window
    const uncork = this.#lanes.some(hasWaiting) ? link.connection.cork?.() : undefined
    let isReportDue = false
    this.#isSending = true
    try {
      while (link.stage === 'open') {
        const lane = hasRoom() ? this.#nextLane() : undefined
        if (lane) this.#sendPiece(lane)
        else if (!isReportDue && (window.hasRoom() || window.openBytes === 0)) break
        isReportDue = lane !== undefined && window.openBytes < window.pieceBytes()
        if (!isReportDue) this.#report()
      }
    } finally {
      this.#isSending = false
      uncork?.()
    }
    this.#markBusy()
  }

  /** Takes the next turn. The peer holds unfinished messages of at most `messageBytesMax` in all. */
  #nextLane(): LaneQueue | undefined {
    const lanes = this.#lanes
    const heads = lanes.map(lane => lane.messages.first())
    const begunBytes = heads.reduce((sum, head) => sum + (head?.offset ? head.bytes.length : 0), 0)
    const freeBytes = begunBytes === 0 ? Infinity : this.#link.setup.limits.messageBytesMax - begunBytes
    const newBytesMax = this.#awaitsOffer ? Math.min(freeBytes, longBytesOf(this.#link)) : freeBytes
    const at = heads.findIndex(head => head !== undefined && (head.offset > 0 || head.bytes.length <= newBytesMax))
    if (at < 0) return undefined
    lanes.push(...lanes.splice(at, 1))
    return lanes.at(-1)
  }

  #sendPiece(lane: LaneQueue): void {
    const { setup, outbound } = this.#link
    const message = lane.messages.first() as Waiting
    const { offset } = message
    const bytesMax = Math.min(this.#window.pieceBytes(), setup.limits.frameBytesMax - frameHeaderBytes - 1)
    const { kind, bytes } = this.#offered.takePiece(message, bytesMax)
    const covered = message.offset - offset
    const isLast = message.offset === message.bytes.length
    if (isLast) lane.messages.shift()
    if (lane.name !== 'weak') this.#waitingBytes -= covered
    outbound.hold(-covered, requestLanes.includes(lane.name))
    const flags = lane.number | (isLast ? isLastPiece : 0) | (message.mayRepeat ? isKeptPiece : 0)
    this.#write(lane, kind, bytes, covered, flags)
  }

  /** `covered` is the progress that the frame makes. */
  #write(lane: LaneQueue, kind: 'message' | 'piece' | 'copy', body: Uint8Array, covered: number, flags?: number): void {
    lane.lastReport = this.#reports + 1
    if (lane.name !== 'weak') this.#sentBytes += covered
    this.#window.add(frameHeaderBytes + body.length + (flags === undefined ? 0 : 1))
    this.#link.framing.write(kind, body, flags)
  }

  #report(): void {
    const nowMs = this.#link.setup.timers.nowMs()
    const waiting = this.#lanes.reduce((bits, lane) => bits | (hasWaiting(lane) ? 1 << lane.number : 0), 0)
    let leftBytes = this.#waitingBytes
    for (const bytes of this.#estimates?.values() ?? []) leftBytes += Math.ceil(bytes)
    if (leftBytes === 0) this.#sentBytes = 0
    const report = { waiting, sentBytes: this.#sentBytes, leftBytes }
    this.#hasAnnounced = leftBytes > 0
    this.#reports++
    this.#window.endGroup(nowMs, waiting > 0, report)
    this.#markBusy()
    this.#link.framing.write('progress', encodeReport(report))
  }

  #markBusy(): void {
    const nowMs = this.#link.setup.timers.nowMs()
    for (const lane of this.#lanes)
      lane.busy.set(hasWaiting(lane) || Math.min(lane.lastReport, this.#reports) > this.#answers, nowMs)
  }
}
