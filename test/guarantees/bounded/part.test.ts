// The polls with which the member `a` proves how fresh its data is.

import { expect, test } from 'vitest'
import { emptyContext, rangeContext } from '../../../src/clocks/causal-context'
import type { ReplicaId } from '../../../src/clocks/replica-id'
import { type AgeMessage, ageIn, isSetBack, missingWrites } from '../../../src/guarantees/bounded/age'
import { agePart } from '../../../src/guarantees/bounded/part'
import { stepContext, takeSent } from '../steps'

function member(members = ['a', 'b']) {
  const part = agePart({ eventual: 9000 })
  const sync = { session: 1, peers: new Map(), replica: { seen: emptyContext() } }
  const moment = { wallMs: 0, monotonicMs: 0, random: 0 }
  const context = stepContext(part.initial!, {
    moment,
    members: { members, epoch: 1 },
    eventual: { sync },
    causal: { sync },
  })
  part.membersChanged!(context)
  const sent = () => takeSent<AgeMessage>(context)
  const [poll] = sent()
  const answer = (more = {}, from = 'b') =>
    part.message!(context, from, { ...poll!, kind: 'answer', epoch: 1, has: emptyContext(), ...more })
  return { part, context, moment, sync, sent, answer, age: () => ageIn(context, 'eventual', moment) }
}

test.each([
  [9000, 0, 3000],
  [9000, 750, 2250],
  [9000, 751, 3000],
  [9001, 0, 1000],
])('at an age of %i ms with the jitter %i, the next poll is in %i ms', (monotonicMs, random, afterMs) => {
  const { part, context, moment, answer } = member()
  answer()
  Object.assign(moment, { monotonicMs, random })
  part.timer!(context, ['age', 'eventual'])
  expect(context.effects).toMatchObject([{ to: 'b', message: { number: 2 } }, { afterMs }])
})

test('a new connection causes a poll only of that peer, and only if it is a member', () => {
  const { part, context, sent } = member(['a', 'b', 'c'])
  for (const peer of ['client', 'c']) part.connected!(context, { peer } as never)
  expect(sent()).toMatchObject([{ peer: 'c', of: 'eventual', number: 2 }])
})

test('answers to other instances or polls, from later epochs and from clients prove nothing', () => {
  const { context, answer, sent } = member()
  for (const more of [{ asker: 2 }, { number: 2 }, { epoch: 2 }]) answer(more)
  answer({}, 'client')
  expect(context.ages.eventual.members.size).toBe(0)
  expect(sent()).toMatchObject([{ peer: 'b', to: 'members' }])
})

test('an answer counts once its changes have arrived', () => {
  const { part, context, answer, sync, age } = member()
  const has = rangeContext('b#1' as ReplicaId, 1, 3)
  answer({ has })
  expect([age(), missingWrites(context, 'eventual')]).toEqual([undefined, 3])
  const before = { ...context, eventual: { sync: { ...sync } } }
  sync.replica = { seen: has }
  part.afterEvent!(context, before as never)
  expect([age(), missingWrites(context, 'eventual')]).toEqual([0, 0])
})

test('a clock that is set back by more than a second voids all proofs, and causes a poll', () => {
  const { part, context, moment, answer, age, sent } = member()
  expect([1000, 1001].map(aheadMs => isSetBack(aheadMs, moment))).toEqual([false, true])
  answer()
  part.beforeEvent!(context, { life: 1, aheadMs: 1001 } as never)
  expect([age(), sent()]).toMatchObject([undefined, [{ number: 2 }]])
})
