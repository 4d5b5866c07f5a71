/**
 * Messages and records of quorum data as bytes. A message is one number of their kind, the name of the ask, and the copy behind it as it is.
 *
 * What a copy says is read by who knows the type of its datum (`copy.ts`).
 */

import { DecodeError } from '../../core/codec/decode-error'
import type { AskName, DeniedMessage } from '../../node/node-message'
import type { MessageCodec } from '../../node/part'
import { readName, writeName } from '../../node/wire/ask-name'
import type { BlobReader, BlobWriter } from '../../node/wire/blobs'
import { checked, opened, readText, writeText } from '../../node/wire/blobs'
import { isQuorumSize, type QuorumSize } from './declaration'

const kinds = ['read', 'write', 'found', 'nothing', 'stored', 'refusal'] as const

/** What a member must know to keep a field that its schema lacks. */
export interface FieldTerms {
  readonly outline: string
  readonly read: QuorumSize
  readonly write: QuorumSize
}

function writeTerms({ head }: BlobWriter, { outline, read, write }: FieldTerms): void {
  for (const part of [outline, read, write]) head.value(part)
}

function readTerms({ head }: BlobReader): FieldTerms {
  const [outline, read, write] = [head.value(), head.value(), head.value()]
  if (typeof outline === 'string' && isQuorumSize(read) && isQuorumSize(write)) return { outline, read, write }
  return head.refuse('an outline and two quorum sizes', [outline, read, write])
}

export const recordPrefix = 'quorum/'
/** Tell the records of copies, without and with terms, from all others. */
const copyMark = 0x53a3
const hostedMark = 0x53a4

/** Returns the record of a copy. Only that of a hosted field has terms. */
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

function writeQuorum(to: BlobWriter, message: QuorumMessage): void {
  const { kind, name } = message
  // A denial has a protocol number of its own (`wire.ts`).
  if (kind === 'denied') {
    writeName(to, name)
    writeText(to, message.reason)
    return
  }
  const terms = 'terms' in message ? message.terms : undefined
  // Asks with terms have the two numbers after all kinds.
  to.head.uint(kinds.indexOf(kind) + (terms ? kinds.length : 0))
  if (terms) writeTerms(to, terms)
  writeName(to, name)
  if (kind === 'read' || kind === 'write') {
    to.head.uint(message.epoch)
    writeText(to, message.key)
  }
  if (kind === 'write' || kind === 'found') to.blob(message.copy)
}

function readQuorum(from: BlobReader, _: unknown, numbered: string | undefined): QuorumMessage {
  if (numbered === 'denied') return { to: 'quorum', kind: numbered, name: readName(from), reason: readText(from) }
  const { head } = from
  const number = head.uint()
  const terms = number === kinds.length || number === kinds.length + 1 ? readTerms(from) : undefined
  const kind = kinds[terms ? number - kinds.length : number] ?? head.refuse('a kind of message of quorum data', number)
  const name = readName(from)
  if (kind === 'found') return { to: 'quorum', kind, name, copy: from.blob() }
  if (kind !== 'read' && kind !== 'write') return { to: 'quorum', kind, name }
  const ask: Ask = { to: 'quorum', name, epoch: head.uint(), key: readText(from), ...(terms && { terms }) }
  return kind === 'read' ? { ...ask, kind } : { ...ask, kind, copy: from.blob() }
}

interface Ask {
  readonly to: 'quorum'
  readonly name: AskName
  readonly epoch: number
  readonly key: string
  readonly terms?: FieldTerms | undefined
}

/** Asks for a copy, or brings one. It counts in its epoch alone. */
export type CopyAsk = Ask & ({ readonly kind: 'read' } | { readonly kind: 'write'; readonly copy: Uint8Array })

/** A message of quorum data. */
export type QuorumMessage =
  | CopyAsk
  | { readonly to: 'quorum'; readonly kind: 'found'; readonly name: AskName; readonly copy: Uint8Array }
  /** `nothing`: nothing was found. `refusal`: the ask was not looked at and never will be. */
  | { readonly to: 'quorum'; readonly kind: 'nothing' | 'stored' | 'refusal'; readonly name: AskName }
  | DeniedMessage<'quorum'>

/** The codec of the part. */
export const quorumCodec: MessageCodec<QuorumMessage> = {
  write: writeQuorum,
  read: readQuorum,
  forEarlier(message) {
    if ('copy' in message && message.copy[0] === 0) return undefined
    return 'terms' in message ? { ...message, terms: undefined } : message
  },
}
