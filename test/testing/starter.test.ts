// The actions and rules of examples/starter, tested as its users would.

import { callsOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { expect, test } from 'vitest'
import { actions } from '../../examples/starter/actions'
import { rules, schema } from '../../examples/starter/schema'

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
