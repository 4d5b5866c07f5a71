/** The conformance suite for engines. It does not test speed, or durability after the loss of a server's disk. */
import { InvariantError } from '../../core/base/error'
import type { CacheEngine, RelayEngine, StrongEngine } from '../../store/engine-adapter'
import { cacheLaws } from './engine-cache-laws'
import { raceLaws } from './engine-race-laws'
import { relayLaws } from './engine-relay-laws'
import { relayStoreLaws, strongStoreLaws } from './engine-store-laws'
import { strongLaws } from './engine-strong-laws'
import { type EngineLaw, type EngineSubject, engineWorld } from './engine-world'

/** A conformance test of an engine, for any test runner. */
export interface EngineCheck {
  readonly name: string
  /** The description of the law. */
  readonly says: string
  /** Rejects with InvariantError `law` if the engine breaks the law. */
  readonly run: () => Promise<void>
}

/**
 * Returns the conformance tests for the capabilities of an engine.
 *
 * Run them one at a time, because faults affect all clients. Each test opens and closes its own clients and leaves new
 * keys and streams on the server. A healthy engine passes all tests in a few seconds.
 *
 * @example
 * ```ts
 * import { memoryEngine } from 'meldkit/engine/memory'
 * import { engineLaws } from 'meldkit/laws'
 *
 * const engine = memoryEngine()
 * for (const check of engineLaws({ cache: engine.cache, faults: engine })) await check.run()
 * ```
 *
 * @see docs/engines.md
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
