// An ABD register stays linearizable and live during a change of members, but only with a joint epoch.

import { type AnyScenario, type Run, runSchedule, type Schedule, scheduleOf } from 'meldkit/simulate'
import { expect, test } from 'vitest'
import { byDepth, slow } from '../../support/depth'
import { losing, movingRegister } from '../support/moving-register'

const from = Number(process.env.MELDKIT_SEED ?? 1)

const runs = function* (of: AnyScenario, seeds: number, aim: (schedule: Schedule) => Schedule): Generator<Run> {
  for (let seed = from; seed < from + seeds; seed++) yield runSchedule(of, aim(scheduleOf(of, seed)))
}

test.each([
  ['three others of five', {}, (same: Schedule) => same],
  ['the successor of one that lost everything', { isLost: true }, losing],
] as const)(
  'reads and writes stay linearizable, and are answered in the end, through a joint epoch to %s',
  { ...slow, timeout: 600_000 },
  (_, options, aim) => {
    const notes: Record<string, number> = {}
    for (const run of runs(movingRegister(options), byDepth(60, 300, 10_000), aim)) {
      for (const note in run.notes) notes[note] = (notes[note] ?? 0) + (run.notes[note] as number)
      expect(run.problem).toBeUndefined()
    }
    expect(notes['epoch changed in the first phase']).toBeGreaterThan(0)
    expect(notes['epoch changed in the second phase']).toBeGreaterThan(0)
  },
)

test('without a joint epoch, the new members return stale values', () => {
  let schedules = 0
  for (const run of runs(movingRegister({ hasJoint: false }), 2000, same => same)) {
    schedules++
    if (run.problem?.kind !== 'check') continue
    console.log(`no joint epoch: found in schedule ${schedules}`)
    return
  }
  expect.unreachable('not found')
}, 600_000)
