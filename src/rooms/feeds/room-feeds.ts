/** The feeds of a room: it follows each write to the storage, and adds their journals to it. */

import { randomBytes } from 'node:crypto'
import { show } from '../../core/base/error'
import type { Schema } from '../../schema/schema'
import type { RecordChange } from '../../store/adapter'
import type { StoreContext } from '../../store/context'
import type { Plan } from '../../store/plan'
import type { Clock } from '../../store/platform'
import { checkArgument } from '../errors'
import type { Lanes } from '../hooks'
import type { RoomServerOptions } from '../options'
import type { Registration } from '../registration'
import type { RoomDisk } from '../room-disk'
import type { RoomSession } from '../saved-storage'
import { type Content, contentAfter, contentOf, openCopy, savedFields, schemaHash } from './content'
import { type Delivery, delivery, laneOf, type NamedFeed, positionIn } from './delivery'
import { feedPrefix, openJournal } from './journal'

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
        known.some(field => field.label === label),
        () => `the feed ${name} cannot copy ${show(label)}. It accepts ${known.map(field => field.label).join(', ')}.`,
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
  /** The journals of feeds that this process lacks. Its first change makes them wrong, so it deletes them. */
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
  start(disk.session, context, contentOf(context))
  return {
    isBehind,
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
      for (const each of deliveries) each.stop()
      const copy = await openCopy(host.schema, { records: new Map(session.records) })
      start(session, copy.context, copy.content)
    },
    async settle() {
      await Promise.all(deliveries.map(each => each.settle()))
    },
    stop() {
      for (const each of deliveries) each.stop()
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
