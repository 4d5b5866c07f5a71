/**
 * Messages of nodes as bytes and back.
 *
 * One byte of version and kind, then the parts in their order; deltas and encoded data stand behind them as they are. What does
 * not decode throws a `DecodeError` and is bounded by the limits. Left out: frames, checksums, who may send (`store/`).
 */
import { type CausalContext, versionOf } from '../clock/causal-context'
import { counterMax } from '../clock/dot'
import { compareVersions, type VersionVector } from '../clock/version-vector'
import type { ByteReader } from '../codec/byte-reader'
import type { ByteWriter } from '../codec/byte-writer'
import type { Limits } from '../codec/format'
import { readReplicaMap, writeReplicaMap } from '../codec/replica-map'
import type { SyncMessage } from '../sync/sync-message'
import { readName, writeName } from './ask-name'
import { type BlobReader, type BlobWriter, readBlobs, withBlobs } from './blobs'
import { readContext, writeContext } from './contexts'
import type { AgeMessage, NodeMessage, RetiredMessage, StrongAnswer, StrongAsk, StrongMessage } from './node-message'
import { readPart, writePart } from './part-codec'
import { readPartial, writePartial } from './partial-codec'
import { readQuorum, writeQuorum } from './quorum-wire'
import { readRejected, writeRejected } from './rejected-codec'
import { readBallot, readCasState, readMembers, readText, writeBallot, writeCasState, writeMembers, writeText } from './strong-codec' // biome-ignore format: one line
import { readWeak, writeWeak } from './weak-codec'

/** Raised when old nodes could not read what new ones write. */
const wireVersion = 1
/** Kinds of messages of a class of data, which come once for each class; then all others. */
const syncKinds = ['hello', 'changes', 'ack', 'fragment', 'had', 'ask', 'answer'] as const
const otherKinds = ['ask', 'answer', 'refusal', 'members', 'epoch', 'weak', 'age ask', 'age answer', 'quorum', 'rejected', 'proxy ask', 'proxy offer', 'denied', 'partial', 'queued', 'part', 'retired'] as const // biome-ignore format: one line
const kindsMax = 32

/** A message of a kind that no release knows. */
export const unknownMessage: Uint8Array = /* @__PURE__ */ withBlobs(to =>
  to.head.uint(wireVersion * kindsMax + kindsMax - 1),
)

type PlainMessage = Exclude<SyncMessage, { kind: 'rejected' | 'part' | 'had part' }>

/** The bytes of a message. Equal messages have equal bytes. */
export function encodeMessage(message: NodeMessage): Uint8Array {
  return withBlobs(to => {
    to.head.uint(wireVersion * kindsMax + kindOf(message))
    if (isDenied(message)) writeDenied(to, message)
    else if (message.to === 'strong') writeStrong(to, message)
    else if (message.to === 'weak') writeWeak(to, message)
    else if (message.to === 'age') writeAge(to, message)
    else if (message.to === 'quorum') writeQuorum(to, message)
    else if (message.to === 'partial') writePartial(to.head, message)
    else if (message.to === 'retired') writeRetired(to, message)
    else if (message.to !== 'members') {
      const { sync } = message
      if (sync.kind === 'rejected') writeRejected(to, message.to === 'causal', sync)
      else if (sync.kind === 'part' || sync.kind === 'had part') writePart(to, message.to === 'causal', sync)
      else writeSync(to, sync)
    } else if ('epoch' in message) to.head.uint(message.epoch)
    else writeMembers(to, message.members)
  })
}

function kindOf(message: NodeMessage): number {
  const at = 'sync' in message ? syncKinds.indexOf(message.sync.kind as (typeof syncKinds)[number]) : -1
  if (at >= 0) return at + (message.to === 'causal' ? syncKinds.length : 0)
  return 2 * syncKinds.length + otherKinds.indexOf(otherKindOf(message))
}

function otherKindOf(message: NodeMessage): (typeof otherKinds)[number] {
  if (isDenied(message)) return 'denied'
  if ('sync' in message) return message.sync.kind === 'rejected' ? 'rejected' : 'part'
  if (message.to === 'strong') return message.kind
  if (message.to === 'age') return `age ${message.kind}`
  return message.to === 'members' && 'epoch' in message ? 'epoch' : message.to
}

/**
 * The message that bytes stand for.
 *
 * @throws DecodeError `upgrade` for a kind of message that only a newer program knows; it may be passed over.
 * @throws DecodeError for anything else that `encodeMessage` does not write, or that is beyond the limits.
 */
export function decodeMessage(bytes: Uint8Array, limits: Limits = {}): NodeMessage {
  return readBlobs(bytes, limits, from => {
    const { head } = from
    const first = head.uint()
    const version = Math.floor(first / kindsMax)
    if (version !== wireVersion) head.refuse(`version ${wireVersion} of the messages`, version, 'version')
    const number = first % kindsMax
    const syncKind = syncKinds[number % syncKinds.length]
    if (number < 2 * syncKinds.length && syncKind !== undefined) {
      return { to: number < syncKinds.length ? 'eventual' : 'causal', sync: readSync(from, syncKind) }
    }
    const kind = otherKinds[number - 2 * syncKinds.length]
    if (kind === undefined) return head.refuse('a kind of message', number, 'upgrade')
    if (kind === 'weak') return readWeak(from, limits)
    if (kind === 'quorum') return readQuorum(from)
    if (kind === 'partial') return readPartial(head)
    if (kind === 'retired') return readRetired(from)
    if (kind === 'rejected') return readRejected(from)
    if (kind === 'part') return readPart(from)
    if (kind === 'denied') return readDenied(from)
    if (kind === 'members') return { to: 'members', members: readMembers(from) }
    if (kind === 'age ask' || kind === 'age answer') return readAge(from, kind === 'age ask')
    return kind === 'epoch' ? { to: 'members', epoch: head.uint() } : readStrong(from, kind)
  })
}

function writeAge({ head }: BlobWriter, message: AgeMessage): void {
  head.uint(message.of === 'eventual' ? 0 : 1)
  head.uint(message.asker)
  head.uint(message.number)
  if (message.kind === 'ask') return
  head.uint(message.epoch)
  writeContext(head, message.has)
}

function readAge(from: BlobReader, isAsk: boolean): AgeMessage {
  const { head } = from
  const of = readFlag(from) ? 'causal' : 'eventual'
  const [asker, number] = [head.uint(), head.uint()]
  if (isAsk) return { to: 'age', kind: 'ask', of, asker, number }
  return { to: 'age', kind: 'answer', of, asker, number, epoch: head.uint(), has: readContext(head) }
}

const retiredKinds = ['ask', 'whole ask', 'answer', 'whole answer'] as const

function writeRetired(to: BlobWriter, message: RetiredMessage): void {
  const { kind, of, number } = message
  const isWhole = kind === 'ask' ? message.isWhole : message.past !== undefined
  to.head.uint(2 * retiredKinds.indexOf(isWhole ? `whole ${kind}` : kind) + (of === 'causal' ? 1 : 0))
  to.head.uint(number)
  to.head.uint(message.via.length)
  for (const name of message.via) writeText(to, name)
  if (kind === 'answer') writeText(to, message.edition)
  writeContext(to.head, kind === 'ask' ? message.seen : message.others)
  if (kind === 'answer') writeContext(to.head, message.needed)
  if (kind === 'answer' && message.past !== undefined) to.blob(message.past)
}

function readRetired(from: BlobReader): RetiredMessage {
  const { head } = from
  const first = head.uint()
  const kind = retiredKinds[first >> 1] ?? head.refuse('a question about writers, or its answer', first)
  const to = 'retired'
  const of = first % 2 === 0 ? 'eventual' : 'causal'
  const number = head.uint()
  const via = head.list(() => readText(from))
  if (kind === 'ask' || kind === 'whole ask')
    return { to, of, kind: 'ask', number, via, seen: readContext(head), isWhole: kind === 'whole ask' }
  const edition = readText(from)
  const [others, needed] = [readContext(head), readContext(head)]
  const past = kind === 'answer' ? undefined : from.blob()
  return { to, of, kind: 'answer', number, via, edition, others, needed, past }
}

function writeSync(to: BlobWriter, message: PlainMessage): void {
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

function writeOptional(to: BlobWriter, bytes: Uint8Array | undefined): void {
  to.head.uint(bytes === undefined ? 0 : 1)
  if (bytes !== undefined) to.blob(bytes)
}

function readOptional(from: BlobReader): Uint8Array | undefined {
  return readFlag(from) ? from.blob() : undefined
}

function readFlag({ head }: BlobReader): boolean {
  const flag = head.uint()
  if (flag > 1) head.refuse('0 or 1', flag)
  return flag === 1
}

function readSync(from: BlobReader, kind: PlainMessage['kind']): SyncMessage {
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

type Denied = Extract<NodeMessage, { readonly kind: 'denied' }>

function isDenied(message: NodeMessage): message is Denied {
  return 'kind' in message && message.kind === 'denied'
}

function writeDenied(to: BlobWriter, { to: of, name, reason }: Denied): void {
  to.head.uint(of === 'strong' ? 0 : 1)
  writeName(to, name)
  writeText(to, reason)
}

function readDenied(from: BlobReader): Denied {
  return { to: readFlag(from) ? 'quorum' : 'strong', kind: 'denied', name: readName(from), reason: readText(from) }
}

function writeStrong(to: BlobWriter, message: Exclude<StrongMessage, Denied>): void {
  writeName(to, message.name)
  if (message.kind === 'ask' || message.kind === 'proxy ask') {
    to.head.uint(message.epoch)
    writeText(to, message.key)
    writeAsk(to, message.ask)
  } else if (message.kind === 'answer') writeAnswer(to, message.answer)
}

function readStrong(from: BlobReader, kind: Exclude<StrongMessage, Denied>['kind']): StrongMessage {
  const name = readName(from)
  if (kind === 'refusal' || kind === 'proxy offer' || kind === 'queued') return { to: 'strong', kind, name }
  if (kind === 'answer') return { to: 'strong', kind, name, answer: readAnswer(from) }
  return { to: 'strong', kind, epoch: from.head.uint(), key: readText(from), name, ask: readAsk(from) }
}

/** 0: prepare; 1: accept; 2: accept, with the next ballot promised. */
function writeAsk(to: BlobWriter, ask: StrongAsk): void {
  to.head.uint(ask.kind === 'prepare' ? 0 : ask.next === undefined ? 1 : 2)
  writeBallot(to, ask.ballot)
  if (ask.kind === 'prepare') return
  writeCasState(to, ask.value)
  if (ask.next !== undefined) writeBallot(to, ask.next)
}

function readAsk(from: BlobReader): StrongAsk {
  const kind = from.head.uint()
  if (kind > 2) from.head.refuse('0, 1 or 2', kind)
  const ballot = readBallot(from)
  if (kind === 0) return { kind: 'prepare', ballot }
  const value = readCasState(from) ?? from.head.refuse('a state to accept', undefined)
  return kind === 1 ? { kind: 'accept', ballot, value } : { kind: 'accept', ballot, value, next: readBallot(from) }
}

const answerKinds = ['promised', 'accepted', 'refused', 'erased'] as const

function writeAnswer(to: BlobWriter, answer: StrongAnswer): void {
  to.head.uint(answerKinds.indexOf(answer.kind))
  if (answer.kind === 'promised') {
    writeBallot(to, answer.accepted)
    writeCasState(to, answer.value)
  } else if (answer.kind === 'refused') writeBallot(to, answer.ballot)
}

function readAnswer(from: BlobReader): StrongAnswer {
  const number = from.head.uint()
  const kind = answerKinds[number] ?? from.head.refuse('a kind of answer', number)
  if (kind === 'refused') return { kind, ballot: readBallot(from) }
  return kind === 'promised' ? { kind, accepted: readBallot(from), value: readCasState(from) } : { kind }
}
