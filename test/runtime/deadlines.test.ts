// Deadlines of operations that first wait for something else.
// @module-tag slow

import { quorum, register } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { ownTime, quick, shopGroup } from '../store/support'

test('a deadline counts from the call, also while the store does not know the members yet', async () => {
  const { clock, pass } = ownTime()
  const made = shopGroup('a', 'x', 'y')
  const b = await made.open('b', { members: [], clock })
  let outcome: string | undefined
  void b.stock.read({ deadline: 1000 }).then(({ kind }) => {
    outcome = kind
  })
  await pass(600)
  await made.open('a', { clock })
  await pass(300)
  expect([b.status().members.length, outcome]).toEqual([3, undefined])
  await pass(200)
  expect(outcome).toBe('failed')
  await made.end()
})

test('a write queued behind a timed-out one succeeds once there is a quorum', async () => {
  const { clock, pass } = ownTime()
  const hub = inProcessHub({ reconnectMs: 2 })
  const openAs = (replica: string) =>
    open(
      { motd: quorum(register('')) },
      { replica, members: ['a', 'b', 'c'], peers: [hub.transport(replica)], sync: quick, clock },
    )
  const a = await openAs('a')
  const writes = [a.motd.write('first', { deadline: 100 }), a.motd.write('second', { deadline: 4000 })]
  await pass(200)
  expect((await writes[0])?.kind).not.toBe('ok')
  const b = await openAs('b')
  await pass(3000)
  expect((await writes[1])?.kind).toBe('ok')
  await Promise.all([a.close(), b.close()])
})
