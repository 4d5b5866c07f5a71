// Strong data waits for members. When they do not answer, the outcome names those that are not connected.
// @module-tag slow

import { register, strong } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'

const schema = { stock: strong(register(10)) }
const members = ['server', 'till-1', 'till-2']

test('an outcome without an agreement names the members that are not connected', async () => {
  const hub = inProcessHub()
  const openTill = (replica: string) => open(schema, { replica, members, peers: [hub.transport(replica)] })
  const [till, server] = await Promise.all([openTill('till-1'), openTill('server')])
  expect(await till.stock.update(n => n - 1, { deadline: '10s' })).toMatchObject({ kind: 'ok', value: 9 })
  await server.close()
  const reason = expect.stringMatching(/^Not connected: server, till-2\. /)
  expect(await till.stock.read({ deadline: 50 })).toMatchObject({ kind: 'failed', reason })
  expect(await till.stock.update(n => n - 1, { deadline: 50 })).toMatchObject({ reason })
  await till.close()
})
