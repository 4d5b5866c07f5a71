/**
 * A client follows its server to another edition: that of an earlier release, or back to the restored writers.
 *
 * Mostly the client has all changes of the retired writers. Then it retires the same writers, and fetches nothing. Otherwise it fetches the
 * server's snapshot and merges its own changes into it. Until then it exchanges no data with the server, and the application reads and
 * edits as before. The server's answers are in `retired-queries.ts`.
 */

import {
  type CausalContext,
  contextLeq,
  emptyContext,
  joinContexts,
  sameContexts,
  subtractContexts,
} from '../../core/clock/causal-context'
import type { ReplicaId } from '../../core/clock/replica-id'
import { getOf } from '../../core/clock/replica-map'
import { encode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import { type Delta, deltaOf, emptyDeltaLog, type Replica, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { lifeIn, note, persist, send, setTimer } from '../effects'
import type { DataClass, RetiredAnswer } from '../node-message'
import type { StepContext } from '../part'
import { pastKey, tell, writerIn } from '../replicated/class-data'
import type { ClassSettings } from '../replicated/class-settings'
import type { Hello, OtherEdition, Retake, Retired } from '../replicated/class-state'
import { editionNumber, editionOf } from '../replicated/edition'
import { lacksOf, peersOf, roleAt } from '../replicated/partial-state'
import { withoutFields } from '../replicated/partial-type'
import { versionOfPeer } from '../schema/state'
import { changesOf, isReachable } from '../sync/queries'
import type { PeerRole, SyncView } from '../sync/sync'
import type { SyncState } from '../sync/sync-state'
import { adopted, finishedWriters, isAncestor, part, summed, translated, withoutEdition } from './edition-versions'
import type { Remade } from './replay-changes'
import { pastOfPeer } from './retired-queries'
import { begin, endRetake, fetchCopy, isFetched, nothing } from './take-snapshot'

/** When to ask again: messages may be lost, or an edge server may have no connection to its server. */
const askMs = { reliable: 5000, lossy: 500 }

/** The server's handshake names another edition: asks which of the writers known here are retired. */
function askForPast(
  context: StepContext,
  settings: ClassSettings,
  peer: string,
  role: PeerRole | undefined,
  hello: Hello,
): void {
  const { of, machine } = settings
  if (context[of].retake?.peer !== peer) tell(context, settings, { kind: 'disconnected', peer })
  const edition = {
    seen: hello.seen,
    hello,
    role,
    number: 0,
    asked: emptyContext(),
    past: undefined,
    needed: emptyContext(),
  }
  const sync = machine.initial as SyncView<AnyCrdt>
  ask(context, settings, { peer, sync, goal: undefined, dropped: nothing, fewer: undefined, edition }, edition, false)
}

/** Gives up following a peer. That may have taken the place of a snapshot with other fields, which is fetched again. */
export function stopFollowing(context: StepContext, settings: ClassSettings, peer: string): void {
  endRetake(context, settings, peer)
  context.taken.push({ of: settings.of, without: undefined })
}

/** Asks about all writers that are missing from the server's handshake. */
function ask(
  context: StepContext,
  { of, isReliable }: ClassSettings,
  running: Retake<AnyCrdt>,
  edition: OtherEdition<AnyCrdt>,
  isWhole: boolean,
): void {
  const asked = subtractContexts(context[of].sync.replica.seen, edition.seen)
  const number = context.moment.random
  send(context, running.peer, { to: 'retired', of, kind: 'ask', number, via: [], seen: asked, isWhole })
  context[of] = { ...context[of], retake: { ...running, edition: { ...edition, number, asked, past: undefined } } }
  const afterMs = isReliable ? askMs.reliable : askMs.lossy
  setTimer(context, [of, 'ask'], afterMs)
}

/** Whether the question covered all writers known here: other peers may have sent more since. */
function isAsked({ id, seen }: Replica<AnyCrdt>, { asked, seen: known }: OtherEdition<AnyCrdt>): boolean {
  return seen.ids.every(each => each === id || getOf(asked, each) !== undefined || getOf(known, each) !== undefined)
}

/** Handles the answer of the server. */
export function receivePast(context: StepContext, settings: ClassSettings, from: string, answer: RetiredAnswer): void {
  const { of, type } = settings
  const { retake, sync } = context[of]
  if (retake?.peer !== from || retake.edition?.number !== answer.number) return
  const { edition } = retake
  // The handshake was an old one, from another connection.
  if (answer.edition !== editionOf(edition.seen)) stopFollowing(context, settings, from)
  else if (!isAsked(sync.replica, edition)) ask(context, settings, retake, edition, answer.past !== undefined)
  else if (answer.past === undefined) {
    const gone = subtractContexts(edition.asked, answer.others)
    // With changes that the server lacks, the client needs the retired counts.
    if (!followServer(context, settings, retake, edition, gone)) ask(context, settings, retake, edition, true)
  } else {
    const past = pastOfPeer(context, type, from, answer.past)
    if (past === undefined) return
    const known = {
      ...edition,
      past: withoutFields(type, past, lacksOf(context, settings)),
      needed: answer.needed,
    }
    if (retake.sync.session === 0) fetchCopy(context, settings, from, { edition: known })
    else context[of] = { ...context[of], retake: { ...retake, edition: known } }
    takeEdition(context, settings)
  }
}

/** Retires the same writers as the server did; false if changes of theirs are missing here, or pending changes are not separate. */
function followServer(
  context: StepContext,
  settings: ClassSettings,
  { peer }: Retake<AnyCrdt>,
  { seen, hello, role }: OtherEdition<AnyCrdt>,
  gone: CausalContext,
): boolean {
  const { of, type } = settings
  const { sync } = context[of]
  const { replica } = sync
  const known = joinContexts(seen, gone)
  const isAll = contextLeq(replica.seen, known)
  const base = isAll ? deltaOf(replica) : withoutPending(type, sync, known)
  if (base === undefined || !contextLeq(gone, base.seen)) return false
  // Who wrote something that still stands here: its removal is on its way.
  const finished = new Set(finishedWriters(type, base))
  if (!gone.ids.every(id => finished.has(id))) return false
  const parted = part(type, base, gone.ids)
  const version = summed(type, parted, editionOf(seen) as ReplicaId)
  if (version === undefined) return false
  const copy = replicaOf(writerIn(context, of, lifeIn(context.moment)), version, emptyDeltaLog())
  const made = isAll ? [] : madeSince(type, copy, parted.past, sync)
  const last = made.at(-1)?.replica ?? copy
  if (!contextLeq(subtractContexts(replica.seen, gone), last.seen)) return false
  const pasts = pastsAfter(context, settings, editionOf(seen), parted.past)
  beginWith(context, settings, { peer, role, copy, made, gone: parted.past.seen, peers: sync.peers, pasts })
  // It is not said again to who was said it a moment ago.
  tell(context, settings, {
    kind: 'message',
    from: peer,
    message: hello,
    readsNames: versionOfPeer(context, peer) !== undefined,
  })
  return true
}

/** The replica without the changes that the server lacks; undefined if they are not known one by one. */
function withoutPending(type: AnyCrdt, sync: SyncView<AnyCrdt>, known: CausalContext): Delta<AnyCrdt> | undefined {
  const { begin: first } = sync as SyncState<AnyCrdt>
  if (first === undefined || !contextLeq(first.seen, known)) return undefined
  return changesOf(sync).reduce(
    (all, { delta }) => (contextLeq(delta.seen, known) ? merge(type, all, delta) : all),
    deltaOf(first),
  )
}

/** The changes that the snapshot lacks, translated into its edition. */
function madeSince(
  type: AnyCrdt,
  copy: Replica<AnyCrdt>,
  past: Delta<AnyCrdt>,
  before: SyncView<AnyCrdt>,
): readonly Remade[] {
  const known = joinContexts(copy.seen, past.seen)
  const made: Remade[] = []
  const isOnward = isAncestor(editionOf(before.replica.seen), past)
  let replica = copy
  for (const { delta, from } of changesOf(before)) {
    if (contextLeq(delta.seen, known)) continue
    // A snapshot tells removed elements by their absence, which retired writers would change.
    if (!delta.names) return made
    const change = translated(type, isOnward ? delta : withoutEdition(type, delta), past)
    const merged = merge(type, replica, change)
    if (merged !== replica) made.push({ replica: merged, delta: change, from })
    replica = merged
  }
  return made
}

/** Replaces the replica by the fetched snapshot with all local changes, once the answer is here, too. */
export function takeEdition(context: StepContext, settings: ClassSettings): void {
  const { of, type } = settings
  const { retake: running, sync: before } = context[of]
  const past = running?.edition?.past
  if (!isFetched(running) || running.edition === undefined || past === undefined) return
  const { peer, sync, edition } = running
  const { peers } = sync
  // Fields that have become readable are fetched afterwards: here their absence would count as removal.
  const copy = withoutFields(type, sync.replica, lacksOf(context, settings))
  if (!contextLeq(edition.needed, copy.seen)) return
  if (!isAsked(before.replica, edition)) {
    ask(context, settings, running, edition, true)
    return
  }
  const whole = adopted(type, copy, past, deltaOf(before.replica))
  const made = madeSince(type, copy, past, before)
  // The server may have retired more writers than are known here.
  const pasts = pastsAfter(context, settings, '', undefined)
  const next = { peer, role: edition.role, gone: past.seen, peers: new Map([...before.peers, ...peers]), pasts }
  if (sameContexts(whole.seen, (made.at(-1)?.replica ?? copy).seen))
    beginWith(context, settings, { ...next, copy, made })
  else beginWith(context, settings, { ...next, copy: whole, made: undefined })
}

interface Next {
  readonly peer: string
  readonly role: PeerRole | undefined
  readonly copy: Replica<AnyCrdt>
  readonly made: readonly Remade[] | undefined
  /** The changes of retired writers. */
  readonly gone: CausalContext
  readonly peers: SyncView<AnyCrdt>['peers']
  readonly pasts: Retired['pasts']
}

function beginWith(
  context: StepContext,
  settings: ClassSettings,
  { peer, role, copy, made, gone, peers, pasts }: Next,
): void {
  const { of } = settings
  const { givenUp, retired } = context[of]
  begin(context, settings, {
    copy,
    copied: made && { from: peer, seen: copy.seen },
    givenUp,
    gone,
    peers,
    connect: { peer, role },
    made: made ?? [],
    retired: { ...retired, pasts, coming: undefined },
  })
  context.taken.push({ of, without: undefined })
  note(context, 'other edition taken')
}

/** The retired parts to keep: an edge server answers its clients from them. Without the newest one they say nothing. */
function pastsAfter(
  context: StepContext,
  { of, type, isVolatile }: ClassSettings,
  edition: ReplicaId | '',
  past: Delta<AnyCrdt> | undefined,
): ReadonlyMap<number, Uint8Array> {
  const { pasts } = context[of].retired
  const isServer = pasts.size > 1 || [...peersOf(context, of).values()].some(({ role }) => role === 'client')
  const isKept = isServer && past !== undefined
  if (!isKept && !isVolatile) for (const number of pasts.keys()) persist(context, pastKey(of, number), undefined)
  const kept = isKept ? pasts : new Map<number, Uint8Array>()
  if (edition === '' || past === undefined) return kept
  const [number, bytes] = [editionNumber(edition), encode(type, past)]
  if (!isVolatile) persist(context, pastKey(of, number), bytes)
  return new Map(kept).set(number, bytes)
}

/** Looks for a peer to follow, after a connection has closed or the members have changed. */
export function followAny(context: StepContext, settings: ClassSettings): void {
  for (const [peer, hello] of context[settings.of].retired.apart)
    if (context[settings.of].retake !== undefined || follow(context, settings, peer, hello)) return
}

/** A question has no answer yet: asks again, or asks another server, since this one may be cut off. */
export function followAgain(context: StepContext, settings: ClassSettings): void {
  const { retake, retired } = context[settings.of]
  if (retake?.edition === undefined || retake.edition.past !== undefined) return
  const others = [...retired.apart].filter(
    ([peer, hello]) => peer !== retake.peer && leads(context, settings.of, peer, hello),
  )
  const other = others[context.moment.random % Math.max(1, others.length)]
  if (other === undefined) ask(context, settings, retake, retake.edition, retake.sync.session !== 0)
  else {
    endRetake(context, settings, retake.peer)
    follow(context, settings, ...other)
  }
}

/** Starts to follow a peer to its edition, if it leads and no other one is followed. */
export function follow(context: StepContext, settings: ClassSettings, peer: string, hello: Hello): boolean {
  const { of } = settings
  if ((context[of].retake?.peer ?? peer) !== peer || !leads(context, of, peer, hello)) return false
  askForPast(context, settings, peer, roleAt(context, of, peer), hello)
  return true
}

/** Members lead, whichever side has dialled, and servers lead their clients. Among members, the one without retired writers leads. */
function leads(context: StepContext, of: DataClass, peer: string, hello: Hello): boolean {
  const { members, removed, epoch } = context.members
  const isServer = roleAt(context, of, peer) === 'server'
  if (!(isServer || members.includes(peer)) || removed.includes(peer) || hasBetter(context, of, peer)) return false
  const edition = editionOf(hello.seen)
  const isMember = members.includes(context.self)
  if (members.includes(peer)) return !isMember || edition === ''
  const isGivenUp = edition !== '' && context[of].retired.pasts.has(editionNumber(edition))
  return !(isMember && (epoch > 1 || isGivenUp))
}

/**
 * Returns whether a replica without retired writers is in step with a peer that counts at least as much as this one. The writers may have
 * been restored, and a client of both would change back and forth.
 */
function hasBetter(context: StepContext, of: DataClass, peer: string): boolean {
  const { members, removed } = context.members
  if (editionOf(context[of].sync.replica.seen) !== '') return false
  for (const [name, { role }] of context[of].sync.peers) {
    const counts = members.includes(name) || (role === 'server' && !members.includes(peer) && !removed.includes(name))
    if (counts && isReachable(context[of].sync, name) && !context[of].retired.apart.has(name)) return true
  }
  return false
}
