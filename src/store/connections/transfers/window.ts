/**
 * Bounds the bytes that are on the line, so that it stays full and a short message waits little behind them.
 *
 * The peer answers each group of bytes with its time of arrival. A group that took longer than one on an empty line has
 * waited in a queue. Only such differences count, so the clocks need not agree, and a queue in the other direction has
 * no effect. LEDBAT (RFC 6817) measures the same.
 */

import { Queue } from '../../collections'

/** The time that bytes should wait in the queues of the line. */
const targetMs = 300
/** The most that a window grows in one round trip. */
const growthMax = 8
/** A window shrinks to what was sent in this time, because an unused line may have become slower. */
const periodMs = 2000
/** A line that never runs empty is measured again after this time. */
const measureMs = 30_000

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
  #periodStartMs = -Infinity
  #periodBytes = 0
  readonly #unit: number

  /** @param unit is the size of the first pieces. */
  constructor(unit: number) {
    this.#unit = unit
    this.size = 4 * unit
  }

  pieceBytes(): number {
    return Math.ceil(Math.min(16 * this.#unit, Math.max(this.#unit, this.size) / 4))
  }

  hasRoom(): boolean {
    return !this.#isDraining && this.#load < this.size
  }

  isAnswered(): boolean {
    return this.#groups.first() === undefined
  }

  add(bytes: number): void {
    this.#load += bytes
    this.openBytes += bytes
    this.#periodBytes += bytes
  }

  shrinkIfUnused(nowMs: number): void {
    const elapsedMs = nowMs - this.#periodStartMs
    if (elapsedMs < periodMs || !this.isAnswered()) return
    this.size = Math.min(this.size, Math.max(4 * this.#unit, (this.#periodBytes * periodMs) / elapsedMs))
    this.#periodStartMs = nowMs
    this.#periodBytes = 0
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
    const queueMs = Math.max(0, (arrivedMs - group.sentMs - this.#emptyMs) | 0)
    this.#resize(group, Math.max(1, nowMs - group.sentMs, queueMs), queueMs)
    // A delay that a much smaller window does not end may be that of the line itself.
    const isDoubtful = queueMs > targetMs && this.size <= Math.max(this.#peak, this.#unit) / 2
    this.#isDraining = this.#load > 0 && (this.#isDraining || isDoubtful || nowMs - this.#measuredMs > measureMs)
    return group.report
  }

  #resize({ load, hasMore }: Group<Report>, roundTripMs: number, queueMs: number): void {
    const factor = (roundTripMs - queueMs + targetMs) / roundTripMs
    if (factor < 1) this.size = Math.max(this.#unit / 2, Math.min(this.size, load * factor))
    else if (hasMore) {
      const growth = Math.min(growthMax, queueMs < targetMs / 4 ? Math.max(2, factor) : factor)
      this.size = Math.min(1024 * this.#unit, Math.max(this.size, load * growth))
      this.#peak = Math.max(this.#peak, this.size)
    }
  }
}
