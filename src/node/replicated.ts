/**
 * The part of eventual and causal data, which every node has. Each of the two classes has a replica, a sync machine and records of its own.
 *
 * They share one part, since hidden fields and the handover of writers concern both at once.
 */

import type { OperationId } from '../base/operation-id'
import { failed, ok, unknown } from '../base/outcome'
import { countReplicas } from '../clock/replica-map'
import type { AnyCrdt } from '../crdt/contract'
import { attest, change } from '../replica/change'
import type { Delta, Replica } from '../replica/replica'
import { itemProblem } from '../sync/item-size'
import { answerPast, inEdition, passAnswer } from './answer-past'
import { followFirst, isApart, meetEqual, setApart, tellFor } from './apart'
import { askAboutAside, joinsOf, loadAside, setAside, takeAside } from './aside'
import type { MachineName } from './class-data'
import { changeClass, hear, joinClass, offerAgain, saved, startClass, tell, write } from './class-data'
import { compactClass, followGrowth } from './compaction'
import { findWriters, leaveWriters, takeOver } from './handover'
import { followWriters, joinable, lackingProblem, startPartial } from './lacking'
import { votersOf } from './members'
import type { NodeEffect, NodeStart, PeerEvent, ReplicatedRequest, RequestEvent } from './node-event'
import type { ClassMessage, DataClass, ReplicatedMessage } from './node-message'
import { classes } from './node-message'
import type { NodeParts } from './node-parts'
import type { Gained, Part, Taken, Turn } from './part'
import { copyFor, partialWith } from './partial-state'
import type { Replicated } from './rebase'
import { elsewhere, memoryFor, sizeProblem } from './size'
import { stampTime, timeSpan } from './steady-clock'
import { note, reply } from './turn'

type ReplicatedTimer =
  | readonly ['replicated', 'compact']
  | readonly [DataClass, 'disk' | 'ask' | 'aside']
  | readonly [DataClass, MachineName, name: string]

/** Makes the part. */
export function replicatedPart(
  parts: Replicated,
): Part<unknown, ReplicatedMessage, ReplicatedRequest, ReplicatedTimer> {
  return {
    name: 'replicated',
    addresses: [...classes, 'partial', 'retired'],
    requests: ['change', 'join', 'offer', 'attest', 'save', 'flush', 'leave'],
    start: (turn, event) => start(turn, parts, event),
    request: (turn, event) => request(turn, parts, event),
    message: (turn, from, message) => receive(turn, parts, from, message),
    timer: (turn, timer) => timerOut(turn, parts, timer),
    saved: (turn, token) => savedUpTo(turn, parts, token),
    connected: (turn, event) => connected(turn, parts, event),
    disconnected: (turn, peer) => disconnected(turn, parts, peer),
    pressed(turn, peer, isSlow) {
      for (const of of classes) tellFor(turn, parts, of, peer, { kind: 'pressed', peer, isSlow })
    },
    membersChanged: turn => membersChanged(turn, parts),
    followUp: turn => followUp(turn, parts),
    afterEvent(turn, before) {
      if (turn.members.members.includes(turn.self)) followGrowth(turn, parts, before)
      if (turn.partial.lacks.length > 0) followWriters(turn, parts)
      if (turn.eventual.retired.coming !== undefined) followFirst(turn, parts, 'eventual')
      if (turn.causal.retired.coming !== undefined) followFirst(turn, parts, 'causal')
    },
    handOver: joinsOf,
  }
}

/** The effects of a step, of all parts, without messages about fields that their receiver may not read. */
export function permittedEffects(turn: Turn, parts: Replicated): readonly NodeEffect[] {
  return turn.partial.peers.size === 0 ? turn.effects : parts.rebase().permitted(turn, parts.groups)
}

/** Returns true if all fields are shared with all peers, and no snapshot is being fetched. */
function isPlain({ partial: { lacks, writers, peers, copies }, eventual, causal }: Turn): boolean {
  return (
    lacks.length + writers.size + peers.size + copies.size === 0 &&
    eventual.retake === undefined &&
    causal.retake === undefined
  )
}

function start(turn: Turn, parts: Replicated, event: NodeStart): void {
  const { records, damaged } = event
  startPartial(turn, records)
  for (const of of classes) {
    startClass(turn, parts[of], records, damaged)
    restoreForMembers(turn, parts, of)
    loadAside(turn, parts[of], records)
  }
  findWriters(turn, event)
}

function request(
  turn: Turn,
  parts: Replicated,
  { operation, request: asked, isRetry }: RequestEvent<ReplicatedRequest>,
): void {
  if (asked.kind === 'join') join(turn, parts, operation, asked)
  else if (asked.kind === 'leave') leaveWriters(turn, parts)
  else if (asked.kind === 'save') for (const of of classes) write(turn, parts[of])
  else if (asked.kind === 'flush') for (const of of classes) tell(turn, parts[of], { kind: 'timer', timer: 'batch' })
  else if (isRetry === true) {
    // A second change would be another one; whether the first was made is seen from its receipt.
    note(turn, 'retried change')
    reply(turn, operation, unknown(operation, 'A local change is not made again. Look for its receipt.'))
  } else if (turn.life === 0) reply(turn, operation, failed('The node has not started.'))
  else edit(turn, parts, operation, asked)
}

type Asked<Kind> = Extract<ReplicatedRequest, { readonly kind: Kind }>

function join(turn: Turn, parts: Replicated, operation: OperationId, asked: Asked<'join'>): void {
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
}

function edit(
  turn: Turn,
  parts: Replicated,
  operation: OperationId,
  asked: Asked<'change' | 'offer' | 'attest'>,
): void {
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

/** Why a change that is made here does not fit. */
function ownProblem(
  turn: Turn,
  parts: NodeParts,
  of: DataClass,
  delta: Delta<AnyCrdt>,
  before: Delta<AnyCrdt>,
  after: Delta<AnyCrdt>,
): string | undefined {
  const { type } = parts[of]
  const lacking = turn.partial.lacks.length === 0 ? undefined : lackingProblem(turn, parts[of], delta)
  if (lacking !== undefined) return lacking
  return sizeProblem(parts.ownLimits, { type, before, after, delta, elsewhere: elsewhere(turn, of) })
}

function receive(turn: Turn, parts: Replicated, from: string, message: ReplicatedMessage): void {
  if (message.to === 'partial') parts.rebase().hearPartial(turn, parts, from, message)
  else if (message.to === 'retired') {
    const part = parts[message.of]
    if (message.kind === 'ask') answerPast(turn, part, from, message)
    else if (message.via.length > 0) passAnswer(turn, part, from, message)
    else if (from === turn.self) takeAside(turn, part, message)
    else parts.rebase().hearPast(turn, part, from, message)
  } else if (isPlain(turn) || !parts.rebase().isSilent(turn, parts, message.to, from)) {
    receiveSync(turn, parts, from, message)
    if (message.to === 'eventual') for (const part of turn.parts) part.peerHeard?.(turn, from)
  }
}

/** For a message without data. */
const noMemory = { elsewhere: undefined, room: undefined }

function receiveSync(turn: Turn, parts: Replicated, from: string, { to: of, sync: message }: ClassMessage): void {
  const part = parts[of]
  const copy = copyFor(turn, of, from)
  if (isApart(turn, parts, of, from, message)) return
  if (turn[of].retake !== undefined && parts.rebase().hearForRetake(turn, part, from, message)) {
    parts.rebase().takeEdition(turn, part)
    return
  }
  const hasData = 'bytes' in message
  const { elsewhere, room } = hasData ? memoryFor(parts.limits, turn, of, part.type) : noMemory
  const time = hasData ? timeSpan(turn.clock, turn.moment) : undefined
  const { wallMs, monotonicMs, random } = turn.moment
  const told = { kind: 'message', from, message, elsewhere, room, time, wallMs, monotonicMs, random } as const
  if (copy === undefined) hear(turn, part, told)
  else parts.rebase().tellCopy(turn, parts, copy, told)
}

function timerOut(turn: Turn, parts: Replicated, timer: ReplicatedTimer): void {
  if (timer.length === 3) syncTimerOut(turn, parts, ...timer)
  else if (timer[1] === 'compact') compactAll(turn, parts)
  else if (timer[1] === 'disk') write(turn, parts[timer[0]])
  else if (timer[1] === 'aside') askAboutAside(turn, timer[0])
  else parts.rebase().followAgain(turn, parts[timer[0]])
}

/** The machine that set the timer may be gone. */
function syncTimerOut(turn: Turn, parts: Replicated, of: DataClass, machine: MachineName, timer: string): void {
  const told = { kind: 'timer', timer } as const
  if (machine === 'sync') tell(turn, parts[of], told)
  else if (machine !== 'retake') {
    const copy = turn.partial.copies.get(machine)
    if (copy !== undefined) parts.rebase().tellCopy(turn, parts, copy, told)
  } else if (turn[of].retake !== undefined) parts.rebase().tellFetching(turn, parts[of], told)
}

function compactAll(turn: Turn, parts: Replicated): void {
  turn.isCompacting = false
  for (const of of classes) {
    compactClass(turn, parts[of], parts)
    if (countReplicas(turn[of].sync.replica.seen) >= parts.retireMin) parts.rebase().planEdition(turn, parts[of], parts)
  }
}

function savedUpTo(turn: Turn, parts: Replicated, token: number): void {
  for (const of of classes) {
    const { disk } = turn[of]
    saved(turn, parts[of], token)
    if (turn.partial.copies.size > 0 && turn[of].disk !== disk)
      parts.rebase().tellCopies(turn, parts, of, { kind: 'saved', seen: turn[of].disk.saved })
  }
  for (const of of classes) if (turn[of].retired.planned !== undefined) parts.rebase().beginPlanned(turn, parts[of])
  takeOver(turn, parts, token)
}

function connected(turn: Turn, parts: Replicated, event: Extract<PeerEvent, { kind: 'connected' }>): void {
  const { peer, role, hidden = [], denied = role === 'server' ? hidden : undefined } = event
  // Loaded now, so that the first client of a server does not wait for a timer.
  if (role === 'client') parts.sync.broadcast()
  else for (const of of classes) meetEqual(turn, parts, of)
  if (isPlain(turn) && hidden.length + (denied?.length ?? 0) === 0) {
    if (denied !== undefined) turn.partial = partialWith(turn.partial, { rights: { peer, role, denied } })
    for (const of of classes) tell(turn, parts[of], { kind: 'connected', peer, role })
  } else parts.rebase().connectPeer(turn, parts, { peer, role, hidden, denied })
}

function disconnected(turn: Turn, parts: Replicated, peer: string): void {
  if (isPlain(turn)) for (const of of classes) tell(turn, parts[of], { kind: 'disconnected', peer })
  else parts.rebase().disconnectPeer(turn, parts, peer)
  for (const of of classes) {
    setApart(turn, of, peer, undefined)
    if (turn[of].retired.apart.size > 0) parts.rebase().followAny(turn, parts[of])
  }
}

function membersChanged(turn: Turn, parts: Replicated): void {
  const { epoch } = turn.members
  for (const of of classes) {
    tell(turn, parts[of], { kind: 'members', members: votersOf(turn.members), epoch })
    // Members get all fields, so partial copies have none.
    if (turn.partial.copies.size > 0)
      parts.rebase().tellCopies(turn, parts, of, { kind: 'members', members: [], epoch })
  }
  for (const of of classes) {
    restoreForMembers(turn, parts, of)
    if (turn[of].retired.apart.size > 0) parts.rebase().followAny(turn, parts[of])
  }
}

/** Only members restore retired writers, so a client can start offline without that code. */
function restoreForMembers(turn: Turn, parts: Replicated, of: DataClass): void {
  const { pasts, owed } = turn[of].retired
  if (pasts.size > 0 && (owed !== undefined || turn.members.members.includes(turn.self)))
    parts.rebase().followMembers(turn, parts[of])
}

function followUp(turn: Turn, parts: Replicated): boolean {
  if (turn.rejected.length > 0) {
    const { of, told } = turn.rejected.shift() as Turn['rejected'][number]
    parts.rebase().hearRejection(turn, parts[of], told)
  } else if (turn.taken.length > 0) parts.rebase().followCopy(turn, parts, turn.taken.shift() as Taken)
  else if (turn.gained.length > 0) parts.rebase().followGain(turn, parts, turn.gained.shift() as Gained)
  else return false
  return true
}
