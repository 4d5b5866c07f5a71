/**
 * Messages of quorum data as bytes: one number of their kind, the name of the ask, and the copy behind it as it is.
 *
 * What a copy says is read by who knows the type of its datum (`copy.ts`).
 */

import type { AskName, DeniedMessage } from '../../node/node-message'
import type { MessageCodec } from '../../node/part'
import { readName, writeName } from '../../node/wire/ask-name'
import type { BlobReader, BlobWriter } from '../../node/wire/blobs'
import { readText, writeText } from '../../node/wire/blobs'

const kinds = ['read', 'write', 'found', 'nothing', 'stored', 'refusal'] as const

function writeQuorum(to: BlobWriter, message: Exclude<QuorumMessage, { kind: 'denied' }>): void {
  const { kind, name } = message
  to.head.uint(kinds.indexOf(kind))
  writeName(to, name)
  if (kind === 'read' || kind === 'write') {
    to.head.uint(message.epoch)
    writeText(to, message.key)
  }
  if (kind === 'write' || kind === 'found') to.blob(message.copy)
}

function readQuorum(from: BlobReader): QuorumMessage {
  const { head } = from
  const number = head.uint()
  const kind = kinds[number] ?? head.refuse('a kind of message of quorum data', number)
  const name = readName(from)
  if (kind === 'found') return { to: 'quorum', kind, name, copy: from.blob() }
  if (kind !== 'read' && kind !== 'write') return { to: 'quorum', kind, name }
  const [epoch, key] = [head.uint(), readText(from)]
  return kind === 'read' ? { to: 'quorum', kind, name, epoch, key } : { to: 'quorum', kind, name, epoch, key, copy: from.blob() } // biome-ignore format: one line
}

/** A message of quorum data. An ask counts in its epoch alone. */
export type QuorumMessage =
  | {
      readonly to: 'quorum'
      readonly kind: 'read'
      readonly name: AskName
      readonly epoch: number
      readonly key: string
    }
  | { readonly to: 'quorum'; readonly kind: 'write'; readonly name: AskName; readonly epoch: number; readonly key: string; readonly copy: Uint8Array } // biome-ignore format: one line
  | { readonly to: 'quorum'; readonly kind: 'found'; readonly name: AskName; readonly copy: Uint8Array }
  /** `nothing`: nothing was found. `refusal`: the ask was not looked at and never will be. */
  | { readonly to: 'quorum'; readonly kind: 'nothing' | 'stored' | 'refusal'; readonly name: AskName }
  | DeniedMessage<'quorum'>

/** The codec of the part. */
export const quorumCodec: MessageCodec<QuorumMessage> = {
  write: writeQuorum,
  read: readQuorum,
  forEarlier: message => ('copy' in message && message.copy[0] === 0 ? undefined : message),
}
