// The options that a server with actions needs, and what it reports to its observer.

import { action, actionsOf, callsOf } from 'meldkit/store'
import { describe, expect, test, vi } from 'vitest'
import { z } from 'zod'
import { errorNaming } from '../../support/naming'
import { callsTo, schema, withShop } from './shop'

describe('a server with actions', () => {
  test(
    'must be the only member, and connects to no server',
    withShop(async shop => {
      const refused = (options: object, fact: string) =>
        expect(shop.server(options)).rejects.toThrow(errorNaming('argument', 'actions', fact))
      await refused({ members: ['server', 'other'] }, 'sole member')
      await refused({ members: ['other'] }, 'sole member')
      await refused({ peers: [shop.hub.client('server', 'other')], authorize: undefined }, 'connects to one')
    }),
  )

  test(
    'reports the calls that wait for its storage, and those that it refuses',
    withShop(async shop => {
      const observer = { waiting: vi.fn(), overloaded: vi.fn() }
      const disk = { writeMs: 1 }
      const write = () => new Promise<void>(resolve => shop.clock.after(disk.writeMs, resolve, false))
      const open = async () => ({ records: new Map(), damaged: [], write, close: async () => {} })
      await shop.wait(shop.server({ storage: { label: 'slow', open }, observer }))
      const calls = callsTo(await shop.client('ann'))
      await shop.wait(calls.note('first'))
      disk.writeMs = 400
      const running = calls.note('running')
      await shop.pass(10)
      observer.waiting.mockClear()
      const waiting = [calls.note('late', { deadline: 200 }), calls.note('patient')]
      await shop.pass(10)
      expect(observer.waiting.mock.calls).toEqual([1, 1].map(change => [change, 'action']))
      expect(await shop.wait(Promise.all([running, ...waiting]))).toMatchObject([
        { kind: 'ok' },
        { kind: 'failed', reason: expect.stringContaining('overloaded') },
        { kind: 'ok' },
      ])
      expect(observer.waiting.mock.calls.map(([change]) => change)).toEqual([1, 1, -1, -1])
      expect(observer.overloaded.mock.calls).toEqual([['action']])
    }),
  )
})

test(
  'an action gets the first five problems of its arguments, and can schedule only between 2001 and 9999',
  withShop(async shop => {
    const issues = [
      { message: 'Whole' },
      ...[1, 2, 3, 4, 5].map(at => ({ message: 'No', path: [{ key: 'list' }, at] })),
    ]
    const refusing = { '~standard': { version: 1, vendor: 'test', validate: () => ({ issues }) } } as const
    const own = actionsOf(schema)({
      checked: action(refusing, () => 1),
      fail: action(z.number(), (_, length) => expect.fail('x'.repeat(length))),
      plan: action(z.any(), ({ later }, at) => later({ action: 'fail', args: 1, at })),
    })
    const calls = callsOf<typeof own>(await shop.server({ actions: own, onError() {} }))
    const [checked, long] = await shop.wait(Promise.all([calls.checked(1 as never), calls.fail(1001)]))
    expect(checked).toMatchObject({ reason: expect.stringMatching(/\. Whole; list\.1: No;.*list\.4: No$/) })
    expect(long).toMatchObject({ reason: 'x'.repeat(1000) })
    const year10000 = Date.UTC(10_000, 0)
    const outcomes = await shop.wait(
      Promise.all([1e12 - 1, 1e12, year10000 - 1, year10000, '1000000000000'].map(at => calls.plan(at))),
    )
    expect(outcomes.map(({ kind }) => kind)).toEqual(['failed', 'ok', 'ok', 'failed', 'failed'])
  }),
)
