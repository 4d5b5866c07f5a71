// The ledger of gate fees: each payment is made once, whatever the engine does, and the report finds an engine that
// loses some.
// @module-tag slow
// @module-tag long

import { memoryEngine } from 'meldkit/engine/memory'
import type { StrongEngine } from 'meldkit/store'
import { expect, test } from 'vitest'
import { gateFee, type LedgerRun, openLedger } from '../../../examples/flights/engines/ledger'
import { ledgerReport } from '../../../examples/flights/engines/report'
import { regions } from '../../../examples/flights/regions'
import { mistakes } from '../servers/support/strong-race'

const pause = (ms: number) => new Promise(resolve => setTimeout(resolve, ms))

/** Charges fees between all pairs of regions concurrently, ten times. */
async function business(engineFor: () => StrongEngine, happen: () => Promise<void>): Promise<LedgerRun> {
  const ledger = await openLedger(engineFor)
  const happening = happen()
  for (let i = 0; i < 10; i++) {
    for (const from of regions) for (const to of regions) if (to !== 'west') ledger.charge(from, to)
    await pause(30)
  }
  await happening
  return ledger.close()
}

test('each payment is made once, though answers are lost', async () => {
  const server = memoryEngine()
  const run = await business(server.strong, async () => {
    await pause(60)
    server.stall()
    // Longer than a clerk waits.
    await pause(2500)
    server.heal()
  })
  expect(run.payments).toBe(40)
  expect(run.found).toEqual({ west: -20 * gateFee, central: 10 * gateFee, east: 10 * gateFee })
  expect(run.resumed).toBeGreaterThan(0)
  expect(ledgerReport(run).isRight).toBe(true)
})

test('the report detects payments lost by an engine that ignores revisions', async () => {
  const server = memoryEngine()
  const mistaken = mistakes['writes whatever the revision is'] as (engine: StrongEngine) => StrongEngine
  const { lines, isRight } = ledgerReport(
    await business(
      () => mistaken(server.strong()),
      async () => {},
    ),
  )
  expect([isRight, lines.join('\n')]).toEqual([false, expect.stringContaining('WRONG')])
})
