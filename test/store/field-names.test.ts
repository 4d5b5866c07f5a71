// A field may have the name of a property that every object inherits.

import { eventual, quorum, register, strong } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, onTestFinished, test } from 'vitest'
import { slow } from '../support/depth'

test.each([strong(register(3)), quorum(register(3))])(
  'a $guarantee field named constructor, once written, can be read while another is hidden',
  slow,
  async field => {
    const schema = { constructor: field, secret: eventual(register(0)) }
    const hub = inProcessHub()
    const on = (replica: string) => ({ replica, members: ['server'], peers: [hub.transport(replica)] })
    const server = await open(schema, { ...on('server'), authorize: () => ({ read: ['constructor'] }) })
    onTestFinished(server.close)
    const guest = await open(schema, on('guest'))
    onTestFinished(guest.close)
    const handle = server.constructor
    await ('update' in handle ? handle.update(() => 4) : handle.write(4))
    await guest.synced()
    expect(await guest.constructor.read()).toMatchObject({ kind: 'ok', value: 4 })
  },
)

test('a field cannot have the name of a store method, except permit', async () => {
  const store = await open({})
  for (const name of ['then', ...Object.keys(store)].filter(name => name !== 'permit'))
    await expect(open({ [name]: strong(register(0)) } as never)).rejects.toThrow(/is reserved/)
  await store.close()
})
