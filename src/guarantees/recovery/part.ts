/**
 * The part that finds out when a member has lost data.
 *
 * A member numbers its writes. It sends the number with each handshake, and after each vote. The others remember it, and send it back
 * with their handshakes. A member that lacks such a write has lost data (`loss.ts`).
 */

import { ok } from '../../core/base/outcome'
import { lostWrites } from '../../core/base/protocol'
import { partFor, persist, reply, setTimer, votingWith } from '../../node/effects'
import { isAlone, isReliedOn, membersRecord, votersOf } from '../../node/members'
import type { NodeStart } from '../../node/node-event'
import type { NodeOptions, NodeState } from '../../node/node-state'
import type { Part } from '../../node/part'
import { unlessDamaged } from '../../node/wire/members-codec'
import { decodeReport, encodeReport, type RecoveryMessage, recoveryCodec, reportRecord } from './codec'
import { countOf, includes, type Mark, noWrites } from './history'
import { catchUp, endIfCaughtUp, lose, setLoss, voteAgain } from './loss'
import type { RecoveryContext, WithRecovery } from './state'
import { emptyRecovery, noMarks, otherMembers, save, saveNext, sendReport, update } from './state'

/** `catchUp` and `acceptLoss` are those of `store.members`. `save` comes when the store closes. */
export interface RecoveryRequest {
  readonly kind: 'catchUp' | 'acceptLoss' | 'save'
}

type RecoveryTimer = readonly ['recovery', 'catch up' | 'save'] | readonly ['recovery', 'check', turnsLeft: number]

/** After a start, a member waits half a second at most for the handshakes of the others. */
const checkMs = 100
const checkTurns = 5
/** The marks of others are saved with the next vote, or after this time. A write for each would delay that vote. */
const saveMs = 50

/** Makes the part. `hasFields` is true if the schema has strong or quorum fields. */
export function recoveryPart(
  { sync, isVolatile = false }: NodeOptions,
  hasFields: boolean,
): Part<WithRecovery, RecoveryMessage, RecoveryRequest, RecoveryTimer> {
  const isReliable = sync?.isReliable === true
  return {
    name: 'recovery',
    requests: ['catchUp', 'acceptLoss', 'save'],
    initial: { recovery: emptyRecovery() },
    codec: recoveryCodec,
    start: (context, event) => load(context, event, hasFields),
    request(context, { operation, request: { kind } }) {
      if (kind === 'save') return saveMarks(context)
      if (kind === 'catchUp') lose(context, 'older')
      else {
        for (const part of context.parts) part.votesLost?.(context)
        if (context.recovery.loss !== undefined) voteAgain(context)
      }
      reply(context, operation, ok({ kind: 'changed', operation: undefined }))
    },
    connected(context, { peer }) {
      if (otherMembers(context).includes(peer)) sendReport(context, [peer], 'ask')
    },
    refuses(context, from, { to }) {
      // The handshake would have come first, so this is an earlier release, which sends none.
      if (isReliable && (to === 'strong' || to === 'quorum')) countHeard(context, from)
      return false
    },
    message: receiveReport,
    timer(context, timer) {
      if (timer[1] === 'catch up') catchUp(context)
      else if (timer[1] !== 'check') saveMarks(context)
      else if (!isChecking(context)) return
      else if (timer[2] === 0) endCheck(context)
      else {
        if (!isReliable) sendReport(context, otherMembers(context), 'ask')
        setTimer(context, ['recovery', 'check', timer[2] - 1], checkMs)
      }
    },
    saved: sendSaved,
    epochEntered: endIfCaughtUp,
    membersChanged(context) {
      const voters = votersOf(context.members)
      for (const name of context.voting.lost.keys())
        if (name !== context.self && !voters.includes(name)) setLoss(context, name, undefined)
      sendReport(context, otherMembers(context), 'ask')
    },
    followUp(context) {
      if (context.recovery.hasBegun) return false
      begin(context, isVolatile)
      return true
    },
    afterEvent(context, before) {
      // Without a storage, a restart loses all votes, so one number is enough.
      if (!isVolatile || countOf(context.recovery.history) === 0) numberVotes(context, before)
    },
    backup({ self, recovery: { history, marks } }) {
      const last = history.lives.at(-1)
      if (last === undefined) return []
      const report = { history: noWrites, marks: new Map(marks).set(self, last), loss: undefined }
      return [{ key: reportRecord, value: encodeReport(report) }]
    },
  }
}

/** Runs after the parts that keep votes have read their records. */
function load(context: RecoveryContext, { records, damaged }: NodeStart, hasFields: boolean): void {
  const bytes = records.get(reportRecord)
  const report = bytes && unlessDamaged(context, reportRecord, () => decodeReport(bytes))
  if (report !== undefined) update(context, { ...report, saved: report.history })
  // A torn write, which the event names, was never acknowledged.
  const isUnreadable = context.damaged.some(key => isReliedOn(key) && !damaged.includes(key))
  const isCut = records.has(lostWrites) || damaged.includes(lostWrites)
  if (isCut) context.damaged = [...context.damaged, lostWrites]
  const hasVoted = [...records.keys()].some(key => isReliedOn(key) && key !== membersRecord)
  if (!hasVoted && !(hasFields && votersOf(context.members).includes(context.self))) return
  // A single member cannot catch up. If it knows which key is damaged, it keeps voting on the other keys.
  if (isCut || (isUnreadable && !isAlone(context))) update(context, { loss: 'damaged' })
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
  context.voting = votingWith(context.voting, { deferred: [] })
  setTimer(context, ['recovery', 'check', checkTurns - 1], checkMs)
  sendReport(context, others, 'ask')
  // A write at each start shows a clone before it votes.
  if (!isVolatile) saveNext(context, others)
}

const isChecking = ({ voting }: RecoveryContext): boolean => voting.deferred !== undefined

function countHeard(context: RecoveryContext, from: string): void {
  const { heard, needed } = context.recovery
  if (!isChecking(context) || heard.includes(from) || !otherMembers(context).includes(from)) return
  update(context, { heard: [...heard, from] })
  if (heard.length + 1 >= needed) endCheck(context)
}

/** Answers the asks that have waited for the check. */
function endCheck(context: RecoveryContext): void {
  const { deferred = [] } = context.voting
  context.voting = votingWith(context.voting, { deferred: undefined })
  for (const { from, message } of deferred) partFor(context, message.to)?.message?.(context, from, message)
}

function receiveReport(context: RecoveryContext, from: string, { kind, history, marks, loss }: RecoveryMessage): void {
  const voters = votersOf(context.members)
  if (!voters.includes(from)) return
  for (const [name, mark] of marks) {
    if (name === context.self) check(context, mark)
    else if (name !== from && voters.includes(name)) passOn(context, name, mark)
  }
  const [known, last] = [context.recovery.marks.get(from), history.lives.at(-1)]
  // The mark of a write that the member lacks is kept until it has saved that it lost data.
  const lacksWrite = known !== undefined && !includes(history, known)
  if (!lacksWrite && last !== undefined) remember(context, from, last)
  setLoss(context, from, loss)
  if (kind === 'ask' || (kind === 'update' && lacksWrite)) sendReport(context, [from], 'handshake')
  // A clone may be connected to other members than its original.
  if (!lacksWrite && last !== undefined && last.life !== known?.life)
    sendReport(
      context,
      otherMembers(context).filter(name => name !== from),
      'update',
      new Map([[from, last]]),
    )
  if (kind === 'update') return
  countHeard(context, from)
  if (context.recovery.loss !== undefined) setTimer(context, ['recovery', 'catch up'], 0)
}

/** Compares the own history with a write that another member remembers. */
function check(context: RecoveryContext, mark: Mark): void {
  const { history, loss = 'older' } = context.recovery
  if (includes(history, mark)) return
  // The record that says it lost data takes the place of that write.
  update(context, { history: { floor: Math.max(countOf(history), mark.count), lives: [] } })
  lose(context, loss)
}

/** Takes a mark of a third member. Only that member can tell whether one start follows from another. */
function passOn(context: RecoveryContext, name: string, mark: Mark): void {
  const known = context.recovery.marks.get(name)
  if (mark.life !== known?.life) sendReport(context, [name], 'update', new Map([[name, mark]]))
  if (mark.count > (known?.count ?? 0)) remember(context, name, mark)
}

function remember(context: RecoveryContext, name: string, mark: Mark): void {
  const { marks, isDirty } = context.recovery
  const known = marks.get(name)
  if (known?.life === mark.life && known.count === mark.count) return
  if (!isDirty) setTimer(context, ['recovery', 'save'], saveMs)
  update(context, { marks: new Map(marks).set(name, mark), isDirty: true })
}

function saveMarks(context: RecoveryContext): void {
  if (context.recovery.isDirty) save(context, [])
}

/** Numbers the write of a step that has stored votes. The members that count them get the number. */
function numberVotes(context: RecoveryContext, before: NodeState): void {
  const { token, held } = context.voting
  if (token === before.voting.token) return
  const others = otherMembers(context)
  if (others.length === 0) return
  const waiting = held.filter(answer => answer.token > before.voting.token).map(({ to }) => to)
  // No other member sees a vote for this member itself, or for a client.
  const isSeen = waiting.length > 0 && waiting.every(name => others.includes(name))
  saveNext(context, isSeen ? waiting : others)
}

function sendSaved(context: RecoveryContext, token: number): void {
  const { writes } = context.recovery
  const done = writes.filter(write => write.token <= token)
  const last = done.at(-1)
  if (last === undefined) return
  update(context, { saved: last.history, writes: writes.slice(done.length) })
  sendReport(context, [...new Set(done.flatMap(({ to }) => to))], 'update', noMarks)
}
