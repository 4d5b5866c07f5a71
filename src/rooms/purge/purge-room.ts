/** Runs `server.purge`: takes a room's storage from its store, and rewrites the records without deleted content. */

import { show } from '../../core/base/error'
import type { Clock } from '../../runtime/platform'
import type { Schema } from '../../schema/schema'
import { checkArgument, storageFailure } from '../errors'
import { versionsSuffix } from '../names'
import type { RoomServerOptions } from '../options'
import type { Registry } from '../registry'
import type { Room } from '../room'
import type { Loaded } from '../saved-storage'
import type { PurgeOptions, PurgeReport } from '../server'
import type { ServerStores } from '../server-stores'
import { type Backend, checkExists, exists } from '../storages'
import { versionsSchema } from '../versions'
import { purged } from './records'

export interface PurgeHost {
  readonly schema: Schema
  readonly options: RoomServerOptions
  readonly backend: Backend
  readonly registry: Registry<Room>
  readonly stores: ServerStores
  readonly clock: Clock
}

/** The steps that a purge shares with other methods. */
export interface PurgeSteps {
  readonly read: (name: string) => Promise<Loaded>
  readonly deleteVersions: () => Promise<void>
}

export async function purgeRoom(
  host: PurgeHost,
  room: string,
  options: PurgeOptions,
  { read, deleteVersions }: PurgeSteps,
): Promise<PurgeReport> {
  const { keepVersions } = checkedOptions(options)
  const skipped: string[] = []
  const purge = (name: string, schema: Schema): Promise<void> =>
    exclusively(host, name, () =>
      host.backend.rewrite(name, async old => {
        // Another process may have deleted it by now.
        checkExists(room, old)
        const next = await purged(schema, old, host.clock)
        skipped.push(...next.skipped)
        return next.records
      }),
    )
  // In a cluster, the stores of `open` are clients. Their deletions may not have reached the room yet.
  if (host.options.engine && !(await host.stores.save(room)))
    throw storageFailure(`rooms: a store of ${room} has unsaved changes, so nothing was purged. Call purge again.`)
  checkExists(room, await read(room))
  await purge(room, host.schema)
  if (!keepVersions) await deleteVersions()
  else if (exists(await read(room + versionsSuffix))) await purge(room + versionsSuffix, versionsSchema())
  return { skipped: skipped.sort() }
}

/** A misspelled option must not delete the versions. */
function checkedOptions(options: PurgeOptions): PurgeOptions {
  const isValid =
    typeof options === 'object' &&
    options !== null &&
    Object.entries(options).every(([name, value = false]) => name === 'keepVersions' && typeof value === 'boolean')
  checkArgument(isValid, () => `purge expects options such as { keepVersions: true }, got ${show(options)}.`)
  return options
}

/**
 * Runs `work` while no store uses the records. Without an engine, `server.open` returns the room's own store, so an
 * open room restarts instead of closing.
 */
async function exclusively({ registry, options }: PurgeHost, name: string, work: () => Promise<void>): Promise<void> {
  const inPlace = async (room: Room | undefined): Promise<boolean> => {
    if (room?.isGone()) return false
    await (room?.rewrite ? room.rewrite(work) : work())
    return true
  }
  if (options.engine || !(await registry.reading(name, inPlace))) await registry.alone(name, work)
}
