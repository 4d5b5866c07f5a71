import { failed, ok, unknown } from '../base/outcome'
import type { Self } from '../base/protocol'
import { emptyContext } from '../clock/causal-context'
import type { AnyCrdt } from '../crdt/contract'
import { attest, change } from '../replica/change'
import type { Replica } from '../replica/replica'
import { itemProblem } from '../sync/item-size'
import { askTimer, hearPast, takeEdition } from './adopt'
import { emptyAges } from './age-state'
import { ageTimer, ageTimerOut, askAges, doubtAges, followAges, hearAge, startAges } from './age-steps'
import { answerPast, inEdition, passAnswer } from './answer-past'
import { followFirst, isApart, setApart } from './apart'
import { asideTimer, askAboutAside, loadAside, setAside, takeAside } from './aside'
import { changeClass, emptyClass, hear as hearClass, joinClass, startClass, tell, write } from './class-data'
import { compactClass, compactTimer, followGrowth } from './compaction'
import { followAgain, followAny } from './follow'
import { offerAgain } from './ghost'
import { findWriters, leaveWriters, takeOver } from './handover'
import { membersOf, membersRecord, nobody, votersOf } from './members'
import {
  askFor,
  carried,
  hearMembers,
  isRefused,
  isTooEarly,
  lookAtMembers,
  lookLater,
  membersTimer,
  settleEnded,
  tellPeers,
} from './membership'
import type { NodeEvent, NodeMachine } from './node-event'
import type { DataClass, NodeMessage } from './node-message'
import { type NodeParts, partsOf } from './node-parts'
import type { NodeOptions, NodeState } from './node-state'
import { ownProblem } from './own-problem'
import { copyTimer, copyTimerOut, followGain, savedClasses, tellBoth, tellCopy, tellMembers } from './partial'
import { deniedProblem, dropAnswers, isHiddenAsk, permitted } from './partial-gate'
import {
  connectPeer,
  disconnectPeer,
  followCopy,
  followWriters,
  hearPartial,
  isSilent,
  joinable,
  startPartial,
} from './partial-rights'
import { copyFor, emptyPartial, peersOf } from './partial-state'
import { endQuorum, requestQuorum } from './quorum-data'
import { hearQuorum, quorumTimer } from './quorum-data-events'
import { loadCopies } from './quorum-data-replica'
import { emptyQuorumData } from './quorum-data-state'
import { hearForRetake, hearRejection, retakeTimer, retakeTimers } from './retake'
import { beginPlanned, followMembers, meetEqual, planEdition } from './retire'
import { memoryFor } from './size'
import { rightClock, stampTime, timeSpan } from './steady-clock'
import { storedMembers, storedStrong } from './stored'
import { emptyStrong, endStrong, proxyLost, reply, requestStrong, strongTimer } from './strong'
import { releaseAnswers } from './strong-acceptor'
import { servesClient } from './strong-client'
import { hearMember, leaveQueues, lookAtQueue, queueTimer } from './strong-queue'
import { beginTurn, type Ended, type Gained, lifeIn, note, stateOf, type Taken, type Turn } from './turn'
import { countSleep, lose, meet, requestWeak, tickWeak } from './weak'
import { hearWeak } from './weak-hear'
import { emptyWeak } from './weak-state'

/**
 * The machine of each node of a store.
 *
 * A local change is answered in the same step and costs no bytes until it is written or sent; what others made is joined as it comes,
 * or when its causes are there. Strong data are agreed on by a majority of the members. A start is a new life: its writers are new
 * replica ids, so nothing that a crash took back is made again under the same dot. Only after a clean end may it go on as the same
 * writers (`handover.ts`).
 *
 * @throws InvariantError `argument` when the key of a strong datum is too long, ill-formed, or that of the members.
 * @throws InvariantError `schema` from the step of a start, when a record on disk is of another type; nothing is changed then.
 */
export function node<E extends AnyCrdt, C extends AnyCrdt>(
  options: NodeOptions<E, C>,
): (self: Self) => NodeMachine<E, C> {
  const parts = partsOf(options as NodeOptions)
  const initial: NodeState = {
    self: '',
    life: 0,
    aheadMs: 0,
    clock: rightClock,
    eventual: emptyClass(parts.eventual),
    causal: emptyClass(parts.causal),
    ages: emptyAges(),
    past: emptyContext(),
    strong: emptyStrong(),
    weak: emptyWeak(parts.weak.data),
    quorum: emptyQuorumData(),
    partial: emptyPartial(),
    handover: undefined,
    members: nobody,
    isRemoved: false,
    isCompacting: false,
    token: 0,
    saved: 0,
    damaged: [],
    kept: [],
  }
  return ({ id }) => {
    const machine: NodeMachine = {
      initial,
      step(state, event) {
        const turn = beginTurn(id, state, event)
        countSleep(turn, parts.weak, state)
        doubtAges(turn, parts.bounds, state)
        hear(turn, parts, event)
        goOn(turn, parts)
        followAges(turn, state)
        followGrowth(turn, parts, state)
        followWriters(turn, parts)
        if (turn.eventual.retired.coming !== undefined) followFirst(turn, parts.eventual)
        if (turn.causal.retired.coming !== undefined) followFirst(turn, parts.causal)
        return { state: stateOf(turn), effects: permitted(turn, parts.groups) }
      },
    }
    return machine as unknown as NodeMachine<E, C>
  }
}

function hear(turn: Turn, parts: NodeParts, event: NodeEvent): void {
  switch (event.kind) {
    case 'start':
      start(turn, parts, event)
      return
    case 'request':
      request(turn, parts, event)
      return
    case 'message':
      if (!isRefused(turn, event.from, event.message)) message(turn, parts, event.from, event.message)
      return
    case 'timer':
      timer(turn, parts, event.timer)
      return
    case 'persisted':
      turn.saved = Math.max(turn.saved, event.token)
      releaseAnswers(turn)
      savedClasses(turn, parts, event.token)
      for (const each of [parts.eventual, parts.causal]) beginPlanned(turn, each)
      takeOver(turn, parts, event.token)
      return
    case 'disconnected':
      disconnectPeer(turn, parts, event.peer)
      for (const each of [parts.eventual, parts.causal]) {
        setApart(turn, each.of, event.peer, undefined)
        followAny(turn, each)
      }
      lose(turn, parts.weak, event.peer)
      leaveQueues(turn, event.peer)
      proxyLost(turn, event.peer)
      return
    case 'pressed':
      tellBoth(turn, parts, event.peer, { kind: 'pressed', peer: event.peer, isSlow: event.isSlow })
      return
    case 'connected':
      if (event.role !== 'client') for (const each of [parts.eventual, parts.causal]) meetEqual(turn, each)
      connectPeer(turn, parts, event)
      dropAnswers(turn, event.peer)
      askFor(turn, event.peer)
      askAges(turn, parts.bounds, event.peer)
  }
}

/** What a step leads to within the node: messages to itself, operations that ended, members that are others. */
function goOn(turn: Turn, parts: NodeParts): void {
  for (;;) {
    if (turn.local.length > 0) message(turn, parts, turn.self, turn.local.shift() as NodeMessage)
    else if (turn.ended.length > 0) settleEnded(turn, parts, turn.ended.shift() as Ended)
    else if (turn.rejected.length > 0) {
      const { of, told } = turn.rejected.shift() as Turn['rejected'][number]
      hearRejection(turn, parts[of], told)
    } else if (turn.taken.length > 0) followCopy(turn, parts, turn.taken.shift() as Taken)
    else if (turn.gained.length > 0) followGain(turn, parts, turn.gained.shift() as Gained)
    else if (turn.carried.length > 0) carried(turn, turn.carried.shift() as string)
    else if (turn.isMembersNew) {
      turn.isMembersNew = false
      if (parts.isReliable) tellPeers(turn, peersOf(turn, 'eventual').keys())
      tellMembers(turn, parts)
      for (const each of [parts.eventual, parts.causal]) {
        followMembers(turn, each)
        followAny(turn, each)
      }
      askAges(turn, parts.bounds)
    } else return
  }
}

function start(turn: Turn, parts: NodeParts, event: Extract<NodeEvent, { kind: 'start' }>): void {
  const { records } = event
  turn.life = lifeIn(event)
  const torn = event.damaged
  turn.damaged = torn.length === 0 ? none : torn.filter(key => /^(strong|quorum)\//.test(key) || key === membersRecord)
  const { members } = event
  turn.kept = none
  turn.members =
    storedMembers(turn, records.get(membersRecord)) ?? (members.length === 0 ? nobody : membersOf(1, members))
  turn.isRemoved = turn.members.removed.includes(turn.self)
  turn.strong = storedStrong(turn, records, members)
  turn.weak = emptyWeak(parts.weak.data)
  loadCopies(turn, parts.quorum, records)
  startPartial(turn, records)
  for (const each of [parts.eventual, parts.causal]) {
    startClass(turn, each, records, torn)
    followMembers(turn, each)
    loadAside(turn, each, records)
  }
  findWriters(turn, event)
  turn.ages = emptyAges()
  turn.past = emptyContext()
  startAges(turn, parts.bounds)
  if (!parts.isReliable || turn.members.next !== undefined) lookLater(turn)
}

function request(turn: Turn, parts: NodeParts, event: Extract<NodeEvent, { kind: 'request' }>): void {
  const { operation, request: asked, isRetry = false } = event
  if (asked.kind === 'join') {
    const delta = asked.isOwn === true ? asked.delta : inEdition(turn, parts[asked.of], asked.delta)
    if (typeof delta === 'string') {
      reply(turn, operation, failed(delta))
      return
    }
    const version = joinable(turn, parts, { ...asked, delta })
    if (asked.isOwn === true && asked.isUnsent !== true && setAside(turn, parts[asked.of], version))
      reply(turn, operation, ok({ kind: 'changed', operation: undefined }))
    else
      joinClass(turn, parts[asked.of], operation, version, (...growth) =>
        asked.isOwn === true ? undefined : ownProblem(turn, parts, asked.of, ...growth),
      )
    return
  }
  if (asked.kind === 'leave') {
    leaveWriters(turn, parts)
    return
  }
  if (asked.kind === 'say' || asked.kind === 'hear' || asked.kind === 'quit') {
    requestWeak(turn, parts.weak, operation, asked)
    return
  }
  const unreadable = 'key' in asked ? deniedProblem(turn, parts.groups, asked.key) : undefined
  if (unreadable !== undefined) {
    reply(turn, operation, isRetry ? unknown(operation, unreadable) : failed(unreadable))
    return
  }
  if (asked.kind === 'quorum') {
    requestQuorum(turn, parts.quorum, event)
    return
  }
  if (asked.kind === 'end') {
    const ended = endQuorum(turn, parts.quorum, asked.of) ?? endStrong(turn, asked.of)
    reply(turn, operation, ended ?? unknown(asked.of, 'It is not under way here.'))
    return
  }
  if (!('of' in asked)) {
    requestStrong(turn, parts.strong, event)
    return
  }
  if (isRetry) {
    // A second change would be another one; whether the first was made is seen from its receipt.
    note(turn, 'retried change')
    reply(turn, operation, unknown(operation, 'A local change is not made again. Look for its receipt.'))
    return
  }
  if (turn.life === 0) {
    reply(turn, operation, failed('The node has not started.'))
    return
  }
  const part = parts[asked.of]
  const { type } = part
  if (asked.kind === 'attest') changeClass(turn, part, operation, before => attest(type, before))
  else if (asked.kind === 'offer') {
    const ghost = inEdition(turn, part, asked.ghost)
    if (typeof ghost === 'string') {
      reply(turn, operation, failed(ghost))
      return
    }
    const make = (before: Replica<AnyCrdt>) => offerAgain(type, before, ghost)
    changeClass(turn, part, operation, make, (...growth) => ownProblem(turn, parts, asked.of, ...growth))
  } else {
    const { recipe, now } = asked
    const make = (before: Replica<AnyCrdt>) =>
      change(
        type,
        before,
        recipe as (edit: unknown) => unknown,
        now === undefined ? {} : { now: stampTime(turn.clock, turn.moment, now) },
      )
    changeClass(turn, part, operation, make, (delta, before, after) => {
      const problem = itemProblem(type, delta.state, parts.messageBytes)
      return problem ?? ownProblem(turn, parts, asked.of, delta, before, after)
    })
  }
}

/** Nothing is written into it. */
const none: readonly never[] = []

/** For a message without data. */
const noMemory = { elsewhere: undefined, room: undefined }

function message(turn: Turn, parts: NodeParts, from: string, came: NodeMessage): void {
  if (isHiddenAsk(turn, parts.groups, from, came)) return
  if (came.to === 'partial') hearPartial(turn, parts, from, came)
  else if (came.to === 'retired') {
    if (came.kind === 'ask') answerPast(turn, parts[came.of], from, came)
    else if (came.via.length > 0) passAnswer(turn, parts[came.of], from, came)
    else if (from === turn.self) takeAside(turn, parts[came.of], came)
    else hearPast(turn, parts[came.of], from, came)
  } else if (came.to === 'members') hearMembers(turn, parts, from, came)
  else if (came.to === 'age') hearAge(turn, from, came)
  else if (came.to === 'quorum') hearQuorum(turn, parts.quorum, from, came)
  else if (came.to === 'strong') {
    if (!servesClient(turn, parts.strong, from, came) && !isTooEarly(turn, parts, came))
      hearMember(turn, parts.strong, from, came)
  } else if (came.to === 'weak') hearWeak(turn, parts.weak, from, came)
  else if (!isSilent(turn, parts, came.to, from)) {
    const part = parts[came.to]
    const copy = copyFor(turn, came.to, from)
    const isOther = isApart(turn, parts, came.to, from, came.sync)
    if (!isOther && hearForRetake(turn, part, from, came.sync)) takeEdition(turn, part)
    else if (!isOther) {
      const hasData = 'bytes' in came.sync
      const { elsewhere, room } = hasData ? memoryFor(parts.limits, turn, came.to, part.type) : noMemory
      const time = hasData ? timeSpan(turn.clock, turn.moment) : undefined
      const { wallMs, monotonicMs, random } = turn.moment
      const told = { kind: 'message', from, message: came.sync, elsewhere, room, time, wallMs, monotonicMs, random } as const // biome-ignore format: one line
      if (copy === undefined) hearClass(turn, part, told)
      else tellCopy(turn, parts, copy, told)
    }
    if (came.to === 'eventual') meet(turn, parts.weak, from)
  }
}

function timer(turn: Turn, parts: NodeParts, name: string): void {
  const space = name.indexOf(' ')
  const part = space < 0 ? name : name.slice(0, space)
  const rest = name.slice(space + 1)
  if (part === 'disk') write(turn, parts[rest as DataClass])
  else if (part === 'strong') strongTimer(turn, rest)
  else if (part === queueTimer) lookAtQueue(turn, rest)
  else if (part === 'weak') tickWeak(turn, parts.weak)
  else if (part === ageTimer) ageTimerOut(turn, parts.bounds, rest as DataClass)
  else if (part === 'quorum') quorumTimer(turn, parts.quorum, rest)
  else if (part === askTimer) followAgain(turn, parts[rest as DataClass])
  else if (part === asideTimer) askAboutAside(turn, rest as DataClass)
  else if (part === copyTimer) copyTimerOut(turn, parts, rest)
  else if (part === membersTimer)
    lookAtMembers(turn, parts, [...peersOf(turn, 'eventual').keys(), ...votersOf(turn.members)])
  else if (part === compactTimer) {
    turn.isCompacting = false
    for (const each of [parts.eventual, parts.causal]) {
      compactClass(turn, each, parts)
      planEdition(turn, each, parts)
    }
  } else if (part === retakeTimers) {
    const [of, ...names] = rest.split(' ')
    retakeTimer(turn, parts[of as DataClass], names.join(' '))
  } else if (part === 'eventual' || part === 'causal') tell(turn, parts[part], { kind: 'timer', timer: rest })
}
