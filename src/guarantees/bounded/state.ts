/**
 * What members have said to questions about the age of a class of data, and from when on that proves that nothing is
 * missing.
 *
 * A question is a moment by the clocks of who asks. A member that gets it answers, later, with what it has. Once all of
 * that is here, nothing is missing that the member had when it was asked. So no clock is compared with another's. Left
 * out: who is asked when (`part.ts`), and what it means for a node (`age.ts`).
 */

import { type CausalContext, contextLeq, subtractContexts } from '../../clocks/causal-context'
import { once } from '../../core/base/memo'
import type { Moment } from '../../core/base/protocol'
import type { DataClass } from '../../node/node-message'
import type { StepContext } from '../../node/part'
import type { SyncSession } from '../../node/sync/sync-message'

/** When members were asked, by both clocks of who asked. */
export interface AskedAt {
  readonly number: number
  readonly wallMs: number
  readonly monotonicMs: number
}

/** What is known of the age of a class of data. */
export interface AgeState {
  /** How many questions were asked in this life; the last has this number. */
  readonly count: number
  /** The questions that may still be answered, oldest first. */
  readonly asked: readonly AskedAt[]
  readonly members: ReadonlyMap<string, MemberAge>
}

/** What one member has said. */
interface MemberAge {
  /** Of all that it had then nothing is missing here. */
  readonly proven: AskedAt | undefined
  /** Answers of which something is not here yet, oldest first. */
  readonly open: readonly OpenAnswer[]
}

interface OpenAnswer {
  readonly at: AskedAt
  readonly lacking: CausalContext
}

/**
 * How many questions are remembered. Three or four are asked in the time of a bound, so who answers later proves
 * nothing of use.
 */
const askedMax = 64
/** How many answers of a member wait for what they told of. Beyond, the newest takes the place of the last. */
const openMax = 8

const nothingSaid: MemberAge = { proven: undefined, open: [] }

const noMembers: ReadonlyMap<string, MemberAge> = /* @__PURE__ */ new Map()

/** Nothing is proven, and no question is under way. Answers to earlier ones, if there were some, count no more. */
export function emptyAge(count = 0): AgeState {
  return { count, asked: [], members: noMembers }
}

/** Nothing is proven of any class. */
export const emptyAges: () => Readonly<Record<DataClass, AgeState>> = /* @__PURE__ */ once(() => {
  return { eventual: emptyAge(), causal: emptyAge() }
})

/** Remembers a question. */
export function withQuestion(
  { count, asked, members }: AgeState,
  { wallMs, monotonicMs }: Moment,
): readonly [number, AgeState] {
  const number = count + 1
  return [number, { count: number, asked: [...asked.slice(1 - askedMax), { number, wallMs, monotonicMs }], members }]
}

/**
 * A member has answered a question: it has `has`, and what it was told that is here. The same state when that proves
 * nothing new.
 */
export function withAnswer(
  age: AgeState,
  name: string,
  { number, has }: { readonly number: number; readonly has: CausalContext },
  seen: CausalContext,
): AgeState {
  const at = age.asked.find(asked => asked.number === number)
  const { proven, open } = age.members.get(name) ?? nothingSaid
  if (at === undefined || (proven !== undefined && proven.number >= number)) return age
  const others = open.filter(answer => answer.at.number !== number)
  const kept = others.length < openMax ? others : others.slice(0, openMax - 1)
  const next = [...kept, { at, lacking: subtractContexts(has, seen) }].sort((a, b) => a.at.number - b.at.number)
  return withMember(age, name, settled({ proven, open: next }, seen))
}

/** More is here than before: answers may have become true. */
export function withGrowth(age: AgeState, seen: CausalContext): AgeState {
  let next = age
  for (const [name, member] of age.members) {
    const now = settled(member, seen)
    if (now !== member) next = withMember(next, name, now)
  }
  return next
}

function withMember({ count, asked, members }: AgeState, name: string, member: MemberAge): AgeState {
  return { count, asked, members: new Map(members).set(name, member) }
}

/**
 * The newest answer of which nothing is missing makes all before it useless, also those that wait for what a crash
 * took.
 */
function settled(member: MemberAge, seen: CausalContext): MemberAge {
  const newest = member.open.findLast(({ lacking }) => contextLeq(lacking, seen))
  if (newest === undefined) return member
  return { proven: newest.at, open: member.open.filter(({ at }) => at.number > newest.at.number) }
}

/**
 * What a node asks members to learn how old it is, and what they answer: the question's number counts in one life of
 * the asker.
 */
export type AgeMessage =
  | {
      readonly to: 'age'
      readonly kind: 'ask'
      readonly of: DataClass
      readonly asker: SyncSession
      readonly number: number
    }
  /** `has`: what is here, less what the asker is known to have. */
  | {
      readonly to: 'age'
      readonly kind: 'answer'
      readonly of: DataClass
      readonly asker: SyncSession
      readonly number: number
      readonly epoch: number
      readonly has: CausalContext
    }

/** The smallest bound on the age of each class; of a class without one nobody is asked. */
export type Bounds = { readonly [Of in DataClass]?: number }

/** What the part adds to the state of a node. */
export interface WithAges {
  ages: Readonly<Record<DataClass, AgeState>>
}

export type AgeContext = StepContext & WithAges
