/**
 * Computes the maximum staleness of a node's data from the members' answers to its polls. `part.ts` sends the polls.
 */

import {
  type CausalContext,
  contextLeq,
  countDots,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import type { Moment } from '../../core/base/protocol'
import { findLast } from '../../core/collections/arrays'
import type { DataClass } from '../../protocol/base/data-class'
import { votersOf } from '../../protocol/base/members'
import type { StepContext } from '../../protocol/kernel/part'
import type { NodeState } from '../../protocol/state/node-state'
import type { SyncSession } from '../../protocol/sync/core/sync-message'

// A node records the time of each poll by its own clocks. A member answers with the ids of the changes that it has.
// Once all of them have arrived, the node has everything that the member had at the time of the poll. So clocks of
// different nodes are never compared.

/** The number of a poll, and the local time at which it was sent. */
export interface Poll {
  readonly number: number
  readonly wallMs: number
  readonly monotonicMs: number
}

/** The polling state of eventual or of causal data. */
export interface AgeState {
  /** The number of the latest poll since this node started. */
  readonly count: number
  /** The polls that may still be answered, oldest first. */
  readonly asked: readonly Poll[]
  readonly members: ReadonlyMap<string, MemberAge>
}

interface MemberAge {
  /** This node has everything that the member had at this poll. */
  readonly proven: Poll | undefined
  /** The answers whose changes have not all arrived, oldest first. */
  readonly open: readonly OpenAnswer[]
}

interface OpenAnswer {
  readonly at: Poll
  readonly lacking: CausalContext
}

/** The number of polls to remember. Three or four are sent per staleness limit, so an older answer is useless. */
const pollsMax = 64
/** The maximum number of pending answers per member. Beyond it, a new answer replaces the last one. */
const openMax = 8

/** Pass the previous `count`, so that late answers to earlier polls match no new poll. */
export function emptyAge(count = 0): AgeState {
  return { count, asked: [], members: new Map() }
}

/** Records a poll, whose number is the new `count`. */
export function withPoll(age: AgeState, { wallMs, monotonicMs }: Moment): AgeState {
  const count = age.count + 1
  return { ...age, count, asked: [...age.asked.slice(1 - pollsMax), { number: count, wallMs, monotonicMs }] }
}

/** Records a member's answer. Returns the same state if the poll is unknown, or a later one is already proven. */
export function withAnswer(
  age: AgeState,
  name: string,
  { number, has }: { readonly number: number; readonly has: CausalContext },
  seen: CausalContext,
): AgeState {
  const at = age.asked.find(asked => asked.number === number)
  const { proven, open = [] } = age.members.get(name) ?? {}
  if (at === undefined || (proven !== undefined && proven.number >= number)) return age
  const kept = open.filter(answer => answer.at.number !== number).slice(0, openMax - 1)
  const next = [...kept, { at, lacking: subtractContexts(has, seen) }].sort((a, b) => a.at.number - b.at.number)
  return withMember(age, name, settled({ proven, open: next }, seen))
}

/** Turns pending answers into proofs once `seen` includes their changes. */
export function withGrowth(age: AgeState, seen: CausalContext): AgeState {
  let next = age
  for (const [name, member] of age.members) {
    const now = settled(member, seen)
    if (now !== member) next = withMember(next, name, now)
  }
  return next
}

function withMember(age: AgeState, name: string, member: MemberAge): AgeState {
  return { ...age, members: new Map(age.members).set(name, member) }
}

/** The newest complete answer supersedes all earlier ones, even those that wait for changes lost in a crash. */
function settled(member: MemberAge, seen: CausalContext): MemberAge {
  const newest = findLast(member.open, ({ lacking }) => contextLeq(lacking, seen))
  if (newest === undefined) return member
  return { proven: newest.at, open: member.open.filter(({ at }) => at.number > newest.at.number) }
}

/** A poll or its answer. `asker` identifies the node instance within which `number` is unique. */
export type AgeMessage =
  | {
      readonly to: 'age'
      readonly kind: 'ask'
      readonly of: DataClass
      readonly asker: SyncSession
      readonly number: number
    }
  /** `has` lists the member's changes, except those that the asker is known to have. */
  | {
      readonly to: 'age'
      readonly kind: 'answer'
      readonly of: DataClass
      readonly asker: SyncSession
      readonly number: number
      readonly epoch: number
      readonly has: CausalContext
    }

/** The strictest staleness limit of eventual and of causal data. Data without a limit is not polled. */
export type Bounds = { readonly [Of in DataClass]?: number }

export interface WithAges {
  ages: Readonly<Record<DataClass, AgeState>>
}

export type AgeContext = StepContext & WithAges

type PolledNode = Pick<NodeState, 'self' | 'members'> & WithAges & Partial<Pick<NodeState, 'aheadMs'>>

export type Now = Pick<Moment, 'wallMs' | 'monotonicMs'>

/**
 * Returns an upper bound of the elapsed time. The monotonic clock may stop during sleep, and the wall clock may be set
 * back, so the larger difference counts.
 */
export function passedMs(since: Now, now: Now): number {
  return Math.max(0, now.monotonicMs - since.monotonicMs, now.wallMs - since.wallMs)
}

/** A wall clock that loses more than this between two readings was set back. Ordinary drift is far smaller. */
const setBackMsMin = 1000

/**
 * Returns true if the wall clock was set back since it led the monotonic clock by `aheadMs`. The machine may also have
 * slept meanwhile, and then neither clock shows the elapsed time.
 */
export function isSetBack(aheadMs: number | undefined, { wallMs, monotonicMs }: Now): boolean {
  return aheadMs !== undefined && wallMs - monotonicMs < aheadMs - setBackMsMin
}

/**
 * Returns an age such that this node has everything that any member had that long ago, or undefined if none is proven.
 * O(m) for m members.
 *
 * A sole member is never stale. A node that knows no members cannot prove any age.
 */
export function ageIn(state: PolledNode, of: DataClass, now: Now): number | undefined {
  const { members, aheadMs } = state
  if (members.members.length === 0 || isSetBack(aheadMs, now)) return undefined
  const ageMs = Math.max(0, ...othersIn(state).map(name => memberAge(state, of, name, now)))
  return ageMs < Infinity ? ageMs : undefined
}

/** Returns the time since this node last had everything that a member had. Infinite without a valid proof. */
export function memberAge({ ages, aheadMs }: PolledNode, of: DataClass, name: string, now: Now): number {
  const at = ages[of].members.get(name)?.proven
  return at === undefined || isSetBack(aheadMs, now) ? Infinity : passedMs(at, now)
}

/** Returns the members except this node, including those that are being added. */
export function othersIn({ self, members }: Pick<NodeState, 'self' | 'members'>): readonly string[] {
  return votersOf(members).filter(name => name !== self)
}

/** Counts the writes that members are known to have and this node lacks. O(m w) for m members and w writers. */
export function missingWrites(state: NodeState & WithAges, of: DataClass): number {
  const { replica, peers } = state[of].sync
  let missing = emptyContext()
  for (const name of othersIn(state)) {
    const announced = state.ages[of].members.get(name)?.open.at(-1)?.lacking
    for (const has of [peers.get(name)?.seen, announced])
      if (has !== undefined) missing = joinContexts(missing, subtractContexts(has, replica.seen))
  }
  return countDots(missing)
}
