/**
 * Lets a sole member authenticate its write numbers (marks), so that a client that may only call actions cannot forge
 * one.
 *
 * A proof is a keyed hash under a secret in the member's storage. Only stores with actions load this file.
 */

import { persist } from '../../node/effects'
import type { Part } from '../../node/part'
import { checked, opened, withBlobs } from '../../node/wire/blobs'
import { unlessDamaged } from '../../node/wire/members-codec'
import type { Prover } from './history'
import { sipHash } from './siphash'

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
