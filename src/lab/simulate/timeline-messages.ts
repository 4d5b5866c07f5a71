/** Reconstructs messages from the trace. */

import { getOrAdd } from '../check/collections'
import type { Layout, Row } from './timeline-layout'

/** `sent` is the row of the send. It is absent if that row was cropped. */
export interface MessagePath {
  readonly number: number
  readonly text: string
  readonly from: string
  readonly to: string
  sent?: Row
  readonly copies: Copy[]
}

/** The delivery or loss of one copy of a message. */
export interface Copy {
  readonly row: Row
  /** `late`: far slower than the normal latency. `copy`: a duplicate. */
  readonly fate: 'plain' | 'copy' | 'late' | 'lost' | 'damaged'
  /** The reason why it was dropped. */
  readonly why?: string
}

/** The messages in the order of their first appearance. */
export function messagesOf({ entries, run }: Layout): readonly MessagePath[] {
  const messages = new Map<number, MessagePath>()
  const longUs = 2 * run.schedule.rates.networkUs[1]
  for (const [entry, row] of entries) {
    if (!('message' in entry)) continue
    const { message: number, node = '' } = entry
    const [from, to] = entry.kind === 'send' ? [node, entry.to] : [entry.from, node]
    const text = 'text' in entry ? entry.text : ''
    const message = getOrAdd(messages, number, () => ({ number, text, from, to, copies: [] }))
    const { sent, copies } = message
    if (entry.kind === 'send') message.sent = row
    else if (entry.kind === 'drop')
      copies.push({ row, fate: /corrupt|damage|flip/.test(entry.why) ? 'damaged' : 'lost', why: entry.why })
    else if (sent && row.atUs - sent.atUs > longUs) copies.push({ row, fate: 'late' })
    else copies.push({ row, fate: copies.some(hasArrived) ? 'copy' : 'plain' })
  }
  return [...messages.values()]
}

export const hasArrived = ({ why }: Copy): boolean => why === undefined
