/**
 * The messages of strong data as bytes. Those about maps and sets have no protocol number, so earlier releases skip
 * them.
 */

import { isBytes } from '../../../codec/byte-values'
import { holdsBytes, holdsDate } from '../../../codec/json-bytes'
import { type BlobReader, type BlobWriter, readFlag, readText, writeText } from '../../../protocol/wire/blobs'
import { readName, writeName } from '../../../protocol/wire/formats'
import type { AskName, MessageCodec } from '../../../protocol/wire/node-message'
import { readChoice } from '../../membership/operations'
import { readKeys } from '../../row-log/patch'
import {
  readBallot,
  readCasState,
  readDiff,
  readEntries,
  writeBallot,
  writeCasState,
  writeDiff,
  writeEntries,
  writeOptional,
  writeTexts,
} from '../register/codec'
import { namesMax } from '../register/register-value'
import {
  answerMessage,
  type FieldUse,
  type RowsAnswer,
  type RowsAsk,
  type ShortVote,
  type StrongAnswer,
  type StrongAskMessage,
  type StrongMessage,
  stateIn,
} from './messages'

export const strongCodec: MessageCodec<StrongMessage> = {
  write: writeStrong,
  read: readStrong,
  forEarlier: (message, isLate) => ((isLate ? holdsDate : holdsBytes)(plainValuesIn(message)) ? undefined : message),
}

/**
 * Returns the plain values in a message. Fields that are entirely bytes travel as blobs, which all releases can read.
 */
function plainValuesIn(message: StrongMessage): unknown {
  const state = stateIn(message)
  return state && [Object.values(state.value ?? {}).filter(field => !isBytes(field)), state.rows]
}

function writeStrong(to: BlobWriter, message: StrongMessage): void {
  writeName(to, message.name)
  if ('ask' in message) {
    to.head.uint(message.epoch)
    writeText(to, message.key)
    writeAsk(to, message)
  } else if (message.kind === 'answer') writeAnswer(to, message.answer)
  else if (message.kind === 'denied') writeText(to, message.reason)
  else if ('key' in message) writeAboutRows(to, message as ShortVote | RowsAsk | RowsAnswer)
}

function readStrong(from: BlobReader, _: unknown, kind: string | undefined): StrongMessage {
  const name = readName(from)
  if (kind === undefined) return readAboutRows(from, name)
  if (kind === 'refusal' || kind === 'proxy offer' || kind === 'queued') return { to: 'strong', kind, name }
  if (kind === 'denied') return { to: 'strong', kind, name, reason: readText(from) }
  if (kind === 'answer') return answerMessage(name, readAnswer(from))
  return {
    to: 'strong',
    kind: kind as 'ask' | 'proxy ask',
    epoch: from.head.uint(),
    key: readText(from),
    name,
    ...readAskBody(from),
  }
}

type AskBody = Pick<StrongAskMessage<unknown>, 'ask' | 'leftMs'>

/** 0: prepare; 1: accept; 2: accept, with the next ballot promised. A 3 with the time left may precede each. */
function writeAsk(to: BlobWriter, { ask, leftMs }: AskBody): void {
  if (leftMs !== undefined) {
    to.head.uint(3)
    to.head.uint(leftMs)
  }
  to.head.uint(ask.kind === 'prepare' ? 0 : ask.next === undefined ? 1 : 2)
  writeBallot(to, ask.ballot)
  if (ask.kind === 'prepare') return
  writeCasState(to, ask.value)
  if (ask.next !== undefined) writeBallot(to, ask.next)
}

function readAskBody(from: BlobReader): AskBody {
  const first = from.head.uint()
  return first === 3
    ? { leftMs: from.head.uint(), ask: readAsk(from, from.head.uint()) }
    : { ask: readAsk(from, first) }
}

function readAsk(from: BlobReader, kind: number): AskBody['ask'] {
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
  const kind = readChoice(from, answerKinds, 'a kind of answer')
  if (kind === 'refused') return { kind, ballot: readBallot(from) }
  return kind === 'promised' ? { kind, accepted: readBallot(from), value: readCasState(from) } : { kind }
}

const rowKinds = [
  'rows ask',
  'rows answer',
  'short prepare',
  'short promise',
  'short accept',
  'lacks',
  'timed rows ask',
] as const
const verdicts = ['done', 'data', 'lost', 'open', 'failed'] as const

function writeAboutRows(to: BlobWriter, message: ShortVote | RowsAsk | RowsAnswer): void {
  const { head } = to
  const writeIds = (ids: readonly number[]): void => head.list(ids, id => head.uint(id))
  const leftMs = message.kind === 'rows ask' ? message.leftMs : undefined
  head.uint(rowKinds.indexOf(leftMs === undefined ? message.kind : 'timed rows ask'))
  writeText(to, message.key)
  if (leftMs !== undefined) head.uint(leftMs)
  if ('epoch' in message) head.uint(message.epoch)
  if ('ballot' in message) writeBallot(to, message.ballot)
  if ('diff' in message) {
    writeBallot(to, message.base)
    writeDiff(to, message.diff)
  }
  if (message.kind === 'rows ask') writeRowsAsk(to, message)
  else if (message.kind === 'rows answer') writeRowsAnswer(to, message)
  else if (message.kind === 'short promise') writeBallot(to, message.accepted)
  else if (message.kind === 'short accept') writeOptional(to, message.next, writeBallot)
  else if (message.kind === 'lacks') writeIds(message.ids)
  else {
    writeBallot(to, message.holds.accepted)
    writeIds(message.holds.ids)
  }
}

function readAboutRows(from: BlobReader, name: AskName): StrongMessage {
  const { head } = from
  const kind = readChoice(from, rowKinds, 'a kind of message', 'upgrade')
  const about = { to: 'strong', key: readText(from), name } as const
  const ballot = () => readBallot(from)
  const state = () => ({ base: ballot(), diff: readDiff(from) })
  const ids = () => head.list(i => (i < 16 * namesMax ? head.uint() : head.refuse('fewer versions', i, 'limit')))
  switch (kind) {
    case 'rows ask':
      // A literal that starts with a spread would give each message a hidden class of its own.
      return { kind, ...about, ...readRowsAsk(from) }
    case 'timed rows ask':
      return { kind: 'rows ask', ...about, leftMs: head.uint(), ...readRowsAsk(from) }
    case 'rows answer':
      return { kind, ...about, place: head.uint(), version: head.uint(), verdict: readVerdict(from) }
    case 'short prepare':
      return { ...about, kind, epoch: head.uint(), ballot: ballot(), holds: { accepted: ballot(), ids: ids() } }
    case 'short promise':
      return { ...about, kind, ...state(), accepted: ballot() }
    case 'short accept':
      return {
        ...about,
        kind,
        epoch: head.uint(),
        ballot: ballot(),
        ...state(),
        next: readFlag(from) ? ballot() : undefined,
      }
    default:
      return { ...about, kind, ballot: ballot(), ids: ids() }
  }
}

function writeRowsAsk(to: BlobWriter, { uses, write }: RowsAsk): void {
  const { head } = to
  head.list(uses, ({ name, keys, digest, layout }) => {
    writeText(to, name)
    writeOptional(to, keys, (_, all) => head.list(all, key => head.value(key)))
    head.uint(digest)
    head.uint(layout)
  })
  writeOptional(to, write, (_, { entries, result, since, turnMs }) => {
    writeEntries(to, entries)
    head.value(result)
    head.uint(since)
    head.uint(turnMs)
  })
}

function readRowsAsk(from: BlobReader): Pick<RowsAsk, 'uses' | 'write'> {
  const { head } = from
  const uses = head.list((): FieldUse => {
    return {
      name: readText(from),
      keys: readFlag(from) ? readKeys(from) : undefined,
      digest: head.uint(),
      layout: head.uint(),
    }
  })
  if (uses.length > namesMax || new Set(uses.map(({ name }) => name)).size < uses.length)
    head.refuse(`at most ${namesMax} fields, each once`, uses.length)
  if (!readFlag(from)) return { uses, write: undefined }
  return {
    uses,
    write: { entries: readEntries(from, true), result: head.value(), since: head.uint(), turnMs: head.uint() },
  }
}

function writeRowsAnswer(to: BlobWriter, { place, version, verdict }: RowsAnswer): void {
  const { head } = to
  head.uint(place)
  head.uint(version)
  head.uint(verdicts.indexOf(verdict.is))
  if (verdict.is === 'done') head.value(verdict.result)
  else if (verdict.is !== 'data') writeText(to, verdict.reason)
  else {
    writeEntries(to, verdict.entries)
    writeTexts(to, verdict.partial)
    head.uint(verdict.canPatch ? 1 : 0)
  }
}

function readVerdict(from: BlobReader): RowsAnswer['verdict'] {
  const { head } = from
  const is = readChoice(from, verdicts, 'a kind of answer')
  if (is === 'done') return { is, result: head.value() }
  if (is !== 'data') return { is, reason: readText(from) }
  return { is, entries: readEntries(from, true), partial: head.list(() => readText(from)), canPatch: readFlag(from) }
}
