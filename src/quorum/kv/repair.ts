/** `repair` of `quorumKv`: heals every key on the emptied servers, and then lets them vote on new keys again. */

import { failed, ok } from '../../core/base/outcome'
import type { RunOutcome } from '../protocols/run-operation'
import type { Markers } from './markers'

/** The steps of a repair. Each has its own deadline. */
export interface RepairSteps {
  /** Resolves to true if the key is healed on the server. */
  readonly heal: (key: string, server: string) => Promise<RunOutcome<boolean>>
  /** Runs a request to one server. */
  readonly ask: <Value>(server: string, request: () => Promise<Value>) => Promise<RunOutcome<Value>>
}

/** The number of keys that are healed at a time. */
const keysMax = 32
/** A write of another client can interrupt the healing of a key. */
const triesMax = 10

export async function repair(
  servers: Iterable<string>,
  markers: Markers,
  keys: Iterable<string> | AsyncIterable<string>,
  { heal, ask }: RepairSteps,
): Promise<RunOutcome<readonly string[]>> {
  // 1. Read the markers first, so that step 3 notices a server that is emptied again meanwhile.
  const emptied = new Map<string, string>()
  for (const server of servers) {
    const marker = await ask(server, () => markers.check(server))
    if (marker.kind !== 'ok') return marker
    if (marker.value.state === 'emptied') emptied.set(server, marker.value.id)
  }
  if (emptied.size === 0) return ok([])

  // 2. Heal every key.
  let failure: RunOutcome<never> | undefined
  async function healKey(key: string): Promise<void> {
    for (const server of emptied.keys()) {
      let outcome = await heal(key, server)
      for (let tries = 1; outcome.kind === 'ok' && !outcome.value; tries++) {
        const { errors } = outcome
        const reason = 'A key could not be stored on an emptied backend. Call repair again.'
        outcome = tries < triesMax ? await heal(key, server) : { ...failed(reason), ...(errors && { errors }) }
      }
      if (outcome.kind !== 'ok') failure ??= outcome
    }
  }
  const batch: string[] = []
  for await (const key of keys) {
    if (batch.push(key) === keysMax) await Promise.all(batch.splice(0).map(healKey))
    if (failure !== undefined) break
  }
  await Promise.all(batch.map(healKey))
  if (failure !== undefined) return failure

  // 3. From now on, a missing record on these servers means again that they never voted on the key.
  for (const [server, id] of emptied) {
    const restored = await ask(server, () => markers.restore(server, id))
    if (restored.kind !== 'ok') return restored
    if (!restored.value) return failed('A backend was emptied again during the repair. Call repair again.')
  }
  return ok([...emptied.keys()])
}
