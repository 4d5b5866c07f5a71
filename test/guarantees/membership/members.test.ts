// Which stores can become members, and the outcome of a change of members that never starts.

import { operationId } from 'meldkit'
import { expect, test } from 'vitest'
import { shopGroup } from '../../store/support'
import { slow } from '../../support/depth'

const soon = { deadline: '30s' } as const

test('a name that no connected store has is not made a member: strong data would wait for it', async () => {
  const { open } = shopGroup('a')
  const a = await open('a')
  expect(await a.members.add(['tpyo'], { deadline: 100 })).toMatchObject({
    kind: 'failed',
    reason: expect.stringMatching(/tpyo.*not connected/),
  })
  expect(await a.stock.update(n => n - 1, soon)).toMatchObject({ kind: 'ok', value: 9 })
  expect(await a.members.list(soon)).toMatchObject({ value: { epoch: 1, members: ['a'] } })
})

test('a store that is opened meanwhile is waited for, and made a member', async () => {
  const { open } = shopGroup('a')
  const a = await open('a')
  const added = a.members.add(['b'], soon)
  await open('b', { members: [] })
  expect(await added).toMatchObject({ kind: 'ok', value: { members: ['a', 'b'] } })
})

test('a retried change is unknown while the members are unknown, since it may have succeeded', slow, async () => {
  const { open } = shopGroup()
  const client = await open('client')
  const operation = operationId('client:7', 1)
  const resumed = await client.stock.update(n => n - 1, { operation, deadline: 50 })
  expect(resumed).toMatchObject({ kind: 'unknown', operation })
  expect(await client.stock.update(n => n - 1, { deadline: 50 })).toMatchObject({ kind: 'failed' })
})
