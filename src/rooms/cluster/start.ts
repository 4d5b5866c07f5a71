/** Checks an engine when a server starts. */

import nodeCluster from 'node:cluster'
import type { RelayEngine } from '../../store/engine-adapter'
import { features } from '../../store/features'
import { logWarning } from '../../store/platform'
import { storageFailure } from '../errors'
import type { RoomServerOptions } from '../options'

export interface StartedEngine {
  /** The engine, whose calls the observer sees. */
  readonly relay: RelayEngine
  /** True if it has answered. A failure of the first write is then a mistake in its configuration. */
  readonly isChecked: boolean
  /** True if it could not be reached, which `onError` has received. It may start later than this process. */
  readonly isDown: boolean
}

const checkMs = 3000

/**
 * Checks the engine at startup, and logs a warning for each setting that can lose data.
 *
 * @throws StorageError if the engine refuses this configuration. It is closed then.
 */
export async function startEngine(
  { engine, observer }: RoomServerOptions,
  onError: (error: unknown) => void,
): Promise<StartedEngine | undefined> {
  if (engine === undefined) {
    if (nodeCluster.isWorker)
      logWarning(
        'Meldkit: this is a worker of node:cluster. Without an engine, several workers have separate copies of a room.',
      )
    return undefined
  }
  const { label, inspector } = engine
  const outcome = await inspector?.check({ deadlineMs: checkMs })
  if (outcome?.kind === 'failed') {
    await engine.close()
    throw storageFailure(`rooms: ${label} cannot be used. ${outcome.reason}`)
  }
  if (outcome?.kind === 'unknown')
    onError(storageFailure(`rooms: ${label} cannot be reached, so this server is not ready. ${outcome.reason}`))
  else for (const warning of outcome?.value ?? []) logWarning(`Meldkit: ${label} is not safe for rooms. ${warning}`)
  if (observer !== undefined) await features.observer.load()
  const observed = observer && features.observer.get().observedOptions({ observer, engine: { relay: engine } }, onError)
  return {
    relay: observed?.engine?.relay ?? engine,
    isChecked: outcome?.kind === 'ok',
    isDown: outcome?.kind === 'unknown',
  }
}
