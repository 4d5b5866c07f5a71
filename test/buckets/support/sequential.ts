// Makes a fixture's random edits one after another under faults, and compares each value with its naive model.

import fc from 'fast-check'
import { type AnyCrdt, type OperationId, replicaId } from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { plainOf, type Write } from 'meldkit/laws'
import { expect } from 'vitest'
import type { Fixture } from '../../support/arbitraries/model'
import { randomFate } from './faults'
import { deadlineMs, fieldOf, type Scenario } from './scenario'
import { type Tally, World } from './world'

const triesMax = 50

/** Every call is at level `all`, and is repeated or resumed until it is `ok`. So each edit sees all earlier ones. */
export function editInSequence(
  fixture: Fixture<AnyCrdt, unknown>,
  setting: Pick<Scenario, 'guarantee' | 'size'>,
  seed: number,
  tally?: Tally,
): Promise<void> {
  const world = new World(seed, setting.size, tally)
  const { chance, pick, servers } = world
  const schema = { data: fieldOf(setting, fixture.type) }
  const options = () => ({ ...world.platform(), deadline: deadlineMs })
  const open = () => buckets(schema, world.backendsOf(pick(servers).name), options()).data
  let writes: Write<unknown>[] = []

  async function untilOk<Outcome extends { kind: string; operation?: OperationId; value?: unknown }>(
    call: (options: { level: 'all'; operation: OperationId | undefined }) => Promise<Outcome>,
  ): Promise<unknown> {
    let operation: OperationId | undefined
    for (let tries = 0; tries < triesMax; tries++) {
      const outcome = await call({ level: 'all', operation })
      if (outcome.kind === 'ok') return outcome.value
      if (outcome.kind === 'unknown') world.count('resumed edit')
      operation = outcome.operation
    }
    throw new Error(`A call was not ok after ${triesMax} tries.`)
  }

  function compare(value: unknown): void {
    const shown = value === undefined || fixture.plain === undefined ? value : fixture.plain(value as never)
    const edits = `${fixture.name}, seed ${seed}: ${writes.map(({ op }) => fixture.show(op)).join('; ')}`
    // A key has no value until an edit has had an effect.
    const expected = fixture.model.value(writes)
    if (value === undefined) expect(plainOf(expected), edits).toEqual(plainOf(fixture.model.value([])))
    else expect(plainOf(shown), edits).toEqual(plainOf(expected))
  }

  return world.run(async () => {
    world.fateOf = request => randomFate(world, request, setting.size === 1 ? 0.3 : 0.08)
    for (const [number, op] of fc.sample(fixture.edits, { seed, numRuns: 12 }).entries()) {
      if (chance(0.1)) {
        expect(await untilOk(given => open().delete('k', given))).toBeUndefined()
        writes = []
      }
      const saw = new Set(writes.map(write => write.number))
      writes.push({ number, op, saw, by: replicaId('server'), stamp: number + 1 })
      compare(await untilOk(given => open().change('k', edit => fixture.apply(edit, op), given)))
      if (setting.guarantee !== 'strong' && setting.size > 1 && chance(0.2))
        pick(servers).rollBack(world.nowMs - world.between(10, 5000))
    }
    compare(await untilOk(({ level }) => open().read('k', { level })))
  })
}
