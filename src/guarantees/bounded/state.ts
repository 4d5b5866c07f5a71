/**
 * A node records the time of each poll by its own clocks. A member answers with the ids of the changes that it has.
 * Once all of them have arrived, the node has everything that the member had at the time of the poll. So clocks of
 * different nodes are never compared.
 */

import { type CausalContext, contextLeq, subtractContexts } from '../../clocks/causal-context'
import type { Moment } from '../../core/base/protocol'
import type { DataClass } from '../../node/node-message'
import type { StepContext } from '../../node/part'
import type { SyncSession } from '../../node/sync/sync-message'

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
  const newest = member.open.findLast(({ lacking }) => contextLeq(lacking, seen))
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
