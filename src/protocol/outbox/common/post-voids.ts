/** Sends a peer voids, with the reasons that it may learn. */

import { type CausalContext, contextLeq, subtractContexts } from '../../../clocks/causal-context'
import { getOf } from '../../../clocks/replica-map'
import type { DataClass } from '../../base/data-class'
import { hasDots } from '../../base/ledger'
import { note } from '../../kernel/effects'
import { contactOf, findContact, isEqualServer, isVoter, ownerOf, post, setContact } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { Reason } from '../../wire/outbox-messages'
import { onlyMarkedIn, voidsOf } from './markers'

/** Only the sender, the author and equal servers learn why a change was rejected. */
export function reasonsFor(context: StepContext, of: DataClass, name: string, voids: CausalContext): readonly Reason[] {
  if (!hasDots(voids)) return []
  const owner = ownerOf(name)
  const isEqual = isEqualServer(context.outbox, contactOf(context, name)) && isVoter(context, name)
  return context.outbox[of].reasons.filter(
    ({ dots, sender }) =>
      (isEqual || sender === name || dots.ids.some(id => ownerOf(id) === owner)) && contextLeq(dots, voids),
  )
}

export function postVoids(context: StepContext, to: string, of: DataClass, dots: CausalContext): void {
  post(context, to, { kind: 'voids', of, dots, reasons: reasonsFor(context, of, to, dots) })
}

/**
 * Sends a follower the withheld voids of some writers. Call it before their dots leave, or their entries are decided.
 * O(writers), and O(voids) if there is one.
 */
export function revealVoids(context: StepContext, to: string, of: DataClass, writers: CausalContext): void {
  const withheld = findContact(context, to)?.withheld
  const voids = withheld?.[of]
  if (voids === undefined || !hasDots(voids)) return
  if (writers.ids.every(id => getOf(voids, id) === undefined) && !hasDots(onlyMarkedIn(voids)(writers))) return
  const dots = voidsOf(voids, writers)
  note(context, 'withheld voids sent')
  setContact(context, to, { withheld: { ...withheld, [of]: subtractContexts(voids, dots) } })
  postVoids(context, to, of, dots)
}
