// The code of docs/testing.md: testing an application's schema and functions with stores, then with a search.

import { type AddWinsSetEdit, addWinsSet, eventual } from 'meldkit'

const schema = { guests: eventual(addWinsSet<string>()) }

function book(guests: AddWinsSetEdit<string>, name: string) {
  if (guests.size < 2) guests.add(name) // only two seats
}

import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub()
const start = (replica: string, storage = memoryStorage()) =>
  open(schema, { replica, storage, members: ['desk', 'phone'], peers: [hub.transport(replica)] })

const disk = memoryStorage()
const desk = await start('desk', disk)
const phone = await start('phone')
await phone.synced()

hub.cut('desk', 'phone')
const receipt = phone.guests.change(guests => book(guests, 'Ann'))
desk.guests.value.has('Ann') // => false

hub.heal('desk', 'phone')
await receipt.reached('all', { deadline: '5s' })
desk.guests.value.has('Ann') // => true

await phone.close()
await desk.close()
const restarted = await start('desk', disk)
restarted.guests.value.has('Ann') // => true
await restarted.close()

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { assertInvariant } from 'meldkit/laws'

function testSeats() {
  assertInvariant(schema, {
    operations: { book: { input: fc.string(), run: ({ guests }, name) => book(guests, name) } },
    invariant: ({ guests }) => guests.size <= 2,
  })
}
assert.throws(testSeats, { name: 'InvariantError' })

import { lwwRegister } from 'meldkit'
import type { Clock } from 'meldkit/store'

// A store with a fast clock wins, although it wrote first.
const clock: Clock = {
  wallMs: () => Date.now() + 3_600_000,
  monotonicMs: () => Math.floor(performance.now()),
  after(ms, run) {
    const timer = setTimeout(run, ms)
    return () => clearTimeout(timer)
  },
}
const prices = { price: eventual(lwwRegister(0)) }
const [fast, exact] = [await open(prices, { clock }), await open(prices)]
fast.price.change(price => price.set(1))
exact.price.change(price => price.set(2))
exact.import(fast.export())
assert.equal(exact.price.value, 1)
await Promise.all([fast.close(), exact.close()])
