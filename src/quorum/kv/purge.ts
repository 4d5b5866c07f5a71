/** Removes the records of deleted keys, and leftover tickets. It scans each server, and `purge-rules.ts` decides. */

import { show } from '../../core/base/error'
import { ok } from '../../core/base/outcome'
import { type RunOutcome, withErrors } from '../protocols/run-operation'
import type { BucketBackend, KvBackend } from './backend'
import type { Cluster } from './cluster'
import type { Markers } from './markers'
import {
  ageOf,
  holdsEmptyRecord,
  holdsValue,
  isDue,
  noteOf,
  promiseOf,
  stageOf,
  stampOf,
  type View,
  viewOf,
} from './purge-rules'
import { checkPurgeable, checkSameKeys, type PurgeServer, purgeServer } from './purge-servers'
import { markerKey, notedKey, noteKey, recordKey, turnKey, userKey } from './record'
import { keysMax, type StepLimits, stepsOf } from './steps'
import { isLeftover } from './tickets'

/** The counts of one run of `purge`. They are approximate if other runs or clients change the same keys meanwhile. */
export interface KvPurged {
  /** The number of deleted keys that this run removed from the servers. */
  readonly removed: number
  /** The number of deleted keys that need a later run. */
  readonly waiting: number
}

export interface PurgeParts {
  readonly backends: Readonly<Record<string, KvBackend>>
  readonly cluster: Cluster
  readonly markers: Markers
  /** Runs a round on a key, and waits for this server's part in it. */
  readonly heal: (key: string, server: string, limits: StepLimits) => Promise<unknown>
}

export async function purge(
  { backends, cluster, markers, heal }: PurgeParts,
  graceMs: number,
  limits: StepLimits,
): Promise<RunOutcome<KvPurged>> {
  checkPurgeable(backends)
  const steps = stepsOf(cluster, markers.members, limits)
  const counts = { removed: 0, waiting: 0 }
  const errors = new Map<string, unknown>()
  let failure: RunOutcome<never> | undefined
  // Sorted, so that all clients compute the same stamps.
  const servers = Object.keys(backends)
    .sort()
    .map(name => purgeServer(name, backends[name] as BucketBackend, markers, steps, error => fail(name, error)))

  function fail(server: string, error: unknown): void {
    failure ??= steps.failure('A purge needs all backends.', new Map([[server, error]]))
    steps.end()
  }

  async function look(server: PurgeServer, key: string): Promise<View> {
    const found = await server.inspect(recordKey(key), noteKey(key))
    try {
      return viewOf(key, found)
    } catch (error) {
      errors.set(server.name, error)
      throw new SkippedKey()
    }
  }

  const lookAtAll = (key: string): Promise<readonly View[]> => Promise.all(servers.map(server => look(server, key)))
  const onEach = <Result>(views: readonly View[], run: (server: PurgeServer, view: View) => Result) =>
    Promise.all(views.map((view, at) => run(servers[at] as PurgeServer, view)))

  /** Replaces each record that is unchanged. Resolves to true if there was one. */
  async function replace(key: string, views: readonly View[], next: (view: View) => string | undefined) {
    const replaced = await onEach(views, (server, view) => {
      return view.text !== undefined && server.replace(recordKey(key), view.text, next(view), view.generation)
    })
    return replaced.includes(true)
  }

  async function writeNotes(key: string, views: readonly View[]): Promise<void> {
    const stamp = stampOf(views)
    if (views.every(view => ageOf(view, stamp) !== undefined)) return
    // The grace starts after all records were seen, so the clocks are read again.
    const later = await lookAtAll(key)
    if (stampOf(later) !== stamp) return
    await onEach(later, (server, view) => {
      return ageOf(view, stamp) === undefined && server.compareAndSet(noteKey(key), view.other, noteOf(view, stamp))
    })
  }

  async function removeNotes(key: string, views: readonly View[]): Promise<void> {
    await onEach(views, async (server, { other }) => {
      // In a Redis Cluster, the note may be on another node than the record, with another generation.
      if (other !== undefined)
        await server.replace(noteKey(key), other, undefined, (await server.inspect(noteKey(key))).generation)
    })
  }

  const isLive = (views: readonly View[]): boolean => views.filter(holdsValue).length >= cluster.needed

  /** Takes a key one step further. Resolves to true if it is deleted and still has records. */
  async function advance(key: string): Promise<boolean> {
    let views = await lookAtAll(key)
    if (stageOf(views) === 'value' && !isLive(views)) {
      // A server has missed the delete, or holds an unfinished write. A round makes them agree.
      await onEach(views, server => heal(key, server.name, limits))
      views = await lookAtAll(key)
    }
    const stage = stageOf(views)
    if (isLive(views) || (stage === 'nothing' && isDue(views, graceMs))) {
      await removeNotes(key, views)
      return false
    }
    if (stage !== 'value' && isDue(views, graceMs)) {
      const isChanged = await replace(key, views, view => (stage === 'tombstones' ? promiseOf(view) : undefined))
      views = await lookAtAll(key)
      if (isChanged && stageOf(views) === 'nothing') counts.removed++
    }
    if (stageOf(views) !== 'value') await writeNotes(key, views)
    return stageOf(views) !== 'nothing'
  }

  /** Each scan finds a key's record and its note. Only the first empty record counts, or else the first note. */
  async function isFirst(server: PurgeServer, key: string, isNote: boolean): Promise<boolean> {
    if (holdsEmptyRecord(await look(server, key)) === isNote) return false
    for (const earlier of servers.slice(0, servers.indexOf(server))) {
      const view = await look(earlier, key)
      if (holdsEmptyRecord(view) || (isNote && view.other !== undefined)) return false
    }
    return true
  }

  async function visit(server: PurgeServer, stored: string): Promise<void> {
    if (stored.startsWith(turnKey(''))) {
      const { text, generation } = await server.inspect(stored)
      if (isLeftover(text, cluster.now())) await server.replace(stored, text, undefined, generation)
      return
    }
    const isNote = notedKey(stored) !== undefined
    const key = notedKey(stored) ?? userKey(stored)
    try {
      if (key !== undefined && (await isFirst(server, key, isNote)) && (await advance(key)) && !isNote) counts.waiting++
    } catch (error) {
      if (!(error instanceof SkippedKey)) throw error
    }
  }

  async function sweep(server: PurgeServer): Promise<void> {
    let hasMarker = false
    let cursor: string | undefined
    do {
      const page = await server.scanKeys('', cursor)
      hasMarker ||= page.keys.includes(markerKey)
      const keys = new Set(page.keys).values()
      const work = async (): Promise<void> => {
        for (const stored of keys) await visit(server, stored)
      }
      await Promise.all(Array.from({ length: keysMax }, work))
      cursor = page.cursor
    } while (cursor !== undefined && failure === undefined)
    if (hasMarker) return
    await server.check()
    fail(server.name, new Error(`The backend's scanKeys must return all keys, but omitted ${show(markerKey)}.`))
  }

  try {
    await Promise.all(servers.map(async server => checkSameKeys(server.name, await server.check())))
    for (const server of servers) await sweep(server)
  } catch (error) {
    if (failure === undefined) throw error
  } finally {
    steps.end()
  }
  return failure ?? withErrors(ok(Object.freeze({ ...counts })), errors)
}

/** Thrown for a key that holds another program's data on some server. */
class SkippedKey extends Error {}
