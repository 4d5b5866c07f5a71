/** The requests of one `purge`, and the checks that a server must pass first. */

import { invariant, show } from '../../core/base/error'
import {
  type BucketBackend,
  checkedInspection,
  checkedScan,
  type Inspection,
  type KvBackend,
  missingFunctions,
} from './backend'
import type { Markers } from './markers'
import { markerKey } from './record'
import { decodeMarker } from './server-records'
import type { Steps } from './steps'

export interface PurgeServer extends Omit<BucketBackend, 'get'> {
  readonly name: string
  /** Rejects if the server may not be used. Resolves to false if the backend's functions use different keys. */
  readonly check: () => Promise<boolean>
}

/** Every request can be repeated, so one lost answer need not end a long run. */
const triesMax = 3
const guide = 'See docs/quorums.md#your-own-backend.'

export function checkPurgeable(backends: Readonly<Record<string, KvBackend>>): void {
  for (const [name, backend] of Object.entries(backends)) {
    const missing = missingFunctions(backend)
    invariant(missing.length === 0, 'argument', () => {
      return `quorumKv: purge needs ${missing.join(', ')} in the backend ${show(name)}. ${guide}`
    })
  }
}

export function checkSameKeys(name: string, hasSameKeys: boolean): void {
  invariant(hasSameKeys, 'argument', () => {
    const remedy = 'A wrapper must map the keys of all five functions.'
    const cause = 'whose inspect or replace does not see what get sees'
    return `quorumKv: purge cannot use the backend ${show(name)}, ${cause}. ${remedy} ${guide}`
  })
}

/** @param onFailure Receives the error of a request that has failed for good. */
export function purgeServer(
  name: string,
  backend: BucketBackend,
  markers: Markers,
  steps: Steps,
  onFailure: (error: unknown) => void,
): PurgeServer {
  const checked = checkedInspection(backend)
  const scanKeys = checkedScan(backend)

  async function ask<Answer>(request: () => Promise<Answer>): Promise<Answer> {
    for (let tries = 1; ; tries++) {
      try {
        return await steps.ask(request)
      } catch (error) {
        if (tries < triesMax) continue
        onFailure(error)
        throw error
      }
    }
  }

  /** A wrapper that maps only some functions would let the rest reach another store, which has another marker. */
  async function seesMarker(): Promise<boolean> {
    const { id, state } = await markers.check(name)
    // Removing a healed record there would take the server's vote on that key away again.
    if (state === 'emptied') throw new Error('The backend has lost its data. Call repair first.')
    const { text, generation }: Inspection = await checked.inspect(markerKey)
    const isSame = text !== undefined && text === (await backend.get(markerKey)) && decodeMarker(text).id === id
    return isSame && checked.replace(markerKey, text, text, generation)
  }

  return {
    name,
    inspect: (key, other) => ask(() => checked.inspect(key, other)),
    replace: (key, expected, next, generation) => ask(() => checked.replace(key, expected, next, generation)),
    compareAndSet: (key, expected, next) => ask(() => backend.compareAndSet(key, expected, next)),
    scanKeys: (prefix, cursor) => ask(() => scanKeys(prefix, cursor)),
    async check() {
      // The marker changes a few times when a server joins.
      for (let tries = 0; tries < 8; tries++) if (await ask(seesMarker)) return true
      return false
    },
  }
}
