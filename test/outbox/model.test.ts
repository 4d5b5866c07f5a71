// Every change counts exactly once, in seeded schedules of real stores with all features and faults at once.
//
// `MELDKIT_OUTBOX_SEED=7` prints the story of one seed, shrunk if it is wrong.
// `npm run soak:outbox` searches for longer.

import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import * as pages from '../../src/node/outbox/pages'
import { byDepth, isLong } from '../support/depth'
import { kinds } from './model/kinds'
import { mutants, replacing } from './model/mutants'
import { runSchedule } from './model/run'
import { scheduleOf, topologies } from './model/schedule'
import { replay, type Search, search, seedsFrom, summaryOf } from './model/search'

const only = process.env.MELDKIT_OUTBOX_SEED
const schedules = byDepth(40, 150, 5000)
/** Each has found a fault that has no short story, mostly with tabs and a server that loses changes. */
const hardSeeds = [44, 84, 95, 116, 160, 222, 347, 410, 449, 6351, 20123, 20168, 20177]

const occurrences = [
  ...topologies,
  ...['transports with roles', 'transports without roles'],
  ...['change in server', 'change in tab 1', 'change in tab 2', 'change in tab 3', 'change with a fast clock'],
  ...['transaction', 'undo', 'redo', 'permit', 'read list', 'token in a frame under a read list', 'upgrade'],
  ...['client close', 'client leave', 'client crash', 'server close', 'server crash', 'cut', 'separate'],
  ...['restored backup', 'lost disk'],
  ...[
    'rejected by a rule',
    'rejected by a permission',
    'rejected undo of a void change',
    'rejected edit of a void element',
  ],
  ...['onRejected', 'receipt ok', 'receipt failed', 'receipt ok in a later store', 'receipt failed in a later store'],
  ...Object.keys(kinds).map(name => `${name} add`),
]

/** A short run has each kind of edit on some type, and a long one on every type that offers it. */
const edits = Object.entries(kinds).flatMap(([name, { edits }]) =>
  Object.keys(edits).map(edit => (isLong ? `${name} ${edit}` : ` ${edit}`)),
)

describe.skipIf(only !== undefined)('schedules with all features', () => {
  let result: Search
  beforeAll(async () => {
    result = await search(new Set([...seedsFrom(1, schedules), ...hardSeeds]))
  }, 6000 * schedules)

  test('no schedule goes wrong', () => {
    expect(summaryOf(result), 'Replay a seed with MELDKIT_OUTBOX_SEED').toEqual([])
  })

  test('every feature, fault and edit occurs', () => {
    expect(occurrences.filter(what => !result.statistics.has(what))).toEqual([])
    const counted = [...result.statistics.keys()]
    expect(edits.filter(edit => !counted.some(what => what.endsWith(edit)))).toEqual([])
  })

  test('no schedule goes wrong when two offline changes make a page', { timeout: 6000 * schedules }, async () => {
    onTestFinished(replacing(pages, 'earlyPageEntries', () => 2 as 64)())
    const paged = vi.spyOn(pages, 'paged')
    onTestFinished(() => paged.mockRestore())
    expect(summaryOf(await search(new Set(seedsFrom(5001, schedules / 2))))).toEqual([])
    expect(paged.mock.calls.length).toBeGreaterThan(schedules)
  })

  test('a seed repeats its run exactly', async () => {
    const [first, second] = [await runSchedule(scheduleOf(2)), await runSchedule(scheduleOf(2))]
    expect(second.trace).toEqual(first.trace)
  })
})

describe.skipIf(only !== undefined)('the model finds that', () => {
  test.each(mutants.map(mutant => [mutant.name, mutant] as const))(
    '%s',
    async (_, { seed: known, apply }) => {
      // A change of the protocol can shift the timing of a run, so later seeds may stand in for the known one.
      for (const seed of seedsFrom(known, 300)) {
        const restore = apply()
        const { findings } = await runSchedule(scheduleOf(seed)).finally(restore)
        if (findings.length === 0) continue
        expect((await runSchedule(scheduleOf(seed))).findings, `seed ${seed} without the mistake`).toEqual([])
        return
      }
      expect.fail('No seed shows the mistake.')
    },
    600_000,
  )
})

test.runIf(only !== undefined)(
  'the seed of MELDKIT_OUTBOX_SEED',
  async () => {
    const story = await replay(Number(only), 300_000)
    console.log(story)
    expect(story.includes('WRONG')).toBe(false)
  },
  600_000,
)
