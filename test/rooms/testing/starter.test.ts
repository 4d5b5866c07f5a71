// The actions and rules of examples/starter, tested as its users would.
// @module-tag slow

import { callsOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { expect, test } from 'vitest'
import { actions } from '../../../examples/starter/actions'
import { rules, schema } from '../../../examples/starter/schema'
import { seed } from '../../../examples/starter/seed'

test('a hold of the starter expires after two minutes, and an order stays', async () => {
  await using app = await testRooms(schema, {
    actions,
    rules,
    authorize: ({ credentials }) => ({ user: credentials, actions: true }),
  })
  const callsFor = async (credentials: string) => callsOf<typeof actions>(await app.client('jazz', { credentials }))
  const [ann, bob] = [await callsFor('ann'), await callsFor('bob')]
  await Promise.all([ann.hold('1-1'), ann.hold('1-2')])
  expect(await ann.order(['1-2'])).toMatchObject({ kind: 'ok' })
  await app.advance('1m')
  expect(await bob.hold('1-1')).toEqual({ kind: 'failed', reason: 'Seat 1-1 is taken' })
  await app.restart()
  await app.advance('1m')
  expect(await bob.hold('1-1')).toMatchObject({ kind: 'ok' })
  expect(await bob.hold('1-2')).toMatchObject({ kind: 'failed' })
  expect(await ann.order(['1-1'])).toEqual({ kind: 'failed', reason: 'You no longer hold seat 1-1' })
})

test('only staff read all orders and check them in, and a check-in is authorized when it arrives', async () => {
  await using app = await testRooms(schema, {
    actions,
    rules,
    authorize: ({ credentials }) => (credentials ? { user: credentials, write: ['arrived'] } : {}),
  })
  const event = await app.server.open('jazz')
  await seed(event)
  await seed(event) // as after a restart
  event.staff.change(staff => staff.add('ann'))
  const reasons: string[] = []
  const join = (credentials: string) =>
    app.client('jazz', { credentials, rules, onRejected: ({ reason }) => void reasons.push(reason) })
  const ann = await join('ann')
  const buyer = await join('Visitor 1')
  const guest = await join('')
  const sizes = (field: 'orders' | 'arrived') => [ann, buyer, guest].map(store => store[field].value.size)

  for (const id of ['1', '2']) ann.arrived.change(arrived => arrived.set(id, true))
  await app.settle()
  expect(sizes('orders')).toEqual([25, 1, 0])
  expect(sizes('arrived')).toEqual([2, 1, 0])

  buyer.arrived.change(arrived => arrived.set('1', false))
  await app.advance('2s')
  expect(reasons).toEqual([expect.stringContaining('Only staff check in orders')])

  await app.offline(ann)
  ann.arrived.change(arrived => arrived.set('3', true))
  event.staff.change(staff => staff.delete('ann'))
  await app.online(ann)
  await app.advance('2s')
  expect(reasons).toHaveLength(2)
  expect(Object.fromEntries(event.arrived.value)).toEqual({ 1: true, 2: true })
  expect(sizes('orders')).toEqual([0, 1, 0])
  expect(sizes('arrived')).toEqual([0, 1, 0])
})
