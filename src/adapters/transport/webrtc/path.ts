/**
 * Sends datagrams over an unreliable channel, and probes whether they arrive in time.
 *
 * A packet has a kind (1 byte) and a number (2 bytes). While the peer reports losses, each datagram is sent twice.
 * Probes count ticks instead of time, so a process that was busy does not blame the network.
 */

import { concatBytes } from '../../../codec/byte-values'
import { later } from '../backoff'

/** The kinds of packets. A pong repeats the number of its ping, and its fourth byte reports a loss. */
const data = 0
const copy = 1
const ping = 2
const pong = 3
const headBytes = 3
const numbers = 0x10000
export const packetBytesMax = 1200

export const tickMs = 250
/** An unused path is probed this often. */
const idleTicks = 8
/** The path fails when none of this many pings has been answered. A long queue does that too. */
const unansweredMax = 6
/** Each failure doubles the pongs that the path needs to work again, so a line that is too slow is seldom tried. */
const neededPongsMax = 128
/** A path that has worked this long starts with one pong again. */
const stableTicks = 120
/** Datagrams are dropped while the channel holds more than one burst. */
const bufferedBytesMax = 32 * 1024

/** A copy waits, so that it gets an IP packet of its own. */
const copyMs = 8
/** Copies are sent for this long after a loss, and take at most 16 KB a second. */
const copyTicks = 40
const copyBytesPerTick = 4096
const rememberedMax = 256

export interface PathHost {
  /** May throw, which counts as a loss. */
  readonly send: (packet: Uint8Array) => void
  readonly bufferedBytes: () => number
  readonly datagram: (datagram: Uint8Array) => void
  readonly setDatagrams: (areWorking: boolean) => void
  /** Called on each tick, with the number of pings since the last answer. */
  readonly ticked?: (unanswered: number) => void
}

/** A server has one for each client. */
export class DatagramPath {
  readonly #host: PathHost
  #timer: ReturnType<typeof setTimeout> | undefined
  #isStopped = false
  #ticks = 0
  /** The tick since which the path works. */
  #workingSince: number | undefined
  #isUsed = false
  #pings = 0
  #unanswered = 0
  #pongs = 0
  #neededPongs = 1
  #sent = 0
  #copies: Uint8Array[] = []
  #copyBytes = 0
  #copyUntil = 0
  /** The numbers of the latest received datagrams, each at its remainder. */
  readonly #received = new Int32Array(rememberedMax).fill(-1)
  #expected = 0
  #hasLost = false

  constructor(host: PathHost) {
    this.#host = host
    this.#timer = later(() => this.#tick(), 0)
  }

  send(datagram: Uint8Array): void {
    const number = this.#sent++
    this.#isUsed = true
    this.#write(packetOf(data, number, datagram))
    this.#copyBytes -= datagram.length
    if (this.#ticks >= this.#copyUntil || this.#copyBytes < 0) return
    if (this.#copies.length === 0) later(() => this.#sendCopies(), copyMs)
    this.#copies.push(packetOf(copy, number, datagram))
  }

  /** Ignores anything but a packet. */
  receive(packet: Uint8Array): void {
    if (this.#isStopped || packet.length < headBytes || packet.length > packetBytesMax) return
    const kind = packet[0]
    const number = (packet[1] as number) * 256 + (packet[2] as number)
    if (kind === data || kind === copy) this.#receiveDatagram(number, kind === copy, packet.subarray(headBytes))
    else if (kind === pong) this.#receivePong(number, packet[headBytes] === 1)
    else if (kind === ping) {
      this.#write(packetOf(pong, number, [this.#hasLost ? 1 : 0]))
      this.#hasLost = false
    }
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
    this.#fail()
  }

  #receiveDatagram(number: number, isCopy: boolean, datagram: Uint8Array): void {
    if (this.#received[number % rememberedMax] === number) return
    this.#received[number % rememberedMax] = number
    this.#hasLost ||= isCopy || number !== this.#expected
    this.#expected = (number + 1) % numbers
    this.#isUsed = true
    this.#host.datagram(datagram)
  }

  #receivePong(number: number, hasLost: boolean): void {
    const laterPings = (this.#pings - number + numbers) % numbers
    if (laterPings >= this.#unanswered) return
    this.#unanswered = laterPings
    // A late answer may mean a queue, which copies would make longer.
    if (laterPings > 0) this.#copyUntil = 0
    else if (hasLost) this.#copyUntil = this.#ticks + copyTicks
    if (this.#workingSince !== undefined || laterPings >= unansweredMax || ++this.#pongs < this.#neededPongs) return
    this.#workingSince = this.#ticks
    this.#host.setDatagrams(true)
  }

  #tick(): void {
    this.#timer = later(() => this.#tick(), tickMs)
    this.#ticks++
    this.#copyBytes = copyBytesPerTick
    if (this.#unanswered >= unansweredMax) this.#fail()
    const isInDoubt = this.#workingSince === undefined || this.#unanswered > 0
    if (isInDoubt || this.#isUsed || this.#ticks % idleTicks === 0) {
      this.#unanswered++
      this.#write(packetOf(ping, ++this.#pings, []))
    }
    this.#isUsed = false
    this.#host.ticked?.(this.#unanswered)
  }

  #fail(): void {
    this.#pongs = 0
    if (this.#workingSince === undefined) return
    const wasStable = this.#ticks - this.#workingSince >= stableTicks
    this.#neededPongs = Math.min(2 * (wasStable ? 1 : this.#neededPongs), neededPongsMax)
    this.#workingSince = undefined
    this.#host.setDatagrams(false)
  }

  #sendCopies(): void {
    for (const packet of this.#copies.splice(0)) this.#write(packet)
  }

  #write(packet: Uint8Array): void {
    try {
      if (!this.#isStopped && this.#host.bufferedBytes() <= bufferedBytesMax) this.#host.send(packet)
    } catch {
      // The channel is not open. The probes notice that.
    }
  }
}

const packetOf = (kind: number, number: number, body: ArrayLike<number>): Uint8Array =>
  concatBytes([[kind, (number >> 8) & 0xff, number & 0xff], body])
