/**
 * Encodes the messages and records of quorum fields. A message has the number of its form, the id of its request, and
 * any copies as opaque bytes. `copy.ts` decodes those with the field's type.
 */

import { DecodeError } from '../../codec/format'
import {
  type BlobReader,
  type BlobWriter,
  checked,
  opened,
  readFlag,
  readText,
  writeText,
} from '../../protocol/wire/blobs'
import { readName, writeName } from '../../protocol/wire/formats'
import type { AskName, DeniedMessage, MessageCodec } from '../../protocol/wire/node-message'
import { isQuorumSize, type QuorumSize } from '../../schema/fields/quorum'
import { readChoice } from '../membership/operations'

/** The forms of messages by number: a kind, then its optional properties. Earlier releases know the first eight. */
const forms: readonly string[] = [
  'read',
  'write',
  'found',
  'nothing',
  'stored',
  'refusal',
  'read terms',
  'write terms',
  'read known',
  'read terms known',
  'repair',
  'repair terms',
  'changes',
]

/** The type and quorum sizes with which a member can host a field that its schema lacks. */
export interface FieldTerms {
  readonly outline: string
  readonly read: QuorumSize
  readonly write: QuorumSize
}

function writeTerms({ head }: BlobWriter, { outline, read, write }: FieldTerms): void {
  for (const setting of [outline, read, write]) head.value(setting)
}

function readTerms({ head }: BlobReader): FieldTerms {
  const outline = head.value()
  const read = head.value()
  const write = head.value()
  if (typeof outline === 'string' && isQuorumSize(read) && isQuorumSize(write)) return { outline, read, write }
  return head.refuse('an outline and two quorum sizes', [outline, read, write])
}

export const recordPrefix = 'quorum/'
/** Magic numbers for three kinds of record: a copy, a copy with its `FieldTerms`, and a log entry. */
const copyMark = 0x53a3
const hostedMark = 0x53a4
const logMark = 0x53c1

/** Encodes a copy for storage. `terms` is set only for a field that this member's schema lacks. */
export function encodeRecord(copy: Uint8Array, terms: FieldTerms | undefined): Uint8Array {
  return checked(terms ? hostedMark : copyMark, to => {
    to.blob(copy)
    if (terms) writeTerms(to, terms)
  })
}

/** Throws `DecodeError`. */
export function decodeRecord(bytes: Uint8Array): { readonly copy: Uint8Array; readonly terms?: FieldTerms } {
  try {
    return opened(bytes, copyMark, from => ({ copy: from.blob() }))
  } catch (error) {
    if (!(error instanceof DecodeError && error.code === 'checksum')) throw error
    return opened(bytes, hostedMark, from => ({ copy: from.blob(), terms: readTerms(from) }))
  }
}

function writeCopies(to: BlobWriter, copies: readonly Uint8Array[]): void {
  to.head.uint(copies.length)
  for (const copy of copies) to.blob(copy)
}

function readCopies(from: BlobReader): readonly Uint8Array[] {
  const copies: Uint8Array[] = []
  for (let left = from.head.uint(); left > 0; left--) {
    const copy = from.blob()
    copies.push(copy.length > 0 ? copy : from.head.refuse('a change', 'no bytes'))
  }
  return copies
}

/** Returns the record of some changes of a map or set. */
export const encodeLog = (changes: readonly Uint8Array[]): Uint8Array =>
  checked(logMark, to => writeCopies(to, changes))

/** Throws `DecodeError`. */
export const decodeLog = (bytes: Uint8Array): readonly Uint8Array[] => opened(bytes, logMark, readCopies)

function writeQuorum(to: BlobWriter, message: QuorumMessage): void {
  const { kind, name } = message
  // A denial has a protocol number of its own (`wire.ts`).
  if (kind === 'denied') {
    writeName(to, name)
    writeText(to, message.reason)
    return
  }
  const { terms, known } = message as Partial<Extract<CopyAsk, { kind: 'read' }>>
  to.head.uint(forms.indexOf(kind + (terms ? ' terms' : '') + (known ? ' known' : '')))
  if (terms) writeTerms(to, terms)
  writeName(to, name)
  if ('epoch' in message) to.head.uint(message.epoch)
  if ('key' in message) writeText(to, message.key)
  if (known) for (const number of [known.length - 1, ...known]) to.head.uint(number)
  if (kind === 'repair') to.head.uint(message.base)
  if (kind === 'changes') for (const number of [message.hash, Number(message.isWhole)]) to.head.uint(number)
  if ('copy' in message) to.blob(message.copy)
  if ('copies' in message) writeCopies(to, message.copies)
}

function readQuorum(from: BlobReader, _: unknown, numbered: string | undefined): QuorumMessage {
  if (numbered === 'denied') return { to: 'quorum', kind: numbered, name: readName(from), reason: readText(from) }
  const { head } = from
  const form = readChoice(from, forms, 'a kind of message of quorum data')
  const kind = form.split(' ')[0] as Exclude<QuorumMessage['kind'], 'denied'>
  const terms = form.includes('terms') ? readTerms(from) : undefined
  const name = readName(from)
  if (kind === 'found') return { to: 'quorum', kind, name, copy: from.blob() }
  if (kind === 'changes')
    return {
      to: 'quorum',
      kind,
      name,
      key: readText(from),
      hash: head.uint(),
      isWhole: readFlag(from),
      copies: readCopies(from),
    }
  if (kind !== 'read' && kind !== 'write' && kind !== 'repair') return { to: 'quorum', kind, name }
  const ask: Ask = { to: 'quorum', name, epoch: head.uint(), key: readText(from), ...(terms && { terms }) }
  if (kind === 'repair') return { ...ask, kind, base: head.uint(), copies: readCopies(from) }
  if (kind === 'write') return { ...ask, kind, copy: from.blob() }
  return form.includes('known')
    ? { ...ask, kind, known: readFlag(from) ? [head.uint(), head.uint()] : [head.uint()] }
    : { ...ask, kind }
}

interface Ask {
  readonly to: 'quorum'
  readonly name: AskName
  readonly epoch: number
  readonly key: string
  readonly terms?: FieldTerms | undefined
}

/** A request to read or store a copy. It is valid only in its epoch (version of the member list). */
export type CopyAsk = Ask &
  /** `known` has the hashes of one or two versions of a map or set that the reader has. */
  (
    | { readonly kind: 'read'; readonly known?: readonly number[] | undefined }
    | { readonly kind: 'write'; readonly copy: Uint8Array }
    /** Carries the changes that the version with the hash `base` lacks. */
    | { readonly kind: 'repair'; readonly base: number; readonly copies: readonly Uint8Array[] }
  )

/**
 * Answers a read with `known` versions: the changes since one of them, or else the whole copy. It names its field, so
 * that it is useful when it is late.
 */
export interface ChangesMessage {
  readonly to: 'quorum'
  readonly kind: 'changes'
  readonly name: AskName
  readonly key: string
  /** The hash of the member's version. */
  readonly hash: number
  readonly isWhole: boolean
  readonly copies: readonly Uint8Array[]
}

export type QuorumMessage =
  | CopyAsk
  | ChangesMessage
  | { readonly to: 'quorum'; readonly kind: 'found'; readonly name: AskName; readonly copy: Uint8Array }
  /** `nothing`: the member has no copy. `refusal`: the request had no effect and never will. */
  | { readonly to: 'quorum'; readonly kind: 'nothing' | 'stored' | 'refusal'; readonly name: AskName }
  | DeniedMessage<'quorum'>

export const quorumCodec: MessageCodec<QuorumMessage> = {
  write: writeQuorum,
  read: readQuorum,
  forEarlier(message, isLate) {
    if ('copy' in message && message.copy[0] === 0 && (!isLate || message.copy[1] === 0)) return undefined
    if (message.kind !== 'read' && message.kind !== 'repair')
      return !isLate && 'terms' in message ? { ...message, terms: undefined } : message
    // A repair is sent as a read, whose answer shows that this member needs whole copies.
    const { to, name, epoch, key, terms } = message
    return { to, kind: 'read', name, epoch, key, terms: isLate ? terms : undefined }
  },
}
