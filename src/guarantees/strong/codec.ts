/**
 * Strong data as bytes: the same for messages and for the records of acceptors and members.
 *
 * Left out: frames, and who sends what (`wire.ts`).
 */

import { copyBytes } from '../../core/codec/byte-values'
import { holdsBytes } from '../../core/codec/json-bytes'
import { recordOf } from '../../core/codec/value'
import type { MessageCodec } from '../../node/part'
import { readName, writeName } from '../../node/wire/ask-name'
import { type BlobReader, type BlobWriter, checked, opened, readFlag, readText, writeText } from '../../node/wire/blobs'
import { type Ballot, ballotOf } from '../../quorum/ballot'
import { type CasRow, type CasState, emptyCasState } from '../../quorum/cas-state'
import type { StrongAnswer, StrongAsk, StrongMessage } from './messages'
import type { RegisterValue, StrongDatum } from './register-value'
import { namesMax } from './register-value'
import type { StrongAcceptor } from './state'

function writeBallot(to: BlobWriter, { counter, proposer }: Ballot): void {
  to.head.uint(counter)
  writeText(to, proposer)
}

function readBallot(from: BlobReader): Ballot {
  return ballotOf(from.head.uint(), readText(from))
}

/** Undefined, when nothing was written or accepted yet, is a state too. */
function writeCasState(to: BlobWriter, state: CasState<RegisterValue> | undefined): void {
  const { head } = to
  head.uint(state === undefined ? 0 : state.value === undefined ? 1 : 2)
  if (state === undefined) return
  const { value, version, places, dropped, rows } = state
  if (value !== undefined) writeData(to, value)
  head.uint(version)
  head.uint(places)
  head.uint(dropped)
  head.list(rows, row => {
    writeText(to, row.writer)
    head.uint(row.number)
    head.value(row.result)
    head.uint(row.version)
    head.uint(row.place)
  })
}

function readCasState(from: BlobReader): CasState<RegisterValue> | undefined {
  const { head } = from
  const kind = head.uint()
  if (kind > 2) head.refuse('0, 1 or 2', kind)
  if (kind === 0) return undefined
  const value = kind === 2 ? readData(from) : undefined
  const [version, places, dropped] = [head.uint(), head.uint(), head.uint()]
  const rows = head.list((): CasRow => {
    return {
      writer: readText(from),
      number: head.uint(),
      result: head.value(),
      version: head.uint(),
      place: head.uint(),
    }
  })
  return { value, version, places, dropped, rows }
}

function writeData(to: BlobWriter, value: RegisterValue): void {
  const names = Object.keys(value).sort()
  to.head.list(names, name => {
    const datum = value[name] as StrongDatum
    writeText(to, name)
    to.head.uint(datum instanceof Uint8Array ? 1 : 0)
    if (datum instanceof Uint8Array) to.blob(datum)
    else to.head.value(datum)
  })
}

function readData(from: BlobReader): RegisterValue {
  const { head } = from
  const names: string[] = []
  const data = head.list((i): StrongDatum => {
    const name = readText(from)
    if (i > 0 && name <= (names[i - 1] as string)) head.refuse('names in ascending order', name)
    names.push(name)
    // A copy: what is kept must not hold the whole message.
    return readFlag(from) ? copyBytes(from.blob()) : (head.value() as StrongDatum)
  })
  if (names.length > namesMax) head.refuse(`at most ${namesMax} data`, names.length)
  return recordOf(names, data) as RegisterValue
}

/** Tells the records of acceptors and members from each other and from anything else. */
const acceptorMark = 0x53a1
const registerMark = 0x53a3

/** What an acceptor has on disk. */
export function encodeAcceptor({ promised, accepted, value }: StrongAcceptor): Uint8Array {
  return checked(acceptorMark, to => {
    writeBallot(to, promised)
    writeBallot(to, accepted)
    writeCasState(to, value)
  })
}

/** Throws `DecodeError`. */
export function decodeAcceptor(bytes: Uint8Array): StrongAcceptor {
  return opened(bytes, acceptorMark, from => {
    return { promised: readBallot(from), accepted: readBallot(from), value: readCasState(from) }
  })
}

/** A register as a whole, as an engine holds it. */
export function encodeRegister(state: CasState<RegisterValue>): Uint8Array {
  return checked(registerMark, to => writeCasState(to, state))
}

/** Throws `DecodeError`. */
export function decodeRegister(bytes: Uint8Array): CasState<RegisterValue> {
  return opened(bytes, registerMark, readCasState) ?? emptyCasState()
}

/** The codec of the part. */
export const strongCodec: MessageCodec<StrongMessage> = {
  write: writeStrong,
  read: (from, _, kind) => readStrong(from, kind as StrongMessage['kind']),
  forEarlier: message => (holdsBytes(stateIn(message)) ? undefined : message),
}

/** What a peer must read of the register in a message. Bytes that are a whole field stand behind the head, where all releases read them. */
function stateIn(message: StrongMessage): unknown {
  const of = message.kind === 'answer' ? message.answer : 'ask' in message ? message.ask : undefined
  const state: CasState<RegisterValue> | undefined = of && 'value' in of ? of.value : undefined
  return state && [Object.values(state.value ?? {}).filter(field => !(field instanceof Uint8Array)), state.rows]
}

function writeStrong(to: BlobWriter, message: StrongMessage): void {
  writeName(to, message.name)
  if (message.kind === 'ask' || message.kind === 'proxy ask') {
    to.head.uint(message.epoch)
    writeText(to, message.key)
    writeAsk(to, message.ask)
  } else if (message.kind === 'answer') writeAnswer(to, message.answer)
  else if (message.kind === 'denied') writeText(to, message.reason)
}

function readStrong(from: BlobReader, kind: StrongMessage['kind']): StrongMessage {
  const name = readName(from)
  if (kind === 'refusal' || kind === 'proxy offer' || kind === 'queued') return { to: 'strong', kind, name }
  if (kind === 'denied') return { to: 'strong', kind, name, reason: readText(from) }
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
