// The invariants of the outbox. The reasons stand at the fields, in src/protocol/state/.

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  countDots,
  emptyContext,
  joinContexts,
  sameContexts,
  subtractContexts,
} from '../../../src/clocks/causal-context'
import { authoredDots } from '../../../src/clocks/initial-writer'
import { getOf } from '../../../src/clocks/replica-map'
import { logItems } from '../../../src/core/collections/log'
import { classes, type DataClass } from '../../../src/protocol/base/data-class'
import { commonDots, hasDots } from '../../../src/protocol/base/ledger'
import {
  allContacts,
  baseOf,
  confirmedOf,
  isAuthority,
  isFollower,
  syncedOf,
  upstreamOf,
} from '../../../src/protocol/kernel/outbox-context'
import { hashOf, markersByWriter } from '../../../src/protocol/outbox/common/markers'
import { dotsOf, dotsOfAll } from '../../../src/protocol/state/entry'
import type { Link } from '../../../src/protocol/state/link'
import type { NodeState } from '../../../src/protocol/state/node-state'
import type { ClassOutbox, Contact, Follower } from '../../../src/protocol/state/outbox-state'
import { endOf, type Outbox, standingDots } from '../../../src/protocol/state/pages'
import { syncWith } from '../../../src/protocol/state/partial-state'
import type { Area, Check, Invariants } from './invariant'

/** A step, as it concerns one class. */
interface Step {
  readonly node: NodeState
  readonly before: NodeState
  readonly of: DataClass
}

const ofClass =
  (holds: (now: ClassOutbox, step: Step) => boolean): Check =>
  (node, before) =>
    classes.every(of => holds(node.outbox[of], { node, before, of }))

const ofFollower = (holds: (follower: Follower, step: Step) => boolean): Check =>
  ofClass(({ follower }, step) => follower === undefined || holds(follower, step))

/** Compares a follower with the one before the step, if there was one. */
const ofChange = (holds: (follower: Follower, old: Follower, step: Step) => boolean): Check =>
  ofFollower((follower, step) => {
    const old = step.before.outbox[step.of].follower
    return old === undefined || holds(follower, old, step)
  })

/** Skips an outbox that the step has not changed, since these checks read every entry. */
const ofOutbox = (holds: (outbox: Outbox) => boolean): Check =>
  ofFollower(({ outbox }, { before, of }) => outbox === before.outbox[of].follower?.outbox || holds(outbox))

const ofContact =
  (holds: (contact: Contact, node: NodeState) => boolean): Check =>
  node =>
    allContacts(node).every(contact => holds(contact, node))

const ofLink = (holds: (link: Link, now: ClassOutbox, peer: string, node: NodeState) => boolean): Check =>
  ofContact((contact, node) => classes.every(of => holds(contact[of], node.outbox[of], contact.event.peer, node)))

const confirmedDots = ({ node, of }: Step): CausalContext => confirmedOf(node, of).seen

const ofNode = {
  'A node has `follower` exactly while its role is `follower`.': ofClass(
    ({ follower }, { node }) => isFollower(node) === (follower !== undefined),
  ),
  'An edge `decides`.': ({ outbox }) => !outbox.isEdge || outbox.decides,
  'Until `isServing`, the only peer of a node is its upstream.': ({ outbox }) =>
    outbox.isServing || [...outbox.contacts.keys()].every(peer => peer === outbox.upstream),
  'Only a follower has an upstream, and that peer is connected.': ({ outbox: { upstream, role, contacts } }) =>
    upstream === undefined || (role === 'follower' && contacts.has(upstream)),
  'A peer whose link `awaits` a report is in `awaiting`.': ofLink(
    ({ awaits }, _, peer, { outbox }) => !hasDots(awaits) || outbox.awaiting.includes(peer),
  ),
} satisfies Invariants

const ofVoids = {
  'An authority never forgets a void.': ofClass(
    ({ ledger }, { node, before, of }) =>
      !isAuthority(node) || contextLeq(before.outbox[of].ledger.voids, ledger.voids),
  ),
  'Each unsaved void is in the ledger.': ofClass(({ unsavedVoids, ledger }) => contextLeq(unsavedVoids, ledger.voids)),
  'Confirmed state has no dot of an unsaved void.': ofClass(({ unsavedVoids }, step) =>
    contextsDisjoint(unsavedVoids, confirmedDots(step)),
  ),
  'Each unsaved void is in the write in progress, or the next write has the ledger.': ofClass(
    ({ unsavedVoids, disk }) =>
      (disk.isDirty && disk.isLedgerDirty) || contextLeq(unsavedVoids, disk.writing?.voids ?? emptyContext()),
  ),
} satisfies Invariants

const ofFollowers = {
  '`shown` has exactly the changes of confirmed state and of the outbox.': ofFollower(({ shown, outbox }, step) =>
    sameContexts(authoredDots(shown.seen), authoredDots(joinContexts(confirmedDots(step), outbox.dots))),
  ),
  'With peers, an entry leaves only if it is confirmed and `durable`, or else `doubtful`.': ofChange(
    ({ outbox, durable, doubtful }, old, step) => {
      if (outbox === old.outbox || step.node.outbox.contacted === 'no peers') return true
      const saved = commonDots(confirmedDots(step), joinContexts(durable, old.durable))
      return contextLeq(subtractContexts(old.outbox.dots, outbox.dots), joinContexts(saved, doubtful))
    },
  ),
  'An entry whose dots are void in the ledger is a placeholder.': ofFollower(({ outbox }, { node, of }) =>
    contextsDisjoint(standingDots(outbox), node.outbox[of].ledger.voids),
  ),
  '`hasPending` is true while the outbox has a dot that confirmed state lacks.': ofFollower(
    ({ hasPending, outbox }, step) => hasPending || contextLeq(outbox.dots, confirmedDots(step)),
  ),
  'While `hasPending` is false, `shown` shares each field with confirmed state.': ofFollower(
    ({ hasPending, shown }, { node, of }) =>
      hasPending ||
      shown.state === baseOf(node, of).state ||
      baseOf(node, of).state.every((field: unknown, at: number) => field === shown.state[at]),
  ),
  '`isExact` is false while a placeholder is pending.': ofFollower(
    ({ isExact, outbox }, step) => !isExact || contextLeq(commonDots(outbox.voids, outbox.dots), confirmedDots(step)),
  ),
  '`durable` is empty while the upstream has yet to answer `follow`.': ofFollower(
    ({ durable }, { node }) => upstreamOf(node)?.source?.isOpen !== false || !hasDots(durable),
  ),
  'Each provisional dot is in the outbox.': ofFollower(({ provisional, outbox }) =>
    contextLeq(provisional, outbox.dots),
  ),
  'Each unverified dot is in confirmed state.': ofFollower(({ unverified }, step) =>
    contextLeq(unverified, confirmedDots(step)),
  ),
  'Only a follower with an upstream has a `reset`.': ofFollower(
    ({ reset }, { node }) => reset === undefined || node.outbox.upstream !== undefined,
  ),
} satisfies Invariants

const ofOutboxes = {
  'Neither `first` nor the end of the outbox ever decreases.': ofChange(
    ({ outbox }, old) => outbox.first >= old.outbox.first && endOf(outbox) >= endOf(old.outbox),
  ),
  'The pages fill the positions from `first` to `recentFirst`.': ofOutbox(
    ({ first, pages, recentFirst }) => pages.reduce((end, { count }) => end + count, first) === recentFirst,
  ),
  'Each dot of `dots` belongs to exactly one entry.': ofOutbox(({ pages, recent, dots }) => {
    const all = [...pages, ...logItems(recent)]
    const count = all.reduce((sum, { delta }) => sum + countDots(dotsOf(delta)), 0)
    return count === countDots(dots) && sameContexts(dotsOfAll(all), dots)
  }),
} satisfies Invariants

const ofDisk = {
  'With a disk, a changed outbox is written or `isDirty`, or `isStale` if only `durable` entries have left.': ofChange(
    ({ outbox, durable }, old, { node, before, of }) => {
      const { disk } = node.outbox[of]
      const isOnlyDropped = () =>
        endOf(outbox) === endOf(old.outbox) &&
        contextLeq(outbox.voids, old.outbox.voids) &&
        contextLeq(subtractContexts(old.outbox.dots, outbox.dots), durable)
      return (
        outbox === old.outbox ||
        disk.saved === undefined ||
        disk.isDirty ||
        (disk.isStale && isOnlyDropped()) ||
        disk.records !== before.outbox[of].disk.records
      )
    },
  ),
  'A pending dot becomes `saved` only when a write with it has ended.': ofChange(({ outbox }, _, step) => {
    const [{ saved }, old] = [step.node.outbox[step.of].disk, step.before.outbox[step.of].disk]
    if (saved === old.saved || saved === undefined || old.saved === undefined) return true
    const gained = subtractContexts(commonDots(saved, outbox.dots), joinContexts(old.saved, confirmedDots(step)))
    return contextLeq(gained, old.writing?.seen ?? emptyContext())
  }),
} satisfies Invariants

const ofPeers = {
  'A follower has no direct peer, and a direct peer is no sink.': ofContact(
    ({ isDirect, isSink }, node) => !isDirect || !(isSink || isFollower(node)),
  ),
  'Only a follower has sources.': ofContact(({ source }, node) => source === undefined || isFollower(node)),
  'The copy of a sink has no writer of a withheld void.': node =>
    [...node.outbox.contacts].every(([peer, { withheld }]) =>
      classes.every(of => {
        if (withheld?.[of] === undefined) return true
        const voids = subtractContexts(withheld[of].all, withheld[of].sent)
        const { seen } = syncWith(node, of, peer).replica
        return voids.ids.every(id => !getOf(seen, id)) && seen.ids.every(id => !markersByWriter(voids).has(hashOf(id)))
      }),
    ),
  '`next` is never past the end of the outbox.': ofLink(
    ({ sending }, { follower }) => sending.next <= (follower ? endOf(follower.outbox) : 0),
  ),
  'A holding link has its round in `waiting`.': ofLink(
    ({ receiving }, { servers }, peer) =>
      receiving.state !== 'holding' ||
      servers.waiting.some(({ from, round }) => from === peer && round === receiving.round),
  ),
  'A link is parked only while a void is unsaved, or a long check continues.': ofLink(
    ({ receiving }, { unsavedVoids }) =>
      receiving.state !== 'parked' || hasDots(unsavedVoids) || receiving.isLong === true,
  ),
} satisfies Invariants

export const invariants = { ...ofNode, ...ofVoids, ...ofFollowers, ...ofOutboxes, ...ofDisk, ...ofPeers }

export const outbox: Area = {
  invariants,
  reads: node => [node.outbox, ...classes.map(of => syncedOf(node, of))],
  statedIn: ['outbox-state', 'outbox-disk', 'link', 'pages', 'entry', 'tab-state'].map(
    name => `protocol/state/${name}.ts`,
  ),
}
