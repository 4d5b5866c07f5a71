// The options that a server with actions needs, and what it reports to its observer.

import { describe, expect, test, vi } from 'vitest'
import { errorNaming } from '../../support/naming'
import { callsTo, withShop } from './shop'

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
