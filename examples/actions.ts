// The code of docs/actions.md.

import assert from 'node:assert/strict'
// #region declare
import { eventual, lwwMap, pnCounter, strong } from 'meldkit'
import { action, actionsOf } from 'meldkit/store'
import { z } from 'zod'

const schema = {
  seats: strong(lwwMap<{ by: string; until?: number }>()),
  revenue: eventual(pnCounter()),
}
const Seat = z.object({ id: z.string() })

const actions = actionsOf<typeof schema, { id: string }>(schema)({
  hold: action(Seat, ({ user, now, edit, later }, { id }) => {
    if (edit.seats.has(id)) throw new Error('Taken')
    const until = now + 120_000
    edit.seats.set(id, { by: user.id, until })
    later({ action: 'release', args: { id }, at: until })
    return { until }
  }),
  release: action(Seat, ({ now, edit }, { id }) => {
    const until = edit.seats.get(id)?.until
    if (until !== undefined && until <= now) edit.seats.delete(id)
  }),
  buy: action(Seat, ({ user, edit }, { id }) => {
    const seat = edit.seats.get(id)
    if (seat?.by !== user.id || seat.until === undefined) throw new Error('Hold the seat first')
    edit.seats.set(id, { by: user.id })
    edit.revenue.increment(40)
  }),
})

// #endregion

const signedIn = (credentials: string) => ({ id: credentials })

// #region serve
import { rooms } from 'meldkit/rooms'

const server = await rooms(schema, {
  port: 0,
  host: '127.0.0.1',
  actions,
  authorize: ({ credentials }) => ({ user: signedIn(credentials), actions: ['hold', 'buy'] }),
})

// #endregion

import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'

const url = `ws://127.0.0.1:${server.address()?.port}/jazz`
const store = await open(schema, {
  peers: [webSocket(url, { WebSocket: WebSocket as never })],
  user: 'ann',
  credentials: 'ann',
})

// #region call
import { callsOf } from 'meldkit/store'

const calls = callsOf<typeof actions>(store)
const held = await calls.hold({ id: 'A1' }, { deadline: '30s' })
held.kind // => 'ok'
await calls.hold({ id: 'A1' }) // => { kind: 'failed', reason: 'Taken' }
// #endregion

// #region queue
void calls.buy({ id: 'A1' }, { otherwise: 'queue' })

// Also after a reload:
const outcomes = await Promise.all(calls.pending.map(call => calls.outcome(call.operation)))
// #endregion
assert.deepEqual(outcomes, [{ kind: 'ok', value: undefined }])
assert.equal(store.revenue.value, 40)

// #region own
const room = await server.open('jazz')
await callsOf<typeof actions>(room).hold({ id: 'B1' }, { user: { id: 'bob' } })
await room.close()
// #endregion
assert.equal((await calls.hold({ id: 'B1' })).kind, 'failed')
assert.equal((await calls.release({ id: 'B1' })).kind, 'failed')
await Promise.all([store.close(), server.close()])

const Order = z.object({ id: z.string(), event: z.string() })
const basket = actionsOf<typeof schema, { id: string }>(schema)({
  // #region across
  order: action(Order, ({ edit, later }, args) => {
    edit.revenue.increment(40)
    later({ room: args.event, action: 'sell', args, orElse: { action: 'refund', args } })
  }),
  sell: action(Order, ({ user, edit }, { id }) => {
    if (edit.seats.has(id)) throw new Error('Taken')
    edit.seats.set(id, { by: user.id })
  }),
  refund: action(Order, ({ edit }) => edit.revenue.decrement(40)),
  // #endregion
})

const second = await rooms(schema, { port: 0, host: '127.0.0.1', actions: basket })
const shop = await second.open('shop')
const order = () => callsOf<typeof basket>(shop).order({ id: 'A1', event: 'fest' }, { user: { id: 'ann' } })
await Promise.all([order(), order()])
while (shop.revenue.value !== 40) await new Promise(resolve => setTimeout(resolve, 5))
await second.close()
