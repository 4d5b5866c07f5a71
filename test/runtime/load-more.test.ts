// The total of a window while its limit changes.

import { describe, expect, test } from 'vitest'
import { slow } from '../support/depth'
import { inWorld } from '../support/world/world'
import { guarantees, newest, nothing, trackerIn } from './lists'

describe.each(guarantees)('a window of a map that is %s', guarantee => {
  test.each([0, 3, 10, 12])('knows its total from the window with the limit %i, also offline', slow, limit =>
    inWorld({}, async world => {
      const { tab, show, line, add } = await trackerIn(world, guarantee)
      const store = await tab()
      expect(newest(store, limit).value.total).toBeUndefined()
      await show(newest(store, limit))
      line.cut()
      await add(10)
      const more = newest(store, 20)
      await show(more)
      expect(more.value).toMatchObject({ isComplete: false, total: 10, keys: newest(store, limit).value.keys })
      expect(store.issues.rows({ sortBy: 'created', limit: 20 }).value.total).toBeUndefined()
      line.heal()
      await world.pass(35_000)
      expect(more.value).toMatchObject({ isComplete: true, total: 11 })
    }),
  )

  test('never shows another total while it loads more', () =>
    inWorld({}, async world => {
      const { tab, show } = await trackerIn(world, guarantee)
      const store = await tab()
      const unsubscribe = await show(newest(store))
      const totals = new Set([newest(store, 6).value.total])
      unsubscribe()
      newest(store, 6).subscribe(({ total }) => totals.add(total))
      newest(store, 2).subscribe(nothing)
      await world.pass(1000)
      expect([...totals, newest(store, 2).value.total]).toEqual([10, 10])
    }))
})
