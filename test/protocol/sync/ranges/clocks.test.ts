// A range comparison names itself by its start time, which has to survive the wire.

import { eventual, lwwMap } from 'meldkit'
import { testRooms } from 'meldkit/testing'
import { expect, test } from 'vitest'
import { slow } from '../../../support/depth'

test('a client catches up with a large room whose clock returns fractions of a millisecond', slow, async () => {
  await using app = await testRooms({ cards: eventual(lwwMap<number>()) })
  const { monotonicMs } = app.clock
  Object.assign(app.clock, { monotonicMs: () => Math.floor(monotonicMs()) + 0.5 })
  const [ann, bob] = [await app.client('board'), await app.client('board')]
  ann.cards.change(cards => {
    for (let i = 0; i < 2500; i++) cards.set(`${i}`, i)
  })
  await app.advance('1s')
  await app.offline(bob)
  ann.cards.change(cards => cards.set('late', 1))
  // The new room has no log, so it compares ranges.
  await app.restart()
  await app.online(bob)
  await app.advance('1s')
  expect(bob.cards.value.get('late')).toBe(1)
})
