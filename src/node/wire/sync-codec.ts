/**
 * The messages of replicated data as bytes. `wire.ts` writes the number of their kind.
 */

import type { CausalContext, Runs } from '../../core/clock/causal-context'
import { versionOf } from '../../core/clock/causal-context'
import { counterMax } from '../../core/clock/dot'
import type { VersionVector } from '../../core/clock/version-vector'
import { compareVersions } from '../../core/clock/version-vector'
import type { ByteReader } from '../../core/codec/byte-reader'
import type { ByteWriter } from '../../core/codec/byte-writer'
import { readReplicaMap, writeReplicaMap } from '../../core/codec/replica-map'
import type { ClassMessage } from '../node-message'
import type { SyncMessage } from '../sync/sync-message'
import type { BlobReader, BlobWriter } from './blobs'
import { readFlag, readText, writeText } from './blobs'

type PlainMessage = Exclude<SyncMessage, { kind: 'rejected' | 'part' | 'had part' }>

export function writeSync(to: BlobWriter, message: PlainMessage): void {
  const { head } = to
  head.uint(message.session)
  switch (message.kind) {
    case 'hello':
      // A session is never 0.
      head.uint(message.heard ?? 0)
      writeContext(head, message.seen)
      writeSaved(to, message)
      head.uint(message.epoch)
      return
    case 'changes':
      head.uint(message.to)
      head.uint(message.from)
      head.after(message.from, message.upTo)
      to.blob(message.bytes)
      return
    case 'ack':
      head.uint(message.by)
      head.uint(message.upTo)
      writeVector(head, message.saved)
      head.uint(message.epoch)
      return
    case 'fragment':
      head.uint(message.to)
      head.uint(message.upTo)
      head.uint(message.number)
      head.uint(message.isLast ? 1 : 0)
      writeOptional(to, message.head)
      to.blob(message.bytes)
      return
    case 'had':
      head.uint(message.by)
      head.uint(message.upTo)
      head.uint(message.count)
      return
    case 'ask':
    case 'answer':
      head.uint(message.to)
      head.uint(message.begun)
      head.uint(message.round)
      if (message.kind === 'answer') writeOptional(to, message.head)
      to.blob(message.bytes)
  }
}

export function readSync(from: BlobReader, kind: PlainMessage['kind']): SyncMessage {
  const { head } = from
  const session = head.uint()
  switch (kind) {
    case 'hello': {
      const heard = head.uint()
      const seen = readContext(head)
      return {
        kind,
        session,
        heard: heard === 0 ? undefined : heard,
        seen,
        saved: readSaved(from, seen),
        epoch: head.uint(),
      }
    }
    case 'changes': {
      const [to, first] = [head.uint(), head.uint()]
      return { kind, session, to, from: first, upTo: head.after(first), bytes: from.blob() }
    }
    case 'ack':
      return { kind, session, by: head.uint(), upTo: head.uint(), saved: readVector(head), epoch: head.uint() }
    case 'fragment': {
      const [to, upTo, number, isLast] = [head.uint(), head.uint(), head.uint(), readFlag(from)]
      return { kind, session, to, upTo, number, isLast, head: readOptional(from), bytes: from.blob() }
    }
    case 'had':
      return { kind, session, by: head.uint(), upTo: head.uint(), count: head.uint() }
    default: {
      const [to, begun, round] = [head.uint(), head.uint(), head.uint()]
      if (kind === 'ask') return { kind, session, to, begun, round, bytes: from.blob() }
      return { kind, session, to, begun, round, head: readOptional(from), bytes: from.blob() }
    }
  }
}

function writeOptional(to: BlobWriter, bytes: Uint8Array | undefined): void {
  to.head.uint(bytes === undefined ? 0 : 1)
  if (bytes !== undefined) to.blob(bytes)
}

function readOptional(from: BlobReader): Uint8Array | undefined {
  return readFlag(from) ? from.blob() : undefined
}

/** What is saved is mostly all that was seen, without gaps: then a 1 says so. */
function writeSaved(to: BlobWriter, { seen, saved }: Extract<SyncMessage, { kind: 'hello' }>): void {
  const isAll = compareVersions(saved, versionOf(seen)) === 'equal'
  to.head.uint(isAll ? 1 : 0)
  if (!isAll) writeVector(to.head, saved)
}

function readSaved(from: BlobReader, seen: CausalContext): VersionVector {
  const all = versionOf(seen)
  if (readFlag(from)) return all
  const saved = readVector(from.head)
  if (compareVersions(saved, all) === 'equal') from.head.refuse('1 for all that was seen', 0)
  return saved
}

export function writeVector(head: ByteWriter, vector: VersionVector): void {
  writeReplicaMap(head, vector, counter => head.uint(counter))
}

export function readVector(head: ByteReader): VersionVector {
  return readReplicaMap(head, () => {
    const counter = head.uint()
    if (counter === 0 || counter > counterMax) head.refuse('a counter from 1 to 2^50 - 1', counter)
    return counter
  })
}

export type PartMessage = Extract<SyncMessage, { kind: 'part' | 'had part' }>

/** Writes the message, which of the two it is, and the class of data that it is about. */
export function writePart(to: BlobWriter, isCausal: boolean, message: PartMessage): void {
  const { head } = to
  head.uint((isCausal ? 1 : 0) + (message.kind === 'part' ? 0 : 2))
  head.uint(message.session)
  head.uint(message.kind === 'part' ? message.to : message.by)
  head.uint(message.upTo)
  head.uint(message.number)
  if (message.kind === 'had part') {
    head.uint(message.had)
    return
  }
  head.uint((message.isLast ? 1 : 0) + (message.head === undefined ? 0 : 2))
  head.uint(message.from)
  head.uint(message.size)
  if (message.head !== undefined) to.blob(message.head)
  to.blob(message.bytes)
}

/** Reads the same. */
export function readPart(from: BlobReader): ClassMessage {
  const { head } = from
  const first = head.uint()
  if (first > 3) head.refuse('a part, or how much of one a peer has', first)
  const to = first % 2 === 1 ? 'causal' : 'eventual'
  const [session, other, upTo, number] = [head.uint(), head.uint(), head.uint(), head.uint()]
  if (first > 1) return { to, sync: { kind: 'had part', session, by: other, upTo, number, had: head.uint() } }
  const flags = head.uint()
  if (flags > 3) head.refuse('flags of a part', flags)
  const [start, size] = [head.uint(), head.uint()]
  const beginning = flags > 1 ? from.blob() : undefined
  const part = {
    kind: 'part' as const,
    session,
    to: other,
    upTo,
    number,
    isLast: flags % 2 === 1,
    head: beginning,
    from: start,
    size,
  }
  return { to, sync: { ...part, bytes: from.blob(), whole: undefined } }
}

type Rejected = Extract<SyncMessage, { kind: 'rejected' }>

/** Writes the message, and the class of data that it is about. */
export function writeRejected(to: BlobWriter, isCausal: boolean, message: Rejected): void {
  const { head } = to
  head.uint(isCausal ? 1 : 0)
  head.uint(message.session)
  head.uint(message.by)
  writeContext(head, message.seen)
  writeContext(head, message.again)
  head.list(message.data, name => writeText(to, name))
  writeText(to, message.reason)
  // No name is empty.
  writeText(to, message.word ?? '')
  // No wall clock says 0 where this matters.
  head.uint(message.wallMs ?? 0)
}

/** Reads the same. */
export function readRejected(from: BlobReader): ClassMessage {
  const { head } = from
  const of = head.uint()
  if (of > 1) head.refuse('0 or 1', of)
  const [session, by, seen, again] = [head.uint(), head.uint(), readContext(head), readContext(head)]
  const data = head.list(() => readText(from))
  const [reason, word] = [readText(from), readText(from)]
  const wallMs = head.uint()
  const sync: Rejected = {
    kind: 'rejected',
    session,
    by,
    seen,
    again,
    data,
    reason,
    word: word === '' ? undefined : word,
    wallMs: wallMs === 0 ? undefined : wallMs,
  }
  return { to: of === 1 ? 'causal' : 'eventual', sync }
}

/** Writes a context. */
export function writeContext(to: ByteWriter, context: CausalContext): void {
  writeReplicaMap(to, context, runs => to.list(runs, (end, i) => to.after(runs[i - 1] ?? 0, end)))
}

/** Reads a context, or refuses what is none. */
export function readContext(from: ByteReader): CausalContext {
  return readReplicaMap(from, () => readRuns(from))
}

function readRuns(from: ByteReader): Runs {
  let end = 0
  const runs = from.list(i => {
    const next = from.after(end)
    // A run starts at 1 or leaves a gap, and holds at least one dot.
    const least = end + (i % 2 === 1 ? 0 : i === 0 ? 1 : 2)
    if (next < least || next > counterMax) from.refuse('runs of dots that ascend and do not touch', next)
    end = next
    return next
  })
  if (runs.length === 0 || runs.length % 2 === 1) from.refuse('at least one run, each with two ends', runs.length)
  return runs
}
