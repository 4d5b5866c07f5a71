/** Encodes the member list for messages and the disk, and loads it at the start. */

import { type Members, membersOf } from '../base/members'
import { type BlobReader, type BlobWriter, checked, opened, readFlag } from './blobs'
import { flag, texts } from './formats'

const namesMax = 1024
const membersMark = 0x53a2

export function writeMembers(to: BlobWriter, { epoch, members, next, removed }: Members): void {
  to.head.uint(epoch)
  flag.write(to, next !== undefined)
  for (const names of [members, next ?? [], removed]) texts.write(to, names)
}

export function readMembers(from: BlobReader): Members {
  const { head } = from
  const epoch = head.uint()
  const isJoint = readFlag(from)
  const names = () => {
    const list = texts.read(from)
    if (list.length > namesMax || new Set(list).size < list.length) head.refuse('names, each once', list.length)
    return list
  }
  const members = names()
  const next = names()
  if (!isJoint && next.length > 0) head.refuse('no next members', next.length)
  return membersOf(epoch, members, isJoint ? next : undefined, names())
}

export function encodeMembers(members: Members): Uint8Array {
  return checked(membersMark, to => writeMembers(to, members))
}

/** Throws `DecodeError`. */
export function decodeMembers(bytes: Uint8Array): Members {
  return opened(bytes, membersMark, readMembers)
}
