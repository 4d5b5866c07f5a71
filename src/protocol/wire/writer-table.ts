/**
 * Sends each writer's id once per transfer. A handshake carries the table of its ids, and later messages refer to it.
 *
 * This works on encoded messages, so it covers every type, and the receiver gets the original bytes back. An id is
 * encoded as the byte 0, its length and its text (`byte-writer.ts`). Such bytes are cut out wherever they occur.
 *
 * Format: the table if there is one, the list of cuts, and the remaining bytes. A cut is 4 × its gap (the bytes since
 * the last cut), plus the flags below.
 */

import { isReplicaId, type ReplicaId, replicaIdParts } from '../../clocks/replica-id'
import type { ByteReader } from '../../codec/byte-reader'
import type { ByteWriter } from '../../codec/byte-writer'

/** Writer ids in ascending order. */
export type WriterTable = readonly ReplicaId[]

/** The index in the table follows. Otherwise it is the id after that of the previous cut. */
const hasIndex = 1
/**
 * The gap starts with the same `repeatBytes` as the previous one, and omits them. This is common for writers with
 * equally many changes.
 */
const isRepeat = 2
const repeatBytes = 3

/** Writes each id `name#incarnation` as a text and a number. A repeated name is written as an empty text. */
export function writeTable(to: ByteWriter, table: WriterTable): void {
  let last = ''
  to.list(table, id => {
    const { name, incarnation } = replicaIdParts(id)
    to.value(name === last ? '' : name)
    to.uint(incarnation)
    last = name
  })
}

export function readTable(from: ByteReader): WriterTable {
  let name: unknown
  return from.list(() => {
    name = from.value() || name
    const incarnation = from.uint()
    const id = incarnation === 0 || typeof name !== 'string' ? name : `${name}#${incarnation}`
    return isReplicaId(id) ? id : from.refuse('a replica id', id)
  })
}

/** Writes the cuts for all ids of the table in `bytes`, and returns the remaining bytes. */
export function cutIds(to: ByteWriter, bytes: Uint8Array, table: WriterTable): Uint8Array {
  const rest = new Uint8Array(bytes.length)
  const cuts: (readonly [cut: number, index: number])[] = []
  let done = 0
  let before = 0
  let length = 0
  let next = 0
  for (let at = bytes.indexOf(0); at >= 0; at = bytes.indexOf(0, Math.max(at + 1, done))) {
    const index = indexAt(bytes, at, table, next)
    if (index < 0) continue
    let same = 0
    while (same < repeatBytes && before + same < done && bytes[before + same] === bytes[done + same]) same++
    const repeats = same === repeatBytes && at - done >= same
    before = done
    if (repeats) done += same
    cuts.push([4 * (at - done) + (repeats ? isRepeat : 0) + (index === next ? 0 : hasIndex), index])
    while (done < at) rest[length++] = bytes[done++] as number
    done += 2 + (table[index] as ReplicaId).length
    next = index + 1
  }
  to.list(cuts, ([cut, index]) => {
    to.uint(cut)
    if ((cut & hasIndex) !== 0) to.uint(index)
  })
  rest.set(bytes.subarray(done), length)
  return rest.subarray(0, length + bytes.length - done)
}

/** Returns the index of the id at an offset, or -1. It tries `guess` first. */
function indexAt(bytes: Uint8Array, at: number, table: WriterTable, guess: number): number {
  const size = bytes[at + 1] ?? 0
  if (size < 4 || size > 127 || at + 2 + size > bytes.length) return -1
  let low = 0
  let high = table.length - 1
  for (let index = Math.min(guess, high); low <= high; index = (low + high) >> 1) {
    const id = table[index] as ReplicaId
    let order = 0
    for (let i = 0; order === 0 && i < size && i < id.length; i++)
      order = id.charCodeAt(i) - (bytes[at + 2 + i] as number)
    order ||= id.length - size
    if (order === 0) return index
    if (order < 0) low = index + 1
    else high = index - 1
  }
  return -1
}

/** Reads the cuts, and returns the original bytes. `from` reads `bytes`. */
export function withIds(from: ByteReader, bytes: Uint8Array, table: WriterTable, sizeMax: number): Uint8Array {
  let next = 0
  let kept = 0
  let added = 0
  const cuts: number[] = []
  const ids = from.list(() => {
    const cut = from.uint()
    if ((cut & hasIndex) !== 0) next = from.uint()
    const id = table[next++] ?? from.refuse('a writer of the last handshake', next - 1)
    cuts.push(cut)
    kept += Math.floor(cut / 4)
    added += 2 + id.length + ((cut & isRepeat) === 0 ? 0 : repeatBytes)
    return id
  })
  const rest = bytes.subarray(from.offset())
  if (kept > rest.length) from.refuse(`${kept} more bytes`, rest.length, 'truncated')
  if (rest.length + added > sizeMax) from.refuse(`at most ${sizeMax} bytes`, rest.length + added, 'limit')
  const whole = new Uint8Array(rest.length + added)
  let done = 0
  let before = 0
  let at = 0
  ids.forEach((id, i) => {
    const cut = cuts[i] as number
    const start = at
    if ((cut & isRepeat) !== 0) while (at < start + repeatBytes) whole[at++] = whole[before++] as number
    before = start
    for (const end = done + Math.floor(cut / 4); done < end; ) whole[at++] = rest[done++] as number
    whole[at + 1] = id.length
    at += 2
    for (let unit = 0; unit < id.length; unit++) whole[at++] = id.charCodeAt(unit)
  })
  whole.set(rest.subarray(done), at)
  return whole
}
