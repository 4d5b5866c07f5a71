/** Runs `server.purge`: takes a room's storage from its store, and rewrites the records without deleted content. */

import type { Clock } from '../../runtime/platform'
import type { Schema } from '../../schema/schema'
import { versionsSuffix } from '../names'
import type { Registry } from '../registry'
import type { Room } from '../room'
import type { PurgeOptions, PurgeReport } from '../server'
import type { ServerStores } from '../server-stores'
import type { Backend } from '../storages'
import { versionsSchema } from '../versions'
import { purged } from './records'

export interface PurgeHost {
  readonly schema: Schema
  readonly backend: Backend
  readonly registry: Registry<Room>
  readonly stores: ServerStores
  readonly clock: Clock
}

/** The steps that a purge shares with other methods. */
export interface PurgeSteps {
  /** Rejects unless the room exists. */
  readonly check: () => Promise<unknown>
  readonly hasVersions: () => Promise<boolean>
  readonly deleteVersions: () => Promise<void>
}

export async function purgeRoom(
  { schema, backend, registry }: PurgeHost,
  room: string,
  { keepVersions = false }: PurgeOptions = {},
  steps: PurgeSteps,
): Promise<PurgeReport> {
  const rewrite = (name: string, schema: Schema): Promise<void> =>
    registry.alone(name, () => backend.rewrite(name, old => purged(schema, old)))
  await steps.check()
  await rewrite(room, schema)
  if (!keepVersions) await steps.deleteVersions()
  else if (await steps.hasVersions()) await rewrite(room + versionsSuffix, versionsSchema())
  return { skipped: [] }
}
