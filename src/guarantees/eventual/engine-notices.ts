/**
 * Notices between servers that share a stream. They carry voids and holds (`docs/internals/outbox.md`).
 *
 * A notice is a message whose last chunk is never sent, so earlier releases skip it. Snapshots store voids in the same
 * form.
 */

import {
  type CausalContext,
  contextLeq,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import { readContext, writeContext } from '../../codec/replica-map'
import { classes, type DataClass } from '../../protocol/base/data-class'
import { hasDots } from '../../protocol/base/ledger'
import { publishedLedger } from '../../protocol/kernel/outbox-context'
import { haveSameDisputes } from '../../protocol/outbox/common/agreement'
import { type BlobReader, type BlobWriter, readBlobs, withBlobs } from '../../protocol/wire/blobs'
import type { Notice } from '../../protocol/wire/outbox-messages'
import { deltaOf } from '../../replica/replica'
import type { StoreContext } from '../../runtime/context'
import { byClass } from '../../schema/schema'
import { type Assembly, type Chunk, cut, type Incomplete } from './engine-chunks'
import type { StreamCodec } from './engine-codec'
import type { EngineStream, StreamContent, streamReceiver } from './engine-stream'
import {
  type ClassDots,
  mustWait,
  noTurns,
  type Turns,
  withOldHold,
  withOwnTurn,
  withoutUsed,
  withTurn,
} from './engine-turns'

const prefix = 'notice:'
const snapshotKey = `${prefix}voids`

export const isNoticeChunk = ({ from }: Chunk): boolean => from.startsWith(prefix)

export interface StreamNotices {
  /** Returns true if the stream lacks a void or a hold of this server. */
  readonly isDue: () => boolean
  /** Returns the messages that must precede the next content, and a function to call once the stream has them. */
  readonly lacking: (
    number: number,
    messageBytesMax: number,
  ) => readonly [messages: readonly Uint8Array[], done: () => void]
  /** Throws `DecodeError`. */
  readonly read: (chunk: Chunk, isCaughtUp: boolean) => void
  /** Returns the voids of the snapshot that was just read. */
  readonly fromSnapshot: () => ClassDots | undefined
  readonly forSnapshot: () => readonly Incomplete[]
  readonly forget: () => void
  /** Reports the stream's changes to the node, while a client waits for them to be saved. */
  readonly reportSaved: () => void
}

export interface NoticeInputs {
  readonly begun: Assembly
  readonly codec: StreamCodec
  readonly held: EngineStream
  readonly apply: ReturnType<typeof streamReceiver>
  readonly isEnding: () => boolean
}

const hasAny = (dots: ClassDots): boolean => classes.some(of => hasDots(dots[of]))

const noDots = (): ClassDots => byClass(emptyContext)

function writeBoth({ head }: BlobWriter, dots: ClassDots): void {
  for (const of of classes) writeContext(head, dots[of])
}

const readBoth = ({ head }: BlobReader): ClassDots => byClass(() => readContext(head))

export function streamNotices(
  context: StoreContext,
  self: string,
  { begun, codec, held, apply, isEnding }: NoticeInputs,
): StreamNotices {
  const { clock } = context
  const sender = prefix + self
  /** The voids that the stream is known to have. */
  let voids = noDots()
  let sentRound = 0
  let turns = noTurns
  const ownVoids = (of: DataClass): CausalContext => publishedLedger(context.state(), of).voids
  const hasNewVoids = (): boolean => classes.some(of => !contextLeq(ownVoids(of), voids[of]))
  const notify = (notice: Notice): void => {
    if (!isEnding()) context.take({ kind: 'relayed', notice })
  }

  function turnsAt(nowMs: number): Turns {
    const decided = byClass(of => context.state()[of].sync.replica.seen)
    return withoutUsed(turns, decided, nowMs)
  }

  /** Returns the holds to announce now. */
  function newHolds(): ClassDots | undefined {
    const unsent = byClass(of => context.state().outbox[of].servers.waiting.filter(({ round }) => round > sentRound))
    if (classes.every(of => unsent[of].length === 0)) return undefined
    const holds = byClass(of => unsent[of].reduce((all, { dots }) => joinContexts(all, dots), emptyContext()))
    const nowMs = clock.monotonicMs()
    return mustWait(turnsAt(nowMs), holds, nowMs) ? undefined : holds
  }

  function record(more: ClassDots, versions: StreamContent): void {
    voids = byClass(of => joinContexts(voids[of], more[of]))
    held.joins(versions)
  }

  function lacking(number: number, messageBytesMax: number): ReturnType<StreamNotices['lacking']> {
    const holds = newHolds()
    if (holds === undefined && !hasNewVoids()) return [[], () => {}]
    const own = byClass(ownVoids)
    // If one server accepted a change that another rejected, content has changed under known ids. So the full state is
    // sent.
    const versions = byClass(of =>
      haveSameDisputes(joinContexts(own[of], voids[of]), voids[of])
        ? undefined
        : deltaOf(context.state()[of].sync.replica),
    )
    const round = holds ? context.state().outbox.round : sentRound
    const bytes = codec.encode(versions, to => {
      writeBoth(
        to,
        byClass(of => (versions[of] ? own[of] : subtractContexts(own[of], voids[of]))),
      )
      writeBoth(to, holds ?? noDots())
      to.head.uint(round)
    })
    const done = (): void => {
      record(own, versions)
      sentRound = round
    }
    return [cut(sender, number, bytes, messageBytesMax, 1), done]
  }

  function noteHold(from: string, holds: ClassDots, round: number, isCaughtUp: boolean): void {
    const nowMs = clock.monotonicMs()
    const before = turnsAt(nowMs)
    if (from === sender) {
      turns = withOwnTurn(before, sender, holds, nowMs)
      clock.after(turns.ownMs - nowMs, () => notify({ kind: 'held', round }), false)
    } else turns = isCaughtUp ? withTurn(before, from, holds, nowMs)[0] : withOldHold(before, holds, nowMs)
  }

  function read(chunk: Chunk, isCaughtUp: boolean): void {
    begun.take(chunk)
    const whole = chunk.at === chunk.count - 2 && begun.take({ ...chunk, at: chunk.count - 1, bytes: new Uint8Array() })
    if (!whole) return
    let news = voids
    let holds = voids
    let round = 0
    const versions = codec.decode(whole, from => {
      news = readBoth(from)
      holds = readBoth(from)
      round = from.head.uint()
    })
    if (chunk.from !== sender) {
      if (!isEnding()) apply(versions, news)
      for (const of of classes) if (hasDots(holds[of])) notify({ kind: 'hold', of, dots: holds[of] })
    }
    if (hasAny(holds)) noteHold(chunk.from, holds, round, isCaughtUp)
    record(news, versions)
  }

  return {
    isDue: () => hasNewVoids() || newHolds() !== undefined,
    lacking,
    read,
    fromSnapshot() {
      // A snapshot or a gap may hide another server's hold.
      turns = { ...turns, unused: [] }
      const bytes = begun.pending.get(snapshotKey)?.chunks[0]?.bytes
      voids = bytes ? readBlobs(bytes, {}, readBoth) : voids
      return bytes && voids
    },
    forSnapshot() {
      if (!hasAny(voids)) return []
      return [
        {
          chunks: [{ from: snapshotKey, number: 0, at: 0, count: 2, bytes: withBlobs(to => writeBoth(to, voids)) }],
          age: 0,
        },
      ]
    },
    forget() {
      voids = noDots()
      sentRound = 0
      turns = { ...turns, unused: [] }
    },
    reportSaved() {
      const { outbox } = context.state()
      for (const of of outbox.awaiting.length > 0 ? classes : []) {
        const dots = held.versions()[of]?.seen
        if (dots && dots !== outbox[of].servers.streamed) notify({ kind: 'saved', of, dots })
      }
    },
  }
}
