/**
 * Sends a peer the fields that this node lacks.
 */

import { send } from '../effects'
import { noFields, unite, withoutMentions } from '../field-set'
import { classes } from '../node-message'
import type { StepContext } from '../part'
import type { Classes } from '../replicated/class-data'
import { listOf } from '../replicated/hidden-fields'
import { lacksOf } from '../replicated/partial-state'

export function tellLacks(context: StepContext, settings: Classes, to: string, isAnswer: boolean): void {
  const lacks = lacksFor(context, settings, to)
  const { writers, peers } = context.partial
  const peer = peers.get(to)
  const hidden = peer?.role === 'client' ? peer.denied : []
  const told = Array.from(writers, ([writer, without]) => ({ writer, without: withoutMentions(without, hidden) }))
  send(context, to, { to: 'partial', isAnswer, lacks, writers: told })
}

/**
 * The fields that this node lacks as far as a peer is concerned: not those whose copy it fetches there, but those that it may not read
 * any more.
 */
export function lacksFor(context: StepContext, settings: Classes, peer: string): readonly string[] {
  return classes.flatMap(of => {
    const { retake } = context[of]
    return retake?.peer === peer
      ? []
      : listOf(settings[of], unite(lacksOf(context, settings[of]), retake?.fewer?.fields ?? noFields))
  })
}
