/** Starts the operations of quorum fields, for one call or for several. */

import { mapOutcome, type Outcome } from '../../core/base/outcome'
import type { NodeReply } from '../../protocol/kernel/node-event'
import { askMembers, checksEachChange, startOnNode } from '../../runtime/ask-members'
import type { Protocol } from '../../runtime/calls/round'
import type { StoreContext } from '../../runtime/context'
import type { Field } from '../../runtime/plan'
import type { AskOptions } from '../../runtime/receipt'
import { type Quorum, sizeAmong } from '../../schema/fields/quorum'
import type { AnyCrdt } from '../../types/contract'
import { hasVote } from '../membership/operations'
import { isPlainType } from '../strong/register/register-value'
import type { QuorumRequest, SharedCall, SharedOutcomes } from './state'

/** Reads or changes a field, and resolves to the value that the node shows. */
export async function askQuorum(
  context: StoreContext,
  { name: key, label, datum: { type, otherwise, read, write } }: Field<Quorum<AnyCrdt>>,
  work: Pick<QuorumRequest, 'recipe' | 'wantsCopy'>,
  options: AskOptions,
): Promise<Outcome<unknown>> {
  const request: QuorumRequest = { kind: 'quorum', key, ...work }
  const isRead = work.recipe === undefined
  const neededFirst = (members: readonly string[]) => sizeAmong(read, members)
  const needed = (members: readonly string[]) => Math.max(neededFirst(members), isRead ? 0 : sizeAmong(write, members))
  const protocol = quorumProtocol(context, type, otherwise === 'queue')
  const question = { label, keys: [key], protocol, request, isRead, otherwise, needed, neededFirst }
  return mapOutcome(await askMembers(context, { kind: 'quorum', ...question }, options), shownIn)
}

const shownIn = (reply: NodeReply): unknown => (reply.kind === 'shown' ? reply.value : undefined)

function quorumProtocol(context: StoreContext, type: AnyCrdt, isQueued: boolean): Protocol<QuorumRequest> {
  return {
    start: (request, attempt) =>
      startOnNode(context, request, attempt, { isRead: request.recipe === undefined, isQueued }),
    isSameRead: (first, next) => first.wantsCopy === next.wantsCopy,
    // A read that comes first must not depend on a write, which may need more members.
    canCombine: (first, next) =>
      first.recipe !== undefined && !next.wantsCopy && (hasVote(context.state()) || !checksEachChange(context)),
    combine(shares, attempt) {
      const calls = shares.map(({ id, request: { recipe }, enter }): SharedCall => {
        return { id, recipe: recipe && ((edit, value) => (enter() ? recipe(edit, value) : undefined)) }
      })
      const request: QuorumRequest = { kind: 'quorum', key: shares[0]?.request.key as string, calls }
      return {
        ...startOnNode(context, request, attempt, { isRead: false, isQueued }),
        bytesIn: reply => (isPlainType(type) ? 0 : (shownIn(reply) as SharedOutcomes).bytes),
        split: reply =>
          (shownIn(reply) as SharedOutcomes).outcomes.map(own =>
            mapOutcome(own, (value): NodeReply => ({ kind: 'shown', value })),
          ),
      }
    },
  }
}
