/**
 * What a member does about quorum data for peers that have no vote, where changes are filtered.
 *
 * Who may not write may still read, and a read with awaited repair brings members what they lack. They take nothing from such a peer: a
 * member looks itself whether the others hold it. It finds it, since it has told such a peer only what enough members hold.
 */

import { champGet } from '../../core/collections/champ'
import { shownBy } from '../../node/change-filter'
import { note, send } from '../../node/effects'
import { votersOf } from '../../node/members'
import { schemasOf } from '../../node/schema/state'
import { deny, rejectedBy } from '../membership/operations'
import type { CopyAsk, QuorumMessage } from './codec'
import type { Copies, Copy } from './copy'
import { type QuorumSettings, understood } from './replica'
import type { QuorumContext, QuorumProxyWork } from './state'

/** The read that comes before the answer to an ask; undefined when this member answers from its copy, `answered` if it needs none. */
export function proxyWorkFor(
  context: QuorumContext,
  { data, changeFilter, limits }: QuorumSettings,
  from: string,
  ask: CopyAsk,
): QuorumProxyWork | 'answered' | undefined {
  const { members, self, quorum } = context
  const { name, key, epoch } = ask
  const [voters, datum] = [votersOf(members), data.get(key)]
  if (changeFilter === undefined || voters.includes(from) || datum === undefined) return undefined
  // It is refused, or asked again.
  if (epoch !== members.epoch || !voters.includes(self) || quorum.lost.includes(key)) return undefined
  const { copies, declared } = datum
  const isAwaited = declared.repair === 'awaited'
  if (ask.kind === 'read') return isAwaited ? { kind: 'proxy', from, name, offered: undefined } : undefined
  const copy = understood(context, from, () => copies.decode(ask.copy, limits, schemasOf(context, from)))
  const held = champGet(quorum.replica.copies, key)
  if (copy === undefined || holds(copies, held, copy)) return undefined
  if (copies.isMadeUp(held, copy)) {
    send<QuorumMessage>(context, from, { to: 'quorum', kind: 'refusal', name })
    return 'answered'
  }
  const value = shownBy([key], () => copies.shown(held === undefined ? copy : copies.join(held, copy)))
  const why = changeFilter({
    of: 'quorum',
    from,
    writers: [from],
    data: [key],
    value,
    before: () => copies.shown(held),
  })
  if (why === undefined) return undefined
  const reason = rejectedBy(self, [key], why)
  if (isAwaited) return { kind: 'proxy', from, name, offered: { copy, reason } }
  note(context, 'quorum change rejected')
  deny(context, from, 'quorum', name, reason)
  return 'answered'
}

/** Answers a peer after a read for it: what enough members hold, or whether they hold what it has offered. */
export function answerFound(
  context: QuorumContext,
  copies: Copies,
  { from, name, offered }: QuorumProxyWork,
  found: Copy | undefined,
): void {
  if (offered !== undefined && !holds(copies, found, offered.copy)) deny(context, from, 'quorum', name, offered.reason)
  else if (offered !== undefined) send<QuorumMessage>(context, from, { to: 'quorum', kind: 'stored', name })
  else if (found === undefined) send<QuorumMessage>(context, from, { to: 'quorum', kind: 'nothing', name })
  else send<QuorumMessage>(context, from, { to: 'quorum', kind: 'found', name, copy: copies.encode(found) })
}

function holds({ join }: Copies, held: Copy | undefined, offered: Copy): boolean {
  return held !== undefined && join(held, offered) === held
}
