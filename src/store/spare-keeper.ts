/**
 * Decides when a store turns to a spare, and when it merges those of other tabs (docs/internals/store.md#spares).
 * `supervisor.ts` starts the instances for that.
 */

import type { StorageSession } from '../runtime/adapter'
import type { NodeInstance } from '../runtime/context'
import { sparesOf } from '../runtime/persistence/spares'
import { soon } from '../runtime/platform'
import { type HolderWatch, hasTab, watchHolder } from './holder-watch'
import { topologyOf } from './make-node'
import type { Merged, ReadSpare, SupervisedHost } from './merge-databases'
import { isSaving, saved } from './node-instance'
import { type Found, spareFinder } from './spare-finder'

/** A tab that was closed sends no message to a suspended one, so its spare is found by polling. */
const pollMs = 30_000
/** A tab may wake without an event, and without the messages of the meantime. */
const announceMs = 2000

export interface SpareKeeper {
  /** Reads the other databases for the next instance, which has the storage's lock or else waits for it. */
  readonly find: (held: StorageSession | undefined, needsSpare?: boolean) => Promise<Found | undefined>
  /** Call it when an instance has started. */
  readonly started: (found: Found | undefined, merged: Merged | undefined) => void
  /** Returns true if the instance has started with a spare of its own. */
  readonly isInUse: () => boolean
  /** Call it after each batch of events. */
  readonly look: () => void
  /** Merges the free spares. By default, it also merges what suspended tabs have saved. */
  readonly catchUp: (readsAll?: boolean) => Promise<void>
  /** Deletes the merged spares if the instance can save their data, and releases them in any case. */
  readonly release: () => Promise<void>
  /** Ends the timers. Returns true if the holder may lack a queued call. */
  readonly stop: () => boolean
}

interface Supervised {
  readonly instance: NodeInstance
  readonly room: string | undefined
}

interface Controls {
  /** Runs work between the starts of instances, unless the page was left or the store is closing. */
  readonly enqueue: (run: () => Promise<void>) => Promise<void>
  readonly isWaiting: () => boolean
  /** Starts another instance that waits for the lock. */
  readonly replace: (found: Found) => Promise<void>
  /** Opens the storage again, and starts another instance. */
  readonly regain: () => Promise<void>
}

/** Returns undefined if a store has no spares. Votes and verdicts must stay in one database. */
export function spareKeeper(host: SupervisedHost, store: Supervised, controls: Controls): SpareKeeper | undefined {
  const { options, clock, ownership } = host
  const spares = sparesOf(options.storage)
  if (!spares || !ownership || options.members?.length || options.engine || topologyOf(options).decides) return
  const finder = spareFinder(host, spares, store, () => catchUp())
  const mainLabel = spares.main.label
  let watch: HolderWatch | undefined
  let cancelPoll: (() => void) | undefined
  let cancelAnnouncing: (() => void) | undefined
  let isStopped = false
  /** The labels of the databases whose undo steps this store has. */
  const undoSources = new Set<string>()

  /** Returns true if the instance depends on the tab with the lock. */
  const isInMemory = (): boolean => controls.isWaiting() && store.instance.disk.found === undefined

  function stopWatch(): void {
    watch?.stop()
    watch = undefined
  }

  function stopTimers(): void {
    cancelPoll?.()
    cancelAnnouncing?.()
  }

  /** A store that got no spare tries again after each poll. */
  function startTimers(): void {
    const { instance } = store
    stopTimers()
    if (isStopped) return
    if (instance.disk.found === undefined) watch ??= watchHolder(clock, instance, takeSpare)
    cancelPoll = clock.after(pollMs, poll, false)
    if (controls.isWaiting()) announceLater()
  }

  /** Another tab has the lock, so it exists. This goes on until some tab is connected, and then once per poll. */
  function announceLater(): void {
    const { instance } = store
    const announce = (): void => {
      for (const each of instance.peers.announcers ?? []) each()
      if (instance.peers.announcers && !hasTab(instance)) announceLater()
    }
    cancelAnnouncing = clock.after(announceMs, announce, false)
  }

  function poll(): void {
    if (store.instance.disk.found) void catchUp(false)
    startTimers()
  }

  const takeSpare = () =>
    controls.enqueue(async () => {
      stopWatch()
      const found = isInMemory() ? await finder.forWaiting(true) : undefined
      if (found) await controls.replace(found)
    })

  const catchUp = (readsAll = true) =>
    controls.enqueue(async () => {
      const { instance } = store
      if (isInMemory()) {
        const found = await finder.forWaiting(false, readsAll)
        if (found) await controls.replace(found)
      } else if (isSaving(instance) && (await finder.hasNews(readsAll))) {
        // A node reads its database only when it starts.
        await saved(instance)
        if (!isSaving(instance)) return
        instance.disk.closeNow(() => {})
        await controls.regain()
      }
      await release()
    })

  /** The steps in a database go to the store that takes it over. A copy would let two tabs undo the same change. */
  function passUndoRecords(own: ReadSpare | undefined, merged: readonly ReadSpare[]): void {
    const { disk } = store.instance
    if (disk.found === undefined) return
    host.undoRecords ??= disk.undo
    for (const { label, session } of [own ?? { label: mainLabel, session: disk.found }, ...merged]) {
      const isKnown = undoSources.has(label) || undoSources.size === 0
      undoSources.add(label)
      const records = new Map(isKnown ? [] : [...session.records].filter(([key]) => key.startsWith('undo/')))
      const copy = { found: { records, damaged: [] }, isOlder: label === mainLabel }
      if (records.size > 0) host.undoCopies = [...(host.undoCopies ?? []), copy]
    }
  }

  async function release(): Promise<void> {
    if (!finder.hasMerged()) return
    const { instance } = store
    // The first effects of a node run in a microtask.
    await new Promise<void>(soon)
    await saved(instance)
    await finder.release(isSaving(instance) && !instance.shell.suspended?.isWaiting())
  }

  return {
    find: (held, needsSpare = false) => (held ? finder.forHolder(held) : finder.forWaiting(needsSpare)),
    started(found, merged) {
      passUndoRecords(found?.own, finder.started(found, merged))
      stopWatch()
      startTimers()
      if (finder.hasMerged()) void controls.enqueue(release)
    },
    isInUse: finder.isInUse,
    look: () => watch?.look(),
    catchUp,
    release,
    stop() {
      const lacksCalls = watch?.awaitsCalls() === true
      isStopped = true
      stopWatch()
      stopTimers()
      return lacksCalls
    },
  }
}
