/**
 * Who lacks which fields, as nodes tell each other, and which writers never change some.
 *
 * A node that lacks fields synchronizes with nobody who has not answered what it says of that: who takes its copy for the whole would
 * believe that the missing fields were emptied.
 */

import { contextLeq, emptyContext, joinContexts, subtractContexts } from '../../core/clock/causal-context'
import { replicaIdParts } from '../../core/clock/replica-id'
import { loggedDeltas } from '../../replica/replica'
import { note } from '../effects'
import { covers, type FieldSet, hasField, isEmpty, minus, sameFields } from '../field-set'
import type { DataClass, PartialMessage } from '../node-message'
import { classes } from '../node-message'
import type { StepContext, Taken } from '../part'
import { noteUnknown, tell } from '../replicated/class-data'
import type { ClassSettings } from '../replicated/class-settings'
import { followWriters, learn, listOf, setLacks, union } from '../replicated/hidden-fields'
import {
  fieldsOf,
  hiddenFor,
  lacksOf,
  type PartialPeer,
  partialWith,
  peersOf,
  type Rights,
  syncWith,
} from '../replicated/partial-state'
import { heldOf } from '../replicated/partial-type'
import type { ReplicatedSettings } from '../replicated/settings'
import { parseDescription } from '../schema/description'
import { broughtBy, isReachable } from '../sync/queries'
import type { PeerRole } from '../sync/sync'
import { lacksFor, tellLacks } from './announce-lacks'
import { endCopies, share, unshare } from './partial-copies'
import { endRetake, retake } from './take-snapshot'
import { mayChange, neverChanges } from './whole-changes'

/** With how many peers known it is forgotten what those lack that are gone. */
const peersMax = 1000

/** A new connection. See `PeerEvent`. */
export interface Connected extends Pick<Rights, 'peer' | 'role'> {
  readonly hidden: readonly string[]
  readonly denied: readonly string[] | undefined
}

/** A connection has opened. */
export function connectPeer(
  context: StepContext,
  settings: ReplicatedSettings,
  { peer, role, hidden, denied }: Connected,
): void {
  for (const of of classes) endRetake(context, settings[of], peer)
  if (denied !== undefined) followRights(context, settings, { peer, role, denied: union(denied) })
  // What a peer has said in a connection before, it may have said before this one was known here.
  const lacks = context.partial.peers.get(peer)?.lacks ?? []
  introduce(context, settings, peer, { role, denied: union(hidden), lacks, hidden: [], isSilent: lacks.length > 0 })
}

/** Tells a peer what is lacking here, and synchronizes the rest with it: at once if it knows that already. */
function introduce(context: StepContext, settings: ReplicatedSettings, peer: string, known: PartialPeer): void {
  const { denied, lacks } = known
  const told = lacksFor(context, settings, peer)
  const isSilent = known.isSilent || !holdsInClasses(context, settings, covers, denied, told)
  meet(context, settings, peer, { ...known, hidden: union(denied, told, lacks), isSilent })
  if (told.length > 0 || isSilent || context.partial.writers.size > 0) tellLacks(context, settings, peer, !isSilent)
}

/** Compares two lists of fields in each class. */
function holdsInClasses(
  context: StepContext,
  settings: ReplicatedSettings,
  holds: typeof covers,
  a: readonly string[],
  b: readonly string[],
): boolean {
  return classes.every(of => holds(fieldsOf(context, settings[of], a), fieldsOf(context, settings[of], b)))
}

/** A peer leaves out fields of a class. That is news if this schema has none that the peer hides. */
export function receiveWithheld(context: StepContext, settings: ClassSettings, from: string): void {
  const known = context.partial.peers.get(from)
  if (known !== undefined && known.role !== 'client' && !fieldsOf(context, settings, known.denied).isInverse)
    noteUnknown(context, settings.of)
}

/** A class turns out to have unknown fields, so `read` lists hide more than before. */
export function followUnknown(context: StepContext, settings: ReplicatedSettings): void {
  const { rights } = context.partial
  if (rights !== undefined && isReachable(syncWith(context, 'eventual', rights.peer), rights.peer))
    followRights(context, settings, rights)
  refresh(context, settings)
}

/** Other fields are lacking here than before: all peers are told, and share others. */
function refresh(context: StepContext, settings: ReplicatedSettings, except?: string): void {
  const { peers } = context.partial
  for (const name of new Set([
    ...classes.flatMap(of =>
      [...peersOf(context, of).keys()].filter(name => isReachable(syncWith(context, of, name), name)),
    ),
    ...peers.keys(),
  ])) {
    if (name === except) continue
    const known = peers.get(name) ?? { role: roleOf(context, name), denied: [], lacks: [], hidden: [], isSilent: false }
    if (known.isSilent) tellLacks(context, settings, name, false)
    else introduce(context, settings, name, known)
  }
}

/** A connection has closed. */
export function disconnectPeer(context: StepContext, settings: ReplicatedSettings, peer: string): void {
  const isFetching = classes.some(of => context[of].retake?.peer === peer && context[of].retake?.fewer !== undefined)
  for (const of of classes) endRetake(context, settings[of], peer)
  unshare(context, settings, peer)
  if (isFetching) refresh(context, settings, peer)
  const { peers } = context.partial
  const known = peers.get(peer)
  const isKept = known !== undefined && known.lacks.length > 0 && peers.size < peersMax
  remember(context, peer, isKept ? { ...known, isSilent: true } : undefined)
}

/** A peer tells what it lacks, of its own accord or as an answer. */
export function receivePartial(
  context: StepContext,
  settings: ReplicatedSettings,
  from: string,
  { isAnswer, lacks, writers }: PartialMessage,
): void {
  const believed = writers.filter(({ writer }) => isBelieved(context, from, writer))
  // The changes of these writers may go on from here.
  if (learn(context, believed) && context.partial.lacks.length > 0)
    for (const [name, { role, isSilent }] of context.partial.peers)
      if (name !== from && role !== 'client' && !isSilent) tellLacks(context, settings, name, true)
  const before = context.partial.peers.get(from)
  const { role, denied } = before ?? { role: roleOf(context, from), denied: [] }
  const hidden = union(denied, lacks, lacksFor(context, settings, from))
  if (!isAnswer) tellLacks(context, settings, from, true)
  if (before?.isSilent || !holdsInClasses(context, settings, sameFields, hiddenFor(context, from), hidden))
    meet(context, settings, from, { role, denied, lacks, hidden, isSilent: false })
}

function roleOf(context: StepContext, peer: string): PeerRole | undefined {
  return syncWith(context, 'eventual', peer).peers.get(peer)?.role
}

/** Whether nothing that a peer says of a class of data is heard yet. It is asked again, as the question may be lost. */
export function isSilent(context: StepContext, settings: ReplicatedSettings, of: DataClass, from: string): boolean {
  const { retake } = context[of]
  if (retake?.fewer !== undefined) return retake.peer !== from
  const { lacks, peers } = context.partial
  if (!(peers.get(from)?.isSilent ?? lacks.length > 0)) return false
  note(context, 'peer has not reported its hidden fields')
  tellLacks(context, settings, from, false)
  return true
}

/** The replica of a class was replaced by the copy of a peer, which may have other fields. */
export function followCopy(context: StepContext, settings: ReplicatedSettings, { of, without }: Taken): void {
  const { size } = context.partial.copies
  if (without !== undefined) setLacks(context, settings, of, without)
  endCopies(context, of)
  // Else a server that is about to send more fields would hear that they are lacking, and leave them out.
  if (without !== undefined || context.partial.copies.size < size) {
    followWriters(context, settings, () => ({ tellLacks }))
    refresh(context, settings)
  }
  const { rights } = context.partial
  if (rights !== undefined && isReachable(syncWith(context, of, rights.peer), rights.peer))
    followRights(context, settings, rights)
}

function meet(context: StepContext, settings: ReplicatedSettings, peer: string, known: PartialPeer): void {
  const { hidden, role } = known
  remember(context, peer, hidden.length + context.partial.lacks.length > 0 ? known : undefined)
  if (known.isSilent) unshare(context, settings, peer)
  else share(context, settings, { kind: 'connected', peer, ...(role && { role }) }, hidden)
}

function remember(context: StepContext, peer: string, known: PartialPeer | undefined): void {
  if (known === undefined && !context.partial.peers.has(peer)) return
  const peers = new Map(context.partial.peers)
  if (known === undefined) peers.delete(peer)
  else peers.set(peer, known)
  context.partial = partialWith(context.partial, { peers })
}

/** Nobody speaks for others that are here themselves. Of others, a peer is believed as it is with what it passes on of them. */
function isBelieved(context: StepContext, from: string, writer: string): boolean {
  const name = writer.split('#')[0] as string
  return name === from || (name !== context.self && !peersOf(context, 'eventual').has(name))
}

/**
 * A peer decides which fields this node can read. If they are others than before, its copy is taken: what is here has seen changes
 * whose content in these fields it never had, or holds what must not be sent any more.
 */
function followRights(context: StepContext, settings: ReplicatedSettings, rights: Rights): void {
  const { peer, role, denied } = rights
  context.partial = partialWith(context.partial, { rights })
  let isChanged = false
  for (const of of classes) {
    const before = lacksOf(context, settings[of])
    const fields = fieldsOf(context, settings[of], denied)
    const { replica } = context[of].sync
    // A record that only a newer program can read would be lost.
    const isKept = context.kept.some(key => key.startsWith(`${of}/`))
    if (sameFields(before, fields) || context[of].retake !== undefined || isKept) continue
    isChanged = true
    const more = minus(before, fields)
    const writers = isEmpty(more) ? unaffectedWriters(context, settings[of], before, fields) : undefined
    if (writers !== undefined) {
      const without = listOf(settings[of], fields)
      setLacks(context, settings, of, fields)
      learn(
        context,
        writers.map(writer => ({ writer, without })),
      )
      continue
    }
    // What writers did who may have changed these fields is complete there only.
    const awaited = mayChange(context, settings[of], replica.seen, more)
    tell(context, settings[of], { kind: 'connected', peer, role })
    retake(context, settings[of], peer, undefined, { fields, awaited })
  }
  if (!isChanged) return
  followWriters(context, settings, () => ({ tellLacks }))
  refresh(context, settings, peer)
}

/** Returns the own writers that never changed `fields`, if the replica can stay although it now lacks more than `before`. */
function unaffectedWriters(
  context: StepContext,
  settings: ClassSettings,
  before: FieldSet,
  fields: FieldSet,
): readonly string[] | undefined {
  const { of, type } = settings
  const { replica } = context[of].sync
  const deltas = [...loggedDeltas(replica.log)]
  if ([replica, ...deltas].some(version => heldOf(type, version, fields).length > 0)) return undefined
  const earlier = context.schema?.stored.flatMap(text => parseDescription(text) ?? []) ?? []
  const isAdded = (name: string): boolean => earlier.some(version => version.fields.every(field => field[0] !== name))
  // The newly hidden fields are unknown or came with an upgrade, and none of them is here.
  if (type.children.every(([name]) => hasField(before, name) || !hasField(fields, name) || isAdded(name)))
    return replica.seen.ids.filter(
      id => replicaIdParts(id).name === context.self && neverChanges(context, settings, id, before),
    )
  const logged = deltas.reduce((all, { seen }) => joinContexts(all, seen), emptyContext())
  return contextLeq(replica.seen, logged) ? ownWriters(context, of) : undefined
}

/** The writers that this node has used since its start: a page takes a new one each time it is hidden. */
function ownWriters(context: StepContext, of: DataClass): readonly string[] {
  const { sync } = context[of]
  const made = subtractContexts(
    sync.replica.seen,
    broughtBy(sync, () => true),
  ).ids
  return made.filter(id => id !== sync.replica.id && replicaIdParts(id).name === context.self)
}
