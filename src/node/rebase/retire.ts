/**
 * When a server retires writers, and when it restores them.
 *
 * Only a server that is the single member of its store retires writers, while all connected peers are its clients. Left out: the versions
 * themselves (`edition.ts`), what peers with different editions do (`node/replicated/edition-handshake.ts`), and how clients follow (`node/replicated/retired-queries.ts`, `follow-edition.ts`).
 */

import { type CausalContext, contextLeq, sameContexts, versionOf } from '../../core/clock/causal-context'
import { type ReplicaId, replicaIdParts } from '../../core/clock/replica-id'
import { countReplicas, everyReplica } from '../../core/clock/replica-map'
import { encode } from '../../replica/encode'
import { type Delta, deltaOf, emptyDeltaLog, type Replica, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { lifeIn, note, persist } from '../effects'
import { isAlone } from '../members'
import type { StepContext } from '../part'
import { type ClassSettings, pastKey, writerIn } from '../replicated/class-data'
import type { Retired } from '../replicated/class-state'
import { compactLater } from '../replicated/compaction'
import {
  editionOf,
  finishedWriters,
  isSummary,
  part,
  restored,
  retirePauseMs,
  summaryWriter,
  summed,
} from '../replicated/edition'
import { peersOf } from '../replicated/partial-state'
import { pastSince } from '../replicated/retired-queries'
import type { ReplicatedSettings } from '../replicated/settings'
import { begin, endRetake } from './take-snapshot'

/** Which share of all writers has to be gone: a new edition costs as much as all of them. */
const leastShare = 1 / 4
/** Stamps of one millisecond. */
const stampsPerMs = 1024

/** Looks for finished writers. If there are enough, saves what has to stay known about them, before the edition starts. */
export function planEdition(
  context: StepContext,
  settings: ClassSettings,
  { retireMs, retireMin, compactMs }: Pick<ReplicatedSettings, 'retireMs' | 'retireMin' | 'compactMs'>,
): void {
  const { of, type } = settings
  const { sync, retired, retake } = context[of]
  const { replica } = sync
  const { wallMs, monotonicMs } = context.moment
  const isTime = retired.planned === undefined && retake === undefined && monotonicMs >= retired.waitsMs
  const least = Math.max(retireMin, countReplicas(replica.seen) * leastShare)
  if (!isTime || !mayRetire(context, settings)) return
  const current = currentWriters(replica, peersOf(context, of))
  const silentSince = (wallMs - retireMs) * stampsPerMs
  // The last visitors may be followed by nothing that starts the timer.
  if (!everyReplica(replica.chains, marks => (marks.at(-1)?.stamp ?? 0) < silentSince)) compactLater(context, compactMs)
  const writers = finishedWriters(type, replica, silentSince, least).filter(id => !current.has(id))
  // One of them stands for others already.
  if (writers.filter(id => !isSummary(id)).length < least) return
  const number = 2 * lifeIn(context.moment) + (of === 'causal' ? 1 : 0)
  const { past } = part(type, replica, writers)
  const bytes = encode(type, past)
  const token = persist(context, pastKey(of, number), bytes)
  const planned = { token, summary: summaryWriter(number), writers: past.seen, seen: replica.seen }
  context[of] = { ...context[of], retired: { ...retired, pasts: new Map(retired.pasts).set(number, bytes), planned } }
}

/** Starts the planned edition once the retired part is on disk, and all changes before it: clients delete their copy of them. */
export function beginPlanned(context: StepContext, settings: ClassSettings): void {
  const { of, type } = settings
  const { sync, retired, retake, disk } = context[of]
  const { planned } = retired
  if (planned === undefined || context.saved < planned.token || !contextLeq(planned.seen, disk.saved)) return
  const { writers, summary } = planned
  context[of] = { ...context[of], retired: { ...retired, planned: undefined } }
  // Somebody may have come back meanwhile.
  const finished = new Set(finishedWriters(type, sync.replica, Number.POSITIVE_INFINITY))
  const parted = part(type, sync.replica, writers.ids)
  const isSame = writers.ids.every(id => finished.has(id)) && sameContexts(parted.past.seen, writers)
  if (retake !== undefined || !isSame || !mayRetire(context, settings)) return
  const version = summed(type, parted, summary)
  if (version === undefined) return
  beginEdition(context, settings, version, retired, writers)
  note(context, 'writers retired')
}

/** The writers that may still be in use: that of this store, and the latest one of each connected peer. */
function currentWriters(
  { id, seen, chains }: Replica<AnyCrdt>,
  there: ReadonlyMap<string, unknown>,
): ReadonlySet<ReplicaId> {
  const last = new Map<string, readonly [ReplicaId, number]>()
  seen.ids.forEach((writer, i) => {
    const { name } = replicaIdParts(writer)
    const stamp = chains.values[i]?.at(-1)?.stamp ?? 0
    if (there.has(name) && stamp >= (last.get(name)?.[1] ?? 0)) last.set(name, [writer, stamp])
  })
  return new Set([id, ...Array.from(last.values(), ([writer]) => writer)])
}

/** Retiring writers needs a disk, and no other member or engine. */
function mayRetire(context: StepContext, { of, isVolatile, isLasting }: ClassSettings): boolean {
  if (isVolatile || isLasting || !isAlone(context) || context.kept.length > 0) return false
  // An unknown causal field may be a session field, whose tokens name their writers.
  if (of === 'causal' && context.partial.withUnknown.includes(of)) return false
  for (const { role } of peersOf(context, of).values()) if (role !== 'client') return false
  return true
}

export function beginEdition(
  context: StepContext,
  settings: ClassSettings,
  version: Delta<AnyCrdt>,
  before: Retired,
  gone?: CausalContext,
): void {
  const { of } = settings
  const followed = context[of].retake?.peer
  if (followed !== undefined) endRetake(context, settings, followed)
  const { sync, givenUp, row } = context[of]
  const copy = replicaOf(writerIn(context, of, lifeIn(context.moment)), version, emptyDeltaLog())
  const retired = { ...before, isMet: true, coming: undefined }
  begin(context, settings, { copy, givenUp, row, peers: sync.peers, retired, ...(gone && { gone }) })
  context.taken.push({ of, without: undefined })
}

/** Restores all retired writers when the single member gets company, and notes what the next members need. */
export function followMembers(context: StepContext, settings: ClassSettings): void {
  const { of } = settings
  const { members } = context.members
  const isShared = members.includes(context.self) && !isAlone(context)
  if (isShared && editionOf(context[of].sync.replica.seen) !== '') rememberAll(context, settings)
  const owed = isShared && members.length === 1 ? versionOf(context[of].sync.replica.seen) : undefined
  context[of] = { ...context[of], retired: { ...context[of].retired, owed } }
}

/** Restores all retired writers, for a peer that would merge two editions or not follow. */
export function rememberAll(context: StepContext, settings: ClassSettings): void {
  const { of, type } = settings
  const { sync, retired } = context[of]
  const past = pastSince(context, settings, '')
  if (past === undefined) return
  const version = restored(type, deltaOf(sync.replica), past)
  beginEdition(context, settings, version, { ...retired, waitsMs: context.moment.monotonicMs + retirePauseMs })
  note(context, 'retired writers back')
}
