// The concurrent clients of examples/uses/ must detect operations that read and write non-atomically.

import { mapOutcome } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { open } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { sleep } from '../../examples/uses/crowd'
import * as files from '../../examples/uses/files'
import type { Place } from '../../examples/uses/places'
import * as seats from '../../examples/uses/seats'
import * as transfer from '../../examples/uses/transfer'
import { slow } from '../support/depth'

/** All stores have the same latency, so that their operations interleave. */
const inMemory: Place = (schema, count) => {
  const server = memoryEngine({ delayMs: 3 })
  const replicas = Array.from({ length: count }, (_, at) => `store-${at}`)
  return Promise.all(replicas.map(replica => open(schema, { replica, engine: { strong: server.strong() } })))
}

/** Retries a few times, because a busy machine may not produce the race. */
async function found(run: () => Promise<readonly string[]>): Promise<string> {
  for (let attempt = 0; attempt < 10; attempt++) {
    const problems = await run()
    if (problems.length > 0) return problems.join('\n')
  }
  return ''
}

describe('a non-atomic read-modify-write', () => {
  test('loses or makes money', slow, async () => {
    const banks = await inMemory(transfer.schema, 3)
    const careless: typeof transfer.transfer = async (bank, { id, from, to, amount }, options) => {
      const before = await bank.update(['ann', 'ben', 'cleo'], () => ({}))
      if (before.kind !== 'ok') return before
      const booked = (name: 'ann' | 'ben' | 'cleo', sum: number) => [...before.value[name], { id, amount: sum }]
      return bank.update(
        ['ann', 'ben', 'cleo'],
        () => ({ [from]: booked(from, -amount), [to]: booked(to, amount) }),
        options,
      )
    }
    const problems = await found(() => transfer.crowd(banks, 8, careless))
    expect(problems).toMatch(/money was lost or made|a balance is negative/)
    expect(problems).toContain('serializable')
    await Promise.all(banks.map(bank => bank.close()))
  })

  test('sells a seat twice', async () => {
    const counters = await inMemory(seats.schema, 3)
    const careless: typeof seats.book = async (counter, seat, buyer, options) => {
      const sold = await counter.sold.read()
      if (sold.kind !== 'ok') return sold
      if (seat in sold.value) return mapOutcome(sold, () => false)
      return mapOutcome(await counter.sold.update(now => ({ ...now, [seat]: buyer }), options), () => true)
    }
    const run = async () => {
      await counters[0]?.sold.update(() => ({}))
      return seats.crowd(counters, 5, careless)
    }
    expect(await found(run)).toMatch(/was sold to buyer \d and buyer \d/)
    await Promise.all(counters.map(counter => counter.close()))
  })

  test('duplicates or loses a file', slow, async () => {
    const disks = await inMemory(files.schema, 3)
    /** As with `copy` and `delete`. */
    const careless: typeof files.rename = async (disk, from, to, options) => {
      const copied = await disk.files.update(
        all => (from in all && !(to in all) ? { ...all, [to]: all[from] as string } : all),
        options,
      )
      if (copied.kind !== 'ok') return copied
      await sleep(10)
      const rest = await disk.files.update(all => {
        const { [from]: gone, ...others } = all
        return gone === undefined || from === to || !(to in others) ? all : others
      })
      return mapOutcome(rest, Object.keys)
    }
    expect(await found(() => files.crowd(disks, 40, careless))).toContain('unexpected files')
    await Promise.all(disks.map(disk => disk.close()))
  })
})
