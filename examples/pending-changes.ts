// The code of docs/pending-changes.md: a client that works offline, and a server that rejects one of its changes.

import { strict as assert } from 'node:assert'
import { addWinsSet, eventual } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, pendingChanges, rulesOf } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const schema = { cart: eventual(addWinsSet<string>()) }
const hub = inProcessHub({ reconnectMs: 5 })
const [storage, peers] = [memoryStorage(), [hub.client('phone', 'server')]]

// #region rejected
const refused: string[] = []
const shop = await open(schema, {
  storage,
  peers,
  onRejected({ change }) {
    if (change === undefined) return
    const [before, after] = [change.before.cart, change.after.cart] as [ReadonlySet<string>, ReadonlySet<string>]
    refused.push(...[...after].filter(item => !before.has(item)))
  },
})
// #endregion

// #region pending
shop.cart.change(cart => cart.add('beer'))
shop.cart.change(cart => cart.add('milk'))
assert.deepEqual(shop.status().server, { isConnected: false, pending: 2 })
assert.deepEqual(pendingChanges(shop)[0]?.fields, ['cart'])
// #endregion

const server = await open(schema, {
  peers: [hub.server('server')],
  authorize: () => ({ write: true }),
  rules: rulesOf(schema, { cart: ({ after }) => !after.has('beer') || 'Not sold here' }),
})
await shop.synced()
assert.deepEqual([refused, [...server.cart.value], [...shop.cart.value]], [['beer'], ['milk'], ['milk']])
assert.deepEqual(shop.status().server, { isConnected: true, pending: 0 })
await shop.close()
await server.close()
