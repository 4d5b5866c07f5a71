/**
 * The conformance suite for engines, the adapters for databases and brokers behind a store. It does not test speed, or
 * durability after the loss of a server's disk.
 */

import { InvariantError } from '../../core/base/error'
import { systemRandom } from '../../runtime/platform'
import { cacheLaws } from './engine-cache-laws'
import { relayLaws } from './engine-relay-laws'
import { relayStoreLaws, strongStoreLaws } from './engine-store-laws'
import { raceLaws, strongLaws } from './engine-strong-laws'
import { closeAll, type EngineFaults, type EngineLaw, type EngineSubject } from './engine-world'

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
    ...checksOf(strong, [...strongLaws, ...raceLaws, ...strongStoreLaws], subject),
    ...checksOf(relay, [...relayLaws, ...relayStoreLaws], subject),
    ...checksOf(cache, cacheLaws, subject),
  ]
}

interface Closable {
  readonly close: () => Promise<void>
}

function checksOf<Engine extends Closable>(
  make: (() => Engine) | undefined,
  laws: readonly EngineLaw<Engine>[],
  subject: EngineSubject,
): readonly EngineCheck[] {
  if (make === undefined) return []
  const possible = laws.filter(law => !law.needsFaults || subject.faults)
  return possible.map(law => ({ name: law.name, says: law.says, run: () => runLaw(make, law, subject) }))
}

const noFaults: EngineFaults = { cut() {}, stall() {}, heal() {} }

async function runLaw<Engine extends Closable>(
  make: () => Engine,
  law: EngineLaw<Engine>,
  { faults = noFaults, patienceMs = 10_000 }: EngineSubject,
): Promise<void> {
  const random = systemRandom()
  const prefix = `laws/${random().toString(36)}${random().toString(36)}/`
  const clients: Engine[] = []
  try {
    await law.run({
      client() {
        const client = make()
        clients.push(client)
        return client
      },
      faults,
      name: what => prefix + what,
      inTime: { deadlineMs: patienceMs },
      below: n => random() % n,
    })
  } catch (error) {
    if (!(error instanceof InvariantError) || error.code !== 'law') throw error
    const message = `The engine breaks the law "${law.name}": ${law.says}\nFound: ${error.message}.`
    throw new InvariantError('law', message, error.detail)
  } finally {
    await faults.heal()
    await closeAll(clients)
  }
}
