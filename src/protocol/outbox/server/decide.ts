/**
 * Decides about the entries of a submit, in order. Each is accepted or void, and both consume its dots.
 *
 * `verdicts.ts` finds the verdicts, and `commit.ts` gives them effect. This file then answers the sender.
 * docs/internals/outbox.md explains the terms.
 */

import { contextsDisjoint } from '../../../clocks/causal-context'
import { countReplicas } from '../../../clocks/replica-map'
import { authorOf } from '../../../replica/settle'
import { hasDots } from '../../base/ledger'
import { contactOf, moveLink } from '../../kernel/outbox-context'
import { dotsOf, dotsOfAll, type Entry } from '../../state/entry'
import type { Reason } from '../../wire/outbox-messages'
import { permissionProblem, requestResend, sendDrop } from '../common/incoming'
import { blocked, ignored, isBusy, parked } from '../common/link-receiving'
import type { Escalations, Inbound } from '../common/settings'
import { isIn } from '../rejections/rebase-entry'
import { mayVoid } from './checks'
import { commit, mergeParked } from './commit'
import { defer, withinSlice } from './slices'
import { type Decisions, decideNext, isRebasing, resumedDecisions, type Stop, startDecisions } from './verdicts'

/** @param isHeld true if all other servers have granted holds for these entries. */
export function decideEach(inbound: Inbound, entries: readonly Entry[], isHeld = false): void {
  decideSlice(inbound, startDecisions(inbound, entries, isHeld))
}

function decideSlice(inbound: Inbound, decisions: Decisions): void {
  const stop = decideUntilStop(inbound, decisions)
  if (stop !== undefined) conclude(inbound, decisions, stop)
  else {
    if (!isRebasing(decisions)) commit(inbound, decisions)
    defer(inbound, later => resume(later, decisions))
  }
}

function resume(inbound: Inbound, earlier: Decisions): void {
  const { context, from, of } = inbound
  const { isSink, [of]: link } = contactOf(context, from)
  if (!isSink) return
  const decisions = link.receiving.state === 'open' ? resumedDecisions(inbound, earlier) : undefined
  if (decisions !== undefined) decideSlice(inbound, decisions)
  else if (isBusy(link)) moveLink(context, from, of, ignored)
  else requestResend(inbound)
}

function conclude(inbound: Inbound, decisions: Decisions, stop: Stop): void {
  const { context, settings, from, of } = inbound
  const escalations: Escalations = settings.deciding()
  const rest = decisions.entries.slice(decisions.count)
  const hasNewVoids = decisions.reasons.length > 0
  assert((stop.kind === 'end') === (rest.length === 0), 'only the end of a submit leaves no entries')
  assert(stop.kind !== 'holds' || !decisions.isExclusive, 'a submit needs holds only once')
  assert(decisions.isExclusive || (!hasNewVoids && decisions.parked.length === 0), 'a void needs holds')

  if (stop.kind === 'author') escalations.awaitAuthor(inbound)
  commit(inbound, decisions)
  // Unsaved voids come first. Once they are saved, the sender is asked for the rest, whatever the reason of the stop.
  if (decisions.parked.length > 0) {
    park(inbound, decisions, rest)
    return
  }

  switch (stop.kind) {
    case 'end':
    case 'author':
      if (hasNewVoids) moveLink(context, from, of, blocked)
      break
    case 'unsettled':
      // The sender cannot rebase past a void that is not published yet.
      if (hasDots(context.outbox[of].unsavedVoids)) park(inbound, decisions, rest)
      else requestResend(inbound)
      break
    case 'drop':
      sendDrop(inbound, dropOfAll(inbound, decisions, rest) ?? stop.reason)
      break
    case 'holds':
      escalations.requestHolds(inbound, rest)
      break
    case 'missing':
      if (hasNewVoids) requestResend(inbound)
      else escalations.fillEntries(inbound, rest)
      break
    default:
      stop satisfies never
  }
}

/** Returns undefined if the step has no time for the next entry. */
function decideUntilStop(inbound: Inbound, decisions: Decisions): Stop | undefined {
  const first = decisions.count
  const mayStop = (): boolean => decisions.mayDefer && decisions.count > first
  while (decisions.count < decisions.entries.length) {
    const before = decisions.count
    const verdict = withinSlice(inbound, mayStop, () => decideNext(inbound, decisions))
    if (verdict?.kind !== 'decided') return verdict
    assert(decisions.count > before, 'a verdict covers at least one entry')
  }
  return { kind: 'end' }
}

/** Keeps the changes behind an unsaved void on the sender's link, until `releaseVoids` merges them. */
function park(inbound: Inbound, { parked: changes, replica, pass, isLong }: Decisions, rest: readonly Entry[]): void {
  const { context, from, of } = inbound
  moveLink(context, from, of, parked, { changes, before: replica, after: pass.now, isLong }, rest.length > 0)
  // Changes that are parked only because of the slices have no write to wait for.
  if (isLong && changes.length > 0) mergeParked(inbound)
}

/**
 * Returns one drop for the next entry of each writer, if the sender may write nothing. Otherwise each writer would need
 * its own round trip, which takes seconds on a relay engine.
 */
function dropOfAll(inbound: Inbound, { pass }: Decisions, entries: readonly Entry[]): Reason | undefined {
  const reason = permissionProblem(inbound, [])
  if (reason === undefined) return undefined
  const open = entries.filter(({ delta }) => contextsDisjoint(dotsOf(delta), pass.now.seen))
  const firsts = new Map(open.reverse().map(entry => [authorOf(entry.delta), entry]))
  const dots = dotsOfAll([...firsts.values()].filter(entry => !mayVoid(inbound, entry) && !isIn(pass.voids, entry)))
  return countReplicas(dots) > 1 ? { dots, reason, data: [] } : undefined
}

/** A failure is a bug here: no message of a peer can cause it. */
function assert(isTrue: boolean, invariant: string): void {
  if (!isTrue) throw new Error(`A server has broken the invariant that ${invariant}. Report this bug.`)
}
