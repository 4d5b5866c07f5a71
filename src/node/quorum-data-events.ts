/**
 * The part of quorum data: it passes requests, answers and timers to its operations and copies.
 */

import { invariant, show } from '../base/error'
import { failed } from '../base/outcome'
import { champGet } from '../collections/champ'
import type { AnyCrdt } from '../crdt/contract'
import type { Quorum } from '../policy/quorum'
import type { QuorumAnswer } from '../quorum/quorum-ask'
import { isSameAsk } from './ask-name'
import { membersKey, votersOf } from './members'
import type { NodeOptions } from './node-state'
import { heldLimits } from './node-state'
import type { RunTimer } from './operations'
import { abortOutdated, answeredRun, isHiddenAsk, isHiddenRequest, ownId } from './operations'
import type { Part } from './part'
import type { Copy } from './quorum-copy'
import { copiesOf } from './quorum-copy'
import { begin, beginBeside, endQuorum, finish, requestQuorum, step, take } from './quorum-data'
import { askedForCopy, loadCopies, type QuorumDatum, type QuorumParts, understood } from './quorum-data-replica'
import type { QuorumContext, QuorumProxyWork, QuorumRequest, QuorumRun, WithQuorum } from './quorum-data-state'
import { emptyQuorumData } from './quorum-data-state'
import { proxyWorkFor } from './quorum-proxy'
import type { QuorumMessage } from './quorum-wire'
import { quorumCodec } from './quorum-wire'
import { sizeOfPart } from './size'

/**
 * Makes the part for these fields.
 *
 * @throws InvariantError `argument` when a field has the key of the members, or of a strong register.
 */
export function quorumPart(
  fields: { readonly [key: string]: Quorum<AnyCrdt> },
  { sync, limits, judge, groups = {} }: NodeOptions,
  operationsMax: number,
): Part<WithQuorum, QuorumMessage, QuorumRequest, RunTimer> {
  const keys = Object.keys(fields)
  const twice = keys.find(key => key === membersKey || Object.hasOwn(groups, key))
  invariant(twice === undefined, 'argument', () => {
    return `Node: a quorum datum has a key of its own, got ${show(twice)}, which is the members' or that of a strong datum.`
  })
  const data = new Map(
    Object.entries(fields).map(([key, declared]) => [key, { declared, copies: copiesOf(declared.type) }]),
  )
  const { fieldBytesMax } = heldLimits(limits)
  const parts: QuorumParts = { data, operationsMax, limits: sync?.limits ?? {}, fieldBytesMax, judge }
  return {
    name: 'quorum',
    requests: ['quorum'],
    initial: { quorum: emptyQuorumData() },
    codec: quorumCodec,
    start: (turn, event) => loadCopies(turn, parts, event),
    request(turn, event) {
      if (!isHiddenRequest(turn, groups, event.request.key, event)) requestQuorum(turn, parts, event)
    },
    cancel: (turn, id) => endQuorum(turn, parts, id),
    message(turn, from, message) {
      if (!isHiddenAsk(turn, groups, from, message)) hearQuorum(turn, parts, from, message)
    },
    timer: (turn, timer) => quorumTimer(turn, parts, timer),
    epochChanged: turn => abortOutdated(turn, turn.quorum.running, (run, event) => step(turn, data, run, event)),
    transfers: {
      keys,
      held: ({ quorum }) => [...keys.filter(key => champGet(quorum.replica.copies, key) !== undefined), ...quorum.lost],
      start(turn, key) {
        if (turn.quorum.running.some(each => each.key === key && each.work.kind === 'transfer')) return
        // It does not queue: operations under way may be waiting for the next members.
        beginBeside(turn, data, { id: ownId(turn), key, work: { kind: 'transfer' } })
      },
    },
    bytes: ({ quorum }) => sizeOfPart(quorum.replica.copies),
  }
}

/** A message of quorum data came, perhaps from this node itself. */
function hearQuorum(turn: QuorumContext, parts: QuorumParts, from: string, message: QuorumMessage): void {
  if (message.kind === 'read' || message.kind === 'write') {
    const work = proxyWorkFor(turn, parts, from, message)
    if (work === undefined) askedForCopy(turn, parts, from, message)
    else if (work !== 'answered') look(turn, parts, message.key, work)
    return
  }
  const run = answeredRun(turn, turn.quorum.running, message.name)
  if (run === undefined) return
  const came = { from, call: message.name.call, ...turn.moment }
  // What a read brings back to members it need not: they look for themselves.
  const isRepair = run.made === undefined && run.state.phase === 'store'
  const isDecided = run.work.kind === 'quorum' && !isRepair && votersOf(turn.members).includes(from)
  if (message.kind === 'denied' && isDecided) {
    denied(turn, parts, run, message.reason)
    return
  }
  const answer = understood(turn, from, () => answerOf(parts, run, message))
  if (answer === undefined) step(turn, parts.data, run, { kind: 'failure', isCertain: true, ...came })
  else understood(turn, from, () => step(turn, parts.data, run, { kind: 'answer', answer, ...came }))
}

/** Reads for a peer. It does one thing at a time to a datum, so whatever else it has asked for it has given up. */
function look(turn: QuorumContext, { data, operationsMax }: QuorumParts, key: string, work: QuorumProxyWork): void {
  const { running } = turn.quorum
  const itsOwn = running.find(each => each.key === key && each.work.kind === 'proxy' && each.work.from === work.from)
  if (itsOwn !== undefined && isSameAsk((itsOwn.work as QuorumProxyWork).name, work.name)) return
  if (itsOwn !== undefined) take(turn, itsOwn)
  if (running.length < operationsMax) beginBeside(turn, data, { id: ownId(turn), key, work })
}

/** A member has rejected a change. The members of a store have the same rules, so others are not awaited, unless one has stored it already. */
function denied(turn: QuorumContext, { data }: QuorumParts, run: QuorumRun, reason: string): void {
  const mayHold = run.mayHold || run.state.slots.some(({ state }) => state === 'yes')
  take(turn, run)
  finish(turn, data, { ...run, mayHold }, failed(reason))
}

/** Undefined for a refusal. Throws what a copy throws that does not decode. */
function answerOf(
  { data, limits }: QuorumParts,
  { key, epoch }: QuorumRun,
  message: Extract<QuorumMessage, { kind: 'found' | 'nothing' | 'stored' | 'refusal' | 'denied' }>,
): QuorumAnswer<Copy> | undefined {
  if (message.kind === 'refusal' || message.kind === 'denied') return undefined
  if (message.kind === 'stored') return { kind: 'stored', epoch, durability: 'durable' }
  const { copies } = data.get(key) as QuorumDatum
  return { kind: 'found', epoch, found: message.kind === 'found' ? copies.decode(message.copy, limits) : undefined }
}

/** A timer of a round, perhaps one that is over. */
function quorumTimer(turn: QuorumContext, { data }: QuorumParts, [, , attempt, timer]: RunTimer): void {
  const run = turn.quorum.running.find(each => each.attempt === attempt)
  if (run === undefined) return
  if (timer !== 'pause') {
    step(turn, data, run, { kind: 'timer', timer, ...turn.moment })
    return
  }
  take(turn, run)
  // Others have carried it over.
  if (run.work.kind !== 'transfer' || run.epoch === turn.members.epoch) begin(turn, data, run)
}
