/** Restores the votes of the servers that lost their data, by healing every key on them. */

import { failed, ok } from '../../core/base/outcome'
import type { RunOutcome } from '../protocols/run-operation'
import type { Cluster } from './cluster'
import type { Markers } from './markers'
import { notedKey, userKey } from './record'
import type { Scan } from './scan'
import { keysMax, type StepLimits, stepsOf } from './steps'

export interface RepairParts {
  readonly cluster: Cluster
  readonly markers: Markers
  readonly scan: Scan
  /** Restores (heals) a key on a server that lost its data. Resolves to true if that succeeded. */
  readonly heal: (key: string, server: string, limits: StepLimits) => Promise<RunOutcome<boolean>>
}

/** A write of another client can interrupt the healing of a key. */
const triesMax = 10

export async function repair(
  { cluster, markers, scan, heal }: RepairParts,
  keys: Iterable<string> | AsyncIterable<string> | undefined,
  limits: StepLimits,
): Promise<RunOutcome<readonly string[]>> {
  const steps = stepsOf(cluster, markers.members, limits)
  const emptied = new Map<string, string>()
  let failure: RunOutcome<never> | undefined

  async function askEach(servers: Iterable<string>, request: (server: string) => Promise<void>): Promise<void> {
    if (failure !== undefined) return
    const errors = new Map<string, unknown>()
    const ask = (server: string) => steps.ask(() => request(server)).catch(error => errors.set(server, error))
    await Promise.all([...servers].map(ask))
    if (errors.size > 0) failure = steps.failure('A repair needs all backends.', errors)
  }

  async function* scanned(): AsyncIterable<string> {
    for (let after: string | undefined; ; ) {
      // A call may have counted on a record that `purge` has just removed. The key's note outlasts such calls.
      const window = await scan('', after, limits, stored => userKey(stored) ?? notedKey(stored))
      if (window.kind !== 'ok') {
        failure = window
        return
      }
      yield* window.value.keys
      if (!window.value.hasMore) return
      after = window.value.keys.at(-1)
    }
  }

  async function healKey(key: string): Promise<void> {
    for (const server of emptied.keys()) {
      let outcome = await heal(key, server, limits)
      for (let tries = 1; outcome.kind === 'ok' && !outcome.value; tries++) {
        const { errors } = outcome
        const reason = 'A key could not be stored on an emptied backend. Call repair again.'
        outcome = tries < triesMax ? await heal(key, server, limits) : { ...failed(reason), ...(errors && { errors }) }
      }
      if (outcome.kind !== 'ok') failure ??= outcome
    }
  }

  // 1. Read each server's marker, the record that shows whether it lost its data. Step 3 then notices a server that is
  //    emptied again meanwhile.
  const servers = [...cluster.backends.keys()]
  await askEach(servers, markers.members.enroll)
  await askEach(servers, async server => {
    const { state, id } = await markers.check(server)
    if (state === 'emptied') emptied.set(server, id)
  })
  if (failure !== undefined || emptied.size === 0) return failure ?? ok([])

  // 2. Heal every key.
  const batch: string[] = []
  for await (const key of keys ?? scanned()) {
    if (batch.push(key) === keysMax) await Promise.all(batch.splice(0).map(healKey))
    if (failure !== undefined) break
  }
  await Promise.all(batch.map(healKey))

  // 3. From now on, a missing record on these servers means again that they never voted on the key.
  await askEach(emptied.keys(), async server => {
    const isRestored = await markers.restore(server, emptied.get(server) as string)
    if (!isRestored) failure = failed('A backend was emptied again during the repair. Call repair again.')
  })
  return failure ?? ok(servers.filter(server => emptied.has(server)))
}
