/**
 * The bytes of questions about retired writers, and of their answers. Only `node/rebase/` sends and handles them.
 */

import type { RetiredMessage } from '../node-message'
import type { MessageCodec } from '../part'
import type { BlobReader, BlobWriter } from './blobs'
import { readText, writeText } from './blobs'
import { readContext, writeContext } from './sync-codec'

const retiredKinds = ['ask', 'whole ask', 'answer', 'whole answer'] as const

function writeRetired(to: BlobWriter, message: RetiredMessage): void {
  const { kind, of, number } = message
  const isWhole = kind === 'ask' ? message.isWhole : message.past !== undefined
  to.head.uint(2 * retiredKinds.indexOf(isWhole ? `whole ${kind}` : kind) + (of === 'causal' ? 1 : 0))
  to.head.uint(number)
  to.head.uint(message.via.length)
  for (const name of message.via) writeText(to, name)
  if (kind === 'answer') writeText(to, message.edition)
  writeContext(to.head, kind === 'ask' ? message.seen : message.others)
  if (kind === 'answer') writeContext(to.head, message.needed)
  if (kind === 'answer' && message.past !== undefined) to.blob(message.past)
}

function readRetired(from: BlobReader): RetiredMessage {
  const { head } = from
  const first = head.uint()
  const kind = retiredKinds[first >> 1] ?? head.refuse('a question about writers, or its answer', first)
  const to = 'retired'
  const of = first % 2 === 0 ? 'eventual' : 'causal'
  const number = head.uint()
  const via = head.list(() => readText(from))
  if (kind === 'ask' || kind === 'whole ask')
    return { to, of, kind: 'ask', number, via, seen: readContext(head), isWhole: kind === 'whole ask' }
  const edition = readText(from)
  const [others, needed] = [readContext(head), readContext(head)]
  const past = kind === 'answer' ? undefined : from.blob()
  return { to, of, kind: 'answer', number, via, edition, others, needed, past }
}

export const retiredCodec: MessageCodec<RetiredMessage> = { write: writeRetired, read: readRetired }
