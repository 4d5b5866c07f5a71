// The code of docs/security.md about permissions: a server with an editor and a reader, in one process.

import { strict as assert } from 'node:assert'
import { addWinsSet, eventual, lwwMap } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub()
const schema = { notes: eventual(addWinsSet<string>()), prices: eventual(lwwMap<number>()) }
const until = async (holds: () => boolean) => {
  for (let i = 0; i < 2000 && !holds(); i++) await new Promise(resolve => setTimeout(resolve, 5))
  assert(holds())
}

const server = await open(schema, {
  replica: 'server',
  peers: [hub.transport('server')],
  authorize: (_, hello) => (hello.credentials === 'a token' ? { write: ['notes'] } : {}),
})

const reader = await open(schema, { replica: 'reader', peers: [hub.transport('reader')] })
await reader.synced({ deadline: '5s' })
reader.status().readOnly // => ['notes', 'prices']

server.permit('reader', { write: ['notes'] })
await until(() => !reader.status().readOnly.includes('notes'))
reader.notes.change(notes => notes.add('milk'))
await until(() => server.notes.value.has('milk'))
await Promise.all([server.close(), reader.close()])

const shop = await open(schema, {
  replica: 'shop',
  peers: [hub.transport('shop')],
  // #region rule
  canApply: ({ from, data, value }) => {
    if (data.includes('prices') && from !== 'owner') return false
    return value.notes === undefined || value.notes.size <= 50
  },
  // #endregion
})
const guest = await open(schema, { replica: 'guest', peers: [hub.transport('guest')], onRejected() {} })
for (let i = 0; i < 52; i++) guest.notes.change(notes => notes.add(`note ${i}`))
guest.prices.change(prices => prices.set('milk', 0))
await until(() => guest.notes.value.size === 50 && guest.prices.value.size === 0)
assert.equal(shop.notes.value.size, 50)
await Promise.all([shop.close(), guest.close()])
