/**
 * What peers without a vote ask a member to do to strong data: the member looks for them, lets them have their turn,
 * and takes what they have made.
 *
 * To such a peer a member is an acceptor that always knows what is agreed on: it answers `prepare` with the state that
 * the peer may build on, and `accept` when its change is agreed on. The peer's ballots mean nothing here. An acceptor
 * could not judge what such a peer wants: a value that it holds already may be old, and under a new ballot it would
 * replace a newer one. Left out: the queue (`client-queue.ts`).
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

/** Does what a peer without a vote asks for. False for any other message. */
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
  // A program that knows no proxies asks all members, of which only one could give it a turn that it uses.
  const asksAll = message.kind === 'ask'
  const via = voters.includes(from) ? from : undefined
  const changeFilter = via === undefined ? settings.changeFilter : undefined
  const isRead = asksAll || ask.ballot.counter === 0 || getsNoTurn(context, changeFilter, from, message)
  // Of peers behind another member nothing is known but what they write as.
  const who = via === undefined ? from : `${via} ${operationIdParts(name.operation).replica}`
  const client: QueuedClient = { from: who, via, name, isRead, asksAll, sinceMs: context.moment.monotonicMs }
  if (!enter(context, key, client, ask.kind)) return true
  if (ask.kind === 'accept') {
    // A peer that has not asked for a turn builds on its last change, which was agreed on.
    const isAgreed = message.kind === 'ask' || name.call === 1
    make(context, settings, { key, client, asked: ask.value, isAgreed })
  }
  advance(context, key)
  return true
}

/**
 * Whether a peer that may only read asks for a turn to write. It gets one if it asks again: there may be nothing that
 * it would change.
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

/** Takes what peers have made without a turn, now that this member has looked. */
export function takeEarly(context: StrongContext, settings: StrongSettings, key: string): void {
  const { early, newest } = queueOf(context, key)
  if (early.length === 0 || newest === undefined) return
  setQueue(context, key, { early: [] })
  for (const { asked, ...client } of early) make(context, settings, { key, client, asked, isAgreed: true })
}

/** What a peer has made of the state that it was given. */
interface Made {
  readonly key: string
  readonly client: QueuedClient
  readonly asked: CasState<RegisterValue>
  /** Whether that state was certainly agreed on. */
  readonly isAgreed: boolean
}

/** Takes the state that a peer has made of the newest one, as the next one. */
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
  // Without a turn nobody comes before those who wait for one. What was made in a turn of another member, or in one
  // that is over, may be built on what was never agreed on, and a state does not show that.
  const isFree = isTurn || (isAgreed && holder === undefined && queue.waiting.length === 0)
  const wanted = found && standing === 'next' ? { key, from, found, asked } : undefined
  const { data = [], reason } = wanted
    ? (retypingChange(context, settings, wanted) ?? filteredChange(context, changeFilter, wanted))
    : {}
  // Nobody needs a turn to be told that it may only read.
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
  // Whoever may not write may still find out that there is nothing to change. It is not remembered.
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
