/** Profile. */

import type { Plan } from '../../store/plan'
import { schemaHash } from '../feeds/content'
import type { RoomServerOptions } from '../options'

export interface Profile {
  readonly startedMs: number
  /**
   * 2 with rules or actions, 1 with other checks, hooks or feeds, and 0 for a process that only opens rooms, such as a
   * job.
   */
  readonly guard: number
  /** A hash of its schema, the source text of its rules and actions, its feeds and its `version`. */
  readonly code: string
  /** For the secret that it shares with each other process. The engine never holds that secret. */
  readonly publicKey: string
}

export function profileOf(options: RoomServerOptions, plan: Plan, startedMs: number, publicKey: string): Profile {
  const { rules, actions, authorize, onOpen, onChange, feeds = {}, version } = options
  const runs = Object.entries(actions?.byName ?? {}).map(([name, { run }]) => [`${name}()`, run])
  const texts = [...(rules?.byField ?? []), ...runs].map(([name, code]) => `${name} ${code}`).sort()
  const fed = Object.entries(feeds).map(([name, { fields }]) => `${name} ${fields}`)

  const guard = texts.length > 0 ? 2 : authorize || onOpen || onChange || fed.length > 0 ? 1 : 0
  return { startedMs, guard, code: schemaHash(plan, texts, fed.sort(), version), publicKey }
}

/**
 * Returns true if `a` should take rooms over from `b`. The relation is asymmetric, so rooms never bounce between two
 * processes.
 */
export function outranks(a: Profile, b: Profile): boolean {
  return a.guard === b.guard ? a.code !== b.code && a.startedMs > b.startedMs : a.guard > b.guard
}
