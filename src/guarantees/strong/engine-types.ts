/**
 * Compares the strong data in an engine with the schema, before a store starts.
 */

import type { InvariantError } from '../../core/base/error'
import type { StrongEngine } from '../../store/engine-adapter'
import { fieldsWith, type Plan } from '../../store/plan'
import type { Clock } from '../../store/platform'
import { dataOf, registerOf } from './engine-registers'
import { conflictIn, type OtherVersions } from './field-data'

/** How long `open` waits for an engine. */
const deadlineMs = 1000

/**
 * Skips registers that cannot be read in time: each operation checks the type again.
 *
 * @param names the engine's key for each register.
 * @throws InvariantError `schema`, after closing the engine.
 */
export async function checkTypes(
  engine: StrongEngine,
  plan: Plan,
  clock: Clock,
  names: ReadonlyMap<string, string>,
  versions: OtherVersions,
): Promise<void> {
  let conflict: InvariantError | undefined
  async function check([key, name]: readonly [string, string]): Promise<void> {
    const outcome = await engine.read([name], { deadlineMs })
    const fields = fieldsWith(plan, 'strong').filter(field => field.key === key)
    if (outcome.kind === 'ok') conflict ??= conflictIn(fields, dataOf(outcome.value.map(registerOf)), versions)
  }
  await new Promise<void>(resolve => {
    const cancel = clock.after(deadlineMs, resolve, true)
    void Promise.allSettled([...names].map(check))
      .then(cancel)
      .then(resolve)
  })
  if (conflict === undefined) return
  await Promise.allSettled([engine.close()])
  throw conflict
}
