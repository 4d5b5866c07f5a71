/**
 * Bounds the bytes that are on the line, so that it stays full and a short message waits little behind them.
 *
 * The peer answers each group of bytes with its time of arrival. A group that took longer than one on an empty line has
 * waited in a queue. Only such differences count, so the clocks need not agree, and a queue in the other direction has
 * no effect. LEDBAT (RFC 6817) measures the same.
 */

import { Queue } from '../../collections'

/** Bytes should wait this long in the queues of the line, or half a round trip if that is longer. */
const targetMsMin = 300
/** The most that a window grows in one round trip. */
const growthMax = 8
const piecesPerWindow = 4
/** A window that is hardly used for this long starts small again, because the line may have become slower. */
const unusedMs = 2000

/** Bytes that wait for their answer. */
interface Group<Report> {
  readonly bytes: number
  /** The bytes that were on the line, including these. */
  readonly load: number
  readonly sentMs: number
  /** True if more bytes were waiting. */
  readonly hasMore: boolean
  readonly report: Report
}

export class ByteWindow<Report> {
  size: number
  /** The bytes of the group that is not complete yet. */
  openBytes = 0
  #load = 0
  readonly #groups = new Queue<Group<Report>>()
  /** The delay of the empty line plus the difference of the clocks, and when that was measured. */
  #emptyMs = 0
  #measuredMs = 0
  /** The largest size since that measurement. */
  #peak = 0
  #isDraining = false
  /** Until a queue has formed, the window at least doubles in each round trip. */
  #isOpening = true
  /** True while the line could take several such windows. Smaller pieces would then only cost processor time. */
  #isFast = false
  #answeredMs = 0
  readonly #unit: number

  /** @param unit is the size of the first pieces. */
  constructor(unit: number) {
    this.#unit = unit
    this.size = 4 * unit
  }

  pieceBytes(): number {
    const pieces = this.#isFast ? 1 : piecesPerWindow
    return Math.ceil(Math.min(16 * this.#unit, Math.max(this.#unit, this.size) / pieces))
  }

  hasRoom(): boolean {
    return !this.#isDraining && this.#load < this.size
  }

  add(bytes: number): void {
    this.#load += bytes
    this.openBytes += bytes
  }

  /** On a line that breaks every few seconds, the usual first window would hold up short messages until the break. */
  startSmall(): void {
    if (this.#peak === 0) this.size = this.#unit / 2
  }

  shrinkIfUnused(clock: { readonly nowMs: () => number }): void {
    const isIdle = this.#groups.first() === undefined
    if (this.size <= 4 * this.#unit || !isIdle || clock.nowMs() - this.#answeredMs < unusedMs) return
    this.size = 4 * this.#unit
    this.#load = this.openBytes = 0
    this.#isOpening = true
    this.#isFast = false
  }

  endGroup(sentMs: number, hasMore: boolean, report: Report): void {
    this.#groups.push({ bytes: this.openBytes, load: this.#load, sentMs, hasMore, report })
    this.openBytes = 0
  }

  /** Takes the answer to the oldest group, and returns its report. Returns undefined if no answer is due. */
  answer(nowMs: number, arrivedMs: number): Report | undefined {
    const group = this.#groups.shift()
    if (group === undefined) return undefined
    this.#load -= group.bytes
    if (group.load === group.bytes) {
      this.#emptyMs = arrivedMs - group.sentMs
      this.#measuredMs = nowMs
      this.#peak = this.size
    }
    // The peer's time has 32 bits.
    const extraMs = (arrivedMs - group.sentMs - this.#emptyMs) | 0
    // The measurement may have met a spike. Taking the lowest delay at once would count jitter as a queue.
    this.#emptyMs += Math.min(0, extraMs) / 4
    this.#answeredMs = nowMs
    this.#resize(group, nowMs, Math.max(0, extraMs))
    this.#isDraining &&= this.#load > 0
    return group.report
  }

  #resize({ load, hasMore, sentMs }: Group<Report>, nowMs: number, queueMs: number): void {
    const roundTripMs = Math.max(1, nowMs - sentMs, queueMs)
    const travelMs = roundTripMs - queueMs
    const wantedMs = travelMs + Math.max(targetMsMin, travelMs / 2)
    this.#isFast = hasMore && wantedMs / roundTripMs >= 2 * growthMax
    if (roundTripMs > wantedMs) {
      // After an empty line, the load was delivered in less than a round trip.
      const bytesPerMs = load / Math.max(1, Math.min(roundTripMs, nowMs - this.#measuredMs))
      this.size = Math.max(this.#unit / 2, Math.min(this.size, bytesPerMs * wantedMs))
      this.#isOpening = false
      // A delay that a much smaller window does not end may be that of the line itself.
      this.#isDraining ||= this.size <= Math.max(this.#peak, this.#unit) / 2
    } else if (hasMore) {
      const leastGrowth = this.#isOpening && queueMs < targetMsMin / 4 ? 2 : 1
      const growth = Math.min(growthMax, Math.max(leastGrowth, wantedMs / roundTripMs))
      this.size = Math.min(1024 * this.#unit, Math.max(this.size, load * growth))
      this.#peak = Math.max(this.#peak, this.size)
    }
  }
}
