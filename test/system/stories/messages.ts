// Reads the changes that a message carries.

import type { CausalContext } from '../../../src/clocks/causal-context'
import { shownOf } from '../../../src/protocol/kernel/outbox-context'
import { decodeEntries, dotsOfAll } from '../../../src/protocol/state/entry'
import { deltaOfBrief } from '../../../src/protocol/sync/core/brief'
import { readBlobs } from '../../../src/protocol/wire/blobs'
import { decode } from '../../../src/replica/encode'
import type { NodeMessage, NodeState } from '../../protocol/support/full-node'
import { Doc, of } from './world'

export function carriedBy(message: NodeMessage, sender: NodeState): CausalContext | undefined {
  if ('sync' in message && message.to === of && message.sync.kind === 'changes') {
    const { brief, bytes } = message.sync
    return (bytes.length > 0 ? decode(Doc, bytes) : deltaOfBrief(Doc, shownOf(sender, of) as never, brief!, {}))?.seen
  }
  if (message.to !== 'outbox') return undefined
  const { body } = message
  if (body.kind === 'repair' || (body.kind === 'submit' && body.isJoined)) return decode(Doc, body.bytes).seen
  if (body.kind !== 'submit') return undefined
  const pages = readBlobs(body.bytes, { sizeMax: Infinity }, from => from.head.list(from.blob))
  return dotsOfAll(pages.flatMap(page => decodeEntries(Doc, page, {})))
}
