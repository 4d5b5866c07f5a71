/**
 * Reads the spares of a store's storage, chooses the one that its next node saves to, and deletes spares once their
 * data is saved elsewhere (docs/internals/store.md#spares).
 */

import { contextLeq } from '../clocks/causal-context'
import { explained, messageOf } from '../core/base/error'
import { classes } from '../protocol/base/data-class'
import { shownOf } from '../protocol/kernel/outbox-context'
import { isOtherUser, OtherUserError, storedOwner } from '../runtime/access/owner'
import { type Lockable, type Spares, StorageError, type StorageSession } from '../runtime/adapter'
import type { NodeInstance } from '../runtime/context'
import { withCode } from '../runtime/lazy'
import { tryWriting } from '../runtime/persistence/disk'
import { newName } from '../runtime/persistence/identity'
import { isLocked } from '../runtime/persistence/spares'
import { type Databases, type Merged, mergeDatabases, type ReadSpare, type SupervisedHost } from './merge-databases'

/** The initial and the maximum wait for a read. A tab that is suspended inside a transaction blocks its database. */
const readMsMin = 2000
const readMsMax = 60_000

/** The databases that a node starts with. */
export interface Found extends Databases {
  /** The spare that it saves to, which is none of `spares`. */
  readonly own?: ReadSpare | undefined
}

export interface SpareFinder {
  /** Reads the spares for a node that gets the storage's lock. Resolves to undefined if there are none. */
  readonly forHolder: (main: StorageSession) => Promise<Found | undefined>
  /**
   * Reads all databases for a node that waits for the lock, and gives it a spare if one is free or `isNeeded` is true.
   * Resolves to undefined if it gets neither a spare nor any new change.
   */
  readonly forWaiting: (isNeeded: boolean, readsAll?: boolean) => Promise<Found | undefined>
  /**
   * Resolves to true if a node that saves should start again: a spare is free. With `readsAll`, also if the database of
   * another tab has changes that the node lacks.
   */
  readonly hasNews: (readsAll: boolean) => Promise<boolean>
  /** Records that a node has started, and reports the spares that it could not merge. Returns those to delete. */
  readonly started: (found: Found | undefined, merged: Merged | undefined) => readonly ReadSpare[]
  readonly isInUse: () => boolean
  readonly hasMerged: () => boolean
  /** Releases the spares that nodes have merged or replaced. With `isSaved`, it deletes them first. */
  readonly release: (isSaved: boolean) => Promise<unknown>
}

interface Supervised {
  readonly instance: NodeInstance | undefined
  readonly room: string | undefined
}

/** @param onLate is called when a database has answered after its time. */
export function spareFinder(host: SupervisedHost, spares: Spares, store: Supervised, onLate: () => void): SpareFinder {
  const { unusable } = spares
  let readMs = readMsMin
  /** The labels of the databases whose last read is still blocked. */
  const blocked = new Set<string>()
  let last: { readonly instance: NodeInstance; readonly own: ReadSpare } | undefined
  let merged: readonly ReadSpare[] = []
  /** The keys of the calls in the databases of the last start. */
  let knownCalls = new Set<string>()

  /** Returns the spare that the running node still holds. */
  const own = (): ReadSpare | undefined => (last?.instance.disk.isReleased === false ? last.own : undefined)

  /** Resolves to undefined if the read fails, or takes too long. A late result goes to `drop`. */
  function inTime<T>(label: string, read: () => Promise<T>, drop: (late: T) => unknown): Promise<T | undefined> {
    if (blocked.has(label)) return Promise.resolve(undefined)
    return new Promise(resolve => {
      const giveUp = (): void => {
        blocked.add(label)
        resolve(undefined)
      }
      const cancel = host.clock.after(readMs, giveUp, true)
      void read()
        .catch(nothing)
        .then(async result => {
          cancel()
          if (!blocked.has(label)) return resolve(result)
          if (result) await drop(result)
          blocked.delete(label)
          // The database may just be large.
          readMs = Math.min(2 * readMs, readMsMax)
          if (result) onLate()
        })
    })
  }

  const readMain = () => inTime(spares.main.label, () => copyOf(spares.main), nothing)

  /** A spare that another tab holds is read only with `readsAll`. An empty one is deleted at once. */
  async function readSpare(spare: Lockable, readsAll: boolean): Promise<StorageSession | undefined> {
    try {
      const session = await spare.open()
      return session.records.size + session.damaged.length > 0 ? session : await erase(session)
    } catch (error) {
      if (isLocked(error)) return readsAll ? copyOf(spare) : undefined
      report(spare.label, error)
      return undefined
    }
  }

  async function readSpares(readsAll: boolean, skipped?: ReadonlySet<string>): Promise<readonly ReadSpare[]> {
    const listed = (await inTime('the list', spares.list, nothing)) ?? []
    const wanted = listed.filter(({ label }) => label !== own()?.label && !skipped?.has(label))
    const read = await Promise.all(
      wanted.map(spare => inTime(spare.label, () => readSpare(spare, readsAll), closeQuietly)),
    )
    return wanted.flatMap(({ label }, at) => (read[at] ? { label, session: read[at] } : []))
  }

  /** Merges on trial. Resolves to undefined if this store must not use the storage. */
  async function tryMerging(databases: Databases): Promise<Merged | undefined> {
    const from = { state: undefined, room: store.room }
    const trial = await withCode(() => mergeDatabases(host, 'unnamed', databases, from)).catch(nothing)
    const { main } = databases
    // The work of two users in one storage would keep both from opening it.
    return main && trial?.owner.id !== undefined && isOtherUser(storedOwner(main), trial.owner) ? undefined : trial
  }

  function isNew(databases: Databases, trial: Merged | undefined): boolean {
    const stored = trial?.state
    const state = store.instance?.shell.state
    if (stored === undefined) return false
    if (state === undefined || callsIn(databases).some(key => !knownCalls.has(key))) return true
    return classes.some(of => !contextLeq(shownOf(stored, of).seen, shownOf(state, of).seen))
  }

  async function create(): Promise<ReadSpare | undefined> {
    const { label, open } = spares.add(newName(host.random))
    const session = await open().catch(nothing)
    return session && ((await isWritable(session)) ? { label, session } : erase(session))
  }

  function report(label: string, error: unknown): void {
    if (unusable.has(label)) return
    unusable.add(label)
    if (error instanceof OtherUserError) return
    const message = explained(
      'spare',
      `The storage ${label} may have changes of another tab, but cannot be merged. It is kept. ${messageOf(error)}`,
    )
    host.onError(new StorageError('damaged', message, error))
  }

  return {
    async forHolder(main) {
      const others = await readSpares(true)
      return others.length > 0 ? { main, spares: others } : undefined
    },
    async forWaiting(isNeeded, readsAll = true) {
      const others = await readSpares(readsAll)
      if (others.length === 0 && !isNeeded) return undefined
      const databases = { main: await readMain(), spares: others }
      const trial = await tryMerging(databases)
      // With a spare that exists, a reload does not copy all data again.
      const free = trial && others.find(each => each.session.erase && !trial.failures.has(each))
      if (free && (await isWritable(free.session)))
        return { ...databases, spares: others.filter(each => each !== free), own: free }
      const created = trial && isNeeded ? await create() : undefined
      if (created || isNew(databases, trial)) return { ...databases, own: created }
      await closeAll(others)
      return undefined
    },
    async hasNews(readsAll) {
      const others = await readSpares(readsAll, unusable)
      await closeAll(others)
      if (others.some(({ session }) => session.erase)) return true
      if (!readsAll || (others.length === 0 && !own())) return false
      const databases = { main: own() && (await readMain()), spares: others }
      return isNew(databases, await tryMerging(databases))
    },
    started(found, result) {
      for (const [{ label, session }, error] of result?.failures ?? []) {
        report(label, error)
        void closeQuietly(session)
      }
      const complete = found?.spares.filter(each => each.session.erase && !result?.failures.has(each)) ?? []
      merged = merged.concat(complete, own() ?? [])
      last?.instance.disk.stop()
      last = found?.own && { instance: store.instance as NodeInstance, own: found.own }
      knownCalls = new Set(found && callsIn(found))
      return complete
    },
    isInUse: () => last !== undefined,
    hasMerged: () => merged.length > 0,
    release(isSaved) {
      const done = merged
      merged = []
      if (!isSaved) return closeAll(done)
      // A tab that is suspended while it reads a spare delays its deletion.
      return Promise.all(done.map(({ label, session }) => inTime(label, () => erase(session), nothing)))
    },
  }
}

const nothing = (): undefined => {}

export const closeQuietly = (open: Pick<StorageSession, 'close'> | undefined) => open?.close().catch(nothing)

export const closeAll = (all: readonly ReadSpare[]): Promise<unknown> =>
  Promise.all(all.map(({ session }) => closeQuietly(session)))

const isWritable = (session: StorageSession): Promise<boolean | undefined> =>
  tryWriting(session).then(() => true, nothing)

/** Deletes a spare if this store holds it. One that stays is merged again later, which changes nothing. */
async function erase(session: ReadSpare['session']): Promise<undefined> {
  await session.erase?.().catch(nothing)
  await closeQuietly(session)
}

/** Reads a database without its lock. The session is closed. */
async function copyOf({ openUnlocked }: Lockable): Promise<StorageSession | undefined> {
  const session = await openUnlocked()
  await session?.close()
  return session && { records: session.records, damaged: session.damaged, write: session.write, close: session.close }
}

/** A queued call adds no change until it has run. */
const callsIn = ({ main, spares }: Databases): readonly string[] =>
  [main, ...spares.map(({ session }) => session)]
    .flatMap(session => [...(session?.records.keys() ?? [])])
    .filter(key => key.startsWith('calls/'))
