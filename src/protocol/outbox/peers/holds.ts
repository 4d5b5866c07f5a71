/**
 * Keeps several servers from deciding differently about one entry. Each may accept it alone. To reject it, rebase it or
 * lower its timestamp, a server first needs a hold from every other server: a saved promise not to decide about it
 * alone.
 *
 * If two servers request the same entry, the lower name has priority (Ricart & Agrawala, CACM 1981).
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { authoredDots } from '../../../clocks/initial-writer'
import { countReplicas } from '../../../clocks/replica-map'
import { show } from '../../../core/base/error'
import { neighborsOf } from '../../../replica/settle'
import { classes, type DataClass } from '../../base/data-class'
import { commonDots, unionOf } from '../../base/ledger'
import { nowMs } from '../../kernel/effects'
import {
  allContacts,
  findContact,
  isAuthority,
  isConnected,
  markDirty,
  moveLink,
  post,
  serversOf,
  setOutbox,
  setServers,
  startTimer,
  syncedOf,
  warn,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { dotsOf, type Entry } from '../../state/entry'
import type { HoldRound } from '../../state/outbox-state'
import type { Held, Hold } from '../../wire/outbox-messages'
import { limitError } from '../common/incoming'
import { awaitingHolds } from '../common/link-receiving'
import { equalsOf, requiredOf, stream } from '../common/other-servers'
import type { Inbound, OutboxSettings } from '../common/settings'

/** The timeout for servers that are not members, which may have left for good. Members have no timeout. */
const holdTimeoutMs = 2000
const warnMs = 10_000

/** Requests holds for the entries of a client, and ignores its further submits until they are decided. */
export function requestHolds({ context, settings, from, of }: Inbound, entries: readonly Entry[]): void {
  const round = context.outbox.round + 1
  const { seen } = syncedOf(context, of)
  // An insertion is rejected if the element next to it is missing. So if another server has that element, it must
  // arrive first.
  const heldFor = ({ delta }: Entry): CausalContext =>
    authoredDots(
      joinContexts(
        dotsOf(delta),
        subtractContexts(neighborsOf(settings[of].type, delta.state, settings.sequences), seen),
      ),
    )
  const dots = unionOf(entries, heldFor)
  const asked = equalsOf(context, settings)
  const next = {
    from,
    entries,
    dots,
    round,
    sinceMs: nowMs(context),
    asked,
    answered: [],
    needs: emptyContext(),
  }
  setOutbox(context, { round })
  moveLink(context, from, of, awaitingHolds, round)
  setServers(context, of, { waiting: [...serversOf(context, of).waiting, next] })
  sendHold(context, settings, of, next)
}

function sendHold(context: StepContext, settings: OutboxSettings, of: DataClass, { round, dots }: HoldRound): void {
  const asked = equalsOf(context, settings)
  for (const name of asked) post(context, name, { kind: 'hold', of, round, dots, path: [context.self], asked })
  startTimer(context, 'holds', holdTimeoutMs)
}

/**
 * Resends unanswered hold requests, because a connection may have closed. Warns once about each that takes too long.
 */
export function repeatHolds(context: StepContext, settings: OutboxSettings): void {
  for (const of of classes) {
    const { waiting } = serversOf(context, of)
    for (const each of waiting) sendHold(context, settings, of, each)
    const late = waiting.filter(each => !each.isReported && nowMs(context) >= each.sinceMs + warnMs)
    if (late.length === 0) continue
    updateWaiting(context, of, each => (late.includes(each) ? { ...each, isReported: true } : each))
    for (const each of late) warnOfWait(context, settings, each)
  }
}

function warnOfWait(context: StepContext, settings: OutboxSettings, { from, answered }: HoldRound): void {
  const names = requiredOf(context, settings).filter(name => !answered.includes(name))
  const silent = names.map(name => (name === stream ? 'the relay engine' : show(name))).join(', ') || 'another server'
  warn(
    context,
    `Store: changes of ${show(from)} wait for ${silent}. ` +
      'To reject a change, all members must be reachable, run this release, and may read and write all ' +
      'fields.',
  )
}

export function addHolds(context: StepContext, settings: OutboxSettings, of: DataClass, dots: CausalContext): void {
  const { holds: before } = serversOf(context, of)
  const holds = subtractContexts(joinContexts(before, dots), syncedOf(context, of).seen)
  if (contextLeq(holds, before)) return
  if (countReplicas(holds) > settings.limits.writersMax)
    throw limitError('The holds name more writers than limits.writersMax.')
  setServers(context, of, { holds })
  markDirty(context, settings[of], true)
}

/** Saves a hold, and passes it on to the servers that its sender does not reach. */
export function receiveHold(context: StepContext, settings: OutboxSettings, from: string, hold: Hold): void {
  const { of, dots, round, path } = hold
  const origin = path[0] as string
  if (path.at(-1) !== from || path.includes(context.self)) return
  const others = equalsOf(context, settings).filter(name => !hold.asked.includes(name) && !path.includes(name))
  const asked = [...hold.asked, ...others]
  for (const name of others) post(context, name, { ...hold, path: [...path, context.self], asked })
  addHolds(context, settings, of, dots)
  const { waiting, asked: before } = serversOf(context, of)
  setServers(context, of, {
    asked: [...before.filter(each => each.round !== round || each.path[0] !== origin), { ...hold, asked }],
  })
  // The other server has priority, so this one discards its answers and starts a new round.
  for (const each of waiting)
    if (origin < context.self && !contextsDisjoint(each.dots, dots) && isCurrent(context, of, each))
      requestHolds({ context, settings, from: each.from, of }, each.entries)
}

export function receiveHeld(context: StepContext, held: Held): void {
  const { of, round, by, dots, asked } = held
  const path = held.path.slice(0, -1)
  const next = path.at(-1)
  if (next !== undefined) {
    if (isConnected(context, next)) post(context, next, { ...held, path })
    return
  }
  const answered = (each: HoldRound): HoldRound => ({
    ...each,
    asked: [...new Set([...each.asked, ...asked])],
    answered: [...new Set([...each.answered, by])],
    needs: joinContexts(each.needs, commonDots(dots, each.dots)),
  })
  updateWaiting(context, of, each => (each.round === round ? answered(each) : each))
}

/** Records that the readers of the relay's stream have had time to save the holds up to a round. */
export function heldInStream(context: StepContext, of: DataClass, round: number): void {
  updateWaiting(context, of, each => (each.round <= round ? { ...each, answered: [...each.answered, stream] } : each))
}

function updateWaiting(context: StepContext, of: DataClass, update: (each: HoldRound) => HoldRound): void {
  setServers(context, of, { waiting: serversOf(context, of).waiting.map(update) })
}

function isCurrent(context: StepContext, of: DataClass, { from, round }: HoldRound): boolean {
  const receiving = findContact(context, from)?.[of].receiving
  return isAuthority(context) && receiving?.state === 'holding' && receiving.round === round
}

/**
 * Decides about entries whose holds are all granted, or grants a hold that is saved. Returns false if there is nothing
 * to do.
 */
export function advanceHolds(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  decide: (inbound: Inbound, held: HoldRound) => void,
): boolean {
  const { waiting, asked } = serversOf(context, of)
  const ended = waiting.find(each => !isCurrent(context, of, each) || isHeld(context, settings, of, each))
  if (ended !== undefined) {
    setServers(context, of, { waiting: waiting.filter(each => each !== ended) })
    if (isCurrent(context, of, ended)) decide({ context, settings, from: ended.from, of }, ended)
    return true
  }
  const hold = asked.find(each => canAnswerHold(context, settings, each))
  if (hold === undefined) return false
  setServers(context, of, { asked: asked.filter(each => each !== hold) })
  const to = hold.path.at(-1) as string
  const dots = commonDots(hold.dots, syncedOf(context, of).seen)
  if (isConnected(context, to)) post(context, to, { ...hold, kind: 'held', by: context.self, dots })
  return true
}

function isHeld(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  { asked, answered, needs, sinceMs }: HoldRound,
): boolean {
  const isLate = nowMs(context) >= sinceMs + holdTimeoutMs
  const names = [...requiredOf(context, settings), ...(isLate ? [] : asked)]
  return (
    names.every(name => name === context.self || answered.includes(name)) &&
    contextLeq(needs, syncedOf(context, of).seen)
  )
}

/** A hold is granted only after all of this server's decisions about its dots have been published. */
function canAnswerHold(context: StepContext, settings: OutboxSettings, { of, dots, path }: Hold): boolean {
  const { servers, disk, unsavedVoids } = context.outbox[of]
  const overlaps = (other: CausalContext): boolean => !contextsDisjoint(dots, other)
  const isSaved = settings[of].isVolatile || contextLeq(subtractContexts(dots, syncedOf(context, of).seen), disk.holds)
  const goesFirst = context.self < (path[0] as string) && servers.waiting.some(each => overlaps(each.dots))
  if (!isSaved || goesFirst || overlaps(unsavedVoids)) return false
  return !allContacts(context).some(
    ({ [of]: { receiving } }) =>
      receiving.state === 'parked' && receiving.changes.some(({ delta }) => overlaps(dotsOf(delta))),
  )
}
