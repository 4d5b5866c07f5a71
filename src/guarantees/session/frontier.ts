/**
 * Creates session tokens from the state of a node, and checks whether the node has the changes of a token.
 *
 * A replica with a causal change also has everything that its author had seen. So the last local change implies all
 * earlier ones, and a token adds only the writers whose changes arrived after it. Tokens name changes instead of nodes,
 * so they survive restarts, lost disks and changes of members.
 */

import { prefixOf, versionOf } from '../../clocks/causal-context'
import { countReplicas, mapDifferentReplicas, setOf } from '../../clocks/replica-map'
import type { VersionVector } from '../../clocks/version-vector'
import { votersOf } from '../../protocol/base/members'
import { shownOf } from '../../protocol/kernel/outbox-context'
import type { NodeState } from '../../protocol/state/node-state'
import { type SessionToken, tokenOf, writersMissing } from '../../schema/fields/session-token'

/** Returns a few changes that imply all causal changes of this node. */
function frontier(state: NodeState): VersionVector {
  const { id, seen } = shownOf(state, 'causal')
  const news = mapDifferentReplicas(versionOf(seen), versionOf(state.past), (counter, before = 0) => {
    return counter > before ? counter : undefined
  })
  const own = prefixOf(seen, id)
  return own === 0 ? news : setOf(news, id, own)
}

/** Returns a token that covers all causal changes of this node. O(w) for w writers. */
export function tokenIn(state: NodeState): SessionToken {
  return tokenOf(frontier(state))
}

/** Counts the token's writers with missing changes. At 0, the session may read and write. */
export function missingIn(state: NodeState, token: SessionToken): number {
  return writersMissing(token, shownOf(state, 'causal').seen)
}

/**
 * Returns true if a member should shorten its token with an empty change, which implies all earlier ones.
 *
 * That change lengthens the tokens of the other members. The threshold therefore includes the member count, so that
 * members never trigger each other. Other nodes may lack write permission, so they keep long tokens.
 */
export function isTokenLong(state: NodeState, writersMax = 10): boolean {
  const voters = votersOf(state.members)
  return voters.includes(state.self) && countReplicas(frontier(state)) > writersMax + voters.length
}
