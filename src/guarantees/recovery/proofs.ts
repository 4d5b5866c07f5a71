/**
 * Lets a sole member authenticate its write numbers (marks), so that a client that may only call actions cannot forge
 * one.
 *
 * A proof is a keyed hash under a secret in the member's storage. Only stores with actions load this file.
 */

import { persist } from '../../protocol/kernel/effects'
import type { Part } from '../../protocol/kernel/part'
import { unlessDamaged } from '../../protocol/storage/load-members'
import { checked, opened, withBlobs } from '../../protocol/wire/blobs'
import type { Prover } from './report'

const wrap = (word: bigint): bigint => BigInt.asUintN(64, word)
const rotate = (word: bigint, bits: bigint): bigint => wrap(word << bits) | (word >> (64n - bits))

/** Reads up to eight bytes, the lowest first. */
const wordAt = (bytes: Uint8Array, at: number): bigint =>
  bytes.subarray(at, at + 8).reduceRight((word, byte) => (word << 8n) | BigInt(byte), 0n)

/** Returns the 64-bit hash of a message under a key of 16 bytes. */
export function sipHash(key: Uint8Array, message: Uint8Array): bigint {
  const k0 = wordAt(key, 0)
  const k1 = wordAt(key, 8)
  let v0 = k0 ^ 0x736f6d6570736575n
  let v1 = k1 ^ 0x646f72616e646f6dn
  let v2 = k0 ^ 0x6c7967656e657261n
  let v3 = k1 ^ 0x7465646279746573n
  function mix(rounds: number): void {
    for (let i = 0; i < rounds; i++) {
      v0 = wrap(v0 + v1)
      v2 = wrap(v2 + v3)
      v1 = rotate(v1, 13n) ^ v0
      v3 = rotate(v3, 16n) ^ v2
      v2 = wrap(v2 + v1)
      v0 = wrap(rotate(v0, 32n) + v3)
      v1 = rotate(v1, 17n) ^ v2
      v3 = rotate(v3, 21n) ^ v0
      v2 = rotate(v2, 32n)
    }
  }
  for (let at = 0; at <= message.length; at += 8) {
    // The last word ends with the length.
    const word = wordAt(message, at) | (at + 8 > message.length ? BigInt(message.length % 256) << 56n : 0n)
    v3 ^= word
    mix(2)
    v0 ^= word
  }
  v2 ^= 0xffn
  mix(4)
  return v0 ^ v1 ^ v2 ^ v3
}

export const secretRecord = 'recovery/secret'
const secretMark = 0x53a6

interface WithSecret {
  secret: Uint8Array
}

const encodeSecret = (secret: Uint8Array): Uint8Array => checked(secretMark, to => to.blob(secret))

/**
 * Adds the secret and `prove` to a part.
 *
 * @param fresh 16 random bytes. They become the secret unless the storage has one.
 * @param scope names the member, its store and its room. A copy of a room has the same secret, but its proofs must not
 * stop the original.
 */
export function withProofs(part: Part, fresh: Uint8Array, scope: string): Part<WithSecret> & Prover<WithSecret> {
  return {
    ...part,
    initial: { ...(part.initial as object), secret: fresh },
    start(context, event) {
      part.start?.(context, event)
      const bytes = event.records.get(secretRecord)
      const stored = bytes && unlessDamaged(context, secretRecord, () => opened(bytes, secretMark, from => from.blob()))
      if (stored === undefined) persist(context, secretRecord, encodeSecret(fresh))
      else context.secret = stored
    },
    backup: state => [...(part.backup?.(state) ?? []), { key: secretRecord, value: encodeSecret(state.secret) }],
    prove({ secret }, { life, count }) {
      const message = withBlobs(({ head }) => head.value([scope, life, count]))
      // 52 bits fit a number, and 0 stands for no proof.
      return Number(sipHash(secret, message) >> 12n) + 1
    },
  }
}
