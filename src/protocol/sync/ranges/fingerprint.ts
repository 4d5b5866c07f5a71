/**
 * Fingerprints of persistent maps and their ranges. Equal maps have equal fingerprints, and different maps almost never
 * do.
 *
 * A map's shape depends only on its content, so a node's fingerprint hashes its size, entries and children in order. It
 * is cached per node, so an edit recomputes one path. 64 bits prevent accidental collisions but not crafted ones:
 * compare only with trusted peers.
 */

import type { Writer } from '../../../codec/format'
import { hashWriter } from '../../../codec/hash-writer'
import { memoByIdentity } from '../../../core/base/memo'
import { type AnyChamp, champNode, childAt, dataLength } from '../../../core/collections/champ'
import type { Scalar } from '../../../core/collections/key'
import type { AnyCrdt } from '../../../types/contract'
import { namedForm } from '../../../types/named-fields'
import { layoutOf } from '../../../types/shape'
import { leafFieldsOf, leafId, nonEmptyLeaves } from '../core/leaf-fields'
import type { Fingerprint } from '../core/transfer-state'

export function samePrint(a: Fingerprint, b: Fingerprint | undefined): boolean {
  return a.low === b?.low && a.high === b.high
}

export function writePrint(writer: Writer, { low, high }: Fingerprint): void {
  writer.uint(low)
  writer.uint(high)
}

/** The fingerprints of one type's states. */
export interface Fingerprinter {
  /** Hashes a state that is not a map. */
  whole(state: unknown): Fingerprint
  /** Hashes one entry of a map. */
  entry(key: Scalar, value: unknown): Fingerprint
  /** Hashes a trie node. A node with one entry has that entry's fingerprint. O(1) once cached. */
  node(node: AnyChamp): Fingerprint
  /** Fills the cache bottom-up, within a budget of entries. Returns the remaining budget, or 0 if unfinished. */
  warm(node: AnyChamp, entries: number): number
}

/**
 * Returns the type that hashes and encodes a leaf field. With `isNamed`, struct fields are written by name, so that all
 * schema versions agree.
 */
export function formOf(type: AnyCrdt, isNamed: boolean): AnyCrdt {
  return isNamed && layoutOf(type)[1] !== undefined ? namedForm(type) : type
}

export const fingerprinterOf: (type: AnyCrdt) => Fingerprinter = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) => {
  const known = new WeakMap<object, Fingerprint>()
  const hashed = (state: unknown): Fingerprint => {
    const writer = hashWriter(1)
    type.write(writer, state)
    return writer.lanes()
  }
  const remembered = memoByIdentity<object, Fingerprint>(hashed)
  const whole = (state: unknown): Fingerprint =>
    typeof state === 'object' && state !== null ? remembered(state) : hashed(state)
  // Hashed as a map of one entry, so that its position in the trie does not matter.
  const entry = (key: Scalar, value: unknown): Fingerprint => hashed(champNode(1, 0, [key, value], 1, null))
  const node = (of: AnyChamp): Fingerprint => {
    if (of.size === 0) return { low: 0, high: 0 }
    if (of.size === 1) return entry(of.slots[0] as Scalar, of.slots[1])
    const hit = known.get(of)
    if (hit !== undefined) return hit
    const writer = hashWriter(2)
    writer.uint(of.size)
    writer.uint(of.dataMap >>> 0)
    writer.uint(of.nodeMap >>> 0)
    const data = dataLength(of)

    for (let i = 0; i < data; i += 2) writePrint(writer, entry(of.slots[i] as Scalar, of.slots[i + 1]))
    for (let i = data; i < of.slots.length; i++) writePrint(writer, node(of.slots[i] as AnyChamp))
    const made = writer.lanes()
    known.set(of, made)
    return made
  }
  const warm = (of: AnyChamp, entries: number): number => {
    if (of.size < 2 || known.has(of)) return entries
    let left = entries
    const data = dataLength(of)
    for (let i = data; i < of.slots.length && left > 0; i++) left = warm(of.slots[i] as AnyChamp, left)
    if (left <= 0) return 0
    node(of)
    return Math.max(0, left - data / 2)
  }
  return { whole, entry, node, warm }
})

/** Returns the fingerprint of a whole state. */
export function printOf(type: AnyCrdt, state: unknown, isNamed = false): Fingerprint {
  const writer = hashWriter(3)
  const leaves = nonEmptyLeaves(type, state)
  if (isNamed) leaves.sort((a, b) => (leafId(a) < leafId(b) ? -1 : 1))
  for (const { names, type: of, get } of leaves) {
    const content = get(state)
    for (const name of names) writer.value(name)
    const prints = fingerprinterOf(formOf(of, isNamed))
    writePrint(writer, of.isKeyed ? prints.node(content as AnyChamp) : prints.whole(content))
  }
  return writer.lanes()
}

/**
 * Caches the fingerprints of about `entries` more map entries, and returns true once all are cached. This spreads the
 * first O(n) computation over many steps. Other types are hashed in one go when needed.
 */
export function warmFingerprints(type: AnyCrdt, state: unknown, entries: number, isNamed = false): boolean {
  let left = entries
  for (const { type: of, get } of leafFieldsOf(type, state)) {
    if (of.isKeyed) left = fingerprinterOf(formOf(of, isNamed)).warm(get(state) as AnyChamp, left)
    if (left === 0) return false
  }
  return true
}

/** The 32 subranges of a range, by the next five hash bits: a bitmap of the non-empty ones, and their fingerprints. */
export interface Children {
  readonly kind: 'children'
  readonly bits: number
  readonly prints: readonly Fingerprint[]
}

/** A range with at most this many entries is compared entry by entry, and a larger one by subranges. */
export const listMax = 32

export function childrenOf(prints: Fingerprinter, node: AnyChamp, level: number): Children {
  const bits = (node.dataMap | node.nodeMap) >>> 0
  const held: Fingerprint[] = []
  for (let rest = bits; rest !== 0; rest &= rest - 1) held.push(prints.node(childAt(node, rest & -rest, level)))
  return { kind: 'children', bits, prints: held }
}

/** Visits each subrange in which the two replicas differ, with the local node and the peer's fingerprint. */
export function eachDifferentChild(
  prints: Fingerprinter,
  node: AnyChamp,
  prefix: readonly number[],
  theirs: Children,
  visit: (prefix: readonly number[], child: AnyChamp, theirs: Fingerprint | undefined) => void,
): void {
  let at = 0
  for (let digit = 0; digit < 32; digit++) {
    const bit = 1 << digit
    const print = theirs.bits & bit ? theirs.prints[at++] : undefined
    const child = childAt(node, bit, prefix.length)
    const isSame = child.size === 0 ? print === undefined : samePrint(prints.node(child), print)
    if (!isSame) visit([...prefix, digit], child, print)
  }
}
