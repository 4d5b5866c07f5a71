/**
 * Reconstructs the messages, client operations and faults of a timeline from the trace.
 *
 * A *lane* is the column of one client or node.
 */

import { getOrAdd } from '../../core/base/objects'
import { countWhere } from '../check/collections'
import { byKey } from '../check/history'
import { numbering, operationLabel } from '../check/history-html'
import type { FaultKind } from './fault'
import type { TraceEntry } from './run'
import { hasEntry, type Layout, type Row } from './timeline-layout'
import { entryWords, plainWords } from './trace-text'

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

// Finds the rows that each fault spans.
//
// A node fault is a strip on the node's lane. A network fault is a wall between adjacent lanes that it separates.

/** A fault, from the y of its first row to the y of its last. */
export interface Stretch {
  readonly look: Look
  readonly lane: number
  /** For a wall: its slot to the left of the lane, so that simultaneous walls do not overlap. */
  readonly wall?: number
  readonly top: number
  readonly bottom: number
  readonly text: string
}

/** The name of a fill pattern. */
export type Look = 'down' | 'pause' | 'slow' | 'clock' | 'cut' | 'one-way' | 'clog'

const nodeLooks: Partial<Record<FaultKind, Look>> = { pause: 'pause', slow: 'slow', freeze: 'clock' }
const networkLooks: Partial<Record<FaultKind, Look>> = {
  partition: 'cut',
  isolation: 'cut',
  ring: 'cut',
  bridge: 'cut',
  'one-way': 'one-way',
  clog: 'clog',
  'swizzle-clog': 'clog',
}

export function stretchesOf(layout: Layout): readonly Stretch[] {
  const { rows, entries, ofNode } = layout
  const found = downTimes(layout)
  const faultsEnd = rows.find(row => hasEntry(row, 'calm'))?.y ?? Infinity
  for (const [entry, { y: top }] of entries) {
    if (entry.kind !== 'fault') continue
    const { fault, untilUs, nodes } = entry
    const look = nodeLooks[fault] ?? networkLooks[fault]
    if (untilUs === undefined || look === undefined) continue
    const last = rows[countWhere(rows, row => row.atUs <= untilUs) - 1]
    const stretch = { look, top, bottom: Math.max(top, Math.min(faultsEnd, last?.y ?? 0)), text: entryWords(entry) }
    if (fault in nodeLooks) for (const name of nodes) found.push({ ...stretch, lane: ofNode(name) })
    else
      for (const lane of borders(layout, entry)) {
        let wall = 0
        while (found.some(other => other.lane === lane && other.wall === wall && other.bottom >= top)) wall++
        found.push({ ...stretch, lane, wall })
      }
  }
  return found.filter(({ lane }) => lane >= 0).sort((a, b) => a.top - b.top)
}

/** From each stop of a node to its next start, or to the end. */
function downTimes({ rows, entries, ofNode }: Layout): Stretch[] {
  const found: Stretch[] = []
  const down = new Map<string, Stretch>()
  for (const [entry, { y }] of entries) {
    const { kind, node = '' } = entry
    const open = down.get(node)
    if (kind === 'stop' && !open) {
      const text = `${node} is down: ${entryWords(entry)}`
      down.set(node, { look: 'down', lane: ofNode(node), top: y, bottom: rows.at(-1)!.y, text })
    } else if (kind === 'start' && open) {
      found.push({ ...open, bottom: y })
      down.delete(node)
    }
  }
  return [...found, ...down.values()]
}

/** Returns the lanes with a wall to their left: at the borders of the affected group, or everywhere if it has none. */
function borders({ lanes, ofNode }: Layout, fault: Extract<TraceEntry, { kind: 'fault' }>): readonly number[] {
  // A bridge node reaches both groups.
  const bridge = ofNode(/"over":"([^"]*)"/.exec(fault.text)?.[1] ?? '')
  const nodes = lanes.flatMap(({ kind }, lane) => (kind === 'node' && lane !== bridge ? [lane] : []))
  const inside = new Set(fault.nodes.map(ofNode))
  const all = nodes.every(lane => inside.has(lane)) || inside.size === 0
  return nodes.filter((lane, at) => at > 0 && (all || inside.has(lane) !== inside.has(nodes[at - 1]!)))
}
