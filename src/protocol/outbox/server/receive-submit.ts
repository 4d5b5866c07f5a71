/**
 * The entry point for submitted changes at an authority. A join of entries is accepted as a whole, or requested again
 * entry by entry. `decide.ts` handles those. docs/internals/outbox.md explains the terms.
 */

import { type CausalContext, contextsDisjoint, emptyContext } from '../../../clocks/causal-context'
import type { Limits } from '../../../codec/format'
import { decode } from '../../../replica/encode'
import { merge } from '../../../replica/merge'
import type { Delta } from '../../../replica/replica'
import type { AnyCrdt, Schemas } from '../../../types/contract'
import { hasDots, type Ledger, missingAnywhere } from '../../base/ledger'
import { contactOf, ledgerIn, moveLink, syncedOf } from '../../kernel/outbox-context'
import { keepOwn } from '../../replicated/class-data'
import { dotsOf, type Entry } from '../../state/entry'
import type { Link } from '../../state/link'
import type { HoldRound } from '../../state/outbox-state'
import { encodeRecord } from '../../storage/record-log'
import { deltaOfBrief, withWritersHash } from '../../sync/core/brief'
import type { MessageOf } from '../../sync/core/sync-message'
import type { Submit } from '../../wire/outbox-messages'
import { namesAny } from '../common/agreement'
import { limitsFor, refuseForged, requestResend, submittedEntries, typeOf } from '../common/incoming'
import { ignored, isBusy, isResendDue, opened, released, takesSubmit } from '../common/link-receiving'
import { revealVoids } from '../common/post-voids'
import { guarded } from '../common/rollback'
import { isDecided } from '../common/seen-dots'
import type { Inbound } from '../common/settings'
import { decideEach } from './decide'
import { confirmWithoutEcho } from './echo'
import { addAwaited } from './saved-reports'
import { isAcceptable } from './verdicts'

export function receiveSubmit(inbound: Inbound, { isRestart, isJoined, standing, bytes }: Submit): void {
  if (!admit(inbound, isRestart)) return
  if (isJoined) receiveJoin(inbound, bytes, standing)
  else receiveEntries(inbound, submittedEntries(inbound, bytes))
}

function receiveEntries(inbound: Inbound, entries: readonly Entry[]): void {
  for (const { delta } of entries) revealVoids(inbound.context, inbound.from, inbound.of, delta.seen)
  decideEach(inbound, entries)
}

/** Handles a short join, which arrives as a `changes` message of the sync protocol. */
export function receiveChanges(inbound: Inbound, { from: position, bytes, brief }: MessageOf<'changes'>): void {
  if (!admit(inbound, position === 0)) return
  if (brief === undefined || bytes.length > 0) receiveJoin(inbound, bytes)
  else receiveBrief(inbound, brief)
}

/** Continues with a submit for which all other servers have granted a hold. */
export function decideHeld(inbound: Inbound, { entries }: HoldRound): void {
  const { context, from, of } = inbound
  const hasIgnored = isResendDue(contactOf(context, from)[of])
  moveLink(context, from, of, released)
  guarded(context, from, () => decideEach(inbound, entries, true))
  const { isSink, [of]: link } = contactOf(context, from)
  if (hasIgnored && isSink) ignoreSubmit(inbound, link)
}

/** Opens the link for a submit. Returns false if it is ignored, because its sender has not yet rebased past a void. */
function admit(inbound: Inbound, isRestart: boolean): boolean {
  const { context, from, of } = inbound
  const { isSink, [of]: link } = contactOf(context, from)
  if (!isSink) return false
  if (takesSubmit(link, isRestart)) {
    if (link.receiving.state !== 'open') moveLink(context, from, of, opened)
    return true
  }
  ignoreSubmit(inbound, link)
  return false
}

/** Makes sure that the sender of an ignored submit is asked for a restart, once. */
function ignoreSubmit(inbound: Inbound, link: Link): void {
  if (isBusy(link)) moveLink(inbound.context, inbound.from, inbound.of, ignored)
  else if (link.receiving.state !== 'asked') requestResend(inbound)
}

/** Bytes in this store's schema version are saved and broadcast without encoding them again. */
function receiveJoin(inbound: Inbound, bytes: Uint8Array, standing?: CausalContext): void {
  const { limits, isTranslated } = startDecoding(inbound)
  const delta = decode(typeOf(inbound), bytes, limits)
  if (isTranslated()) decideJoin(inbound, delta)
  // The transport may reuse its buffer.
  else decideJoin(inbound, delta, new Uint8Array(bytes), standing)
}

/** Handles a join in the short form of `sync/core/brief.ts`, which needs this replica to be decoded. */
function receiveBrief(inbound: Inbound, brief: NonNullable<MessageOf<'changes'>['brief']>): void {
  const { context, of } = inbound
  const replica = syncedOf(context, of)
  const { limits, isTranslated } = startDecoding(inbound)
  let delta = deltaOfBrief(typeOf(inbound), replica, brief, limits)
  if (isTranslated() && delta !== undefined && 'state' in delta) delta = withWritersHash(delta, replica, brief, limits)
  if (delta === undefined) requestResend(inbound)
  // The broadcast and the disk both need the full form.
  else if ('state' in delta) decideJoin(inbound, delta, encodeRecord(typeOf(inbound), delta))
  else if (isVoidOrMissing(ledgerIn(context, of), delta.seen)) requestResend(inbound)
  // The replica has these changes already.
  else addAwaited(inbound, delta.seen)
}

const isVoidOrMissing = (ledger: Ledger, dots: CausalContext): boolean =>
  !contextsDisjoint(ledger.voids, dots) || !contextsDisjoint(missingAnywhere(ledger), dots)

interface Decoding {
  readonly limits: Limits
  /** Returns true once a decoder with these limits has met another schema version. */
  readonly isTranslated: () => boolean
}

function startDecoding(inbound: Inbound): Decoding {
  const limits = limitsFor(inbound)
  const schemas = limits.schemas as Schemas | undefined
  let isTranslated = false
  const noting: Schemas = () => {
    isTranslated = true
    return (schemas as Schemas)()
  }
  return { limits: { ...limits, schemas: schemas && noting }, isTranslated: () => isTranslated }
}

const shortBytes = 1000

/** Accepts the join of several entries as one, or asks for each of them. */
function decideJoin(inbound: Inbound, delta: Delta<AnyCrdt>, bytes?: Uint8Array, standing = emptyContext()): void {
  const { context, settings, of } = inbound
  const { type } = settings[of]
  const { ledger, servers } = context.outbox[of]
  const before = syncedOf(context, of)
  const dots = dotsOf(delta)
  // Known changes are merged too, because that detects a forked writer.
  const after = merge(type, before, delta)
  const isNew = contextsDisjoint(dots, before.seen)
  if (isNew) refuseForged(type, before, after, delta)
  const isUncontested = contextsDisjoint(dots, servers.holds) && !namesAny(ledger.voids, dots)
  const isAllowed =
    contextsDisjoint(dots, ledger.voids) &&
    (isNew
      ? isUncontested && isAcceptable(inbound, before, after, delta, true)
      : isDecided(type, before.seen, ledger, delta))
  if (!isAllowed) {
    requestResend(inbound)
    return
  }
  // If the author is the only peer, a short confirmation can wait for `saved`. Merging a long one into that batch would
  // cost too much.
  const canWait = (bytes?.length ?? 0) < shortBytes && context[of].sync.peers.size === 1
  if (isNew && after !== before) {
    const from = hasDots(standing) && confirmWithoutEcho(inbound, delta, standing) ? inbound.from : undefined
    keepOwn(context, settings[of], after, delta, { from, bytes, canWait })
  }
  addAwaited(inbound, dots)
}
