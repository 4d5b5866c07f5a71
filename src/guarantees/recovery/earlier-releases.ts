/** Keeps the messages of recovery from peers of earlier releases. */

import type { NodeState } from '../../protocol/state/node-state'
import { connectionOf } from '../membership/operations'

/**
 * Returns true for a connected client that can be a witness (`witnesses.ts`). One of release 0.1 would treat a mark as
 * a message between members.
 */
export const knowsMarks = (node: Pick<NodeState, 'outbox'>, client: string): boolean =>
  connectionOf(node, client)?.hasOutbox === true
