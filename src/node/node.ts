/**
 * The kernel of a node: it passes each event to the parts, and collects their state and effects.
 */

import type { Machine } from '../base/machine'
import { memoByIdentity } from '../base/memo'
import type { Outcome } from '../base/outcome'
import { unknown } from '../base/outcome'
import type { Moment, Self } from '../base/protocol'
import { emptyContext } from '../clock/causal-context'
import { emptyClass } from './class-data'
import { nobody } from './members'
import { loadMembers } from './members-codec'
import type {
  CancelRequest,
  NodeEffect,
  NodeEvent,
  NodeReply,
  NodeRequest,
  NodeStart,
  PeerEvent,
  RequestEvent,
} from './node-event'
import type { NodeMessage } from './node-message'
import type { NodeParts } from './node-parts'
import { partsOf } from './node-parts'
import type { NodeOptions, NodeState } from './node-state'
import type { Part, Timer, Turn } from './part'
import { emptyPartial } from './partial-state'
import type { ReplicatedCode } from './rebase'
import { permittedEffects, replicatedPart } from './replicated'
import { clockAt, rightClock } from './steady-clock'
import { lifeIn, partFor, releaseAnswers, reply } from './turn'

/** The code of a node besides the kernel. Its functions may throw while a module is not loaded; the caller then repeats the step. */
export interface NodeCode extends ReplicatedCode {
  /** The parts that run from the start, after the replicated one. */
  readonly parts: readonly Part[]
  /** A member also votes on fields that its own schema lacks, so other parts are added on first use. */
  readonly findPart: Turn['findPart']
}

/** One node as a machine. */
export interface NodeMachine extends Machine<NodeState, NodeEvent, NodeEffect> {
  /** The parts that run in a state. */
  readonly partsIn: (state: NodeState) => readonly Part[]
}

/**
 * The machine of each node of a store.
 *
 * A local change is answered in the same step and costs no bytes until it is written or sent. Each start has new writers, so nothing
 * that a crash took back is made again under the same dot. Only after a clean end may it keep its writers (`handover.ts`).
 *
 * @throws InvariantError `schema` from the step of a start, when a record on disk is of another type; nothing is changed then.
 */
export function node(options: NodeOptions, code: NodeCode): (self: Self) => NodeMachine {
  const settings = { ...partsOf(options, code.sync), rebase: code.rebase, sync: code.sync }
  const { findPart } = code
  const first: readonly Part[] = [replicatedPart(settings), ...code.parts]
  const withAdded = memoByIdentity((added: readonly string[]) => [
    ...first,
    ...added.flatMap(name => findPart(name) ?? []),
  ])
  const partsIn = ({ added }: NodeState): readonly Part[] => (added.length === 0 ? first : withAdded(added))
  const initial: NodeState = Object.assign(emptyNode(settings), ...first.map(part => part.initial))
  return ({ id }) => ({
    initial,
    partsIn,
    step(state, event) {
      const turn = beginStep(id, state, event, partsIn(state), findPart)
      for (const part of turn.parts) part.beforeEvent?.(turn, state)
      dispatch(turn, event)
      while (followUp(turn));
      for (const part of turn.parts) part.afterEvent?.(turn, state)
      return { state: stateOf(turn), effects: permittedEffects(turn, settings) }
    },
  })
}

function dispatch(turn: Turn, event: NodeEvent): void {
  switch (event.kind) {
    case 'start':
      start(turn, event)
      break
    case 'request':
      request(turn, event)
      break
    case 'message':
      for (const part of turn.parts) if (part.refuses?.(turn, event.from, event.message)) return
      deliver(turn, event.from, event.message)
      break
    case 'timer': {
      const timer = event.detail as Timer
      partFor(turn, timer[0])?.timer?.(turn, timer)
      break
    }
    case 'persisted':
      turn.saved = Math.max(turn.saved, event.token)
      releaseAnswers(turn)
      for (const part of turn.parts) part.saved?.(turn, event.token)
      break
    case 'connected':
    case 'disconnected':
    case 'pressed':
      for (const part of turn.parts) tellOfPeer(turn, part, event)
  }
}

function tellOfPeer(turn: Turn, part: Part, event: PeerEvent): void {
  if (event.kind === 'connected') part.connected?.(turn, event)
  else if (event.kind === 'disconnected') part.disconnected?.(turn, event.peer)
  else part.pressed?.(turn, event.peer, event.isSlow)
}

function start(turn: Turn, event: NodeStart): void {
  turn.life = lifeIn(event)
  for (const key of [...event.records.keys(), ...event.damaged])
    if (key.includes('/')) partFor(turn, key.slice(0, key.indexOf('/')))
  loadMembers(turn, event)
  for (const part of turn.parts) part.start?.(turn, event)
}

function request(turn: Turn, event: RequestEvent<NodeRequest>): void {
  const { kind } = event.request
  if (kind === 'end') {
    const { of } = event.request as CancelRequest
    let outcome: Outcome<NodeReply> | undefined
    for (const part of turn.parts) outcome ??= part.cancel?.(turn, of)
    reply(turn, event.operation, outcome ?? unknown(of, 'It is not under way here.'))
  } else for (const part of turn.parts) if (part.requests?.includes(kind)) part.request?.(turn, event)
}

function deliver(turn: Turn, from: string, message: NodeMessage): void {
  partFor(turn, message.to)?.message?.(turn, from, message)
}

/** Does the next piece of work that the step has caused within the node. Returns false if none is left. */
function followUp(turn: Turn): boolean {
  if (turn.local.length > 0) {
    deliver(turn, turn.self, turn.local.shift() as NodeMessage)
    return true
  }
  // Later parts build on earlier ones, so they finish their work first.
  for (let at = turn.parts.length - 1; at >= 0; at--) if (turn.parts[at]?.followUp?.(turn)) return true
  return false
}

const none: readonly never[] = []

function emptyNode(settings: NodeParts): NodeState {
  return {
    self: '',
    aheadMs: 0,
    life: 0,
    clock: rightClock,
    eventual: emptyClass(settings.eventual),
    causal: emptyClass(settings.causal),
    past: emptyContext(),
    partial: emptyPartial(),
    handover: undefined,
    members: nobody,
    isRemoved: false,
    voting: { token: 0, held: none, runs: 0, given: none, transferred: none },
    added: none,
    isCompacting: false,
    token: 0,
    saved: 0,
    damaged: none,
    kept: none,
  }
}

// Both copies are written out: a spread takes ten times as long.

function beginStep(
  self: string,
  state: NodeState,
  { wallMs, monotonicMs, random }: Moment,
  parts: readonly Part[],
  findPart: Turn['findPart'],
): Turn {
  const { life, eventual, causal, past, partial, handover, members, isRemoved, voting, added, isCompacting, token, saved, damaged, kept } = state // biome-ignore format: one line
  const moment = { wallMs, monotonicMs, random }
  const clock = life === 0 ? state.clock : clockAt(state.clock, state.aheadMs, moment)
  const turn: Turn = { self, moment, parts, findPart, effects: [], local: [], rejected: [], gained: [], taken: [], isMembersNew: false, life, clock, eventual, causal, past, partial, handover, members, isRemoved, voting, added, isCompacting, token, saved, damaged, kept } // biome-ignore format: one line
  return withPartStates(turn, state, parts)
}

function stateOf(turn: Turn): NodeState {
  const { self, moment, life, clock, eventual, causal, past, partial, handover, members, isRemoved, voting, added, isCompacting, token, saved, damaged, kept } = turn // biome-ignore format: one line
  const aheadMs = moment.wallMs - moment.monotonicMs
  const state: NodeState = { self, aheadMs, life, clock, eventual, causal, past, partial, handover, members, isRemoved, voting, added, isCompacting, token, saved, damaged, kept } // biome-ignore format: one line
  return withPartStates(state, turn, turn.parts)
}

type Properties = Record<string, unknown>

function withPartStates<Target extends object>(target: Target, source: object, parts: readonly Part[]): Target {
  for (const { initial } of parts)
    if (initial !== undefined)
      for (const name in initial as Properties) (target as Properties)[name] = (source as Properties)[name]
  return target
}
