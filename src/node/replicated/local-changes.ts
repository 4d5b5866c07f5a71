/**
 * Changes and imports that the application asks for. Each one is applied whole or not at all, in the step of its
 * request.
 */

import { highestOf } from '../../clocks/causal-context'
import { explained } from '../../core/base/error'
import type { OperationId } from '../../core/base/operation-id'
import { failed, type Outcome, ok } from '../../core/base/outcome'
import { attest, change } from '../../replica/change'
import { merge } from '../../replica/merge'
import type { Delta, Replica } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { NodeReply, ReplicatedRequest } from '../node-event'
import type { DataClass } from '../node-message'
import { fitsEdition } from '../old-storage/edition'
import { addChange, shownOf } from '../outbox/context'
import { hasDots } from '../outbox/ledger'
import type { StepContext } from '../part'
import { stampTime } from '../steady-clock'
import { itemProblem } from '../sync/item-size'
import { keepOwn } from './class-data'
import { joinable } from './lacks'
import { elsewhere, sizeProblem } from './memory-limits'
import { lacksOf } from './partial-state'
import type { Replicated } from './peers'
import { heldOf } from './without-fields'

type Asked<Kind> = Extract<ReplicatedRequest, { readonly kind: Kind }>

export type Edit = Asked<'change' | 'offer' | 'attest'>

const otherHistory = explained(
  'history',
  'The data is older than the history of this client, or from another store. Import it on the server.',
)

const changed = (operation?: OperationId): Outcome<NodeReply> => ok({ kind: 'changed', operation })

/** Makes a change, unless its recipe throws or the result does not fit. */
export function edit(context: StepContext, settings: Replicated, asked: Edit): Outcome<NodeReply> {
  const { of } = asked
  const { type } = settings[of]
  if (context.life === 0) return failed('The node has not started.')
  if (asked.kind === 'offer' && !fitsEdition(context[of].sync.replica, asked.ghost)) return failed(otherHistory)
  const before = shownOf(context, of)
  // Request the lazy module outside `try`, so that a missing module does not fail the change.
  if (asked.kind === 'offer') settings.offer()
  let made: readonly [Replica<AnyCrdt>, Delta<AnyCrdt>]
  try {
    if (asked.kind === 'attest') made = attest(type, before)
    else if (asked.kind === 'offer') made = settings.offer()(type, before, asked.ghost)
    else {
      const options = asked.now === undefined ? {} : { now: stampTime(context.clock, context.moment, asked.now) }
      made = change(type, before, asked.recipe as (edit: unknown) => unknown, options)
    }
  } catch (error) {
    return failed(`The change threw: ${String(error)}`)
  }
  // An array pattern would allocate an iterator for each change.
  const { 0: after, 1: delta } = made
  if (after === before) return changed()
  const problem =
    (asked.kind === 'change' ? itemProblem(type, delta.state, settings.messageBytes) : undefined) ??
    (asked.kind === 'attest' ? undefined : ownProblem(context, settings, of, delta, before, after))
  if (problem !== undefined) return failed(problem)
  if (context.outbox[of].follower === undefined) keepOwn(context, settings[of], after, delta)
  else addChange(context, settings[of], after, delta, asked.kind === 'change' ? asked.undoes : undefined)
  const { id } = before
  const last = highestOf(after.seen, id)
  // The same text as `operationId`, whose checks a writer and its counter always pass.
  return changed(last === highestOf(before.seen, id) ? undefined : (`${id}/${last}` as OperationId))
}

/** Merges an export, unless it is a fork or exceeds a limit. Peers receive it like a change. */
export function join(context: StepContext, settings: Replicated, asked: Asked<'join'>): Outcome<NodeReply> {
  const { of, isOwn, without = [], exported } = asked
  const { type } = settings[of]
  if (!fitsEdition(context[of].sync.replica, asked.delta)) {
    if (!isOwn) return failed(otherHistory)
    settings.oldStorage().setAside(context, settings[of], asked.delta, without)
    return changed()
  }
  const delta = joinable(context, settings, asked)
  const { replica: before } = context[of].sync
  const shown = shownOf(context, of)
  try {
    // Pending changes must not become confirmed by an import that adds nothing, not even verdicts.
    if (!(exported && hasDots(exported.voids)) && shown !== before && merge(type, shown, delta) === shown)
      return changed()
    const after = merge(type, before, delta)
    if (after === before) return changed()
    const problem = isOwn ? undefined : ownProblem(context, settings, of, delta, before, after)
    if (problem !== undefined) return failed(problem)
    keepOwn(context, settings[of], after, delta)
    return changed()
  } catch (error) {
    return failed(String(error))
  }
}

/** Returns the reason why a local change is not allowed: a field that this node cannot read, or a memory limit. */
function ownProblem(
  context: StepContext,
  settings: Replicated,
  of: DataClass,
  delta: Delta<AnyCrdt>,
  before: Delta<AnyCrdt>,
  after: Delta<AnyCrdt>,
): string | undefined {
  const { type } = settings[of]
  const hidden = context.partial.lacks.length === 0 ? undefined : heldOf(type, delta, lacksOf(context, settings[of]))[0]
  if (hidden !== undefined)
    return explained(
      'permission',
      `${hidden}: the field cannot be changed here, because this store cannot read it. ` +
        'Grant read permission on the server.',
    )
  return sizeProblem(settings.ownLimits, { type, before, after, delta, elsewhere: elsewhere(context, of) })
}
