// Reads the changes that a message carries.

import type { CausalContext } from '../../../src/clocks/causal-context'
import { shownOf } from '../../../src/protocol/kernel/outbox-context'
import { decodeEntries, dotsOfAll, type Entry } from '../../../src/protocol/state/entry'
import { deltaOfBrief } from '../../../src/protocol/sync/core/brief'
import { readBlobs } from '../../../src/protocol/wire/blobs'
import type { Submit } from '../../../src/protocol/wire/outbox-messages'
import { decode } from '../../../src/replica/encode'
import type { NodeMessage, NodeState } from '../../protocol/support/full-node'
import { Doc, of } from './world'

/** Returns the dots of the changes in a message, or undefined if its kind carries none. */
export function carriedBy(message: NodeMessage, sender: NodeState): CausalContext | undefined {
  if ('sync' in message && message.to === of && message.sync.kind === 'changes') {
    const { brief, bytes } = message.sync
    return (bytes.length > 0 ? decode(Doc, bytes) : deltaOfBrief(Doc, shownOf(sender, of) as never, brief!, {}))?.seen
  }
  if (message.to !== 'outbox') return undefined
  const { body } = message
  if (body.kind === 'repair' || (body.kind === 'submit' && body.isJoined)) return decode(Doc, body.bytes).seen
  return body.kind === 'submit' ? dotsOfAll(entriesIn(body)) : undefined
}

/** Returns the entries of a submit. A join has none. */
export function entriesIn({ isJoined, bytes }: Submit): readonly Entry[] {
  if (isJoined) return []
  const pages = readBlobs(bytes, { sizeMax: Infinity }, from => from.head.list(from.blob))
  return pages.flatMap(page => decodeEntries(Doc, page, {}))
}
