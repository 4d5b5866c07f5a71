/**
 * The tokens of sessions on a node: which changes stand for all that is here, and whether all is here that a token
 * stands for.
 *
 * Nobody has a causal change without everything that its author had seen. So the last change that was made here stands
 * for all that was here then, and beside it a token names only writers of whom something came since. That holds
 * whatever disks forget, whoever is a member, and however often nodes start anew: it is said of changes, not of nodes.
 * Left out: waiting (`guarantees/session/handle.ts`).
 */

import { prefixOf, versionOf } from '../../clocks/causal-context'
import { countReplicas, mapDifferentReplicas, setOf } from '../../clocks/replica-map'
import type { VersionVector } from '../../clocks/version-vector'
import { votersOf } from '../../node/members'
import type { NodeState } from '../../node/node-state'
import { shownOf } from '../../node/outbox/context'
import { type SessionToken, tokenOf, writersMissing } from '../../schema/fields/session-token'

/** Changes that stand for all causal data that are here. */
function frontier(state: NodeState): VersionVector {
  const { id, seen } = shownOf(state, 'causal')
  const news = mapDifferentReplicas(versionOf(seen), versionOf(state.past), (counter, before = 0) => {
    return counter > before ? counter : undefined
  })
  const own = prefixOf(seen, id)
  return own === 0 ? news : setOf(news, id, own)
}

/** The token of who has seen all that is here. O(w) for w writers. */
export function tokenIn(state: NodeState): SessionToken {
  return tokenOf(frontier(state))
}

/** How many writers a token names of whom something is missing here; 0 when a session may read and write. */
export function missingIn(state: NodeState, token: SessionToken): number {
  return writersMissing(token, shownOf(state, 'causal').seen)
}

/**
 * Whether a member should make a change that edits nothing before it makes a token, which would name too many writers.
 *
 * Such a change is news to other members, which may need one in their turn. So they are counted on top: what they do
 * for each other never is a reason for more. Who is no member makes none, since others may not take its changes; its
 * tokens may be long.
 */
export function isTokenLong(state: NodeState, writersMax = 10): boolean {
  const voters = votersOf(state.members)
  return voters.includes(state.self) && countReplicas(frontier(state)) > writersMax + voters.length
}
