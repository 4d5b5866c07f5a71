/**
 * Encodes what a session has seen as a short string that fits a cookie, header or URL.
 *
 * A token names changes by a hash of the writer's id and a counter. A replica with a causal change also has everything
 * its author had seen, so a few changes stand for all. `frontier.ts` chooses them.
 */

import { type CausalContext, prefixOf } from '../../clocks/causal-context'
import { counterMax } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import type { VersionVector } from '../../clocks/version-vector'
import { byteReader } from '../../codec/byte-reader'
import { fromBase64Url, toBase64Url } from '../../codec/byte-values'
import { byteWriter } from '../../codec/byte-writer'
import { checksum, putUint32, uint32At } from '../../codec/checksum'
import { DecodeError } from '../../codec/format'
import type { Brand } from '../../core/base/brand'
import { memoByIdentity } from '../../core/base/memo'
import { keyHash } from '../../quorum/systems/key-hash'

/**
 * An opaque string that records what a session has seen. `read` and `change` of a session field return one.
 *
 * It has a few dozen characters, and at most 256 for ten writers. On a member, it does not grow over time. Other stores
 * add about 14 characters for each writer since their own last change.
 */
export type SessionToken = Brand<string, 'SessionToken'>

/** For each writer, the hash of its id and the counter of the last change that the session has seen. */
type Entries = readonly (readonly [hash: number, counter: number])[]

const version = 1
const checksumSize = 4
const form = 'a complete session token, as returned by read or change'

/**
 * Validates a session token from a cookie, header or URL.
 *
 * A token grants no permissions and needs no signature. Its checksum detects accidental damage.
 *
 * @throws DecodeError if the text is not a token, or was truncated or altered.
 *
 * @example
 * ```ts
 * import { sessionToken } from 'meldkit'
 *
 * sessionToken('AQBC9DbB') // => 'AQBC9DbB'
 * sessionToken('AQBC9Db') // => throws DecodeError
 * ```
 *
 * @see docs/guarantees/session.md
 */
export function sessionToken(text: string): SessionToken {
  entriesOf(text)
  return text as SessionToken
}

// Associative, commutative and idempotent. O(n) for n named writers.
/**
 * Combines two session tokens into one that covers both. Use it after parallel requests.
 *
 * @throws DecodeError if either is not a token.
 *
 * @example
 * ```ts
 * import { joinTokens, sessionToken } from 'meldkit'
 *
 * const token = sessionToken('AQBC9DbB')
 * joinTokens(token, token) === token // => true
 * ```
 */
export function joinTokens(a: SessionToken, b: SessionToken): SessionToken {
  return textOf([...entriesOf(a), ...entriesOf(b)])
}

/** Encodes a version vector as a token. */
export function tokenOf({ ids, values }: VersionVector): SessionToken {
  return textOf(ids.map((id, i) => [hashOf(id), values[i] as number]))
}

/**
 * Counts the token's writers whose changes are not all in `seen`, the ids of a replica's causal changes. O(n) for n
 * writers in the token, and O(w) once for the w writers of `seen`.
 *
 * @throws DecodeError when it is no token.
 */
export function writersMissing(token: SessionToken, seen: CausalContext): number {
  const known = idsByHash(seen.ids)
  // After a hash collision, every matching writer must have reached the counter. Waiting is safer than a stale read.
  return entriesOf(token).filter(([hash, counter]) => !known.get(hash)?.every(id => prefixOf(seen, id) >= counter))
    .length
}

/** The writers of a context by the hashes of their ids. */
const idsByHash = /* @__PURE__ */ memoByIdentity((ids: readonly ReplicaId[]): ReadonlyMap<number, ReplicaId[]> => {
  const known = new Map<number, ReplicaId[]>()
  for (const id of ids) known.set(hashOf(id), [...(known.get(hashOf(id)) ?? []), id])
  return known
})

/** A 53-bit hash. Among 10,000 writers, the chance of a collision is 1 in 180 million. */
function hashOf(id: ReplicaId): number {
  const [high, low] = keyHash(id)
  return (high >>> 11) * 4_294_967_296 + (low >>> 0)
}

/** Encodes the highest counter of each hash. */
function textOf(all: Entries): SessionToken {
  const entries = new Map<number, number>()
  for (const [hash, counter] of all) entries.set(hash, Math.max(counter, entries.get(hash) ?? 0))
  const writer = byteWriter()
  writer.uint(version)
  let last = 0
  writer.list(
    [...entries].sort(([a], [b]) => a - b),
    ([hash, counter]) => {
      writer.after(last, hash)
      writer.uint(counter)
      last = hash
    },
  )
  const body = writer.done()
  const bytes = new Uint8Array(body.length + checksumSize)
  bytes.set(body)
  putUint32(bytes, body.length, checksum(body, 0, body.length, version))
  return toBase64Url(bytes) as SessionToken
}

function entriesOf(text: string): Entries {
  const bytes = typeof text === 'string' ? fromBase64Url(text) : undefined
  const end = (bytes?.length ?? 0) - checksumSize
  if (bytes === undefined || end < 0) throw new DecodeError('malformed', 0, form, text)
  if (checksum(bytes, 0, end, version) !== uint32At(bytes, end)) throw new DecodeError('checksum', end, form, text)
  const reader = byteReader(bytes, 0, end)
  if (reader.uint() !== version) reader.refuse(`version ${version} of a session token`, text, 'version')
  let last = -1
  const entries = reader.list((): readonly [number, number] => {
    const hash = reader.after(Math.max(0, last))
    const counter = reader.uint()
    const isRight = hash > last && hash <= Number.MAX_SAFE_INTEGER && counter > 0 && counter <= counterMax
    if (!isRight) reader.refuse(form, text)
    last = hash
    return [hash, counter]
  })
  if (reader.offset() !== end) reader.refuse(form, text)
  return entries
}
