/**
 * The messages of replicated data as bytes. `wire.ts` writes the number of their kind.
 */

import { type CausalContext, versionOf } from '../../clocks/causal-context'
import { compareVersions, type VersionVector } from '../../clocks/version-vector'
import { readContext, readVector, writeContext, writeVector } from '../../codec/replica-map'
import { classes } from '../base/data-class'
import type { Hash } from '../sync/core/past-writers'
import type { MessageOf, SyncMessage } from '../sync/core/sync-message'
import { type BlobReader, type BlobWriter, readFlag } from './blobs'
import {
  bytes,
  type Format,
  type Formats,
  flag,
  listOf,
  number,
  oneOf,
  optional,
  orNone,
  recordOf,
  text,
  texts,
} from './formats'
import type { ClassMessage, Digest, Omission } from './node-message'

type PlainMessage = Exclude<SyncMessage, { kind: 'rejected' | 'part' | 'had part' }>

export const dots: Format<CausalContext> = {
  write: (to, value) => writeContext(to.head, value),
  read: from => readContext(from.head),
}
const vector: Format<VersionVector> = {
  write: (to, value) => writeVector(to.head, value),
  read: from => readVector(from.head),
}

const head = /* @__PURE__ */ optional(bytes)
/** A session or a time is never 0. */
const positive = /* @__PURE__ */ orNone(number, 0)
const helloStart = /* @__PURE__ */ recordOf({ session: number, heard: positive, seen: dots })
const addressed = { session: number, to: number }
const progress = { session: number, by: number, upTo: number }
const query = { ...addressed, begun: number, round: number }

const formats: { readonly [Kind in PlainMessage['kind']]: Format<Omit<MessageOf<Kind>, 'kind'>> } = {
  hello: {
    write(to, message) {
      helloStart.write(to, message)
      writeSaved(to, message)
      number.write(to, message.epoch)
    },
    read(from) {
      const start = helloStart.read(from)
      return Object.assign(start, { saved: readSaved(from, start.seen), epoch: number.read(from) })
    },
  },
  changes: {
    write(to, message) {
      for (const each of [message.session, message.to, message.from]) to.head.uint(each)
      to.head.after(message.from, message.upTo)
      to.blob(message.bytes)
    },
    read({ head, blob }) {
      const session = head.uint()
      const to = head.uint()
      const from = head.uint()
      return { session, to, from, upTo: head.after(from), bytes: blob() }
    },
  },
  ack: recordOf({ ...progress, saved: vector, epoch: number }),
  fragment: recordOf({ ...addressed, upTo: number, number, isLast: flag, head, bytes }),
  had: recordOf({ ...progress, count: number }),
  ask: recordOf({ ...query, bytes }),
  answer: recordOf({ ...query, head, bytes }),
}

export function writeSync(to: BlobWriter, message: PlainMessage): void {
  formats[message.kind].write(to, message as never)
}

export function readSync(from: BlobReader, kind: PlainMessage['kind']): SyncMessage {
  return Object.assign(formats[kind].read(from), { kind }) as SyncMessage
}

const hash: Format<Hash> = {
  write(to, words) {
    for (const word of words) number.write(to, word)
  },
  read: from => [0, 0, 0].map(() => number.read(from)),
}

export const digest: Formats<Digest> = { stamp: number, hash }

export const omissions: Format<readonly Omission[]> = /* @__PURE__ */ listOf(
  /* @__PURE__ */ recordOf<Omission>({ of: /* @__PURE__ */ oneOf(classes), lists: number, stamp: number, hash }),
)

/** A rejection, preceded by the kind of data that it is about: eventual or causal. */
export const rejected: Format<ClassMessage> = /* @__PURE__ */ recordOf<ClassMessage>({
  to: oneOf(classes),
  sync: recordOf<MessageOf<'rejected'>>({
    kind: { write() {}, read: () => 'rejected' },
    session: number,
    by: number,
    seen: dots,
    again: dots,
    data: texts,
    reason: text,
    word: orNone(text, ''),
    wallMs: positive,
  }),
})

/** The saved version usually equals the gapless prefix of `seen`, and is then written as a single 1. */
function writeSaved(to: BlobWriter, { seen, saved }: Omit<MessageOf<'hello'>, 'kind'>): void {
  const isAll = compareVersions(saved, versionOf(seen)) === 'equal'
  flag.write(to, isAll)
  if (!isAll) writeVector(to.head, saved)
}

function readSaved(from: BlobReader, seen: CausalContext): VersionVector {
  const all = versionOf(seen)
  if (readFlag(from)) return all
  const saved = readVector(from.head)
  if (compareVersions(saved, all) === 'equal') from.head.refuse('1 for all that was seen', 0)
  return saved
}

type ChunkMessage = Extract<SyncMessage, { kind: 'part' | 'had part' }>

/** Two flags in one number. */
const flags = /* @__PURE__ */ oneOf([0, 1, 2, 3])
const hadChunk = /* @__PURE__ */ recordOf({ ...progress, number, had: number })
const chunk = /* @__PURE__ */ recordOf({ ...addressed, upTo: number, number, flags, from: number, size: number })

/** Writes a `part` or `had part` message, preceded by flags for its kind and for causal data. */
export function writeChunk(to: BlobWriter, isCausal: boolean, message: ChunkMessage): void {
  flags.write(to, Number(isCausal) + (message.kind === 'part' ? 0 : 2))
  if (message.kind === 'had part') hadChunk.write(to, message)
  else {
    chunk.write(to, { ...message, flags: Number(message.isLast) + (message.head === undefined ? 0 : 2) })
    if (message.head !== undefined) to.blob(message.head)
    to.blob(message.bytes)
  }
}

export function readChunk(from: BlobReader): ClassMessage {
  const first = flags.read(from)
  const to = first % 2 === 1 ? 'causal' : 'eventual'
  if (first > 1) return { to, sync: { kind: 'had part', ...hadChunk.read(from) } }
  const { flags: second, ...numbers } = chunk.read(from)
  const head = second > 1 ? from.blob() : undefined
  return {
    to,
    sync: { kind: 'part', ...numbers, isLast: second % 2 === 1, head, bytes: from.blob(), whole: undefined },
  }
}
