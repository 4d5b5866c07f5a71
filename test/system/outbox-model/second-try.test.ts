// A shrunk schedule with a restored backup, in which the oracle once took a documented limit for a fault.

import { expect, test } from 'vitest'
import { otherVerdicts } from './history'
import { runSchedule } from './run'
import type { Step } from './schedule'

const change = (by: string, edit: 'add' | 'remove'): Step => ({
  do: 'change',
  by,
  edits: [{ field: 'tags', edit }],
  pick: 1,
})
const wait = (ms: number): Step => ({ do: 'wait', ms })

test('a removal stays lost if the restored server accepts a change that it had rejected', async () => {
  const { findings, statistics, changes, losses } = await runSchedule({
    ...{ seed: 1, topology: 'server', hasRoles: true },
    fields: [{ name: 'tags', kind: 'addWinsSet', of: 'eventual', since: 1 }],
    users: ['ann', 'eve'].map(name => ({ name, isNamed: true, role: {}, aheadMs: 0, undoGroupMs: 0, tabs: 1 })),
    steps: [
      change('ann 1', 'add'),
      { do: 'start', by: 'eve 1' },
      wait(1000),
      { do: 'back up' },
      // Only Ann learns of the rejection.
      { do: 'cut', user: 'eve' },
      change('eve 1', 'add'),
      { do: 'permit', user: 'eve', role: { write: [] } },
      { do: 'latency', user: 'eve', ms: 400 },
      { do: 'heal', user: 'eve' },
      wait(3200),
      { do: 'cut', user: 'eve' },
      change('ann 1', 'remove'),
      wait(1000),
      // After a reload, Ann's repair is her whole state, with the rejection.
      { do: 'close', by: 'ann 1' },
      { do: 'restore' },
      { do: 'start', by: 'server' },
      { do: 'permit', user: 'eve', role: {} },
      { do: 'heal', user: 'eve' },
      wait(10_000),
    ],
  })
  expect(statistics.has(otherVerdicts)).toBe(true)
  expect(findings).toEqual([])
  // The server has saved only the id of the removal. Its receipt must not take that for more, even during a reset.
  expect(changes[2]!.answers.filter(({ level, atMs }) => level === 'all' && atMs > losses[0]!.atMs)).toEqual([])
}, 30_000)
