/**
 * Detects that a member has lost data.
 *
 * A member numbers its writes, and sends the latest number (a "mark") with each handshake and after each vote. The
 * other members remember it, and return it in their handshakes. A member that lacks such a write has lost data
 * (`loss.ts`). A sole member relies on its clients instead (`witnesses.ts`).
 */

import { ok } from '../../core/base/outcome'
import { lostWrites } from '../../core/base/protocol'
import { isAlone, isReliedOn, membersRecord } from '../../protocol/base/members'
import { cancelTimer, partFor, persist, reply, setTimer } from '../../protocol/kernel/effects'
import type { NodeStart } from '../../protocol/kernel/node-event'
import type { Part } from '../../protocol/kernel/part'
import type { NodeOptions, NodeState } from '../../protocol/state/node-state'
import { unlessDamaged } from '../../protocol/storage/load-members'
import { hasVote, isVoter, setVoting } from '../membership/operations'
import { endFieldStop, stopFields } from './field-stop'
import { catchUp, catchUpTimer, dropVotes, endIfCaughtUp, lose, setLoss, voteAgain, warn } from './loss'
import {
  countOf,
  decodeReport,
  decodeStop,
  encodeReport,
  includes,
  isSameWrite,
  lastMark,
  type Mark,
  type RecoveryMessage,
  type Report,
  recoveryCodec,
  reportOfMarks,
  reportRecord,
  stopRecord,
  withAllBefore,
} from './report'
import {
  emptyRecovery,
  noMarks,
  otherMembers,
  type RecoveryContext,
  save,
  saveMs,
  saveNext,
  sendReport,
  update,
  type WithRecovery,
} from './state'
import {
  checkReturned,
  forgetPeer,
  informClients,
  keepMark,
  numberChanges,
  refuseIfStopped,
  returnMark,
  saveWitnessed,
  witness,
  witnessedRecord,
} from './witnesses'

export type RecoveryRequest =
  /** `catchUp` and `acceptLoss` are those of `store.members`. `save` comes when the store closes. */
  | { readonly kind: 'catchUp' | 'acceptLoss' | 'save' }
  /** The storage is in memory since this time, so the loss of earlier writes is expected. */
  | { readonly kind: 'inMemory'; readonly sinceMs: number }
  /** A mark that the store's previous node received from a sole member. */
  | { readonly kind: 'witnessed'; readonly member: string; readonly mark: Mark }

type RecoveryTimer = readonly ['recovery', 'catch up' | 'save'] | readonly ['recovery', 'check', turnsLeft: number]

/**
 * After a start, a member waits half a second for the other members' handshakes, or five round trips if that is longer.
 */
const checkMs = 100
const checkTurns = 5
const checkTimer = (turnsLeft: number): RecoveryTimer => ['recovery', 'check', turnsLeft]

/** `keys` are those of the schema's strong and quorum fields. */
export function recoveryPart(
  options: NodeOptions,
  keys: readonly string[],
): Part<WithRecovery, RecoveryMessage, RecoveryRequest, RecoveryTimer> {
  const { sync, isVolatile = false } = options
  const isReliable = sync?.isReliable === true
  return {
    name: 'recovery',
    requests: ['catchUp', 'acceptLoss', 'save', 'inMemory', 'witnessed'],
    initial: { recovery: emptyRecovery() },
    codec: recoveryCodec,
    start(context, event) {
      load(context, event, keys.length > 0)
      loadStop(context, event)
    },
    request(context, { operation, request }) {
      if (request.kind === 'save') return saveMarks(context)
      if (request.kind === 'inMemory') ignoreLossBefore(context, request.sinceMs)
      else if (request.kind === 'witnessed') {
        const { member, mark } = request
        if (mark.count > (context.recovery.witnessed.get(member)?.count ?? 0)) keepMark(context, member, mark)
      } else if (request.kind === 'catchUp') lose(context, 'older')
      else acceptLoss(context)
      reply(context, operation, ok({ kind: 'changed', operation: undefined }))
    },
    connected(context, { peer, roundTripMs = 0 }) {
      if (otherMembers(context).includes(peer)) {
        sendReport(context, [peer], 'ask')
        if (roundTripMs > checkMs) prolongCheck(context, roundTripMs)
      } else returnMark(context, peer)
      forgetPeer(context, peer)
    },
    disconnected: forgetPeer,
    intercept(context, from, message) {
      const { to } = message
      // A peer that sends such a message before its handshake runs an earlier release, which sends no handshake.
      if (isReliable && (to === 'strong' || to === 'quorum')) countHandshake(context, from)
      return refuseIfStopped(context, from, message)
    },
    message(context, from, report) {
      if (isVoter(context, from)) (hasVote(context) ? receiveReport : witness)(context, from, report)
      // Without a storage, the loss of all data at a restart is expected.
      else if (!isVolatile) checkReturned(context, from, report, options, keys)
    },
    timer(context, timer) {
      if (timer[1] === 'catch up') catchUp(context)
      else if (timer[1] !== 'check') saveMarks(context)
      else if (!isChecking(context)) return
      else if (timer[2] === 0) endCheck(context)
      else {
        if (!isReliable) sendReport(context, otherMembers(context), 'ask')
        setTimer(context, checkTimer(timer[2] - 1), checkMs)
      }
    },
    saved: sendSaved,
    epochEntered: endIfCaughtUp,
    membersChanged(context) {
      for (const name of context.voting.lost.keys())
        if (name !== context.self && !isVoter(context, name)) setLoss(context, name, undefined)
      sendReport(context, otherMembers(context), 'ask')
    },
    followUp(context) {
      if (context.recovery.hasBegun) return false
      begin(context, isVolatile)
      return true
    },
    afterEvent(context, before) {
      if (isAlone(context)) {
        if (!isVolatile) numberChanges(context, before, keys)
        informClients(context, before as Partial<WithRecovery>)
      }
      // Without a storage, a restart loses all votes, so one number is enough.
      else if (!isVolatile || countOf(context.recovery.history) === 0) numberVotes(context, before)
    },
    handOver: ({ recovery }) =>
      Array.from(recovery.witnessed, ([member, mark]) => ({ kind: 'witnessed', member, mark })),
    backup({ self, recovery: { history, marks } }) {
      const last = lastMark(history)
      if (last === undefined) return []
      const report = reportOfMarks(new Map(marks).set(self, last))
      return [{ key: reportRecord, value: encodeReport(report) }]
    },
  }
}

/** Runs after the parts that keep votes have read their records. */
function load(context: RecoveryContext, { records, damaged }: NodeStart, hasFields: boolean): void {
  function read(key: string): Report | undefined {
    const bytes = records.get(key)
    return bytes && unlessDamaged(context, key, () => decodeReport(bytes))
  }
  const report = read(reportRecord)
  if (report !== undefined) update(context, { ...report, saved: report.history })
  const witnessed = read(witnessedRecord)?.marks
  if (witnessed !== undefined) update(context, { witnessed })
  // Ignores the torn writes that the storage reports in `damaged`, because they were never acknowledged.
  const isUnreadable = context.damaged.some(key => isReliedOn(key) && !damaged.includes(key))
  const isCut = records.has(lostWrites) || damaged.includes(lostWrites)
  if (isCut) context.damaged = [...context.damaged, lostWrites]
  const hasVoted = [...records.keys()].some(key => isReliedOn(key) && key !== membersRecord)
  if (!hasVoted && !(hasFields && hasVote(context))) return
  // A single member cannot catch up. If it knows which key is damaged, it keeps voting on the other keys.
  if (isCut || (isUnreadable && !isAlone(context))) update(context, { loss: 'damaged' })
}

/** Limits a saved loss to the fields that were stopped. Without a matching record, it covers them all. */
function loadStop(context: RecoveryContext, { records }: NodeStart): void {
  const bytes = records.get(stopRecord)
  if (bytes === undefined) return
  const { history, loss } = context.recovery
  const stop = unlessDamaged(context, stopRecord, () => decodeStop(bytes, history))
  if (stop === undefined || loss !== 'older' || !isAlone(context)) persist(context, stopRecord, undefined)
  else {
    update(context, { loss: undefined })
    stopFields(context, stop)
  }
}

/** Runs once, also if the part was added after the start. */
function begin(context: RecoveryContext, isVolatile: boolean): void {
  const { history, marks, loss } = context.recovery
  const others = otherMembers(context)
  const own = marks.get(context.self)
  update(context, { hasBegun: true })
  if (loss !== undefined) lose(context, loss)
  if (own !== undefined) check(context, own)
  if (context.damaged.includes(lostWrites)) persist(context, lostWrites, undefined)
  if (others.length === 0) return
  // A first start does not wait for members that have not been started yet.
  update(context, { needed: countOf(history) === 0 ? 1 : others.length })
  setVoting(context, { deferred: [] })
  setTimer(context, checkTimer(checkTurns - 1), checkMs)
  sendReport(context, others, 'ask')
  // A write at each start reveals a cloned storage before the clone votes.
  if (!isVolatile) saveNext(context, others)
}

function acceptLoss(context: RecoveryContext): void {
  const { stop } = context.recovery
  endFieldStop(context)
  dropVotes(context)
  // A client may still report the mark of a lost write later, which must not stop this member again.
  if (isAlone(context)) ignoreLossBefore(context, context.moment.wallMs)
  if (isAlone(context) || context.recovery.loss !== undefined || stop !== undefined) voteAgain(context)
}

function ignoreLossBefore(context: RecoveryContext, beforeMs: number): void {
  update(context, { history: withAllBefore(context.recovery.history, beforeMs) })
}

const isChecking = ({ voting }: RecoveryContext): boolean => voting.deferred !== undefined

/**
 * On a slow connection, the startup check would time out before the first member connects. So its timer restarts at
 * that connection.
 */
function prolongCheck(context: RecoveryContext, roundTripMs: number): void {
  const { heard, needed } = context.recovery
  if (needed === 0 || (heard.length > 0 && !isChecking(context))) return
  setVoting(context, { deferred: context.voting.deferred ?? [] })
  for (let turn = 1; turn < checkTurns; turn++) cancelTimer(context, checkTimer(turn))
  setTimer(context, checkTimer(0), checkTurns * roundTripMs)
}

function countHandshake(context: RecoveryContext, from: string): void {
  const { heard, needed } = context.recovery
  if (!isChecking(context) || heard.includes(from) || !otherMembers(context).includes(from)) return
  update(context, { heard: [...heard, from] })
  if (heard.length + 1 >= needed) endCheck(context)
}

/** Answers the requests that have waited for the check. */
function endCheck(context: RecoveryContext): void {
  const { deferred = [] } = context.voting
  setVoting(context, { deferred: undefined })
  for (const { from, message } of deferred) partFor(context, message.to)?.message?.(context, from, message)
}

function receiveReport(context: RecoveryContext, from: string, { kind, history, marks, loss }: RecoveryMessage): void {
  for (const [name, mark] of marks) {
    if (name === context.self) check(context, mark)
    else if (name !== from && isVoter(context, name)) forwardMark(context, name, mark)
  }
  const known = context.recovery.marks.get(from)
  const last = lastMark(history)
  // If the sender lacks a write that we remember, we keep that mark until the sender has recorded its data loss on
  // disk.
  const lacksWrite = known !== undefined && !includes(history, known)
  if (!lacksWrite && last !== undefined) remember(context, from, last)
  setLoss(context, from, loss)
  if (kind === 'ask' || (kind === 'update' && lacksWrite)) sendReport(context, [from], 'handshake')
  // The mark is from a new instance, which may run on a cloned storage and be connected to other members than the
  // original.
  if (!lacksWrite && last !== undefined && last.life !== known?.life)
    sendReport(
      context,
      otherMembers(context).filter(name => name !== from),
      'update',
      new Map([[from, last]]),
    )
  if (kind === 'update') return
  countHandshake(context, from)
  if (context.recovery.loss !== undefined) setTimer(context, catchUpTimer, 0)
}

/** Compares this member's history with a write that another member remembers. */
function check(context: RecoveryContext, mark: Mark): void {
  const { history, loss = 'older' } = context.recovery
  if (includes(history, mark)) return
  // The saved loss now stands for that write, so it is not reported twice.
  update(context, { history: { floor: Math.max(countOf(history), mark.count), lives: [] } })
  lose(context, loss)
}

/** Forwards a mark to the member that made it. Only that member knows whether its history includes it. */
function forwardMark(context: RecoveryContext, name: string, mark: Mark): void {
  const known = context.recovery.marks.get(name)
  if (mark.life !== known?.life) sendReport(context, [name], 'update', new Map([[name, mark]]))
  if (mark.count > (known?.count ?? 0)) remember(context, name, mark)
}

function remember(context: RecoveryContext, name: string, mark: Mark): void {
  const { marks, isDirty } = context.recovery
  if (isSameWrite(marks.get(name), mark)) return
  if (!isDirty) setTimer(context, ['recovery', 'save'], saveMs)
  update(context, { marks: new Map(marks).set(name, mark), isDirty: true })
}

function saveMarks(context: RecoveryContext): void {
  if (context.recovery.isDirty) save(context, [])
  saveWitnessed(context)
}

/** Numbers the write of a step that has stored votes. The members that count them get the number. */
function numberVotes(context: RecoveryContext, before: NodeState): void {
  const { token, held } = context.voting
  if (token === before.voting.token) return
  const others = otherMembers(context)
  if (others.length === 0) return
  const waiting = held.filter(answer => answer.token > before.voting.token).map(({ to }) => to)
  // A vote for this member's own request, or for a client's, reaches no other member. So all of them are sent its
  // number.
  const isSeen = waiting.length > 0 && waiting.every(name => others.includes(name))
  saveNext(context, isSeen ? waiting : others)
}

function sendSaved(context: RecoveryContext, token: number): void {
  const { writes, savedLoss, stopToken } = context.recovery
  const done = writes.filter(write => write.token <= token)
  const last = done.at(-1)
  if (last === undefined) return
  update(context, { saved: last.history, savedLoss: last.loss, writes: writes.slice(done.length) })
  sendReport(context, [...new Set(done.flatMap(({ to }) => to))], 'update', noMarks)
  const text = context.voting.lost.get(context.self)
  const isStopSaved = stopToken > 0 && stopToken <= token
  if (isStopSaved) update(context, { stopToken: 0 })
  const isNew = isStopSaved || (savedLoss === undefined && last.loss !== undefined)
  if (isAlone(context) && text !== undefined && isNew) warn(context, text)
}
