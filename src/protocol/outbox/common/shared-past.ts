/**
 * Leaves past writers out of the messages that name a whole version, and restores them at the receiver. So all other
 * code sees whole messages. docs/internals/past-writers.md explains the protocol.
 */

import { type Runs, versionOf } from '../../../clocks/causal-context'
import { perMs } from '../../../clocks/hlc'
import { countReplicas, getOf, type ReplicaMap, replicaMapOf } from '../../../clocks/replica-map'
import { sameItems } from '../../../core/collections/arrays'
import { classes, type DataClass } from '../../base/data-class'
import { knowsPastWriters } from '../../base/traffic'
import { note } from '../../kernel/effects'
import { contactOf, findContact, publishedLedger, setContact, syncedOf } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks, type SharedWriters } from '../../kernel/row-hooks'
import type { Contact } from '../../state/outbox-state'
import { type PastAgreement, type SharedPast, sharedPastIn, type WritersAndVoids } from '../../state/past-state'
import {
  addHashes,
  countPast,
  hasherOf,
  pastWritersOf,
  stampLeaving,
  withoutPastEntries,
  withPastEntries,
} from '../../sync/core/past-writers'
import type { Digest, Omission } from '../../wire/node-message'
import type { BodyOf, ByClass, Claim } from '../../wire/outbox-messages'
import { hashOf, type Marker, markersByWriter } from './markers'
import type { Message } from './rollback'
import type { OutboxSettings } from './settings'

/** Returns what a hash on the connection to a peer can cover. With partial maps, those are only some writers. */
export function writersAndVoidsOf(context: StepContext, peer: string, of: DataClass): SharedWriters {
  const { seen, chains, stamp } = syncedOf(context, of)
  const { voids } = publishedLedger(context, of)
  return rowsHooks(context)?.sharedWriters(context, peer, of) ?? { seen, chains, stamp, voids }
}

const hashOfVoids = /* @__PURE__ */ hasherOf<Runs>(3, runs => runs)

export function sharedPastOf(version: WritersAndVoids, stamp: number): SharedPast {
  const { voids } = version
  const past = pastWritersOf(version, stamp)
  const markers = markersByWriter(voids)
  const recentVoids = replicaMapOf(
    past.recent.ids.flatMap((id): readonly Marker[] => {
      const runs = getOf(voids, id)
      const named = (markers.size > 0 && markers.get(hashOf(id))) || []
      return runs === undefined ? named : [...named, [id, runs]]
    }),
  )
  return { ...past, voids, recentVoids, hash: addHashes(past.hash, hashOfVoids(voids, recentVoids)) }
}

export const isSameDigest = (a: Digest | undefined, b: Digest): boolean =>
  a?.stamp === b.stamp && sameItems(a.hash, b.hash)

export const agreementWith = (context: StepContext, peer: string, of: DataClass): PastAgreement =>
  contactOf(context, peer).past?.[of] ?? {}

export function setAgreement(context: StepContext, peer: string, of: DataClass, changes: PastAgreement): void {
  const { past } = contactOf(context, peer)
  setContact(context, peer, { past: { ...past, [of]: { ...past?.[of], ...changes } } })
}

/** The lists of writers that a message can have, as the bits of `Omission.lists`. */
const lists = { seen: 1, saved: 2, voids: 4 }

type Edit = <Value>(listed: ReplicaMap<Value>, list: number) => ReplicaMap<Value>

/** Edits the lists of one class in a message that names a whole version. Returns any other message itself. */
function withLists(message: Message, of: DataClass, edit: Edit): Message {
  if (message.to !== 'outbox') {
    const { to, sync } = message
    if (to !== of || sync.kind !== 'hello') return message
    return { to, sync: { ...sync, seen: edit(sync.seen, lists.seen), saved: edit(sync.saved, lists.saved) } }
  }
  const { to, body } = message
  const edited = <Each extends Claim>(claims: ByClass<Each>): ByClass<Each> => {
    const { seen, ledger } = claims[of]
    const voids = edit(ledger.voids, lists.voids)
    const next = voids === ledger.voids ? ledger : { ...ledger, voids }
    return { ...claims, [of]: { ...claims[of], seen: edit(seen, lists.seen), ledger: next } }
  }
  if ('claims' in body) return { to, body: { ...body, claims: edited(body.claims) } }
  if (body.kind === 'answer') return { to, body: { ...body, verdicts: edited(body.verdicts) } }
  if (body.kind !== 'submit' || body.of !== of || countReplicas(body.version) === 0) return message
  return { to, body: { ...body, version: edit(body.version, lists.seen) } }
}

/** Returns the map from which a list takes its past entries, and its recent entries. */
function sourceOf<Value>(past: SharedPast, list: number): readonly [ReplicaMap<Value>, ReplicaMap<Value>] {
  const dots = list === lists.voids ? [past.voids, past.recentVoids] : [past.seen, past.recentDots]
  return (list === lists.saved ? dots.map(versionOf) : dots) as [ReplicaMap<Value>, ReplicaMap<Value>]
}

/**
 * Returns true if a message may bring a new hash. A source leaves that to its follower, which may have nothing. A
 * dropped `follow` would be repeated without `hasRepaired`.
 */
function mayOffer({ isDirect }: Contact, message: Message): boolean {
  if (message.to !== 'outbox') return isDirect
  const { body } = message
  return body.kind === 'follow' ? !body.hasRepaired : body.kind !== 'answer'
}

/** Returns the past writers of this store, if they are worth a hash. */
function ownPast(context: StepContext, settings: OutboxSettings, peer: string, of: DataClass): SharedPast | undefined {
  const { pastWritersMin, pastAfterMs } = settings
  const version = writersAndVoidsOf(context, peer, of)
  const { seen, chains, stamp } = version
  const fewest = version.fewest ?? pastWritersMin
  if (countReplicas(seen) < fewest) return undefined
  // The age counts from its own latest change, because it lacks the writers that came while it was away.
  const before = stampLeaving(chains, pastWritersMin, Math.max(0, stamp - pastAfterMs * perMs))
  const past = sharedPastOf(version, before)
  return countPast(past) < fewest ? undefined : past
}

const omissionOf = (of: DataClass, { stamp, hash }: Digest, lists: number): Omission => ({ of, stamp, hash, lists })

/** Returns a message without the past writers that its receiver probably has. */
export function omitPast(context: StepContext, settings: OutboxSettings, to: string, message: Message): Message {
  if (message.to === 'outbox') return withoutPast(context, settings, to, message)
  if (!('sync' in message)) return message
  if (message.sync.kind === 'hello') return withoutPast(context, settings, to, message)
  if (!('past' in message.sync)) return message
  // The sync machine has left them out of its bytes already.
  const { past, ...sync } = message.sync as typeof message.sync & { readonly past: Digest }
  return { to: message.to, sync, omits: [omissionOf(message.to, past, 0)] }
}

function withoutPast(context: StepContext, settings: OutboxSettings, to: string, given: Message): Message {
  let message = given
  const contact = findContact(context, to)
  if (contact === undefined || !knowsPastWriters(contact.event)) return given
  const omits: Omission[] = []
  for (const of of classes) {
    // Most messages have no list.
    if (withLists(message, of, listed => listed) === message) continue
    const agreement = contact.past?.[of]
    const known = sharedPastIn(agreement)
    const past =
      known ?? (mayOffer(contact, message) && !agreement?.isRefused ? ownPast(context, settings, to, of) : undefined)
    if (past === undefined) continue
    let shortened = 0
    const next = withLists(message, of, <Value>(listed: ReplicaMap<Value>, list: number) => {
      const rest = withoutPastEntries(listed, ...sourceOf<Value>(past, list)) ?? listed
      if (countReplicas(rest) === countReplicas(listed)) return listed
      shortened += list
      return rest
    })
    if (shortened === 0) continue
    if (known === undefined) setAgreement(context, to, of, { own: past })
    omits.push(omissionOf(of, past, shortened))
    message = next
  }
  return omits.length === 0 ? given : { ...message, omits }
}

/** Each check can walk all writers. An honest peer needs two on a connection, and more after its permissions change. */
const checksMax = 4

/** Returns the past writers that a peer has named, if this store has the same. */
function findPast(context: StepContext, from: string, omission: Omission): SharedPast | undefined {
  const { of, stamp } = omission
  const { own, theirs, refused, offered, checks = 0 } = agreementWith(context, from, of)
  const known = [own, theirs].find(each => isSameDigest(each, omission))
  if (known !== undefined || checks >= checksMax || isSameDigest(refused, omission)) return known
  const past = sharedPastOf(offered ?? writersAndVoidsOf(context, from, of), stamp)
  const isSame = isSameDigest(past, omission)
  setAgreement(context, from, of, { checks: checks + 1, ...(isSame && { theirs: past, offered: undefined }) })
  return isSame ? past : undefined
}

/** A list that lacks many recent writers takes long to restore and to compare, however short it is. */
const longRestoresMax = 16
const fewRecent = 1024

/** Counts a long restore. Returns false once a peer has caused too many, and must list its writers. */
function admitRestore(context: StepContext, from: string, of: DataClass, past: SharedPast): boolean {
  if (countReplicas(past.recent) <= fewRecent) return true
  const { longRestores = 0 } = agreementWith(context, from, of)
  setAgreement(context, from, of, { longRestores: longRestores + 1 })
  return longRestores < longRestoresMax
}

/** Returns the whole message. Returns undefined if it is handled: it is dropped, or it refuses a hash. */
export function restorePast(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  received: Message,
): Message | undefined {
  const { omits } = received
  const refusal = received.to === 'outbox' && received.body.kind === 'differs' && received.body
  if (omits === undefined && !refusal) return received
  if (findContact(context, from) === undefined) return undefined
  if (refusal) {
    receiveRefusal(context, from, refusal)
    return undefined
  }
  let message = received
  const refused: Omission[] = []
  for (const omission of omits ?? []) {
    const past = findPast(context, from, omission)
    if (past === undefined || !admitRestore(context, from, omission.of, past)) refused.push(omission)
    else message = restored(message, omission, past)
  }
  note(context, refused.length > 0 ? 'hash refused' : 'hash matched')
  if (refused.length === 0) return message
  settings.serving().refusePast(context, settings, from, received, refused)
  return undefined
}

function restored(message: Message, { of, lists }: Omission, past: SharedPast): Message {
  // Only the sync machine can decode those bytes.
  if (message.to === of && (message.sync.kind === 'answer' || message.sync.kind === 'changes'))
    return { to: of, sync: Object.assign({ past }, message.sync) }
  return withLists(message, of, <Value>(listed: ReplicaMap<Value>, list: number) =>
    lists & list ? withPastEntries(listed, ...sourceOf<Value>(past, list)) : listed,
  )
}

/** A refusal offers at most this many earlier hashes. */
export const earlierMax = 12

/** Stops using a hash. After the first refusal, it takes the latest one of the peer that it has too. */
function receiveRefusal(context: StepContext, from: string, { of, refused, earlier }: BodyOf<'differs'>): void {
  const { own, theirs, isRefused } = agreementWith(context, from, of)
  if (isSameDigest(theirs, refused)) setAgreement(context, from, of, { theirs: undefined, isRefused: true })
  if (!isSameDigest(own, refused)) return
  let common: SharedPast | undefined
  for (const digest of isRefused ? [] : earlier.slice(0, earlierMax)) {
    const past = sharedPastOf(writersAndVoidsOf(context, from, of), digest.stamp)
    if (!isSameDigest(past, digest)) continue
    common = past
    break
  }
  setAgreement(context, from, of, { own: common, isRefused: true })
}
