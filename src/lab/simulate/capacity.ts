/** The limits of links, nodes and disks: their options, validation and text. */

import { show } from '../../core/base/error'
import { firstOf, isRecord } from '../check/collections'
import { aboveZero, atLeastZero, optionsProblem, type Rule, wholeAboveZero } from './option-rules'

/** The limits of one node, of its disk, and of its links to other nodes. An absent limit is infinite. */
export interface NodeCapacity {
  /** The bandwidth of each link from this node. The scenario's `sizeOf` measures the messages. */
  readonly bytesPerSecond?: number
  /**
   * The bytes that each link from this node holds. A message that does not fit is dropped, unless the link is idle.
   * Needs `bytesPerSecond`.
   */
  readonly bufferBytes?: number
  /** The time to handle a message from another node, in milliseconds. Other messages and requests wait meanwhile. */
  readonly messageMs?: number
  /** The time to handle a client's request, in milliseconds. */
  readonly requestMs?: number
  /** The number of messages and requests that the node holds, including the current one. It drops the surplus. */
  readonly inboxMax?: number
  /** The time for which a write occupies the disk, in milliseconds. Later writes wait meanwhile. */
  readonly writeMs?: number
}

/**
 * The limits of all nodes, as plain JSON.
 *
 * @remarks
 * Latency adds to the time of a transfer. Timers, a node's messages to itself and the links of clients have no limits.
 * The report counts dropped messages in the notes `buffer full` and `inbox full`. `inboxMax` also applies during a
 * pause.
 *
 * Limits still apply after the faults stop. A saved schedule includes them, and shrinking removes them if the failure
 * does not need them.
 *
 * @see docs/simulate.md#simulate-overload
 */
export interface Capacity extends NodeCapacity {
  /** Overrides limits for single nodes, such as `{ n3: { messageMs: 20 } }`. */
  readonly nodes?: Readonly<Record<string, NodeCapacity>>
}

export function capacityOf({ nodes, ...shared }: Capacity, id: string): NodeCapacity {
  return { ...shared, ...nodes?.[id] }
}

const rules: Readonly<Record<keyof NodeCapacity, Rule>> = {
  bytesPerSecond: aboveZero,
  bufferBytes: wholeAboveZero,
  messageMs: atLeastZero,
  requestMs: atLeastZero,
  inboxMax: wholeAboveZero,
  writeMs: atLeastZero,
}

/** Describes the first invalid option, if any. `nodesMax` is the highest number that a node can have. */
export function capacityProblem(given: unknown, nodesMax = Infinity): string | undefined {
  if (given === undefined) return undefined
  const capacity = given as Capacity
  return (
    optionsProblem('capacity', given, { ...rules, nodes: ['an object with limits by node name', isRecord] }) ??
    bufferProblem('capacity', capacity) ??
    firstOf(Object.entries(capacity.nodes ?? {}), ([id, own]) => {
      if (!/^n[1-9]\d*$/.test(id) || Number(id.slice(1)) > nodesMax)
        return `capacity.nodes names ${show(id)}, which is not a node. Nodes are named n1, n2 and so on.`
      const path = `capacity.nodes.${id}`
      return optionsProblem(path, own, rules) ?? bufferProblem(path, capacityOf(capacity, id))
    })
  )
}

function bufferProblem(path: string, { bufferBytes, bytesPerSecond }: NodeCapacity): string | undefined {
  if (bufferBytes === undefined || bytesPerSecond !== undefined) return undefined
  return `${path}.bufferBytes has no effect on an infinitely fast link. Set bytesPerSecond too.`
}

/** Formats limits, such as `messageMs 2, inboxMax 50; n3: messageMs 20`. */
export function capacityText({ nodes = {}, ...shared }: Capacity): string {
  const textOf = (limits: NodeCapacity) =>
    Object.entries(limits)
      .map(limit => limit.join(' '))
      .join(', ') || 'unlimited'
  return [textOf(shared), ...Object.entries(nodes).map(([id, own]) => `${id}: ${textOf(own)}`)].join('; ')
}
