/** Reconstructs client operations from the trace. */

import { getOrAdd } from '../check/collections'
import { byKey } from '../check/history'
import { numbering, operationLabel } from '../check/history-layout'
import { plainWords } from './entry-text'
import type { Layout, Row } from './timeline-layout'

export interface ClientOperation {
  readonly id: string
  client: string
  readonly attempts: Transfer[]
  readonly answers: Transfer[]
  /** The request as text. */
  text: string
  /** The first reply that reached the client. */
  reply?: { readonly text: string; readonly row: Row }
  /** Its number in the violation, from 1, or 0 if it is not part of it. */
  illegal: number
}

/** A request to `node` or a reply from it. */
export interface Transfer {
  readonly node: string
  readonly sent: Row
  arrived?: Row
}

/** Returns the operations in the order of their first appearance. */
export function operationsOf({ entries, run: { history, problem } }: Layout): readonly ClientOperation[] {
  const inHistory = numbering(history)
  const inViolation = numbering(problem?.verdict?.kind === 'violation' ? problem.verdict.operations : [])
  const severalKeys = byKey(history).length > 1
  const operations = new Map<string, ClientOperation>()
  for (const [entry, row] of entries) {
    if (!('operation' in entry)) continue
    const { operation: id, node = '' } = entry
    const operation = getOrAdd(operations, id, () => ({
      id,
      client: '',
      attempts: [],
      answers: [],
      text: '',
      illegal: 0,
    }))
    const { attempts, answers } = operation
    if ('client' in entry) operation.client = entry.client
    if (entry.kind === 'request') {
      if (attempts.length === 0) {
        const call = { process: entry.client, call: entry.atUs }
        const recorded = history[inHistory(call) - 1]
        operation.text = recorded
          ? operationLabel({ ...recorded, output: undefined }, severalKeys)[0]
          : plainWords(entry.text)
        operation.illegal = inViolation(call)
      }
      attempts.push({ node: entry.to, sent: row })
    } else if (entry.kind === 'reply') {
      operation.reply ??= { text: entry.text, row }
      markArrived(answers, node, row)
    } else if (entry.kind === 'asked') markArrived(attempts, node, row)
    else answers.push({ node, sent: row })
  }
  return [...operations.values()]
}

/** Marks the oldest transfer that is still in transit to or from `node`. */
function markArrived(transfers: readonly Transfer[], node: string, row: Row): void {
  const transfer = transfers.find(each => each.node === node && !each.arrived)
  if (transfer) transfer.arrived = row
}
