/** Sends a peer voids, with the reasons that it may learn. */

import { type CausalContext, contextLeq, joinContexts, subtractContexts } from '../../../clocks/causal-context'
import { countReplicas } from '../../../clocks/replica-map'
import type { DataClass } from '../../base/data-class'
import { hasDots } from '../../base/ledger'
import { note } from '../../kernel/effects'
import {
  contactOf,
  findContact,
  isEqualServer,
  isVoter,
  ownerOf,
  post,
  publishedLedger,
  setContact,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { Reason } from '../../wire/outbox-messages'
import { voidsOf } from './markers'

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

/** Notes the voids that the answer to a follower has had, unless those are all. */
export function withholdVoids(context: StepContext, to: string, of: DataClass, sent: CausalContext): void {
  const all = publishedLedger(context, of).voids
  if (countReplicas(sent) < countReplicas(all))
    setContact(context, to, { withheld: { ...contactOf(context, to).withheld, [of]: { all, sent } } })
}

/**
 * Sends a follower the withheld voids of some writers. Call it before their dots leave, or their entries are decided.
 * O(writers).
 */
export function revealVoids(context: StepContext, to: string, of: DataClass, writers: CausalContext): void {
  const withheld = findContact(context, to)?.withheld
  if (withheld?.[of] === undefined) return
  const { all, sent } = withheld[of]
  const dots = subtractContexts(voidsOf(all, writers), sent)
  if (!hasDots(dots)) return
  note(context, 'withheld voids sent')
  setContact(context, to, { withheld: { ...withheld, [of]: { all, sent: joinContexts(sent, dots) } } })
  postVoids(context, to, of, dots)
}
