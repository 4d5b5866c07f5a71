/** Decides how each kind of message travels. */

import type { InTransfer, Lane } from '../../../protocol/base/traffic'
import type { ClassMessage, NodeMessage } from '../../../protocol/wire/node-message'
import type { OutboxMessage } from '../../../protocol/wire/outbox-messages'

type LaneHints = NodeMessage & { readonly kind?: unknown; readonly notice?: unknown }

/** Returns undefined for a message that passes all lanes, so that no later message arrives before it. */
export function laneOf({ to, kind, notice }: LaneHints, isLong: boolean): Lane | undefined {
  switch (to) {
    case 'schema':
    case 'members':
    case 'recovery':
      return undefined
    case 'strong rows':
      // The comparison of rows is part of one read. No later message depends on it.
      return isLong && (kind === 'compare' || kind === 'held') ? 'votes' : undefined
    case 'strong':
    case 'quorum':
    case 'live':
    case 'age':
      return isLong ? 'votes' : undefined
    case 'actions':
    case 'calls':
      // A tab must learn of a call before the changes that follow it.
      return notice ? 'data' : 'calls'
    case 'weak':
      return 'weak'
    default:
      return 'data'
  }
}

/** The lanes of requests and their answers. Backpressure cannot shorten them, and a break repeats them. */
export const requestLanes: readonly Lane[] = ['calls', 'votes']

type AnyMessage = NodeMessage & InTransfer & Partial<Pick<ClassMessage, 'sync'> & Pick<OutboxMessage, 'body'>>

/** Returns true if a message may be sent again after a break, although all of it has arrived. */
export function mayRepeat({ to, sync, body }: AnyMessage): boolean {
  // A client that fetches the confirmed state again drops the changes of an unfinished download.
  if (sync?.kind === 'changes') return (sync as InTransfer).bytesAfter !== undefined
  // A server decides about a join at once. For single entries it may first have to ask other servers.
  return to !== 'weak' && !(body?.kind === 'submit' && body.isJoined)
}

/** Returns the transfer that a message is part of, and the bytes of its later messages. */
export function estimateIn({
  to,
  sync,
  bytesAfter,
}: AnyMessage): { readonly transfer: string; readonly bytes: number } | undefined {
  if (bytesAfter !== undefined) return { transfer: sync === undefined ? to : 'outbox', bytes: bytesAfter }
  const ofSync = (sync as InTransfer | undefined)?.bytesAfter
  return ofSync === undefined ? undefined : { transfer: to, bytes: ofSync }
}
