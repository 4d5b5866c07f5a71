/**
 * Serves the strong operations of clients, which are peers without a vote. `client-queue.ts` has their queue.
 *
 * To a client, a member acts as a single acceptor. It answers `prepare` with the state to build on, and `accept` once
 * the change is agreed on. The client's ballots are ignored. Real acceptors could not authorize a client: it could
 * resend an old value that they still hold, and overwrite a newer one under a higher ballot.
 */

import { operationIdParts } from '../../core/base/operation-id'
import type { ChangeFilter } from '../../node/change-filter'
import { note, send } from '../../node/effects'
import { membersKey, votersOf } from '../../node/members'
import { applyOnce, type CasRow, type CasState } from '../../quorum/protocols/cas-state'
import { deny, isOfOtherEpoch } from '../membership/operations'
import { filteredChange, isReadOnly, retypingChange, standingOf } from './change-filter'
import { advance, dropAsk, enter, queueOf, refuse, setQueue, turnTaken } from './client-queue'
import { passesBack, passesOn } from './forward'
import type { StrongMessage } from './messages'
import type { RegisterValue } from './register-value'
import { trimRows } from './results'
import type { QueuedClient, StrongContext, StrongSettings } from './state'

/** Handles a client's message. Returns false for any other message. */
export function servesClient(
  context: StrongContext,
  settings: StrongSettings,
  from: string,
  message: StrongMessage,
): boolean {
  const { members, self, strong } = context
  const voters = votersOf(members)
  if (message.kind === 'refusal' && (dropAsk(context, from, message.name) || !voters.includes(from))) return true
  if (passesBack(context, from, message) || passesOn(context, settings, from, message)) return true
  if (message.kind !== 'ask' && message.kind !== 'proxy ask') return false
  if (message.kind === 'ask' && voters.includes(from)) return false
  const { epoch, key, name, ask } = message
  if (isOfOtherEpoch(context, from, epoch)) return true
  const isKnown = key === membersKey || settings.keys.includes(key)
  if (!isKnown || !voters.includes(self) || strong.running.length + strong.waiting.length >= settings.operationsMax) {
    send<StrongMessage>(context, from, { to: 'strong', kind: 'refusal', name })
    return true
  }
  if (message.kind === 'ask') send<StrongMessage>(context, from, { to: 'strong', kind: 'proxy offer', name })
  // Earlier releases send to all members. They could use only one member's turn, so they get none.
  const asksAll = message.kind === 'ask'
  const via = voters.includes(from) ? from : undefined
  const changeFilter = via === undefined ? settings.changeFilter : undefined
  const isRead = asksAll || ask.ballot.counter === 0 || getsNoTurn(context, changeFilter, from, message)
  // A forwarded client is known only by its writer id.
  const who = via === undefined ? from : `${via} ${operationIdParts(name.operation).replica}`
  const client: QueuedClient = { from: who, via, name, isRead, asksAll, sinceMs: context.moment.monotonicMs }
  if (!enter(context, key, client, ask.kind)) return true
  if (ask.kind === 'accept') {
    // A client that skips `prepare` builds on its last change, which was agreed on.
    const isAgreed = message.kind === 'ask' || name.call === 1
    make(context, settings, { key, client, asked: ask.value, isAgreed })
  }
  advance(context, key)
  return true
}

/**
 * Returns true for a read-only client's first request for a turn. Its retry gets one, because the update may change
 * nothing.
 */
function getsNoTurn(
  { strong }: StrongContext,
  changeFilter: ChangeFilter | undefined,
  from: string,
  { key, name, ask }: Extract<StrongMessage, { readonly kind: 'proxy ask' | 'ask' }>,
): boolean {
  if (ask.kind !== 'prepare' || name.call > 1) return false
  return isReadOnly(changeFilter, key, from, strong.acceptors.get(key)?.value?.value)
}

/** Applies the changes that were sent without a turn, once a round has read the current state. */
export function takeEarly(context: StrongContext, settings: StrongSettings, key: string): void {
  const { early, newest } = queueOf(context, key)
  if (early.length === 0 || newest === undefined) return
  setQueue(context, key, { early: [] })
  for (const { asked, ...client } of early) make(context, settings, { key, client, asked, isAgreed: true })
}

/** A state that a client proposes. */
interface Made {
  readonly key: string
  readonly client: QueuedClient
  readonly asked: CasState<RegisterValue>
  /** True if the state that it is based on was certainly agreed on. */
  readonly isAgreed: boolean
}

/** Checks a client's proposed state, and adds it to the next round. */
function make(context: StrongContext, settings: StrongSettings, { key, client, asked, isAgreed }: Made): void {
  const queue = queueOf(context, key)
  const { from, via, name } = client
  const changeFilter = via === undefined ? settings.changeFilter : undefined
  const { newest: found, holder } = queue
  const isTurn = holder?.from === from && holder.name.attempt === name.attempt && holder.name.call === name.call - 1
  turnTaken(context, key, from, isTurn)
  if (found === undefined && isAgreed) {
    setQueue(context, key, { early: [...queue.early, { ...client, asked }] })
    return
  }
  const standing = found && standingOf(asked, name.operation, found)
  // A change without a turn must not overtake waiting clients. One from an expired turn or another member's turn may
  // build on a state that was never agreed on, which cannot be detected.
  const isFree = isTurn || (isAgreed && holder === undefined && queue.waiting.length === 0)
  const wanted = found && standing === 'next' ? { key, from, found, asked } : undefined
  const { data = [], reason } = wanted
    ? (retypingChange(context, settings, wanted) ?? filteredChange(context, changeFilter, wanted))
    : {}
  // Rejecting a read-only client needs no turn.
  const mayPass =
    isFree || standing === 'made' || (reason !== undefined && isReadOnly(changeFilter, key, from, found?.value))
  if (found === undefined || standing === 'outdated' || !mayPass) {
    refuse(context, key, client)
    return
  }
  const add = (isRead: boolean, newest = found) =>
    setQueue(context, key, {
      newest,
      made: [...queue.made, { ...client, isRead }],
    })
  if (standing !== 'next') {
    add(standing === 'same')
    return
  }
  if (reason !== undefined && data.length > 0) {
    note(context, 'strong change rejected')
    deny(context, via ?? from, 'strong', name, reason)
    return
  }
  // A client without write permission may still run an update that changes nothing. It is not recorded.
  if (reason !== undefined) {
    add(true)
    return
  }
  const value = data.length > 0 || asked.version > found.version ? asked.value : found.value
  // The newest row is that of the change. It stays as the peer sent it.
  const trimOthers = (rows: readonly CasRow[]) => [...trimRows(rows, value).slice(0, -1), ...rows.slice(-1)]
  const change = () => ({ value, result: asked.rows.at(-1)?.result, rows: trimOthers })
  const applied = applyOnce(found, change, { id: name.operation, since: found.places, rowsMax: 128 })
  if (applied.kind === 'done') add(false, applied.state)
  else refuse(context, key, client)
}
