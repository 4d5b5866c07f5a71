// Filters on a strong map that a server of version 0.3 does not know.

import { expect, onTestFinished, test, vi } from 'vitest'
import * as handshake from '../../../../src/runtime/connections/handshake'
import { newest, trackerIn } from '../../../runtime/lists'
import { inWorld } from '../../../support/world/world'

test.each([
  ['before', true],
  ['after', false],
])('a new filter fails alone on an earlier release, until that is updated (subscribed %s connecting)', (_, isEarly) =>
  inWorld({}, async world => {
    const { decodeWelcome } = handshake
    const { tab, show, line } = await trackerIn(world, 'strong')
    const spy = vi
      .spyOn(handshake, 'decodeWelcome')
      .mockImplementation(bytes => ({ ...decodeWelcome(bytes), level: 6 }))
    onTestFinished(() => spy.mockRestore())
    if (isEarly) line.cut()
    const store = await tab()
    const lists = [
      store.issues.rows({ where: { status: { $not: 'done' } } } as never),
      store.issues.rows({ sortBy: ['status', 'created'] } as never),
      newest(store),
    ]
    const states = () => lists.map(({ value }) => Reflect.get(value, 'reason') ?? value.value.size)
    await show(...lists)
    line.heal()
    await world.pass(35_000)
    const tooNew = expect.stringContaining('The server does not know the operators or the order of this filter')
    expect(states()).toEqual([tooNew, tooNew, 3])
    spy.mockRestore()
    line.cut()
    line.heal()
    await world.pass(35_000)
    expect([...states(), ...world.errors]).toEqual([10, 10, 3])
  }),
)
