/** The entries of an outbox, and their encoding for the disk and for connections. */
import { type CausalContext, emptyContext, rangeContext, subtractContexts } from '../../clocks/causal-context'
import { counterMax } from '../../clocks/dot'
import { stampMax } from '../../clocks/hlc'
import { authoredDots } from '../../clocks/initial-writer'
import type { ReplicaId } from '../../clocks/replica-id'
import { countReplicas } from '../../clocks/replica-map'
import { type ByteReader, readerLender } from '../../codec/byte-reader'
import { type ByteWriter, byteWriter } from '../../codec/byte-writer'
import type { Limits } from '../../codec/format'
import { readContext, writeContext } from '../../codec/replica-map'
import type { Mark } from '../../replica/chain'
import { decode, encodeQuickly } from '../../replica/encode'
import { type Delta, makeDelta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { unionOf } from '../base/ledger'
import { readBlobs, withBlobs } from '../wire/blobs'

/** An *entry* is one pending change or transaction in the outbox. */
export interface Entry {
  readonly delta: Delta<AnyCrdt>
  /** The pending changes that it reverts. It is rejected if one of them is. Undefined if it is in no undo history. */
  readonly undoes: CausalContext | undefined
  /**
   * A *placeholder* stands for a rejected change: it has the same dots, and no visible content. True if `delta` is one.
   * It keeps the writer's counters without gaps, and later insertions may be anchored to its tombstones.
   */
  readonly isVoid: boolean
  /**
   * A *veto* is a follower's request to reject an entry, because it cannot rebase that past a rejected change. True if
   * this entry has one.
   */
  readonly isVetoed?: boolean
  /**
   * True if an intermediate server has forwarded it from another client, so that this store's permissions do not apply
   * to it.
   */
  readonly isForeign?: boolean
  /**
   * The pending changes that its author had received since its previous entry. Undefined stands for all earlier
   * entries.
   */
  readonly saw?: CausalContext | undefined
}

/** One class of an export. */
export interface Exported {
  readonly version: Delta<AnyCrdt>
  readonly voids: CausalContext
  readonly entries: readonly Entry[]
}

/** Returns the dots that identify some changes: all but those of initial content. */
export function dotsOf({ seen }: Delta<AnyCrdt>): CausalContext {
  return countReplicas(seen) === 1 ? seen : authoredDots(seen)
}

export const dotsOfAll = (entries: Iterable<Pick<Entry, 'delta'>>): CausalContext =>
  unionOf(entries, ({ delta }) => dotsOf(delta))

const isVoidFlag = 1
const undoesFlag = 2
/** The entry is the next change of the previous entry's writer, so it has no header of its own. */
const followsFlag = 4
const isVetoedFlag = 8
const sawFlag = 16
const isForeignFlag = 32
/** The longest change that takes the short form, in dots. Longer ones gain nothing by it. */
const shortDotsMax = 256

/** The writer of an entry and the end of its hash chain. Undefined if it has several writers. */
type Last = { readonly id: ReplicaId; readonly mark: Mark } | undefined

function lastOf({ seen, chains }: Delta<AnyCrdt>): Last {
  const mark = countReplicas(seen) === 1 ? chains.values[0]?.at(-1) : undefined
  return mark && { id: seen.ids[0] as ReplicaId, mark }
}

/**
 * Encodes entries. Each has flags, the dots that it undoes and those that it saw, and a blob: `encode` of its delta, or
 * for a writer's next change the growth of its counter and timestamp, its hash and its state. The hash is explicit,
 * because a rebase or another schema would compute a different one.
 *
 * @param mayShorten false where the reader may not know the schema, which the short form does not name.
 */
export function encodeEntries(type: AnyCrdt, entries: readonly Entry[], mayShorten = true): Uint8Array {
  return withBlobs(to => {
    let last: Last
    // Consecutive short forms share one buffer. Allocating one for each would double the time.
    let shorts = byteWriter([], new Uint8Array(32 * entries.length))
    to.head.list(entries, ({ delta, undoes, isVoid, isVetoed, isForeign, saw }) => {
      const longer = mayShorten && last ? withNext(type, shorts, last, delta) : undefined
      to.head.uint(
        (isVoid ? isVoidFlag : 0) |
          (isVetoed ? isVetoedFlag : 0) |
          (isForeign ? isForeignFlag : 0) |
          (saw ? sawFlag : 0) |
          (undoes ? undoesFlag : 0) |
          (longer ? followsFlag : 0),
      )
      if (undoes) writeContext(to.head, undoes)
      if (saw) writeContext(to.head, saw)
      if (longer) to.head.uint(longer.offset() - shorts.offset())
      else {
        to.blobs(shorts.copy())
        to.blob(encodeQuickly(type, delta))
      }
      shorts = longer ?? byteWriter([], shorts.buffer())
      last = lastOf(delta)
    })
    to.blobs(shorts.done())
  })
}

/**
 * Appends the short form of a change to `body`, and returns the new writer. Returns undefined if the change has none.
 */
function withNext(
  type: AnyCrdt,
  body: ByteWriter,
  last: NonNullable<Last>,
  delta: Delta<AnyCrdt>,
): ByteWriter | undefined {
  const { id, mark: before } = last
  const marks = delta.chains.values[0]
  if (countReplicas(delta.seen) !== 1 || delta.seen.ids[0] !== id || marks?.length !== 2) return undefined
  const first = marks[0] as Mark
  const mark = marks[1] as Mark
  const isNext = first.counter === before.counter && first.hash === before.hash && first.stamp === before.stamp
  if (!isNext || mark.counter - before.counter > shortDotsMax) return undefined
  const writer = byteWriter(delta.seen.ids, body.buffer(), body.offset())
  writer.uint(mark.counter - before.counter)
  writer.uint(mark.stamp - before.stamp)
  writer.uint(mark.hash)
  writer.at(id, before.counter)
  type.write(writer, delta.state)
  return writer.needsForm ? undefined : writer
}

/** Throws `DecodeError`. */
export function decodeEntries(type: AnyCrdt, bytes: Uint8Array, limits: Limits): readonly Entry[] {
  return readBlobs(bytes, { sizeMax: limits.sizeMax ?? Infinity }, from => {
    let last: Last
    return from.head.list((): Entry => {
      const flags = from.head.uint()
      const undoes = flags & undoesFlag ? readContext(from.head) : undefined
      const saw = flags & sawFlag ? readContext(from.head) : undefined
      const blob = from.blob()
      const before = flags & followsFlag ? (last ?? from.head.refuse('a previous change', flags)) : undefined
      const isVoid = (flags & isVoidFlag) !== 0
      const delta = before
        ? lend(blob, 0, blob.length, limits, [before.id], reader => readNext(type, reader, before, blob.length, isVoid))
        : decode(type, blob, limits)
      last = lastOf(delta)
      return {
        delta,
        undoes,
        isVoid,
        isVetoed: (flags & isVetoedFlag) !== 0,
        isForeign: (flags & isForeignFlag) !== 0,
        saw,
      }
    })
  })
}

function readNext(
  type: AnyCrdt,
  reader: ByteReader,
  { id, mark: before }: NonNullable<Last>,
  end: number,
  isPlaceholder: boolean,
): Delta<AnyCrdt> {
  const counter = before.counter + reader.uint()
  const stamp = before.stamp + reader.uint()
  if (counter <= before.counter || counter > counterMax || stamp <= before.stamp || stamp > stampMax)
    reader.refuse('the next change of a writer', counter)
  const chains = { ids: [id], values: [[before, { counter, hash: reader.uint(), stamp }]] }
  const seen = rangeContext(id, before.counter + 1, counter)
  reader.expect(seen, true)
  reader.at(id, before.counter)
  const state: unknown = type.read(reader)
  if (reader.offset() < end) reader.refuse('the end', 'more bytes')
  const ahead = countReplicas(reader.ahead()) === 0 ? emptyContext() : subtractContexts(reader.ahead(), seen)
  return makeDelta<AnyCrdt>(!isPlaceholder, seen, ahead, chains, stamp, state)
}

const lend = /* @__PURE__ */ readerLender()
