/**
 * Notifies followers when their changes are saved: by the only server, by a majority of the members, or in the stream
 * of a relay engine.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import type { ReplicaId } from '../../../clocks/replica-id'
import { emptyReplicaMap, getOf, mapReplicas } from '../../../clocks/replica-map'
import type { AnyCrdt } from '../../../types/contract'
import { classes, type DataClass } from '../../base/data-class'
import { commonDots, hasDots } from '../../base/ledger'
import { votersOf } from '../../base/members'
import {
  contactOf,
  isConnected,
  noteOnLink,
  type OfNode,
  post,
  setOutbox,
  shownOf,
  startTimer,
  syncedOf,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { syncWith } from '../../state/partial-state'
import type { SyncState } from '../../sync/core/sync-state'
import type { BodyOf } from '../../wire/outbox-messages'
import { limitError } from '../common/incoming'
import { otherVoters } from '../common/other-servers'
import type { Inbound, OutboxSettings } from '../common/settings'

/** Returns those of `dots` that are durable. With several members, it also lists those that each has saved. */
function savedAmong(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  dots: CausalContext,
): Omit<BodyOf<'saved'>, 'kind' | 'of'> {
  const { follower, servers } = context.outbox[of]
  if (follower !== undefined)
    return {
      dots: commonDots(dots, follower.durable),
      by: follower.savedBy.map(row => ({ ...row, dots: commonDots(dots, row.dots) })),
    }
  const voters = votersOf(context.members)
  if (otherVoters(context).length === 0) {
    const isInStream = settings.options.isRelayed && (voters.length === 0 || settings[of].isVolatile)
    return { dots: commonDots(dots, isInStream ? servers.streamed : context[of].disk.saved), by: [] }
  }
  const { rows } = context[of].sync.matrix
  const upTo = (counterOf: (id: ReplicaId) => number | undefined): CausalContext =>
    commonDots(
      dots,
      mapReplicas(dots, (_, id) => (counterOf(id) ? [1, counterOf(id) as number] : undefined)),
    )
  const counterAt = (name: string, id: ReplicaId): number =>
    getOf(getOf(rows, name as ReplicaId) ?? emptyReplicaMap(), id) ?? 0
  const majorityCounter = (id: ReplicaId): number | undefined => {
    const descending = voters.map(name => counterAt(name, id)).sort((a, b) => b - a)
    return descending[Math.floor(voters.length / 2)]
  }
  return {
    dots: upTo(majorityCounter),
    by: voters.map(name => ({ name, dots: upTo(id => counterAt(name, id)) })),
  }
}

const unseenMax = 100_000

/** Notes that a follower waits for some dots to be saved. */
export function addAwaited({ context, settings, from: name, of }: Inbound, dots: CausalContext): void {
  if (!hasDots(dots)) return
  const { awaiting } = context.outbox
  const awaits = joinContexts(contactOf(context, name)[of].awaits, dots)
  // No other limit bounds the memory for dots that have not arrived.
  const unseen = subtractContexts(awaits, shownOf(context, of).seen)
  if (unseen.values.reduce((sum, runs) => sum + runs.length, 0) > unseenMax)
    throw limitError('The peer waits for too many unknown changes.')
  noteOnLink(context, name, of, { awaits })
  if (!awaiting.includes(name)) setOutbox(context, { awaiting: [...awaiting, name] })
  if (hasDots(savedAmong(context, settings, of, dots).dots)) startTimer(context, 'saved', settings.batchMs)
}

/**
 * Sends `saved` to the followers that wait for it. With several members, it is sent for a majority and again for all.
 */
export function reportSaved(context: StepContext, settings: OutboxSettings): void {
  const awaiting: string[] = []
  for (const name of context.outbox.awaiting) {
    if (!isConnected(context, name)) continue
    const outcomes = classes.map(of => reportTo({ context, settings, from: name, of }))
    if (outcomes.includes('waiting')) awaiting.push(name)
  }
  setOutbox(context, { awaiting })
}

/** Sends one follower what is newly saved of one class. It is `waiting` if it needs a further report. */
function reportTo({ context, settings, from: name, of }: Inbound): 'waiting' | 'done' {
  const { awaits, awaitsAll = emptyContext() } = contactOf(context, name)[of]
  const all = joinContexts(awaits, awaitsAll)
  if (!hasDots(all)) return 'done'
  const { dots, by } = savedAmong(context, settings, of, all)
  const lacksMember = by.length > 0 && by.length < votersOf(context.members).length
  const byAll = lacksMember ? emptyContext() : by.reduce((common, row) => commonDots(common, row.dots), dots)
  if (contextsDisjoint(dots, awaits) && !hasDots(byAll)) return 'waiting'
  post(context, name, { kind: 'saved', of, dots, by })
  noteOnLink(context, name, of, { awaits: subtractContexts(awaits, dots), awaitsAll: subtractContexts(dots, byAll) })
  return contextLeq(all, byAll) ? 'done' : 'waiting'
}

/** Sends or schedules the reports if a step has saved more, and a follower waits. */
export function watchSaved(context: StepContext, settings: OutboxSettings, before: OfNode): void {
  if (context.outbox.awaiting.length === 0 || !classes.some(of => hasSavedMore(context, before, of))) return
  if (canReportAtOnce(context, before)) reportSaved(context, settings)
  else startTimer(context, 'saved', settings.batchMs)
}

/**
 * Returns true if a report can skip the timer: there is no other report to batch it with, and no confirmation of
 * changes has to be sent first.
 */
function canReportAtOnce(context: StepContext, before: OfNode): boolean {
  const { role, awaiting, timers, contacts } = context.outbox
  const name = awaiting[0] as string
  if (role !== 'authority' || awaiting.length > 1 || timers.saved || otherVoters(context).length > 0) return false
  // The row updates of this step are built later, from the dots that the follower still awaits. Reporting now would
  // clear those dots.
  if (contacts !== before.outbox.contacts) return false
  return classes.every(of => {
    const isIdle = context[of].disk.writing === undefined && syncedOf(context, of) === syncedOf(before, of)
    return isIdle && !(syncWith(context, of, name) as SyncState<AnyCrdt>).isBatching
  })
}

function hasSavedMore(now: OfNode, before: OfNode, of: DataClass): boolean {
  const next = now.outbox[of]
  const last = before.outbox[of]
  if (next.follower !== undefined)
    return next.follower.durable !== last.follower?.durable || next.follower.savedBy !== last.follower.savedBy
  return (
    now[of].disk.saved !== before[of].disk.saved ||
    now[of].sync.matrix !== before[of].sync.matrix ||
    next.servers !== last.servers
  )
}
