/**
 * Each server keeps a marker under a reserved key, so that clients can distinguish an emptied server from a new one.
 *
 * Every marker lists the servers that have joined. A server joins before its first vote, so one that is listed but has
 * no marker of its own was emptied.
 */

import { show } from '../../core/base/error'
import { deferred, type KvBackend } from './backend'
import type { BackendQueue } from './backend-queue'
import { type Cluster, pause, shared } from './cluster'
import { BlockedByOthers, type Members, membersOf } from './members'
import { markerKey } from './record'
import { decodeMarker, encodeMarker, type Marker } from './server-records'

export interface Markers {
  /** The check of the list of servers, which comes before all work on a marker. */
  readonly members: Members
  /** Reads a server's marker, which is never `undecided`. The server joins first if it has to. */
  readonly check: (server: string, through?: KvBackend) => Promise<Marker>
  /** Returns the id of the last `restored` marker that was read from a server. */
  readonly restoredId: (server: string) => string | undefined
  /** Brings a server's list up to date in the background, unless it is known to be. */
  readonly refresh: (server: string) => void
  /** Marks a server as `restored`. Resolves to false if it was emptied again since its marker had this id. */
  readonly restore: (server: string, id: string) => Promise<boolean>
  /** Returns true while a server's check waits for the other servers. */
  readonly isWaiting: (server: string) => boolean
}

/** How long to wait for the last servers before a server is taken for new. One of them might list it. */
const graceMs = 200
/** A marker changes only a few times, so a working backend never loses this many compare-and-sets. */
const swapsMax = 32

export function markersOf(cluster: Cluster): Markers {
  const { backends, needed, monotonicMs: now } = cluster
  const members = membersOf(cluster)
  /** For each server that has joined, the servers whose markers were seen to list it. */
  const listedBy = new Map<string, Set<string>>()
  const restoredIds = new Map<string, string>()
  const waiting = new Set<string>()

  const backendOf = (server: string): KvBackend => (backends.get(server) as BackendQueue).shared

  function learn(server: string, marker: Marker): Marker {
    for (const name of marker.joined) listedBy.set(name, (listedBy.get(name) ?? new Set<string>()).add(server))
    if (marker.state === 'restored') restoredIds.set(server, marker.id)
    return marker
  }

  /** Atomically changes a marker, and adds all servers that are known to have joined. Creates it if it is missing. */
  async function update(server: string, change = (marker: Marker): Marker => marker): Promise<Marker> {
    await members.admit(server)
    const backend = backendOf(server)
    for (let swaps = 0; swaps < swapsMax; swaps++) {
      const text = await backend.get(markerKey)
      const marker = change(text === undefined ? newMarker('undecided') : learn(server, decodeMarker(text)))
      const next = { ...marker, joined: [...new Set([...marker.joined, ...listedBy.keys()])] }
      const nextText = encodeMarker(next)
      if (nextText === text || (await backend.compareAndSet(markerKey, text, nextText))) return learn(server, next)
    }
    throw new Error(`The backend's compareAndSet keeps refusing to change the key ${show(markerKey)}.`)
  }

  function newMarker(state: Marker['state']): Marker {
    return { id: `${cluster.writer}/${cluster.nextNumber()}`, state, joined: [] }
  }

  /** A listed name that this client does not have may be the server's former name. */
  const isNew = (server: string): boolean => [...listedBy.keys()].every(name => name !== server && backends.has(name))

  const hasJoined = (server: string, { state }: Marker): boolean =>
    state === 'emptied' || (state !== 'undecided' && (listedBy.get(server)?.size ?? 0) >= needed)

  /** Exchanges lists with enough servers on behalf of one. */
  async function exchange(server: string): Promise<void> {
    const [decided, decide] = deferred<boolean>()
    let done = 0
    let failed = 0
    const updates = [...backends.keys()].map(other =>
      update(other).then(
        () => ++done === needed && decide(true),
        () => backends.size - ++failed < needed && decide(false),
      ),
    )
    waiting.add(server)
    const isDone = await decided
    if (isDone && isNew(server)) await pause(cluster, graceMs, Promise.all(updates))
    waiting.delete(server)
    if (!isDone) throw new BlockedByOthers('Too few other backends answered.')
  }

  // The marker exists before the lists are read, and only that marker receives the verdict. So a request that arrives
  // after the server was emptied cannot make it `original`.
  const join = shared(now, async server => {
    const { id, state } = await update(server)
    if (state === 'undecided') await exchange(server)
    const verdict = state === 'undecided' ? newMarker(isNew(server) ? 'original' : 'emptied') : {}
    // A decided marker may still lack this client's name for the server.
    await update(server, found =>
      found.id === id ? { ...found, ...verdict, joined: [...found.joined, server] } : found,
    )
    await exchange(server)
  })

  const refreshed = new Set<string>()
  const isBehind = (server: string): boolean => [...listedBy.values()].some(servers => !servers.has(server))
  const refresh = shared(now, async server => {
    await update(server)
    // Its list may have had names that the other lists lack.
    await Promise.all([...refreshed.add(server)].filter(isBehind).map(other => update(other)))
  })

  async function readJoined(server: string, backend: KvBackend): Promise<Marker | undefined> {
    const text = await backend.get(markerKey)
    const marker = text === undefined ? undefined : learn(server, decodeMarker(text))
    return marker !== undefined && hasJoined(server, marker) ? marker : undefined
  }

  return {
    members,
    restoredId: server => restoredIds.get(server),
    isWaiting: server => waiting.has(server) || members.isWaiting(server),
    async check(server, through = backendOf(server)) {
      await members.admit(server)
      const read = () => readJoined(server, through)
      const marker = (await read()) ?? (await join(server).then(read))
      if (marker === undefined) throw new Error(`The backend has lost the key ${show(markerKey)} again.`)
      return marker
    },
    refresh(server) {
      if (refreshed.has(server) && !isBehind(server)) return
      // The next call tries again, and reports what is wrong with the server.
      refresh(server).catch(() => {})
    },
    async restore(server, id) {
      const marker = await update(server, found => (found.id === id ? { ...found, state: 'restored' } : found))
      return marker.id === id
    },
  }
}
