/**
 * The state machine of plain quorum reads and writes. It has at most one query phase and one store phase, each of which
 * runs until a quorum has answered or is impossible.
 *
 * There is no consensus. Concurrent operations may miss each other, and versions decide which value remains.
 */
import { type Answers, failed, type OperationId, type Outcome, unknown } from '../../core/base/outcome'
import type { QuorumPlan } from './quorum-plan'
import { countResponse, quorumsOfPhase, requestEnough, retryRequests, setRetryTimer, standIn } from './quorum-requests'
import {
  enter,
  membersFrom,
  note,
  type QuorumEvent,
  type QuorumOperation,
  type QuorumState,
  type Slot,
  type Work,
} from './quorum-state'
import type { Versioning } from './versioning'

/** The options of an operation, and the parts in which reads and writes differ. */
interface QuorumParts<V> {
  readonly id: OperationId
  readonly key: string
  readonly plan: QuorumPlan
  readonly join: Versioning<V>
  /** A value to store without a query phase. */
  readonly given: V | undefined
  /** Called with the query's result in `work.versioned`. Returns `store` if the operation must await a store phase. */
  readonly found: (work: Work<V>) => 'done' | 'store'
  /** A read stores only values that were already written, so it is never `unknown`. */
  readonly isRead: boolean
}

export function quorumOperation<V>(parts: QuorumParts<V>): QuorumOperation<V, V | undefined> {
  const { id, key, plan } = parts
  return {
    id,
    initial: { phase: 'new', slots: [], calls: 0, spare: [], mayHold: false, versioned: undefined },
    step(state, event) {
      const effects: Work<V>['effects'] = []
      if (!isOpen(state)) return { state, effects }
      const { phase, slots, calls, spare, mayHold, versioned } = state
      const { wallMs } = event
      const work = { phase, slots: slots.slice(), calls, spare, mayHold, versioned, key, plan, wallMs, effects }
      if (!receive(work, parts, event)) return { state, effects }
      if (isOpen(work)) settle(work, parts)
      return { state: stateOf(work), effects }
    },
  }
}

function stateOf<V>({ phase, slots, calls, spare, mayHold, versioned }: Work<V>): QuorumState<V> {
  return { phase, slots, calls, spare, mayHold, versioned }
}

/** Begins the store phase. Sends the value to every member, or to a stand-in if the member is down. */
export function storeEverywhere<V>(work: Work<V>): void {
  enter(work, 'store')
  replaceDown(work)
  requestEnough(work, work.slots.length)
}

/** Returns true if the event changed the state. */
function receive<V>(work: Work<V>, parts: QuorumParts<V>, event: QuorumEvent<V>): boolean {
  const { kind } = event
  if (kind === 'abort') fail(work, parts, 'The operation was aborted.')
  // An operation begins once, and ignores answers and timers until then.
  else if ((kind === 'begin') !== (work.phase === 'new')) return false
  else if (kind === 'begin') begin(work, parts)
  else if (kind !== 'timer') return countResponse(work, event)
  else if (event.timer === 'again') retryRequests(work)
  else if (event.timer === 'deadline') fail(work, parts, `No quorum answered within ${work.plan.deadlineMs} ms.`)
  return true
}

function begin<V>(work: Work<V>, parts: QuorumParts<V>): void {
  const { plan, given } = parts
  const { reads, writes } = plan.configuration.system
  enter(work, 'query')
  // With sloppy counting, each stand-in can replace one member that is down.
  let spare = plan.counting === 'sloppy' ? plan.standIns.length : 0
  const up = new Set(plan.order.filter(member => !plan.down.includes(member) || spare-- > 0))
  if ((given === undefined && !reads.suffices(up)) || (!parts.isRead && !writes.suffices(up))) {
    note(work, 'quorum refused')
    fail(work, parts, 'Too few replicas are up; nothing was sent. Retry when more are up.')
    return
  }
  work.effects.push({ kind: 'timer', timer: 'deadline', afterMs: plan.deadlineMs })
  setRetryTimer(work)
  if (given === undefined) {
    replaceDown(work)
    requestEnough(work, plan.atOnce)
  } else {
    work.versioned = given
    storeEverywhere(work)
  }
}

function replaceDown<V>(work: Work<V>): void {
  for (let i = 0; i < work.slots.length; i++) if (work.slots[i]!.state === 'no') standIn(work, i)
}

/** Ends the phase if a quorum has agreed, and the operation if a quorum is impossible. */
function settle<V>(work: Work<V>, parts: QuorumParts<V>): void {
  const { suffices } = quorumsOfPhase(work)
  if (suffices(membersFrom(countedSlots(work), 'yes'))) {
    const { needed, got, by, refused } = answersOf(work)
    if (work.phase === 'query' && finishQuery(work, parts) === 'store') settle(work, parts)
    // A spread here would take longer than the rest of the step.
    else finish(work, { kind: 'ok', value: work.versioned, needed, got, by, refused })
  } else if (!suffices(membersFrom(work.slots, 'idle'))) {
    note(work, 'impossible early')
    fail(work, parts, 'Too many replicas refused or failed.')
  }
}

/**
 * Returns the members' responses that count towards the quorum. With `notFound: 'waits'`, empty answers count only once
 * no more can arrive.
 */
function countedSlots<V>({ phase, slots, plan }: Work<V>): readonly Slot<V>[] {
  const isWaiting =
    phase === 'query' && plan.notFound === 'waits' && slots.some(({ state }) => state === 'open' || state === 'idle')
  return isWaiting ? slots.filter(({ found }) => found !== undefined) : slots
}

function finishQuery<V>(work: Work<V>, parts: QuorumParts<V>): 'done' | 'store' {
  for (const { state, found } of work.slots) {
    if (state !== 'yes' || found === undefined) continue
    work.versioned = work.versioned === undefined ? found : parts.join(work.versioned, found)
  }
  return parts.found(work)
}

/** A function, because TypeScript would keep `phase` narrowed across calls that change it. */
function isOpen({ phase }: { readonly phase: string }): boolean {
  return phase !== 'done'
}

function finish<V>(work: Work<V>, outcome: Outcome<V | undefined>): void {
  work.phase = 'done'
  work.effects.push({ kind: 'done', outcome })
}

/** Ends without a quorum. The outcome is `unknown` if any replica may hold the write. */
function fail<V>(work: Work<V>, parts: QuorumParts<V>, reason: string): void {
  const answers = answersOf(work)
  const isAnywhere = work.mayHold || work.slots.some(({ state }) => state !== 'no' && state !== 'idle')
  const isUnknown = !parts.isRead && work.phase === 'store' && isAnywhere
  finish(work, isUnknown ? unknown(parts.id, reason, answers) : failed(reason, answers))
}

function answersOf<V>({ phase, slots, plan }: Work<V>): Required<Answers> {
  const by: string[] = []
  const refused: string[] = []
  for (const { state, at, call } of slots) {
    if (state === 'yes') by.push(at)
    else if (state === 'no' && call > 0) refused.push(at)
  }
  return { needed: phase === 'store' ? plan.neededWrite : plan.neededRead, got: by.length, by, refused }
}
