/**
 * The conformance suite of engines: what a store relies on, as checks that any test runner can run.
 *
 * Left out: speed, and what only a catastrophe shows, such as whether a cluster keeps its word when it loses a disk.
 */
import { InvariantError } from '../../core/base/error'
import type { CacheEngine, RelayEngine, StrongEngine } from '../../store/engine-adapter'
import { cacheLaws } from './engine-cache-laws'
import { raceLaws } from './engine-race-laws'
import { relayLaws } from './engine-relay-laws'
import { relayStoreLaws, strongStoreLaws } from './engine-store-laws'
import { strongLaws } from './engine-strong-laws'
import { type EngineLaw, type EngineSubject, engineWorld } from './engine-world'

/** One law of engines as a test. */
export interface EngineCheck {
  readonly name: string
  /** The law as one sentence. */
  readonly says: string
  /** Rejects with InvariantError `law` when the engine breaks it. */
  readonly run: () => Promise<void>
}

/**
 * The laws that an engine must keep, for the capabilities that it has: `for (const { name, run } of engineLaws(x)) test(name, run)`.
 *
 * Each check makes clients of its own and closes them, and uses keys and streams that nobody has used before, which it leaves there.
 * Run one after another: faults concern all. A healthy engine takes a few seconds for all.
 *
 * @example
 * ```ts
 * import { memoryEngine } from 'meldkit/engine/memory'
 * import { engineLaws } from 'meldkit/laws'
 *
 * const engine = memoryEngine()
 * const checks = engineLaws({ cache: engine.cache, faults: engine })
 * for (const check of checks) await check.run()
 * checks.some(({ name }) => name === 'cache: never in the way') // => true
 * ```
 */
export function engineLaws(subject: EngineSubject): readonly EngineCheck[] {
  const { strong, relay, cache } = subject
  return [
    ...(strong === undefined
      ? []
      : checksOf<StrongEngine>(strong, [...strongLaws, ...raceLaws, ...strongStoreLaws], subject)),
    ...(relay === undefined ? [] : checksOf<RelayEngine>(relay, [...relayLaws, ...relayStoreLaws], subject)),
    ...(cache === undefined ? [] : checksOf<CacheEngine>(cache, cacheLaws, subject)),
  ]
}

function checksOf<Engine extends { readonly label: string; readonly close: () => Promise<void> }>(
  make: () => Engine,
  laws: readonly EngineLaw<Engine>[],
  subject: EngineSubject,
): readonly EngineCheck[] {
  const possible = laws.filter(({ needsFaults }) => needsFaults !== true || subject.faults !== undefined)
  return possible.map(law => ({ name: law.name, says: law.says, run: () => runLaw(make, law, subject) }))
}

async function runLaw<Engine extends { readonly label: string; readonly close: () => Promise<void> }>(
  make: () => Engine,
  { name, says, run }: EngineLaw<Engine>,
  subject: EngineSubject,
): Promise<void> {
  const { world, end } = engineWorld(make, subject)
  try {
    await run(world)
  } catch (error) {
    if (!(error instanceof InvariantError) || error.code !== 'law') throw error
    throw new InvariantError(
      'law',
      `The engine breaks the law "${name}": ${says}\nFound: ${error.message}.`,
      error.detail,
    )
  } finally {
    await end()
  }
}
