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
import { moveLink } from '../../kernel/outbox-context'
import { dotsOf, dotsOfAll, type Entry } from '../../state/entry'
import type { Reason } from '../../wire/outbox-messages'
import { permissionProblem, requestResend, sendDrop } from '../common/incoming'
import { blocked, parked } from '../common/link-receiving'
import type { Escalations, Inbound } from '../common/settings'
import { isIn } from '../rejections/rebase-entry'
import { mayVoid } from './checks'
import { commit } from './commit'
import { type Decisions, decideNext, type Stop, startDecisions } from './verdicts'

/** @param isHeld true if all other servers have granted holds for these entries. */
export function decideEach(inbound: Inbound, entries: readonly Entry[], isHeld = false): void {
  const { context, settings, from, of } = inbound
  const escalations: Escalations = settings.deciding()
  const decisions = startDecisions(inbound, entries, isHeld)
  const stop = decideUntilStop(inbound, decisions)
  const rest = entries.slice(decisions.count)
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

function decideUntilStop(inbound: Inbound, decisions: Decisions): Stop {
  while (decisions.count < decisions.entries.length) {
    const before = decisions.count
    const verdict = decideNext(inbound, decisions)
    if (verdict.kind !== 'decided') return verdict
    assert(decisions.count > before, 'a verdict covers at least one entry')
  }
  return { kind: 'end' }
}

/** Keeps the changes behind an unsaved void on the sender's link, until `releaseVoids` merges them. */
function park({ context, from, of }: Inbound, decisions: Decisions, rest: readonly Entry[]): void {
  const waiting = { changes: decisions.parked, before: decisions.replica, after: decisions.pass.now }
  moveLink(context, from, of, parked, waiting, rest.length > 0)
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
