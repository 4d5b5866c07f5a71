/** Answers a message that leaves out past writers which this store does not have (docs/internals/past-writers.md). */

import { countReplicas } from '../../clocks/replica-map'
import { contactOf, isEqualServer, isFollower, moveLink, post } from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import type { SharedWriters } from '../kernel/row-hooks'
import { asked } from '../state/link'
import { stampLeaving } from '../sync/core/past-writers'
import type { Digest, Omission } from '../wire/node-message'
import { followAgain } from './client/receive'
import type { Message } from './common/rollback'
import type { OutboxSettings } from './common/settings'
import {
  agreementWith,
  earlierMax,
  isSameDigest,
  setAgreement,
  sharedPastOf,
  writersAndVoidsOf,
} from './common/shared-past'
import { startOver, updateDirect } from './peers/direct-peers'
import { closeSink } from './server/answer-follow'

/** Reports the hashes that differ, and asks for the message again. */
export function refusePast(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  message: Message,
  omissions: readonly Omission[],
): void {
  if (isAskedFor(context, from, message, omissions)) return
  for (const { of, stamp, hash } of omissions) {
    const refused = { stamp, hash }
    // Earlier hashes cost a walk over all writers, so a connection gets them once.
    const isFirst = agreementWith(context, from, of).refused === undefined
    const offered = writersAndVoidsOf(context, from, of)
    // The peer forgets a refused hash, so this store must not use it either.
    for (const side of ['own', 'theirs'] as const)
      if (isSameDigest(agreementWith(context, from, of)[side], refused))
        setAgreement(context, from, of, { [side]: undefined, isRefused: true })
    setAgreement(context, from, of, isFirst ? { refused, offered } : { refused })
    post(context, from, {
      kind: 'differs',
      of,
      refused,
      earlier: isFirst ? hashesBefore(settings, offered, stamp) : [],
    })
  }
  askAgain(context, settings, from, message)
}

/**
 * Returns true if an equal server has sent a message before it received the refusal of its hash. The comparison after
 * that refusal restarts its sync already, and each further one would repeat its changes. Only its own request for a
 * comparison needs an answer, because it may have dropped that of this server.
 */
function isAskedFor(context: StepContext, from: string, message: Message, omissions: readonly Omission[]): boolean {
  const isAsking = message.to === 'outbox' && message.body.kind === 'compare' && message.body.isAsking
  if (isAsking || !isEqualServer(context.outbox, contactOf(context, from))) return false
  return omissions.every(omission => {
    const { refused, own, theirs } = agreementWith(context, from, omission.of)
    return isSameDigest(refused, omission) && ![own, theirs].some(each => isSameDigest(each, omission))
  })
}

/** Returns hashes for earlier stamps, latest first. Each leaves twice as many writers recent as the one before. */
function hashesBefore({ pastWritersMin }: OutboxSettings, version: SharedWriters, refused: number): Digest[] {
  const digests: Digest[] = []
  const { chains } = version
  for (
    let count = version.fewest ?? pastWritersMin;
    count < countReplicas(chains) && digests.length < earlierMax;
    count = 2 * count || 1
  ) {
    const stamp = stampLeaving(chains, count)
    if (stamp < (digests.at(-1)?.stamp ?? refused)) digests.push({ stamp, hash: sharedPastOf(version, stamp).hash })
  }
  return digests
}

/** Ends the exchange that a dropped message belongs to, so that nothing builds on it, and starts it again. */
function askAgain(context: StepContext, settings: OutboxSettings, from: string, message: Message): void {
  const contact = contactOf(context, from)
  const body = message.to === 'outbox' ? message.body : undefined
  if (body?.kind === 'follow') {
    closeSink(context, settings, from)
    post(context, from, { kind: 'again' })
  } else if (body?.kind === 'submit') {
    if (!isFollower(context)) return
    moveLink(context, from, body.of, asked)
    post(context, from, { kind: 'resend', of: body.of, isSplit: true })
  } else if (contact.source !== undefined) followAgain(context, settings, from)
  else if (!contact.isDirect && isEqualServer(context.outbox, contact)) updateDirect(context, settings, from)
  else startOver(context, settings, from)
}
