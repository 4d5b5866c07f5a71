/**
 * Saves, compares and restores named versions of a room. Each is a compressed export, kept in a second room that is
 * opened only for them.
 */

import { randomUUID } from 'node:crypto'
import { promisify } from 'node:util'
import { deflateRaw, inflateRaw } from 'node:zlib'
import { invariant, named, show } from '../core/base/error'
import { type Difference, differences } from '../edit/differences'
import { classScope, partAt } from '../edit/field'
import { classes, type DataClass } from '../protocol/base/data-class'
import type { Path } from '../replica/cursors'
import { reconcileIn } from '../replica/reconcile'
import type { StoreContext } from '../runtime/context'
import type { StoreOptions } from '../runtime/options'
import { type LocalField, type Plan, shownFields } from '../runtime/plan'
import type { Clock } from '../runtime/platform'
import { eventual } from '../schema/fields/eventual'
import type { Schema } from '../schema/schema'
import { saved } from '../store/node-instance'
import { type Opened, openWithParts } from '../store/open'
import type { LocalNames, Store, StoreValue } from '../store/store'
import { lwwMap } from '../types/lww-map'
import { partScope } from '../types/product'
import { replacements } from '../types/sequences/myers'
import { storageFailure } from './errors'
import { versionsSuffix } from './names'
import { contextOf } from './server-stores'

/** A replacement of words in a text. `index` counts UTF-16 code units, after the preceding differences are applied. */
export interface TextDifference {
  readonly kind: 'text'
  readonly path: Path
  readonly index: number
  readonly before: string
  readonly after: string
}

/** One difference between two versions. Its `path` starts with the name of the field. */
export type VersionDifference = Difference | TextDifference

/** Compares the values of two stores. */
export function compareValues(before: unknown, after: unknown): readonly VersionDifference[] {
  return differences(before, after).flatMap<VersionDifference>(difference =>
    typeof difference.before === 'string' && typeof difference.after === 'string'
      ? textDifferences(difference.path, difference.before, difference.after, [/[^\n]*\n|[^\n]+/g, /\s+|\S+/g])
      : difference,
  )
}

/** Compares by the first pattern, and what differs by the next: the search is bounded, so lines come before words. */
function textDifferences(
  path: Path,
  before: string,
  after: string,
  [pattern, ...finer]: readonly RegExp[],
  index = 0,
): readonly TextDifference[] {
  if (pattern === undefined) return [{ kind: 'text', path, index, before, after }]
  const [old, now] = [before.match(pattern) ?? [], after.match(pattern) ?? []] as [string[], string[]]
  let passed = 0
  let offset = index
  return replacements(old.length, now.length, (i, j) => old[i] === now[j]).flatMap(({ at, removed, from, to }) => {
    for (; passed < from; passed++) offset += (now[passed] as string).length
    return textDifferences(path, old.slice(at, at + removed).join(''), now.slice(from, to).join(''), finer, offset)
  })
}

/** A saved version of a room. */
export interface RoomVersion {
  readonly id: string
  readonly name: string
  /** The time of saving, in milliseconds since 1970. */
  readonly savedAt: number
  /** The compressed size in bytes. */
  readonly size: number
}

/**
 * The named snapshots of a room's eventual and causal fields. For an unknown id, methods reject with an
 * `InvariantError`.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { rooms } from 'meldkit/rooms'
 *
 * const server = await rooms({ note: causal(text()) }, { port: 0, host: '127.0.0.1' })
 * const versions = server.versions('board-7')
 * const draft = await versions.save('Draft')
 * await versions.at(draft.id) // => { note: '' }
 * await versions.restore(draft.id)
 * await server.close()
 * ```
 *
 * @see docs/rooms.md#save-and-restore-versions
 */
export interface RoomVersions<S> {
  /** Saves the current state of the room: `await versions.save('Before the review')`. */
  readonly save: (name: string) => Promise<RoomVersion>
  /** Resolves to all versions, oldest first. */
  readonly list: () => Promise<readonly RoomVersion[]>
  /** Resolves to the field values of a version: `(await versions.at(id)).note`. */
  readonly at: (id: string) => Promise<StoreValue<S>>
  /**
   * Resolves to the differences between two versions. Texts are compared by words. Default for `to`: the current room.
   */
  readonly compare: (from: string, to?: string) => Promise<readonly VersionDifference[]>
  /**
   * Resets all fields, or the named ones, to their values in a version: `await versions.restore(id, ['note'])`.
   *
   * It is an ordinary change, so concurrent edits survive. Nothing changes if a field cannot be reset, such as a
   * `gCounter`.
   */
  readonly restore: (id: string, fields?: readonly LocalNames<S>[]) => Promise<void>
  /** Deletes a version. */
  readonly remove: (id: string) => Promise<void>
}

type Saved = { readonly name: string; readonly savedAt: number; readonly number: number; readonly bytes: Uint8Array }

/** The schema of the room that holds the versions of another. */
export const versionsSchema = () => ({ versions: eventual(lwwMap<Saved>()) })
type VersionsStore = Store<ReturnType<typeof versionsSchema>>

/** Rewrites the storage of versions after a removal: its earlier records still hold the bytes. */
export function freeRemoved({ store, context }: Opened): void {
  const handle = (store as unknown as VersionsStore).versions
  let before = handle.value
  handle.subscribe(async now => {
    const isRemoval = [...before.keys()].some(id => !now.has(id))
    before = now
    if (!isRemoval) return
    await saved(context.currentNode())
    if (!context.isClosed) context.currentNode().shell.request({ kind: 'rewrite' })
  })
}

export interface VersionsHost {
  readonly schema: Schema
  readonly plan: Plan
  readonly options: Pick<StoreOptions, 'limits'>
  readonly clock: Clock
  readonly open: <S>(room: string) => Promise<Store<S>>
  /** Set if opening a room that does not exist would cost a stream. */
  readonly isVacant?: ((room: string) => Promise<boolean>) | undefined
}

export function roomVersions<S>(host: VersionsHost, room: string): RoomVersions<S> {
  async function using<Schema, R>(name: string, work: (store: Store<Schema>) => R | Promise<R>): Promise<R> {
    const store = await host.open<Schema>(name)
    try {
      return await work(store)
    } finally {
      await store.close()
    }
  }
  const inRoom = <R>(work: (store: Store<S>) => R): Promise<R> => using(room, work)
  const inVersions = <R>(work: (archive: VersionsStore) => R | Promise<R>): Promise<R> =>
    using(room + versionsSuffix, work)

  function find({ versions }: VersionsStore, id: string): Saved {
    const found = typeof id === 'string' ? versions.value.get(id) : undefined
    invariant(
      found !== undefined,
      'argument',
      () => `Versions: the room ${room} has no version ${show(id)}. Call list() for the ids.`,
    )
    return found
  }

  /** A store reads the export, so that migrations apply as they do to the room. */
  async function at(id: string): Promise<StoreValue<S>> {
    const bytes = await promisify(inflateRaw)(await inVersions(archive => find(archive, id).bytes))
    const { store } = await openWithParts(host.schema, host.options.limits ? { limits: host.options.limits } : {})
    try {
      store.import(new Uint8Array(bytes))
      return store.value as StoreValue<S>
    } finally {
      await store.close()
    }
  }

  return {
    at,
    async save(name) {
      invariant(
        typeof name === 'string',
        'argument',
        () => `Versions: the name of a version must be a string, got ${show(name)}.`,
      )
      const id = randomUUID()
      const savedAt = host.clock.wallMs()
      const bytes = new Uint8Array(await promisify(deflateRaw)(await inRoom(store => store.export())))
      const receipt = await inVersions(({ versions }) => {
        const number = [...versions.value.values()].reduce((most, each) => Math.max(most, each.number), 0) + 1
        return versions.change(all => all.set(id, { name, savedAt, number, bytes }))
      })
      // Closing the store has waited for the storage.
      if (receipt.state().by.length === 0)
        throw storageFailure(`Versions: ${show(name)} of the room ${room} is not saved. See onError for the cause.`)
      return { id, name, savedAt, size: bytes.length }
    },
    list: async () =>
      (await host.isVacant?.(room + versionsSuffix))
        ? []
        : inVersions(({ versions }) =>
            [...versions.value]
              .sort(([, a], [, b]) => a.number - b.number)
              .map(([id, { name, savedAt, bytes }]) => ({ id, name, savedAt, size: bytes.length })),
          ),
    compare: async (from, to) =>
      compareValues(await at(from), await (to === undefined ? inRoom(store => store.value) : at(to))),
    async restore(id, names) {
      const fields = fieldsNamed(host.plan, names)
      const past = await at(id)
      await inRoom(store => restoreFields(contextOf(store), fields, past))
    },
    remove: id =>
      inVersions(archive => {
        find(archive, id)
        archive.versions.change(all => all.delete(id))
      }),
  }
}

function fieldsNamed(plan: Plan, names: readonly unknown[] | undefined): readonly LocalField[] {
  const fields = shownFields(plan.local)
  const isValid =
    names === undefined || (Array.isArray(names) && names.every(name => fields.some(({ label }) => label === name)))
  invariant(isValid, 'argument', () => {
    return (
      'Versions: restore expects an array of eventual and causal fields ' +
      `(${fields.map(({ label }) => label).join(', ')}), got ${show(names)}.`
    )
  })
  return fields.filter(({ label }) => names?.includes(label) ?? true)
}

/** Thrown to abort a dry run. */
const dryRunEnd = Symbol('tried')

/**
 * Makes one change for the eventual fields and one for the causal ones. A dry run of both ensures that nothing changes
 * if a field cannot be restored.
 */
function restoreFields(
  context: StoreContext,
  fields: readonly LocalField[],
  past: Readonly<Record<string, unknown>>,
): void {
  const recipe = (of: DataClass, edit: object): void => {
    const { bottom } = context.plan[of]
    const scope = classScope(edit)
    for (const place of fields.filter(field => field.of === of))
      named(
        () => `Versions: ${place.label} cannot be restored; pass only the other fields to restore`,
        () =>
          reconcileIn(
            partAt({ context, place }, scope.read(), [])[0],
            partScope(scope, bottom, place.at),
            past[place.label],
            {},
          ),
      )
  }
  for (const of of classes) {
    try {
      context.change(of, (edit: object) => {
        recipe(of, edit)
        throw dryRunEnd
      })
    } catch (error) {
      if (error !== dryRunEnd) throw error
    }
  }
  for (const of of classes) context.change(of, (edit: object) => recipe(of, edit))
}
