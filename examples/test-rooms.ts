// The code of docs/testing.md: a rooms server and its clients in one process.

// #region app
import { eventual, lwwMap, pnCounter, strong } from 'meldkit'
import { action, actionsOf } from 'meldkit/store'
import { z } from 'zod'

const schema = { likes: eventual(pnCounter()), seats: strong(lwwMap<string>()) }

const actions = actionsOf<typeof schema, string>(schema)({
  hold: action(z.string(), ({ user, now, edit, later }, seat) => {
    if (edit.seats.has(seat)) throw new Error('Taken')
    edit.seats.set(seat, user)
    later({ action: 'release', args: seat, at: now + 120_000 })
  }),
  release: action(z.string(), ({ edit }, seat) => edit.seats.delete(seat)),
})

// #endregion

// #region start
import { testRooms } from 'meldkit/testing'

const app = await testRooms(schema, {
  actions,
  authorize: ({ credentials }) => ({ user: credentials, write: ['likes'], actions: ['hold'] }),
})
const ann = await app.client('jazz', { user: 'ann', credentials: 'ann' })
const bob = await app.client('jazz', { user: 'bob', credentials: 'bob' })

ann.likes.change(likes => likes.increment())
await app.settle()
bob.likes.value // => 1

// #endregion

// #region time
import { callsOf } from 'meldkit/store'

await callsOf<typeof actions>(ann).hold('A1')
const calls = callsOf<typeof actions>(bob)
await calls.hold('A1') // => { kind: 'failed', reason: 'Taken' }

await app.advance('2m')
const held = await calls.hold('A1')
held.kind // => 'ok'
// #endregion

// #region offline
await app.offline(ann)
ann.likes.change(likes => likes.increment())
const reloaded = await app.reload(ann) // a new store on the same storage
await app.restart() // a new server on the same storage
bob.likes.value // => 1

await app.online(reloaded)
bob.likes.value // => 2

// #endregion

const dan = await app.client('jazz', { user: 'dan', credentials: 'dan', throttle: { down: 100 } })
dan.likes.value // => 0

await app.throttle(dan, { up: 4000, down: 50_000 })
await app.settle()
dan.likes.value // => 2

await app.throttle(dan, {}) // no limit

import { open } from 'meldkit/store'

const page = await open(schema, { peers: [app.transport('jazz')], clock: app.clock, user: 'cat', credentials: 'cat' })
await app.settle()
page.likes.value // => 2
await page.close()

await app.close()
