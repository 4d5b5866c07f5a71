/**
 * Encodes the messages of nodes: the protocol numbers, and the codec that each of them selects.
 *
 * A message starts with one byte of version and kind. Invalid bytes, or bytes over the limits, throw a `DecodeError`.
 * Frames, checksums and authorization belong to `runtime/`.
 */

import type { Limits } from '../../codec/format'
import { invariant } from '../../core/base/error'
import { classes } from '../base/data-class'
import { type BlobReader, type BlobWriter, readBlobs, readText, tryDecode, withBlobs, writeText } from './blobs'
import { oneOf } from './formats'
import { readMembers, writeMembers } from './members-codec'
import type { ClassMessage, MembersMessage, MessageCodec, NodeMessage, Shortened } from './node-message'
import { omissions, readChunk, readSync, rejected, writeChunk, writeSync } from './sync-codec'

/** Returns the codec of a part; undefined for an unknown name. Throws while its code is not loaded. */
export type Codecs = (part: string) => MessageCodec | undefined

/** Raised when old nodes could not read what new ones write. */
const wireVersion = 1
const kindsMax = 32

/** Numbers 0 to 6 for eventual data, and 7 to 13 for causal data. */
const syncKinds = ['hello', 'changes', 'ack', 'fragment', 'had', 'ask', 'answer'] as const

/**
 * Numbers 14 to 30: a name, and the kind of message if the part has several numbers. Only 0ea9a66 sends `partial` and
 * `retired`. `part` is the public name for a chunk of a fragment.
 */
const numbered: readonly (readonly [name: string, kind?: string])[] = [
  ['strong', 'ask'],
  ['strong', 'answer'],
  ['strong', 'refusal'],
  ['members'],
  ['epoch'],
  ['weak'],
  ['age', 'ask'],
  ['age', 'answer'],
  ['quorum'],
  ['rejected'],
  ['strong', 'proxy ask'],
  ['strong', 'proxy offer'],
  ['denied', 'denied'],
  ['partial'],
  ['strong', 'queued'],
  ['part'],
  ['retired'],
]

/** Returns true for a weak message whose head has under 128 bytes: that length, then the version and the number 19. */
export const isShortWeakMessage = ([length = 0, kind]: Uint8Array): boolean =>
  length > 0 && length < 128 && kind === wireVersion * kindsMax + 19

const numberedNames: readonly string[] = /* @__PURE__ */ numbered.map(known => known[0])

/**
 * The last number is followed by the name of a part, so a new part needs no number. Nodes that lack the part skip the
 * message.
 */
const byName = kindsMax - 1

/** A message that every release skips. */
export const skipped: Uint8Array = /* @__PURE__ */ withBlobs(to => writeNumber(to, byName))

/** This name and the omissions precede a message that leaves out past writers. No part may have it. */
const omitting = 'past'

/** Equal messages encode to equal bytes. */
export function encodeMessage(message: NodeMessage, codecs: Codecs): Uint8Array {
  const { omits } = message as Shortened
  return withBlobs(to => {
    if (omits !== undefined) omissions.write(writeKind(to, omitting), omits)
    if ('sync' in message) writeClassMessage(to, message)
    else if (message.to === 'members') writeMembership(to, message as MembersMessage)
    else writePartMessage(to, message, codecs(message.to))
  })
}

function writeMembership(to: BlobWriter, message: MembersMessage): void {
  if ('epoch' in message) writeKind(to, 'epoch').head.uint(message.epoch)
  else writeMembers(writeKind(to, 'members'), message.members)
}

/** These two parts use the same protocol number for `denied`. A flag after it identifies the part. */
const denying: readonly string[] = ['strong', 'quorum']

function writePartMessage(to: BlobWriter, message: NodeMessage, codec: MessageCodec | undefined): void {
  const kind = 'kind' in message ? message.kind : undefined
  invariant(codec !== undefined, 'argument', () => `Node: the part ${message.to} sends messages, so it needs a codec.`)
  if (kind === 'denied' && denying.includes(message.to))
    writeKind(to, kind, kind).head.uint(denying.indexOf(message.to))
  else writeKind(to, message.to, kind)
  codec.write(to, message)
}

/**
 * Decodes a message.
 *
 * @throws DecodeError `upgrade` for a kind of message that only a newer program knows; it may be skipped.
 * @throws DecodeError for anything else that `encodeMessage` does not write, or that is beyond the limits.
 */
export function decodeMessage(bytes: Uint8Array, limits: Limits, codecs: Codecs): NodeMessage {
  return readBlobs(bytes, limits, from => readMessage(from, limits, codecs, true))
}

function readMessage(from: BlobReader, limits: Limits, codecs: Codecs, mayOmit: boolean): NodeMessage {
  const { head } = from
  const first = head.uint()
  const version = Math.floor(first / kindsMax)
  if (version !== wireVersion) head.refuse(`version ${wireVersion} of the messages`, version, 'version')
  const number = first % kindsMax
  const syncKind = syncKinds[number % syncKinds.length]
  if (number < 2 * syncKinds.length && syncKind !== undefined)
    return { to: number < syncKinds.length ? 'eventual' : 'causal', sync: readSync(from, syncKind) }
  const [name, kind] = numbered[number - 2 * syncKinds.length] ?? [readPartName(from)]
  if (name === omitting && mayOmit) {
    const omits = omissions.read(from)
    if (omits.length > classes.length) head.refuse('one hash for each class', omits.length)
    return Object.assign(readMessage(from, limits, codecs, false), { omits })
  }
  if (name === 'rejected') return rejected.read(from)
  if (name === 'part') return readChunk(from)
  if (name === 'members') return { to: name, members: readMembers(from) } as MembersMessage
  if (name === 'epoch') return { to: 'members', epoch: head.uint() } as MembersMessage
  const codec = codecs(name === 'denied' ? oneOf(denying).read(from) : name)
  return codec?.read(from, limits, kind) ?? head.refuse('a kind of message', number, 'upgrade')
}

/**
 * Reads the name of a part. Returns an empty name if it is malformed, or if that part has a protocol number. Only
 * `strong` uses both numbers and its name.
 */
function readPartName(from: BlobReader): string {
  const name = tryDecode(() => readText(from)) ?? ''
  return name !== 'strong' && numberedNames.includes(name) ? '' : name
}

function writeNumber({ head }: BlobWriter, number: number): void {
  head.uint(wireVersion * kindsMax + number)
}

function writeKind(to: BlobWriter, name: string, kind?: unknown): BlobWriter {
  let at = numberedNames.indexOf(name)
  while (at >= 0 && (numbered[at]?.[1] ?? kind) !== kind) at = numberedNames.indexOf(name, at + 1)
  writeNumber(to, at < 0 ? byName : 2 * syncKinds.length + at)
  if (at < 0) writeText(to, name)
  return to
}

function writeClassMessage(to: BlobWriter, { to: of, sync }: ClassMessage): void {
  const isCausal = of === 'causal'
  if (sync.kind === 'rejected') rejected.write(writeKind(to, 'rejected'), { to: of, sync })
  else if (sync.kind === 'part' || sync.kind === 'had part') writeChunk(writeKind(to, 'part'), isCausal, sync)
  else {
    writeNumber(to, syncKinds.indexOf(sync.kind) + (isCausal ? syncKinds.length : 0))
    writeSync(to, sync)
  }
}
