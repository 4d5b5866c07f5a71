/**
 * Checks the client's list of servers before it counts a server's answer or writes to it. `member-rules.ts` decides.
 *
 * A client checks each server once, in parallel with its first read. A refused client checks again with each attempt.
 */

import { deferred, type KvBackend } from './backend'
import type { BackendQueue } from './backend-queue'
import { type Cluster, pause, shared } from './cluster'
import { checkList, type ServerView } from './member-rules'
import { markerKey, membersKey } from './record'
import { decodeMarker, decodeMembers, encodeMarker, encodeMembers, type Marker } from './server-records'

export interface Members {
  /** Resolves when the server may be used, and rejects if it may not. Returns nothing for an admitted server. */
  readonly admit: (server: string) => Promise<unknown> | undefined
  /** Checks a server again for a repair, and adds it to the list if it is unlisted. */
  readonly enroll: (server: string) => Promise<void>
  /** Returns why the client's list is refused, if it is. */
  readonly refusal: () => string | undefined
  /** Returns true while a server's check waits for the other servers. */
  readonly isWaiting: (server: string) => boolean
  /** Fits the wait for slow servers into the deadline of a call that starts. */
  readonly onCall: (deadlineMs: number) => void
}

/** Thrown when a server cannot be used through no fault of its own. */
export class BlockedByOthers extends Error {}

/** The longest wait for the last servers before a list is taken for new. One of them might hold another list. */
const graceMsMax = 2000
const firstClaimMs = 200

const foreignText = 'The backend holds the data of another list of backends. Check its address, prefix or table.'
const unlistedText =
  'The other backends have never seen this one. If the list has changed, use the old list. Otherwise call repair.'

export function membersOf(cluster: Cluster): Members {
  const { backends, needed, write, formerNames, monotonicMs: now } = cluster
  const names = [...backends.keys()].sort()
  const client = { names, formerNames, needed, write }
  const views = new Map<string, ServerView>()
  const admitted = new Set<string>()
  const waiting = new Set<string>()
  const [graceOver, endGrace] = deferred()
  let verdict = checkList(client, views)
  let isSurveyed = false
  let graceMs = graceMsMax

  const backendOf = (server: string): KvBackend => (backends.get(server) as BackendQueue).shared

  function learn(server: string, view: ServerView): void {
    verdict = checkList(client, views.set(server, view))
  }

  async function read(server: string): Promise<void> {
    const { get } = backendOf(server)
    const [first, markerText] = await Promise.all([get(membersKey), get(markerKey)])
    const marker = markerText === undefined ? undefined : decodeMarker(markerText)
    // Another client's first use may have stored both between the two reads.
    const isPartial = marker !== undefined && marker.joined.length < names.length
    const text = first ?? (isPartial ? await get(membersKey) : undefined)
    learn(server, { members: text === undefined ? undefined : decodeMembers(text), marker })
  }
  const look = shared(now, read)

  const claim = shared(now, async server => {
    const { members, refusal } = verdict
    if (members === undefined || refusal !== undefined || views.get(server)?.members !== undefined) return
    const isStored = await backendOf(server).compareAndSet(membersKey, undefined, encodeMembers(members))
    if (isStored) learn(server, { members, marker: views.get(server)?.marker })
    else await read(server)
  })

  /** Reads enough servers for a verdict. */
  const survey = shared(now, async () => {
    const [answered, onAnswered] = deferred()
    const [certain, onCertain] = deferred()
    let failures = 0
    const looks = names.map(async server => {
      await look(server).catch(() => failures++)
      if (views.size >= needed || names.length - failures < needed) onAnswered()
      if (verdict.isEstablished && verdict.refusal === undefined) onCertain()
    })
    await answered
    if (views.size < needed) return
    await pause(cluster, graceMs, certain, graceOver, Promise.all(looks))
    endGrace()
    // Two first clients with different lists meet on one server, so that they do not each claim a part.
    const first = names.find(server => views.has(server)) as string
    if (verdict.joined.length === 0) await pause(cluster, firstClaimMs, Promise.allSettled([claim(first)]))
    isSurveyed = true
  })

  async function inspect(server: string): Promise<void> {
    const surveyed = Promise.allSettled([isSurveyed && verdict.refusal === undefined ? undefined : survey('')])
    await look(server)
    waiting.add(server)
    await surveyed
    waiting.delete(server)
    checkVerdict(server)
  }

  function checkVerdict(server: string): void {
    if (verdict.refusal !== undefined) throw new BlockedByOthers(verdict.refusal)
    if (!isSurveyed) throw new BlockedByOthers('Too few other backends answered.')
    if (verdict.foreign.includes(server)) throw new Error(foreignText)
  }

  async function check(server: string): Promise<void> {
    await inspect(server)
    if (verdict.unlisted.includes(server)) throw new Error(unlistedText)
    // A server in use stays readable even if it refuses writes. The next client tries again.
    if (views.get(server)?.marker !== undefined) claim(server).catch(() => {})
    else await claim(server)
    checkVerdict(server)
    admitted.add(server)
  }
  const admit = shared(now, check)

  return {
    admit: server => (admitted.has(server) && verdict.refusal === undefined ? undefined : admit(server)),
    refusal: () => verdict.refusal,
    isWaiting: server => waiting.has(server),
    onCall(deadlineMs) {
      graceMs = Math.min(graceMsMax, Math.ceil(deadlineMs / 4))
    },
    async enroll(server) {
      await inspect(server)
      if (verdict.unlisted.includes(server)) {
        const found = views.get(server)?.marker
        const joined = [...verdict.joined, server]
        const next: Marker = { id: `${cluster.writer}/${cluster.nextNumber()}`, state: 'emptied', ...found, joined }
        await backendOf(server).compareAndSet(markerKey, found && encodeMarker(found), encodeMarker(next))
      }
      await check(server)
    },
  }
}
