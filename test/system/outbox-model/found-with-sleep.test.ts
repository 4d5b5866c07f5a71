// Shrunk schedules with suspended tabs that once went wrong.

import { expect, test } from 'vitest'
import { runSchedule } from './run'
import type { Schedule, Step } from './schedule'

const change = (by: string): Step => ({ do: 'change', by, edits: [{ field: 'tags', edit: 'add' }], pick: 1 })
const call = (by: string): Step => ({ do: 'call', by, isQueued: true, plan: 'nothing', afterMs: 0 })
const wait = (ms: number): Step => ({ do: 'wait', ms })

const scheduleWith = (steps: readonly Step[]): Schedule => ({
  ...{ seed: 1, topology: 'rooms', hasRoles: true, isApp: true, hasSleep: true, steps },
  fields: [{ name: 'tags', kind: 'addWinsSet', of: 'eventual', since: 1 }],
  users: [{ name: 'ann', isNamed: false, role: {}, aheadMs: 0, undoGroupMs: 0, tabs: 2, lacksUndo: true }],
})

test('a change stays behind its call when a spare returns an earlier change that the server has saved', async () => {
  const { findings } = await runSchedule(
    scheduleWith([
      { do: 'disk delay', user: 'ann', ms: 600 },
      ...[call('ann 1'), wait(3000), { do: 'crash', by: 'ann 1' } as const, change('ann 2'), wait(100)],
      { do: 'suspend holder', user: 'ann', how: 'without an event' },
      change('ann 1'),
      { do: 'close', by: 'ann 1' },
      { do: 'wake', by: 'ann 2' },
      { do: 'start', by: 'ann 1' },
      { do: 'cut', user: 'ann' },
      ...[wait(5), call('ann 1'), change('ann 1')],
      { do: 'stay', by: 'ann 2' },
    ]),
  )
  expect(findings).toEqual([])
}, 30_000)
