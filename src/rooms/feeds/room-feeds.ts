/**
 * The *feeds* of a room, which copy its rows to other systems. Each write to the storage also updates their *journals*,
 * the saved keys of undelivered rows. Saved changes are then delivered to each feed in order, one call at a time, with
 * retries.
 */

import { randomBytes } from 'node:crypto'
import { show } from '../../core/base/error'
import { didYouMean } from '../../core/base/nearest-name'
import type { Scalar } from '../../core/collections/key'
import type { RecordChange } from '../../runtime/adapter'
import type { StoreContext } from '../../runtime/context'
import type { Field, Plan } from '../../runtime/plan'
import type { Clock } from '../../runtime/platform'
import type { Schema } from '../../schema/schema'
import { checkArgument } from '../errors'
import type { Feed, RoomServerOptions } from '../options'
import type { Registration } from '../registry'
import type { RoomDisk } from '../room-disk'
import type { RoomSession } from '../saved-storage'
import { type Lanes, retryPauseMs } from '../scheduling'
import {
  type Content,
  changedKeys,
  contentAfter,
  contentOf,
  fieldValue,
  keysIn,
  openCopy,
  rowIn,
  savedFields,
  schemaHash,
} from './content'
import { feedPrefix, type Journal, openJournal, type RowKeys } from './journal'

/** A feed of the server's options. */
interface NamedFeed {
  readonly name: string
  readonly feed: Feed<unknown>
  readonly fields: readonly Field[]
  readonly shape: string
}

export interface DeliveryHost {
  readonly room: string
  readonly context: StoreContext
  readonly clock: Clock
  readonly lanes: Lanes
  readonly onError: (error: unknown) => void
  /**
   * Saves records of the journal, after the earlier writes of the room. Resolves to the content that is saved with
   * them.
   */
  readonly save: (changes: readonly RecordChange[]) => Promise<Content>
}

interface Delivery {
  /**
   * Returns the records that belong to a write, and the function to call once it is saved. Undefined if no row has
   * changed.
   */
  readonly prepare: (
    before: Content,
    after: Content,
  ) => { readonly changes: readonly RecordChange[]; readonly saved: () => void } | undefined
  /** Resolves once the feed has caught up, or after its next failure. */
  readonly settle: () => Promise<void>
  readonly isBehind: () => boolean
  readonly stop: () => void
}

const laneOf = (room: string, { name }: NamedFeed): string => `${room} feed ${name}`

/** Resolves to the position that a feed has stored. */
async function positionIn({ name, feed }: NamedFeed, room: string): Promise<string | undefined> {
  const position = (await feed.position(room)) ?? undefined
  checkArgument(
    position === undefined || typeof position === 'string',
    () => `position of the feed ${name} must return the string that apply has stored, got ${show(position)}.`,
  )
  return position
}

function delivery(host: DeliveryHost, named: NamedFeed, journal: Journal, first: Content): Delivery {
  const { room, context, clock, lanes } = host
  let saved = { ...journal.last(), content: first }
  /**
   * The feed's position; undefined until it has been read, and after a failure. Without a number, the feed needs all
   * rows.
   */
  let at: { readonly position: string | undefined; readonly number: number | undefined } | undefined
  let running: Promise<void> | undefined
  let cancelRetry: (() => void) | undefined
  let failures = 0
  let isStopped = false

  /**
   * An owner that was replaced finds the position of its successor. Its write then fails, so it cannot send its older
   * rows.
   */
  async function locate(): Promise<NonNullable<typeof at>> {
    const position = await positionIn(named, room)
    const number = journal.numberOf(position)
    if (number === undefined && !isStopped) {
      const changes = journal.append(new Map(), undefined)
      const last = journal.last()
      const content = await host.save(changes)
      if (last.number > saved.number) saved = { ...last, content }
    }
    return { position, number }
  }

  function rowsOf(content: Content, keys: RowKeys | undefined): readonly never[] {
    return named.fields.flatMap(field => {
      if (keys?.has(field.label) === false) return []
      const view = fieldValue(context, field, content)
      return Array.from(
        keys?.get(field.label) ?? keysIn(view),
        key => ({ field: field.label, key, value: rowIn(view, key) }) as never,
      )
    })
  }

  async function deliver(): Promise<void> {
    while (!isStopped && at?.number !== saved.number) {
      if (at === undefined) {
        at = await locate()
        continue
      }
      const { number, position, content } = saved
      const keys = at.number === undefined ? undefined : journal.between(at.number, number)
      const rows = rowsOf(content, keys)
      journal.offer(number)
      await named.feed.apply({ room, from: at.position, to: position, isWhole: !keys, isDeleted: false, rows })
      at = { position, number }
      failures = 0
    }
  }

  function failed(error: unknown): void {
    at = undefined
    if (isStopped) return
    host.onError(error)
    cancelRetry = clock.after(retryPauseMs(failures++), () => void run(), false)
  }

  function run(): Promise<void> {
    cancelRetry?.()
    cancelRetry = undefined
    running ??= lanes
      .run(laneOf(room, named), deliver)
      .catch(failed)
      .then(() => {
        running = undefined
        // A write may have been saved just after the loop's last check.
        return !isStopped && cancelRetry === undefined && at?.number !== saved.number ? run() : undefined
      })
    return running
  }

  function keysOf(field: Field, before: Content, after: Content): readonly Scalar[] {
    try {
      return changedKeys(context, field, before, after)
    } catch {
      // A value that cannot be read must not stop the save. Its delivery reports the error.
      return [...new Set([before, after].flatMap(content => [...keysIn(fieldValue(context, field, content))]))]
    }
  }

  void run()
  return {
    prepare(before, after) {
      const changed = named.fields.map(field => [field.label, new Set(keysOf(field, before, after))] as const)
      const keys = new Map(changed.filter(([, { size }]) => size > 0))
      if (keys.size === 0) return undefined
      const changes = journal.append(keys, at?.number)
      const last = journal.last()
      return {
        changes,
        saved() {
          if (last.number > saved.number) saved = { ...last, content: after }
          if (cancelRetry === undefined) void run()
        },
      }
    },
    settle: run,
    isBehind: () => at?.number !== journal.last().number,
    stop() {
      isStopped = true
      cancelRetry?.()
    },
  }
}

export interface FeedsHost {
  readonly all: readonly NamedFeed[]
  readonly schema: Schema
  readonly clock: Clock
  readonly lanes: Lanes
  readonly register: (room: string) => Registration
  readonly onError: (error: unknown, room: string) => void
}

export interface RoomFeeds {
  /** Writes the changes of the store, with the journals. */
  readonly write: (changes: readonly RecordChange[]) => Promise<void>
  /** Stops the deliveries until `restart`. */
  readonly pause: () => void
  /** Starts again from a storage that was reopened. */
  readonly restart: (session: RoomSession) => Promise<void>
  /** Resolves once each feed has caught up or failed. */
  readonly settle: () => Promise<void>
  readonly isBehind: () => boolean
  readonly stop: () => void
}

/** @throws InvariantError `argument` */
export function namedFeeds({ feeds = {} }: RoomServerOptions, plan: Plan): readonly NamedFeed[] {
  const known = savedFields(plan)
  const names = known.map(field => field.label)
  return Object.entries(feeds).map(([name, feed]) => {
    const isValid =
      Array.isArray(feed?.fields) && typeof feed.position === 'function' && typeof feed.apply === 'function'
    checkArgument(
      isValid && /^[\w-]{1,64}$/.test(name),
      () => `the feed ${show(name)} needs fields, position and apply, and a name of letters, digits, "_" and "-".`,
    )
    const labels: readonly string[] = feed.fields
    for (const label of labels)
      checkArgument(
        names.includes(label),
        () => `the feed ${name} cannot copy ${show(label)}. It accepts ${names.join(', ')}.${didYouMean(label, names)}`,
      )
    const fields = known.filter(({ label }) => labels.includes(label))

    return { name, feed, fields, shape: schemaHash(plan, [...labels].sort()).slice(0, 12) }
  })
}

export const hasFeedRecords = (records: ReadonlyMap<string, unknown>): boolean =>
  [...records.keys()].some(key => key.startsWith(feedPrefix))

const newInstanceId = (): string => randomBytes(6).toString('base64url')

/** Call it before the store has changed anything. */
export function roomFeeds(host: FeedsHost, room: string, disk: RoomDisk, context: StoreContext): RoomFeeds {
  /** The content after the last write that has started. */
  let content: Content
  let deliveries: readonly Delivery[] = []
  /**
   * Deletions for the journals of feeds that are not configured in this process. Its first change would make those
   * journals incomplete.
   */
  let foreign: readonly RecordChange[] = []
  let registration: Registration | undefined

  function writeDue(changes: readonly RecordChange[]): Promise<void> {
    if (registration === undefined) {
      registration = host.register(room)
      disk.hold(registration.saved)
    }
    return disk.write(changes)
  }

  async function save(changes: readonly RecordChange[]): Promise<Content> {
    const saved = content
    await writeDue(changes)
    return saved
  }

  function start({ records, damaged }: RoomSession, reader: StoreContext, first: Content): void {
    const isTrusted = damaged.length + reader.state().damaged.length === 0
    const isOwn = (key: string): boolean => host.all.some(({ name }) => key.startsWith(`${feedPrefix}${name}/`))
    const shared = { ...host, room, context, save, onError: (error: unknown) => host.onError(error, room) }
    content = first
    foreign = [...records.keys()]
      .filter(key => key.startsWith(feedPrefix) && !isOwn(key))
      .map(key => ({ key, value: undefined }))
    deliveries = host.all.map(feed =>
      delivery(shared, feed, openJournal(feed.name, feed.shape, newInstanceId(), records, isTrusted), first),
    )
  }

  const isBehind = (): boolean => deliveries.some(each => each.isBehind())
  const pause = (): void => {
    for (const each of deliveries) each.stop()
  }
  start(disk.session, context, contentOf(context))
  return {
    isBehind,
    pause,
    async write(changes) {
      const before = content
      const after = contentAfter(context, before, changes)
      if ((Object.keys(after) as (keyof Content)[]).every(part => after[part] === before[part]))
        return disk.write(changes)
      content = after
      const prepared = deliveries.flatMap(each => each.prepare(before, after) ?? [])
      const all = [...changes, ...foreign, ...prepared.flatMap(({ changes }) => changes)]
      foreign = []
      await (prepared.length === 0 ? disk.write(all) : writeDue(all))
      for (const each of prepared) each.saved()
    },
    async restart(session) {
      pause()
      const copy = await openCopy(host.schema, { records: new Map(session.records) })
      start(session, copy.context, copy.content)
    },
    async settle() {
      await Promise.all(deliveries.map(each => each.settle()))
    },
    stop() {
      pause()
      if (isBehind()) registration ??= host.register(room)
      registration?.end(isBehind())
    },
  }
}

/** Notifies each feed that a room is deleted. Rejects if one fails. */
export async function feedDeletion({ all, lanes }: FeedsHost, room: string): Promise<void> {
  const deliver = async (named: NamedFeed): Promise<void> => {
    const from = await positionIn(named, room)
    await named.feed.apply({ room, from, to: `0.${newInstanceId()}`, isWhole: true, isDeleted: true, rows: [] })
  }
  await Promise.all(all.map(named => lanes.run(laneOf(room, named), () => deliver(named))))
}
