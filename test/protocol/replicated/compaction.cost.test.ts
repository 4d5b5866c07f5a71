// The cost of a member's check for compaction, in a room that is visited again and again.

import { change, encode, lwwMap, merge, replica, struct } from 'meldkit'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { stepsOf } from '../../support/steps'
import { network } from '../support/pair'

const Page = struct({ tasks: lwwMap<number>() })
const dayMs = 86_400_000
const writers = 2000

/** Returns a closed room in which each writer has added one key. */
function oldRoom() {
  const net = network({ eventual: Page, causal: struct({}), strong: [], compactDots: 50 })
  let all = replica(Page, 'all')
  for (let i = 0; i < writers; i++)
    all = merge(Page, all, change(Page, replica(Page, `w${i}`), page => page.tasks.set(`${i}`.padEnd(20), i))[1])
  net.run(1000 * dayMs)
  net.start('ann', ['ann'])
  net.stop('ann')
  net.disk('ann').set('eventual/1', encode(Page, all))

  /** Opens the room after some days, and returns the steps of the check before it closes. */
  function visit(days: number, deleted?: number): number {
    net.run(days * dayMs)
    net.start('ann', ['ann'])
    const recipe = ({ tasks }: { tasks: Map<string, number> }) => tasks.delete(`${deleted}`.padEnd(20))
    if (deleted !== undefined)
      net.ask('ann', { kind: 'change', of: 'eventual', recipe: recipe as never, now: net.nowMs() })
    net.run(1000)
    const steps = stepsOf(() => net.ask('ann', { kind: 'compact' }))
    net.run(100)
    net.stop('ann')
    return steps
  }
  return { net, visit }
}

test('unchanged data with nothing to drop is searched once, and later visits write nothing', slow, () => {
  const { net, visit } = oldRoom()
  const search = visit(0)
  const records = new Map(net.disk('ann'))
  for (const days of [0, 1, 8, 400]) expect(visit(days)).toBeLessThan(search / 10)
  expect(net.disk('ann')).toEqual(records)
})

test('daily visits search a deletion once a week, and drop it after 30 days', slow, () => {
  const { net, visit } = oldRoom()
  const search = visit(0)
  expect(visit(1, 0)).toBeLessThan(search / 10)
  const days = Array.from({ length: 45 }, (_, day) => day + 1)
  const searched = days.filter(() => visit(1) > search / 10)
  expect(searched).toEqual([6, 13, 20, 27, 30])
  expect(net.notes.filter(note => note === 'compacted')).toHaveLength(1)
})
