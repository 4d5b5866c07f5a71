/** The header of a range comparison: the dots and marks of the answering peer, without the past writers of both. */

import type { Limits } from '../../../codec/format'
import { sameItems } from '../../../core/collections/arrays'
import { decode } from '../../../replica/encode'
import { type Delta, deltaOf } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { type PastWriters, withoutPastEntries, withPastEntries } from '../core/past-writers'
import type { WithPast } from '../core/sync-message'
import { encodeHead } from '../fragments/fragment'

/** The header is whole if the version no longer has those past writers, such as during a reset. */
export function headerOf(
  type: AnyCrdt,
  version: Delta<AnyCrdt>,
  past: PastWriters | undefined,
): WithPast & { readonly head: Uint8Array } {
  const seen = past && withoutPastEntries(version.seen, past.seen, past.recent)
  const chains = past && withoutPastEntries(version.chains, past.chains, past.recent)
  if (!past || !seen || !chains || !sameItems(seen.ids, chains.ids)) return { head: encodeHead(type, version) }
  return { head: encodeHead(type, deltaOf({ ...version, seen, chains })), past }
}

/** Throws like `decode`. */
export function decodeHeader<T extends AnyCrdt>(
  type: T,
  head: Uint8Array,
  limits: Limits,
  past: PastWriters | undefined,
): Delta<T> {
  const listed = decode(type, head, limits)
  if (past === undefined) return listed
  const seen = withPastEntries(listed.seen, past.seen, past.recent)
  return deltaOf({ ...listed, seen, chains: withPastEntries(listed.chains, past.chains, past.recent) })
}
