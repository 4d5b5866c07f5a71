/**
 * Clients as the witnesses of a sole member, which has no other member to remember its writes.
 *
 * The member numbers each step that changes strong or quorum data. It sends the last saved number (a "mark") before any
 * message about such data. The client saves the mark, and returns it first on each connection. A member that lacks that
 * write stops all fields (`loss.ts`), or those that the client may change (`field-stop.ts`).
 */

import { champDelete, champEntries, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { isAlone } from '../../protocol/base/members'
import { persist, setTimer } from '../../protocol/kernel/effects'
import type { NodeEffect } from '../../protocol/kernel/node-event'
import { keysChangedIn } from '../../protocol/kernel/part'
import type { NodeOptions, NodeState } from '../../protocol/state/node-state'
import { fieldsIn } from '../../protocol/state/partial-state'
import type { AskName, NodeMessage } from '../../protocol/wire/node-message'
import { changeBy, hasVote, sendRefusal } from '../membership/operations'
import { knowsMarks } from './earlier-releases'
import { stopFields } from './field-stop'
import { lose, setLoss } from './loss'
import {
  encodeReport,
  includes,
  isSameWrite,
  lastMark,
  type Mark,
  type Prover,
  type RecoveryMessage,
  type Report,
  reportOfMarks,
  withFloor,
} from './report'
import { noMarks, type RecoveryContext, saveMs, saveNext, update, type WithRecovery } from './state'

/** The record of a client. It holds a report with only marks. */
export const witnessedRecord = 'recovery/witnessed'

/**
 * The messages without strong or quorum data. A notice of `live` only causes a read, whose answer has the mark. Every
 * other message needs a mark, so new parts are covered by default.
 */
const unrelated: readonly string[] = [
  'eventual',
  'causal',
  'outbox',
  'schema',
  'members',
  'weak',
  'age',
  'recovery',
  'live',
]

/** A client's count is capped here, so that the member's later counts remain safe integers. */
const countMax = 4e15

/** Sends before all other effects of this step. */
function sendFirst(context: RecoveryContext, peers: Iterable<string>, report: Report): void {
  const message: RecoveryMessage = { to: 'recovery', kind: 'update', ...report }
  const later = context.effects.splice(0)
  for (const to of peers) context.effects.push({ kind: 'send', to, message })
  for (const effect of later) context.effects.push(effect)
}

/**
 * Assigns a write number to a step that has changed data. A read gets none: it changes only Paxos ballots, which a room
 * server does not save.
 */
export function numberChanges(context: RecoveryContext, before: NodeState, keys: readonly string[]): void {
  if (context.voting.token === before.voting.token) return
  const changed = keysChangedIn(context.parts, before, context)
  if (changed.some(key => keys.includes(key))) saveNext(context, [])
}

/** Sends the last saved mark, or the loss, to the clients that this step addresses and that lack it. */
export function informClients(context: RecoveryContext, { recovery: before }: Partial<WithRecovery>): void {
  const { saved, savedLoss: loss, informed: all, refused } = context.recovery
  // After a data loss no mark is sent, so that clients keep the mark that revealed the loss.
  const latest = (loss ?? context.recovery.loss) === undefined ? saved.lives.slice(-1) : []
  const isLossNew = loss !== before?.savedLoss
  const peers = isLossNew ? Array.from(champEntries(all), ([peer]) => peer) : []
  if (latest.length === 0 && loss === undefined && !isLossNew) return
  let informed = saved === before?.saved || loss !== undefined ? all : emptyChamp<string, true>()
  for (const effect of context.effects) {
    if (!needsMark(context, effect) || champGet(informed, effect.to)) continue
    informed = champSet(informed, effect.to, true)
    peers.push(effect.to)
  }
  if (informed !== all) update(context, { informed })
  if (peers.length === 0) return
  const history = { floor: 0, lives: latest.map(mark => withProof(context, mark)) }
  const isRefused = (peer: string): boolean => champGet(refused, peer) === true
  sendFirst(
    context,
    peers.filter(peer => !isRefused(peer)),
    { history, marks: noMarks, loss },
  )
  if (refused.size > 0) sendFirst(context, peers.filter(isRefused), { history, marks: noMarks, loss: 'older' })
}

/** Adds a proof, a keyed hash that clients cannot forge (`proofs.ts`). Only a member with actions does so. */
function withProof(context: RecoveryContext, mark: Mark): Mark {
  const prover = context.parts.find(part => 'prove' in part) as Prover | undefined
  return prover === undefined ? mark : { ...mark, proof: prover.prove(context, mark) }
}

/** Returns true if a mark must be sent before this message. */
function needsMark(context: RecoveryContext, effect: NodeEffect): effect is Extract<NodeEffect, { kind: 'send' }> {
  if (effect.kind !== 'send' || unrelated.includes(effect.message.to)) return false
  return knowsMarks(context, effect.to)
}

/** Forgets what a peer was sent, and a loss that it has reported to this client. */
export function forgetPeer(context: RecoveryContext, peer: string): void {
  const { informed, refused } = context.recovery
  if (champGet(refused, peer)) update(context, { refused: champDelete(refused, peer) })
  if (champGet(informed, peer)) update(context, { informed: champDelete(informed, peer) })
  if (!hasVote(context)) setLoss(context, peer, undefined)
}

/** A client receives the report of its member. */
export function witness(context: RecoveryContext, from: string, { history, loss }: Report): void {
  const mark = lastMark(history)
  setLoss(context, from, loss)
  if (mark !== undefined) keepMark(context, from, mark)
}

export function keepMark(context: RecoveryContext, member: string, mark: Mark): void {
  const { witnessed, isWitnessedDirty } = context.recovery
  const known = witnessed.get(member)
  if (isSameWrite(known, mark) && known?.proof === mark.proof) return
  if (!isWitnessedDirty) setTimer(context, ['recovery', 'save'], saveMs)
  update(context, { witnessed: new Map(witnessed).set(member, mark), isWitnessedDirty: true })
}

export function saveWitnessed(context: RecoveryContext): void {
  const { witnessed: marks, isWitnessedDirty } = context.recovery
  if (!isWitnessedDirty) return
  persist(context, witnessedRecord, encodeReport(reportOfMarks(marks)))
  update(context, { isWitnessedDirty: false })
}

/** A client returns a member's mark, before any operation that has waited for the connection. */
export function returnMark(context: RecoveryContext, member: string): void {
  const mark = context.recovery.witnessed.get(member)
  if (mark !== undefined) sendFirst(context, [member], reportOfMarks(new Map([[member, mark]])))
}

/** Stops fields if a sole member lacks the write that a client returns: all with a proof, or those it may change. */
export function checkReturned(
  context: RecoveryContext,
  from: string,
  { marks }: Report,
  { changeFilter, groups = {} }: NodeOptions,
  keys: readonly string[],
): void {
  const { history, loss, informed } = context.recovery
  const mark = marks.get(context.self)
  if (mark === undefined || !isAlone(context) || includes(history, mark)) return
  const mayChange = (...data: string[]): boolean => changeFilter?.(changeBy(from, 'strong', data), true) === undefined
  const { proof, ...bare } = mark
  // Without fields, the filter also accepts a client that may only call actions.
  const isProven = proof !== undefined && mayChange() && proof === withProof(context, bare).proof
  // The running instance has all its own writes, unless its process was restored from a memory snapshot. Only a proof
  // shows that.
  if (!isProven && mark.life === context.life) return
  const stopped = isProven ? keys : keys.filter(key => fieldsIn(groups, key).some(name => mayChange(name)))
  if (stopped.length === 0) return
  const claimed = Math.min(mark.count, countMax)
  if (stopped.length < keys.length && loss === undefined) {
    stopFields(context, { keys: stopped, claimed }, from)
    // The client keeps its mark until there is a new one. An older one would not reveal a second restore.
    update(context, { informed: champSet(informed, from, true) })
    return
  }
  update(context, { history: withFloor(history, claimed) })
  if (loss === undefined) lose(context, 'older', from)
}

/**
 * Refuses a request for data that a sole member has stopped, so that the operation fails at once. Returns false for
 * any other message.
 *
 * Requests are dropped until the stop is saved. If another process has the later data, the client then retries with
 * that data.
 */
export function refuseIfStopped(context: RecoveryContext, from: string, message: NodeMessage): boolean {
  const { loss, savedLoss, stopToken, refused } = context.recovery
  const { to, name, key } = message as { readonly to: string; readonly name?: AskName; readonly key?: string }
  if ((to !== 'strong' && to !== 'quorum') || !name || !key) return false
  if ((loss === undefined && !context.voting.stopped?.includes(key)) || !isAlone(context)) return false
  const isSaved = loss === undefined ? stopToken === 0 : savedLoss !== undefined
  if (!isSaved) return true
  if (loss === undefined && !champGet(refused, from) && knowsMarks(context, from)) {
    update(context, { refused: champSet(refused, from, true) })
    sendFirst(context, [from], { ...reportOfMarks(noMarks), loss: 'older' })
  }
  sendRefusal(context, from, to, name)
  return true
}
