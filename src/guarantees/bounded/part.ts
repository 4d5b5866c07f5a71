/**
 * Polls the members to measure the staleness of a node's data, and answers the polls of other nodes.
 *
 * Nothing is persisted. An answer is valid only for the node instance that sent the poll, because an earlier instance
 * may have had changes that a crash lost. `age.ts` evaluates the answers.
 */

import { subtractContexts } from '../../clocks/causal-context'
import { readContext, writeContext } from '../../codec/replica-map'
import { ok } from '../../core/base/outcome'
import { classes, type DataClass } from '../../protocol/base/data-class'
import { note, reply, send, setTimer } from '../../protocol/kernel/effects'
import type { NodeRequest } from '../../protocol/kernel/node-event'
import type { Part } from '../../protocol/kernel/part'
import type { NodeState } from '../../protocol/state/node-state'
import { syncWith } from '../../protocol/state/partial-state'
import { hasIn, sessionOf } from '../../protocol/sync/core/queries'
import { type BlobReader, type BlobWriter, readFlag } from '../../protocol/wire/blobs'
import type { MessageCodec } from '../../protocol/wire/node-message'
import { askFor } from '../membership/part'
import {
  type AgeContext,
  type AgeMessage,
  type AgeState,
  ageIn,
  type Bounds,
  emptyAge,
  isSetBack,
  othersIn,
  type WithAges,
  withAnswer,
  withGrowth,
  withPoll,
} from './age'

/** The longest polling interval while the data is stale. */
const stalePollMs = 1000

/** Makes the part. Without bounds it answers other nodes, and polls only on request. */
export function agePart(bounds: Bounds): Part<WithAges, AgeMessage, NodeRequest, readonly ['age', DataClass]> {
  return {
    name: 'age',
    initial: { ages: { eventual: emptyAge(), causal: emptyAge() } },
    codec: ageCodec,
    requests: ['poll'],
    request(context, { operation }) {
      for (const of of classes) sendPoll(context, of)
      reply(context, operation, ok({ kind: 'said' }))
    },
    start(context) {
      for (const of of classes) schedulePoll(context, of, bounds[of])
    },
    beforeEvent: (context, before) => resetIfClockSetBack(context, bounds, before),
    message: receiveAge,
    timer(context, [, of]) {
      sendPoll(context, of)
      schedulePoll(context, of, bounds[of])
    },
    connected: (context, { peer }) => pollAll(context, bounds, peer),
    membersChanged: context => pollAll(context, bounds),
    afterEvent: followAges,
  }
}

/** Polls all other members, or only `peer`, about the data that has a staleness limit. */
function pollAll(context: AgeContext, bounds: Bounds, peer?: string): void {
  for (const of of classes) if (bounds[of] !== undefined) sendPoll(context, of, peer)
}

function sendPoll(context: AgeContext, of: DataClass, peer?: string): void {
  const names = othersIn(context).filter(name => peer === undefined || name === peer)
  if (names.length === 0) return
  setAge(context, of, withPoll(context.ages[of], context.moment))
  const number = context.ages[of].count
  const asker = sessionOf(context[of].sync)
  for (const name of names) send<AgeMessage>(context, name, { to: 'age', kind: 'ask', of, asker, number })
}

/** Discards all answers and polls again if the wall clock was set back, because their age is then unknown. */
function resetIfClockSetBack(context: AgeContext, bounds: Bounds, before: NodeState): void {
  if (before.life === 0 || !isSetBack(before.aheadMs, context.moment)) return
  for (const of of classes) setAge(context, of, emptyAge(context.ages[of].count))
  pollAll(context, bounds)
}

/** Polls three times per limit, which leaves time for one lost answer. Jitter spreads out nodes that start together. */
function schedulePoll(context: AgeContext, of: DataClass, boundMs: number | undefined): void {
  if (boundMs === undefined) return
  const ageMs = ageIn(context, of, context.moment)
  const thirdMs = Math.max(1, Math.floor(boundMs / 3))
  const mostMs = ageMs !== undefined && ageMs <= boundMs ? thirdMs : Math.min(thirdMs, stalePollMs)
  const afterMs = mostMs - (context.moment.random % (1 + (mostMs >> 2)))
  setTimer(context, ['age', of], afterMs)
}

function receiveAge(context: AgeContext, from: string, message: AgeMessage): void {
  const { of, asker } = message
  const { sync } = context[of]
  if (message.kind === 'ask') {
    // Omits the changes that the peer is known to have, so an idle member answers with a few bytes.
    const has = subtractContexts(sync.replica.seen, hasIn(syncWith(context, of, from), from, asker))
    send<AgeMessage>(context, from, { ...message, kind: 'answer', epoch: context.members.epoch, has })
  } else if (asker !== sessionOf(sync)) note(context, 'answer to an earlier instance dropped')
  // The sender has a newer member list, which may include members that this node has not polled.
  else if (message.epoch > context.members.epoch) askFor(context, from)
  else if (othersIn(context).includes(from))
    setAge(context, of, withAnswer(context.ages[of], from, message, sync.replica.seen))
}

/** Changes that arrived in this step may complete a pending answer. */
function followAges(context: AgeContext, before: NodeState): void {
  for (const of of classes) {
    const { replica } = context[of].sync
    if (replica !== before[of].sync.replica) setAge(context, of, withGrowth(context.ages[of], replica.seen))
  }
}

function setAge(context: AgeContext, of: DataClass, age: AgeState): void {
  if (age !== context.ages[of]) context.ages = { ...context.ages, [of]: age }
}

export const ageCodec: MessageCodec<AgeMessage> = {
  write: writeAge,
  read: readAge,
}

function writeAge({ head }: BlobWriter, message: AgeMessage): void {
  head.uint(message.of === 'eventual' ? 0 : 1)
  head.uint(message.asker)
  head.uint(message.number)
  if (message.kind === 'ask') return
  head.uint(message.epoch)
  writeContext(head, message.has)
}

function readAge(from: BlobReader, _: unknown, kind: string | undefined): AgeMessage {
  const { head } = from
  const of = readFlag(from) ? 'causal' : 'eventual'
  const poll = { to: 'age', kind: 'ask', of, asker: head.uint(), number: head.uint() } as const
  return kind === 'ask' ? poll : { ...poll, kind: 'answer', epoch: head.uint(), has: readContext(head) }
}
