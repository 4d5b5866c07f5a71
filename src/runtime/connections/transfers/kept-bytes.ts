/** The receiver's side of resuming: it keeps the bytes of an unfinished transfer for the peer's next connection. */

import { concatBytes } from '../../../codec/byte-values'
import { putUint32, uint32At } from '../../../codec/checksum'
import { memoByIdentity } from '../../../core/base/memo'
import { type FramedLink, type FramingSetup, longBytesOf, type TransferHost } from '../framed-link'
import { blockEnd, blockHash, hashBytes, offerHeaderBytes, sliceBytes } from './blocks'
import { budgetOf, type Holder, overheadBytes } from './resume-budget'

/** Bytes are dropped this long after their connection has ended. */
export const keepMs = 600_000
/** A faster transfer loses little if it starts over. */
const slowBytesPerMs = 1000
/** The messages of a slow transfer are kept this long after its end. */
const lingerMs = 5000
/** The last block of so many of the latest messages is also offered in slices. */
const slicedMax = 8
/** With each break, the starts and ends of messages leave scraps that none has again. They are offered this often. */
const scrapOffersMax = 3

interface Block {
  readonly bytes: Uint8Array
  readonly hash: Uint8Array
  readonly firstOfferMs: number
  offersLeft: number
}

/** The kept bytes of a node, by `resumeKey`. */
export const keptBy: (setup: FramingSetup) => Map<string, KeptBytes> = /* @__PURE__ */ memoByIdentity(() => new Map())

/**
 * Names a peer and the permissions in both directions. Anyone can claim the name of a client without a user, so it must
 * also be the same instance.
 */
export function resumeKey({ name, life, given, received, isIncoming }: FramedLink): string {
  const instance = isIncoming && given?.user === undefined ? life : 0
  return JSON.stringify([name, instance, given, received && { ...received, privateMaps: undefined }])
}

const sizeOf = (all: readonly Uint8Array[]): number => all.reduce((sum, { length }) => sum + length + overheadBytes, 0)

export class KeptBytes implements Holder {
  /** The connection that adds messages and uses blocks. */
  link: FramedLink | undefined
  /** The messages of the last connection. They are cut and hashed only if another one follows. */
  #messages: Uint8Array[] = []
  /** The messages that the last break has cut short. Empty while `link` is set. */
  #unfinished: Uint8Array[] = []
  /** The blocks that were offered, by their number. A used one is part of a message again. */
  #blocks: (Block | undefined)[] = []
  #salt: Uint8Array | undefined
  #cancelExpiry: (() => void) | undefined
  /** Set while the messages of a complete transfer wait to be freed. */
  #cancelFinish: (() => void) | undefined
  /** The number of messages at the end of the last complete transfer. */
  #finished = 0
  readonly #sinceMs: number
  readonly #key: string
  readonly #all: Map<string, KeptBytes>
  readonly #host: TransferHost

  constructor(link: FramedLink, host: TransferHost) {
    this.link = link
    this.#key = resumeKey(link)
    this.#host = host
    this.#sinceMs = host.clock.monotonicMs()
    this.#all = keptBy(link.setup)
    this.#all.get(this.#key)?.drop()
    this.#all.set(this.#key, this)
  }

  add(message: Uint8Array): void {
    this.#messages.push(message)
    this.#count(sizeOf([message]))
  }

  /**
   * Frees the messages of a transfer that is complete. Those of a slow or resumed one stay a moment, because they may
   * have no effect before the next break: a server still decides about them, or a new handshake repeats them.
   *
   * @param isAnswering returns true while a long answer travels to the peer. The messages stay that long too, because
   *   a break would make the peer repeat its request.
   */
  finish(isAnswering: () => boolean = () => false): void {
    const { clock } = this.#host
    if (this.#cancelFinish) return
    const isFast = sizeOf(this.#messages) >= slowBytesPerMs * (clock.monotonicMs() - this.#sinceMs)
    if (isFast && this.#salt === undefined) this.drop()
    else {
      // Only one complete transfer stays: the latest, or a longer one that is being answered.
      const earlier = this.#messages.slice(0, this.#finished)
      const latest = this.#messages.slice(this.#finished)
      const keepsEarlier = isAnswering() && sizeOf(earlier) > sizeOf(latest)
      this.#messages = keepsEarlier ? earlier : latest
      this.#finished = this.#messages.length
      this.#linger(isAnswering)
      this.#count(-sizeOf(keepsEarlier ? latest : earlier))
    }
  }

  #linger(isAnswering: () => boolean): void {
    const next = (): void => (isAnswering() ? this.#linger(isAnswering) : this.#dropMessages())
    this.#cancelFinish = this.#host.clock.after(lingerMs, next, false)
  }

  /** Keeps the messages, because the peer has announced more. */
  cancelFinish(): void {
    this.#cancelFinish?.()
    this.#cancelFinish = undefined
  }

  /** Keeps the unfinished messages of the link too, and waits for the next one. */
  suspend(): void {
    const { link } = this
    if (link === undefined) return
    this.cancelFinish()
    this.#finished = 0
    this.#unfinished = link.framing.reader.unfinished.flatMap(parts => (parts ? concatBytes(parts) : []))
    this.link = undefined
    this.#cancelExpiry?.()
    this.#cancelExpiry = this.#host.clock.after(keepMs, () => this.drop(), false)
    if (resumeKey(link) === this.#key) this.#count(sizeOf(this.#unfinished))
    else this.drop()
  }

  /** Sends the hashes of all blocks on a new link. */
  offerTo(link: FramedLink): void {
    this.#salt ??= Uint8Array.from({ length: hashBytes }, () => this.#host.random())
    const salt = this.#salt
    const messages = this.#messages.splice(0)
    const unfinished = this.#unfinished.splice(0)
    const nowMs = this.#host.clock.monotonicMs()
    const cut = [...messages, ...unfinished].map(blocksOf)
    const ends = cut.slice(-slicedMax).flatMap(blocks => blocks.slice(-1))
    const parts = [...cut.flat(), ...ends.flatMap(slicesOf)]
    const added = parts.map(bytes => {
      const offersLeft = bytes.length <= sliceBytes || ends.includes(bytes) ? scrapOffersMax : Infinity
      return { bytes, hash: blockHash(bytes, salt), firstOfferMs: nowMs, offersLeft }
    })
    const unused = this.#blocks.filter(block => block !== undefined)
    // Otherwise the offers on a line that keeps breaking would grow with each transfer.
    const isExpired = (block: Block): boolean => block.offersLeft === 0 || nowMs - block.firstOfferMs >= keepMs
    const expiredBytes = sizeOf(unused.filter(isExpired).map(({ bytes }) => bytes))
    const blocks = unused.filter(block => !isExpired(block)).concat(added)
    for (const block of blocks) block.offersLeft--
    this.link = link
    this.#blocks = blocks
    this.#cancelExpiry?.()
    this.#cancelExpiry = this.#host.clock.after(keepMs, () => this.#dropBlocks(), false)
    this.#count(sizeOf(parts) - sizeOf(messages) - sizeOf(unfinished) - expiredBytes)
    const perFrame = Math.ceil(longBytesOf(link) / hashBytes)
    for (let first = 0; first < this.#blocks.length; first += perFrame) {
      const header = new Uint8Array(offerHeaderBytes)
      header.set(salt)
      putUint32(header, hashBytes, first)
      link.framing.write(
        'kept',
        concatBytes([header, ...blocks.slice(first, first + perFrame).map(({ hash }) => hash)]),
      )
      // On a slow line, the answers show that the connection is alive.
      if (first > 0) link.framing.write('ping')
    }
  }

  /** Removes and returns the blocks of a `copy` frame. Returns undefined if one is missing. */
  take(numbers: Uint8Array): Uint8Array | undefined {
    const found: Uint8Array[] = []
    for (let at = 0; at < numbers.length; at += 4) {
      const number = uint32At(numbers, at)
      const block = this.#blocks[number]
      if (block === undefined) break
      this.#blocks[number] = undefined
      found.push(block.bytes)
    }
    this.#count(-sizeOf(found))
    return 4 * found.length === numbers.length ? concatBytes(found) : undefined
  }

  drop(): void {
    this.link = undefined
    this.#messages = []
    this.#unfinished = []
    this.#blocks = []
    this.#cancelExpiry?.()
    this.cancelFinish()
    this.#all.delete(this.#key)
    budgetOf(this.#host.clock).release(this)
  }

  /** Another transfer may still use the blocks. */
  #dropMessages(): void {
    this.cancelFinish()
    this.#finished = 0
    if (this.#blocks.length === 0) this.drop()
    else this.#count(-sizeOf(this.#messages.splice(0)))
  }

  #dropBlocks(): void {
    this.#count(-sizeOf(this.#blocks.splice(0).flatMap(block => block?.bytes ?? [])))
  }

  #count(bytes: number): void {
    budgetOf(this.#host.clock).add(this, bytes)
  }
}

/** Copies the bytes, or one unused block would keep its whole message in memory. */
function blocksOf(message: Uint8Array): Uint8Array[] {
  const blocks: Uint8Array[] = []
  for (let start = 0; start < message.length; ) {
    const bytes = message.slice(start, blockEnd(message, start))
    blocks.push(bytes)
    start += bytes.length
  }
  return blocks
}

function slicesOf(block: Uint8Array): Uint8Array[] {
  const length = Math.floor(block.length / sliceBytes)
  return Array.from({ length }, (_, at) => block.slice(at * sliceBytes, (at + 1) * sliceBytes))
}
