// A register on plain quorum reads and writes, with stand-ins that replay hints, and the mistakes that people make with
// it.

import {
  configuration,
  counts,
  dropHint,
  expireHints,
  forgetTarget,
  type Hint,
  hintsFor,
  type Machine,
  majorities,
  type OperationId,
  type Protocol,
  type ProtocolEffect,
  type ProtocolEvent,
  type QuorumAnswer,
  type QuorumAsk,
  type QuorumOperation,
  type QuorumPolicy,
  type QuorumState,
  quorumPlan,
  quorumRead,
  quorumWrite,
  randomInt,
  replayOf,
  type ServeMessage,
  type ServeState,
  serve,
} from 'meldkit'
import { checkRegular, type History, type Verdict } from 'meldkit/check'
import { type Scenario, usualFaults } from 'meldkit/simulate'
import { addingUp, type MovingReplicaState, movingAt, movingReplica } from './moving-plain'
import { resuming } from './resuming'

export type PlainBug =
  | 'a repair overwrites'
  | 'a hint counts under a strict level'
  | 'hints are replayed in order of arrival'
  | 'one replica is counted twice'
  | 'N counts only reachable members'
  | 'a retry takes a fresh version'
  | 'a writer counts by itself'
  | 'answers of all epochs add up'
  | 'new members count before they have anything'
  | 'there is no joint epoch'

export interface Tagged {
  readonly version: readonly [counter: number, writer: string]
  readonly value: number
}

export type PlainRequest = { readonly down: readonly string[]; readonly stamp: number } & (
  | { readonly kind: 'write'; readonly value: number }
  | { readonly kind: 'read' }
  /** Takes the register to the next members, and reads it there. */
  | { readonly kind: 'move' }
)

export const newerTagged = (held: Tagged, offered: Tagged): Tagged => {
  const [a, b] = [held.version, offered.version]
  return b[0] > a[0] || (b[0] === a[0] && b[1] > a[1]) ? offered : held
}

export interface PlainOptions {
  readonly bug?: PlainBug
  readonly r?: number
  readonly w?: number
  readonly standIns?: number
  readonly policy?: Partial<QuorumPolicy>
  /** True if clients guess which members are down, sometimes wrongly. */
  readonly guesses?: boolean
  /** True if versions are arbitrary client stamps, so that a retry has the version of the first attempt. */
  readonly stamps?: boolean
  readonly check?: (history: History) => Verdict
  /** True if the members change during the run, from three of five nodes to another three. */
  readonly moves?: boolean
}

type Ask = QuorumAsk<Tagged>
type Answer = QuorumAnswer<Tagged>
type Message = ServeMessage<Ask, Answer>
type Stored = MovingReplicaState
type Reply = Tagged | undefined
type Event = ProtocolEvent<Message, PlainRequest, Stored>
type Effect = ProtocolEffect<Message, Reply, Stored>
type Served = ServeState<Stored, Ask, Answer, Reply>
export interface PlainState {
  readonly served: Served
  /** The hints replayed since the node started, by call. */
  readonly replayed: readonly Hint<Tagged>[]
  readonly life: number
}

const hintsId = 'hints/1' as OperationId
const members = ['n1', 'n2', 'n3']
const gone = ['n1', 'n2']

const plainOperation = (
  { bug, r = 2, w = 2, standIns = 0, policy, stamps, moves }: PlainOptions,
  request: PlainRequest,
  id: OperationId,
  at = 1,
  before?: QuorumState<Tagged>,
): QuorumOperation<Tagged, Reply> => {
  const reached = members.filter(member => !request.down.includes(member))
  const isShrunk = bug === 'N counts only reachable members' && reached.length > 0
  const system = isShrunk ? majorities(reached) : counts(members, { read: r, write: w })
  const isSloppy = bug === 'a hint counts under a strict level' && request.kind === 'write'
  const plan = quorumPlan({
    configuration: moves === true ? movingAt(at, bug) : configuration(system),
    deadlineMs: moves === true ? 300 : 1000,
    againMs: 60,
    windowMs: moves === true ? 1500 : 400,
    down: isShrunk ? [] : request.down,
    standIns: (moves === true ? ['n6'] : ['n4', 'n5']).slice(0, standIns),
    repair: 'none',
    ...policy,
    ...(request.kind === 'move'
      ? { repair: bug === 'new members count before they have anything' ? 'none' : 'awaited' }
      : {}),
    ...(isSloppy ? { counting: 'sloppy' } : {}),
  })
  const common = { id, key: 'x', plan, join: newerTagged }
  if (request.kind !== 'write') return quorumRead(common)
  const { value, stamp } = request
  if (bug === 'a writer counts by itself') {
    return quorumWrite({ ...common, write: { version: [stamp % 3, id], value } })
  }
  if (stamps === true) return quorumWrite({ ...common, write: { version: [stamp, ''], value } })
  // A retry reuses its version, because another version would be a second write.
  if (before?.versioned?.version[1] === id) return quorumWrite({ ...common, write: before.versioned })
  return quorumWrite({ ...common, write: found => ({ version: [(found?.version[0] ?? 0) + 1, id], value }) })
}

/** Takes a second answer of one replica for that of another. */
const countsTwice = <Value>(operation: QuorumOperation<Tagged, Value>): QuorumOperation<Tagged, Value> => ({
  ...operation,
  step(state, event) {
    if (event.kind !== 'answer' || !state.slots.some(slot => slot.call === event.call && slot.state === 'yes')) {
      return operation.step(state, event)
    }
    const other = state.slots.find(slot => slot.state === 'open')
    return operation.step(state, other === undefined ? event : { ...event, from: other.at, call: other.call })
  },
})

const joinOf = (bug: PlainBug | undefined) =>
  bug === 'a repair overwrites' ? (_: Tagged, offered: Tagged) => offered : newerTagged

/** A replica that adopts later epochs. */
const replicaOf = (id: string, bug: PlainBug | undefined) => movingReplica(id, joinOf(bug), bug)

const operationOf = (options: PlainOptions, request: PlainRequest, id: OperationId, epoch: number) =>
  resuming<QuorumState<Tagged>, Ask, Answer, Reply>({
    id,
    epoch: request.kind === 'move' ? Math.max(2, epoch) : epoch,
    triesMax: 20,
    laterOf: answer => answer.epoch,
    following: at => (request.kind === 'move' && at === 2 ? 3 : undefined),
    make: (at, before) => {
      const made = plainOperation(options, request, id, at, before)
      return options.bug === 'answers of all epochs add up' ? addingUp(made, at) : made
    },
  })

const node = (id: string, options: PlainOptions): Machine<PlainState, Event, Effect> => {
  const { bug } = options
  const inner = serve<Stored, PlainRequest, Ask, Answer, Reply>({
    replica: replicaOf(id, bug),
    operation: (request, operation, { stored }) => {
      if (options.moves === true) return operationOf(options, request, operation, stored.epoch)
      const made = plainOperation(options, request, operation)
      return bug === 'one replica is counted twice' ? countsTwice(made) : made
    },
  })({ id })

  const store = (state: PlainState, stored: Stored): { state: PlainState; effects: readonly Effect[] } => {
    const { served } = state
    if (stored === served.replica.stored) return { state, effects: [] }
    const token = served.replica.token + 1
    const replica = { ...served.replica, stored, token }
    return {
      state: { ...state, served: { ...served, replica } },
      effects: [{ kind: 'persist', token, key: 'replica', value: stored }],
    }
  }

  const entered = (state: PlainState, epoch: number): { state: PlainState; effects: readonly Effect[] } => {
    const { stored } = state.served.replica
    return epoch > stored.epoch ? store(state, { ...stored, epoch }) : { state, effects: [] }
  }

  const replay = (state: PlainState, wallMs: number): { state: PlainState; effects: readonly Effect[] } => {
    const { stored } = state.served.replica
    const kept = expireHints(stored.hints, wallMs)
    // Hints for removed members are dropped, and do not go to their replacements.
    const left = options.moves === true && stored.epoch > 2 ? gone.reduce(forgetTarget, kept) : kept
    const due = [...members, 'n4', 'n5'].flatMap(target => hintsFor(left, target, wallMs, 4))
    const expired: Effect[] = kept === stored.hints ? [] : [{ kind: 'note', note: 'hint expired' }]
    if (left !== kept) expired.push({ kind: 'note', note: 'hint of a replaced member dropped' })
    const step = store(state, left === stored.hints ? stored : { ...stored, hints: left })
    const sends = due.map((hint, i): Effect => {
      const call = state.replayed.length + i
      return {
        kind: 'send',
        to: hint.target,
        message: { kind: 'ask', operation: hintsId, attempt: state.life, call, ask: replayOf(hint, stored.epoch) },
      }
    })
    return {
      state: { ...step.state, replayed: [...state.replayed, ...due] },
      effects: [...expired, ...step.effects, ...sends, { kind: 'timer', timer: 'hints', afterMs: 90 }],
    }
  }

  return {
    initial: { served: inner.initial, replayed: [], life: 0 },
    step(state, event) {
      if (event.kind === 'timer' && event.timer === 'hints') return replay(state, event.wallMs)
      if (event.kind === 'message' && event.message.operation === hintsId && event.message.kind === 'answer') {
        const { attempt, call, answer } = event.message
        const hint = state.replayed[call]
        if (attempt !== state.life || hint === undefined) return { state, effects: [] }
        // The target is in a later epoch. The stand-in adopts it, and may find that the target was removed.
        if (answer.kind !== 'stored') return entered(state, answer.epoch)
        const { stored } = state.served.replica
        const left = dropHint(stored.hints, hint, newerTagged)
        const step = left === stored.hints ? { state, effects: [] } : store(state, { ...stored, hints: left })
        return { state: step.state, effects: [{ kind: 'note', note: 'hint replayed' }, ...step.effects] }
      }
      const before = state.served.replica.stored.hints
      const isReplay = event.kind === 'message' && event.message.operation === hintsId
      const own =
        isReplay && bug === 'hints are replayed in order of arrival' ? replayOver(state, event.message) : state
      const { state: served, effects } = inner.step(own.served, event)
      const next = {
        served,
        replayed: event.kind === 'start' ? [] : state.replayed,
        life: event.kind === 'start' ? event.monotonicMs : state.life,
      }
      const notes: Effect[] = []
      if (event.kind === 'start') notes.push({ kind: 'timer', timer: 'hints', afterMs: 90 })
      else if (before !== served.replica.stored.hints) notes.push({ kind: 'note', note: 'hint stored' })
      // The coordinator's replica adopts the epoch too.
      const on = entered(
        next,
        event.kind === 'message' && event.message.kind === 'answer' ? event.message.answer.epoch : 0,
      )
      return { state: on.state, effects: [...effects, ...notes, ...on.effects] }
    },
  }
}

/** Forgets the stored value, so that the replayed hint overwrites it. */
function replayOver(state: PlainState, message: Message): PlainState {
  if (message.kind !== 'ask' || message.ask.kind !== 'write') return state
  const { served } = state
  const stored = { ...served.replica.stored, copies: replicaOf('', undefined).initial.copies }
  return { ...state, served: { ...served, replica: { ...served.replica, stored } } }
}

/** Reads and writes of unique values. The default check is for a regular register, which needs R + W > N. */
export function plainScenario(options: PlainOptions = {}): Scenario<PlainState, Message, PlainRequest, Reply, Stored> {
  const { bug, standIns = 0, guesses = false, stamps = false, moves = false } = options
  const protocol: Protocol<PlainState, Message, PlainRequest, Reply, Stored> = ({ id }) => node(id, options)
  const canRetry = stamps || bug === 'a retry takes a fresh version'
  return {
    name: bug === undefined ? 'plain quorums' : `plain quorums where ${bug}`,
    protocol,
    nodes: (moves ? 5 : 3) + standIns,
    // Any set of this many nodes contains enough members.
    coreNodes: (moves ? 4 : Math.max(options.r ?? 2, options.w ?? 2)) + standIns,
    faults: usualFaults.filter(kind => canRetry || kind !== 'retry'),
    workload: {
      // An operation may meet a later epoch shortly before its deadline, and begin again.
      ...(moves ? { timeoutMs: 700 } : {}),
      request: (random, number) => {
        const [coin, next] = randomInt(random, 2)
        const [guess, rest] = randomInt(next, 8)
        const down = guesses ? members.filter((_, i) => guess === i || (guess === 7 && i < 2)) : []
        const stamp = number + 1
        if (moves && stamp % 4 === 0) return [{ kind: 'move', down: [], stamp }, rest]
        return [coin === 0 ? { kind: 'read', down, stamp } : { kind: 'write', value: number + 1, down, stamp }, rest]
      },
      operation: request => (request.kind === 'write' ? { name: 'write', input: request.value } : { name: 'read' }),
      answer: (reply, request) => ({
        ...(request.kind === 'write' ? {} : { output: reply?.value ?? null }),
        ...(reply === undefined ? {} : { version: reply.version }),
      }),
    },
    check: options.check ?? (history => checkRegular(history, 'weak')),
    settled: nodes => {
      const keeping = [...nodes].filter(([, { served }]) => served.replica.stored.hints.size > 0).map(([name]) => name)
      return keeping.length === 0 ? undefined : `${keeping.join(' and ')} keep hints.`
    },
  }
}
