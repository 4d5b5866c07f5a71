/** The lazily loaded code that paces and resumes the transfers of a link (docs/internals/transfers.md). */

import type { Lane } from '../../../protocol/base/traffic'
import type { StoreStatus } from '../../status'
import type { Received } from '../frame'
import type { FramedLink, FramingSetup, TransferHost } from '../framed-link'
import { isTabLabel } from '../link-options'
import { interruptedPeers, markInterrupted } from './interrupted-peers'
import { KeptBytes, keepMs, keptBy, resumeKey } from './kept-bytes'
import { Lanes } from './lanes'
import { requestLanes } from './message-lanes'
import { OfferedBlocks } from './offered-blocks'
import { barsOf, type ProgressBars } from './progress'
import { BusyTime, decodeReport, laneNames, type Report } from './report'
import { budgetOf } from './resume-budget'

/** A transfer counts as over if nothing continues it for this long. */
const idleMs = 5000
/** The peer keeps its blocks for longer. */
const offerMs = 300_000
/** A transfer that breaks earlier loses little if it starts over. */
const slowMs = 2000

/** The nodes that have had a transfer. A server's other rooms need no memory for this. */
const used = /* @__PURE__ */ new WeakSet<FramingSetup>()
/** The time at which a slow transfer of a node last broke. */
const interruptedMs = /* @__PURE__ */ new WeakMap<FramingSetup, number>()

export class Transfers {
  readonly lanes: Lanes
  /** True if the link has closed in the middle of a transfer that it had advanced. */
  hasAdvanced = false
  readonly #offered: OfferedBlocks
  #kept: KeptBytes | undefined
  /** The peer's lanes, by their number. */
  #incoming: readonly BusyTime[] | undefined
  /** Undefined for a client or a tab. */
  readonly #bars: ProgressBars | undefined
  #cancelIdle: (() => void) | undefined
  #cancelOffer: (() => void) | undefined
  readonly #link: FramedLink
  readonly #host: TransferHost

  constructor(link: FramedLink, host: TransferHost) {
    used.add(link.setup)
    this.#link = link
    this.#host = host
    this.#bars = link.isIncoming || isTabLabel(link.connection.label) ? undefined : barsOf(link.setup)
    this.#offered = new OfferedBlocks(budgetOf(host.clock))
    this.lanes = new Lanes(link, this.#offered, report => {
      interruptedPeers(link.setup).get(link.name)?.drop()
      if (report.leftBytes > 0) this.#watchIdle()
      if (this.#bars?.upload.update(link, report)) host.settled()
    })
  }

  isBusy(lane: Lane): boolean {
    const nowMs = this.#host.clock.monotonicMs()
    return this.lanes.isBusy(lane, nowMs) || this.#incoming?.[laneNames.indexOf(lane)]?.isBusy(nowMs) === true
  }

  isAnyBusy(): boolean {
    return laneNames.some(lane => this.isBusy(lane))
  }

  /** Handles the frames of transfers. Returns any other frame, or the message that a frame completes. */
  read(received: Received): Received | undefined {
    const { kind, body, isKept } = received
    if (kind === 'copy') return this.#copy(body)
    if (kind === 'received') this.lanes.answered(body)
    else if (kind === 'progress') this.#takeReport(decodeReport(body))
    else if (kind === 'kept') {
      this.#offered.add(body)
      // This end may not have noticed the break.
      this.lanes.startSmall()
      this.#cancelOffer ??= this.#host.clock.after(offerMs, () => this.#offered.drop(), false)
    } else {
      if (isKept) this.#ownKept()?.add(body)
      return received
    }
    return undefined
  }

  /** Continues the transfers of an earlier link. */
  resume(): void {
    const link = this.#link
    const find = (): KeptBytes | undefined => keptBy(link.setup).get(resumeKey(link))
    // This end may not have noticed yet that the earlier connection is dead. Suspending can drop the bytes.
    find()?.suspend()
    this.#kept = find()
    this.#kept?.offerTo(link)
    this.lanes.resume()
    this.#watchIdle()
  }

  /** Called when the link has closed. */
  end(): void {
    const nowMs = this.#host.clock.monotonicMs()
    const lanes = [...this.lanes.busyTimes(), ...(this.#incoming ?? [])]
    if (lanes.some(lane => lane.isBusySince(nowMs - slowMs))) interruptedMs.set(this.#link.setup, nowMs)
    this.#cancelIdle?.()
    this.#cancelOffer?.()
    this.#offered.drop()
    this.#ownKept()?.suspend()
    // A request is repeated as a link opens. Other data first exchanges short messages, which follow the offer.
    if (this.#isSendingCallsOrVotes()) markInterrupted(this.#link, this.#host.clock)
    for (const bar of Object.values(this.#bars ?? {})) if (bar.leave(this.#link)) this.hasAdvanced = true
    // Only a server is expected back.
    if (this.#link.connection.isIncoming === undefined) this.#dropLeftBars()
  }

  #isSendingCallsOrVotes(): boolean {
    const nowMs = this.#host.clock.monotonicMs()
    return requestLanes.some(lane => this.lanes.isBusy(lane, nowMs))
  }

  /** Returns undefined if the bytes were dropped, or a newer link has them. */
  #ownKept(): KeptBytes | undefined {
    return this.#kept?.link === this.#link ? this.#kept : undefined
  }

  #takeReport(report: Report): void {
    const link = this.#link
    const host = this.#host
    this.#incoming ??= laneNames.map(() => new BusyTime())
    for (const [number, lane] of this.#incoming.entries())
      lane.set((report.waiting & (1 << number)) !== 0, host.clock.monotonicMs())
    if (report.leftBytes === 0) this.#ownKept()?.finish(() => this.#isSendingCallsOrVotes())
    else if (this.#kept?.link === undefined) this.#kept = new KeptBytes(link, host)
    else this.#ownKept()?.cancelFinish()
    if (this.#bars?.download.update(link, report)) host.settled()
  }

  #copy(body: Uint8Array): Received | undefined {
    const bytes = this.#ownKept()?.take(body.subarray(1))
    // The next connection offers only what is left.
    if (bytes === undefined) this.#link.stop('the bytes of an interrupted transfer are no longer kept')
    const message = bytes && this.#link.framing.reader.addPiece(body[0] as number, bytes)
    return message && this.read(message)
  }

  #watchIdle(): void {
    const check = (): void => {
      if (this.isBusy('data')) this.#watchIdle()
      else {
        this.lanes.dropEstimates()
        this.#dropLeftBars()
        this.#host.settled()
      }
    }
    this.#cancelIdle?.()
    if (this.#link.stage === 'open') this.#cancelIdle = this.#host.clock.after(idleMs, check, false)
  }

  #dropLeftBars(): void {
    this.#bars?.upload.dropIfLeft()
    this.#bars?.download.dropIfLeft()
  }
}

/** Returns true if an earlier link has left a transfer that a new one may continue. */
export function isResumable(link: FramedLink): boolean {
  const { setup } = link
  if (!used.has(setup)) return false
  const hasRecord = keptBy(setup).has(resumeKey(link)) || interruptedPeers(setup).has(link.name)
  return hasRecord || Object.keys(progressOf(setup)).length > 0
}

/** Returns true if a peer may still return to a slow transfer, whose progress would end with the node. */
export function awaitsPeer(setup: FramingSetup, nowMs: number): boolean {
  return nowMs < (interruptedMs.get(setup) ?? -Infinity) + keepMs
}

/** Frees what a node has kept, once its links are closed for good. */
export function dropKept(setup: FramingSetup): void {
  if (used.has(setup)) for (const held of [...keptBy(setup).values(), ...interruptedPeers(setup).values()]) held.drop()
}

export function progressOf(setup: FramingSetup): Pick<StoreStatus, 'upload' | 'download'> {
  if (!used.has(setup)) return {}
  const { upload, download } = barsOf(setup)
  return { ...(upload.value && { upload: upload.value }), ...(download.value && { download: download.value }) }
}
