/**
 * Handles peers of the releases without an outbox. They sync by plain anti-entropy (`peers/direct-peers.ts`), and
 * cannot replace their data. A client that is disconnected here keeps its data on its disk.
 */

import { contextsDisjoint } from '../../clocks/causal-context'
import { show } from '../../core/base/error'
import { disconnect, warn } from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import type { Contact } from '../state/outbox-state'
import { hasRetiredWriters } from '../storage/old-editions'
import type { ClassMessage } from '../wire/node-message'

/** Disconnects a client whose handshake shows that it would need a reset. Returns true if it has done so. */
export function refuseIfResetNeeded(context: StepContext, from: string, message: ClassMessage): boolean {
  const why = resetReason(context, message)
  if (why === undefined) return false
  disconnect(context, from, `Update Meldkit: this client ${why}.`)
  return true
}

/** A follower can neither serve such a client, nor submit to such a server. */
export function meetEarlierAsFollower(context: StepContext, peer: string, { hello, event }: Contact): void {
  if (event.role === 'client') disconnect(context, peer, 'Update Meldkit: this client connects to an edge server.')
  else if (hello?.decides) {
    warn(
      context,
      `Store: the server ${show(peer)} runs an earlier release. Changes wait here until you update Meldkit there.`,
    )
  }
}

/** Returns why a client would have to replace its data. */
function resetReason({ outbox }: StepContext, { to: of, sync }: ClassMessage): string | undefined {
  if (sync.kind !== 'hello') return undefined
  if (hasRetiredWriters(sync.seen)) return 'has data with retired writers'
  return contextsDisjoint(sync.seen, outbox[of].repaired) ? undefined : 'has changes that the server has lost in part'
}
