// What holds in the outbox state after each step.

import {
  contextLeq,
  contextsDisjoint,
  joinContexts,
  sameContexts,
  subtractContexts,
} from '../../../src/clocks/causal-context'
import { classes, type DataClass } from '../../../src/protocol/base/data-class'
import { hasDots } from '../../../src/protocol/base/ledger'
import { allContacts, confirmedOf, syncedOf } from '../../../src/protocol/kernel/outbox-context'
import type { NodeState } from '../../../src/protocol/state/node-state'
import type { Follower } from '../../../src/protocol/state/outbox-state'
import type { Area, Invariants } from './invariant'

type Invariant = (node: NodeState, of: DataClass) => boolean

const ofFollower =
  (holds: (follower: Follower, node: NodeState, of: DataClass) => boolean): Invariant =>
  (node, of) => {
    const { follower } = node.outbox[of]
    return follower === undefined || holds(follower, node, of)
  }
const hasLink = (node: NodeState, of: DataClass, state: string) =>
  allContacts(node).some(contact => contact[of].receiving.state === state)

const ofEachClass: Record<string, Invariant> = {
  'exactly a follower has follower state': ({ outbox }, of) => (outbox.role === 'follower') === !!outbox[of].follower,
  'an upstream is connected, and only a follower has one': ({ outbox: { upstream, role, contacts } }) =>
    upstream === undefined || (role === 'follower' && contacts.has(upstream)),
  'an edge decides': ({ outbox }) => !outbox.isEdge || outbox.decides,
  'a plain client has at most one peer': ({ outbox }) => outbox.isServing || outbox.contacts.size <= 1,
  'unsaved voids are in the ledger': ({ outbox }, of) => contextLeq(outbox[of].unsavedVoids, outbox[of].ledger.voids),
  'only an authority has unsaved voids': ({ outbox }, of) =>
    outbox.role === 'authority' || !hasDots(outbox[of].unsavedVoids),
  'no blank is merged before its void is saved': (node, of) =>
    contextsDisjoint(node.outbox[of].unsavedVoids, syncedOf(node, of).seen),
  'a parked link waits for an unsaved void': (node, of) =>
    !hasLink(node, of, 'parked') || hasDots(node.outbox[of].unsavedVoids),
  'a holding link has a round': (node, of) =>
    !hasLink(node, of, 'holding') || node.outbox[of].servers.waiting.length > 0,
  'a reset has an upstream': ofFollower(({ reset }, { outbox }) => !reset || outbox.upstream !== undefined),
  'unverified dots are confirmed': ofFollower(({ unverified }, node, of) =>
    contextLeq(unverified, confirmedOf(node, of).seen),
  ),
  'shown has the dots of confirmed state and the outbox': ofFollower(({ shown, outbox }, node, of) =>
    sameContexts(shown.seen, joinContexts(confirmedOf(node, of).seen, outbox.dots)),
  ),
  'hasPending is set if the outbox has unconfirmed dots': ofFollower(
    ({ hasPending, outbox }, node, of) => hasPending || contextLeq(outbox.dots, confirmedOf(node, of).seen),
  ),
  'the outbox has settled past each known void': ofFollower(({ outbox, reset }, node, of) => {
    const { voids } = node.outbox[of].ledger
    return !!reset || contextsDisjoint(subtractContexts(outbox.dots, outbox.voids), voids)
  }),
}

export const invariants: Invariants = Object.fromEntries(
  Object.entries(ofEachClass).map(([sentence, holds]) => [sentence, node => classes.every(of => holds(node, of))]),
)

export const outbox: Area = {
  invariants,
  reads: node => [node.outbox, node.eventual.sync.replica, node.causal.sync.replica],
  statedIn: ['outbox-state', 'link', 'pages', 'entry', 'tab-state'].map(name => `protocol/state/${name}.ts`),
}
