// The code of docs/users.md.

import { strict as assert } from 'node:assert'
import { addWinsSet, eventual } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'

const schema = { cart: eventual(addWinsSet<string>()) }
const app = await testRooms(schema, { authorize: ({ credentials: id }) => ({ user: { id }, write: true }) })
const storage = memoryStorage()
const options = { peers: [app.transport('shop')], clock: app.clock, onRefused() {} }
const currentToken = () => 'bob'
const confirm = (_question: string) => true

// #region name
const ann = await open(schema, { ...options, storage, user: 'ann', credentials: currentToken })
ann.cart.change(cart => cart.add('sofa'))
// #endregion
await app.settle()

ann.status().userMismatch // => { owner: 'ann', signedIn: 'bob' }
await ann.close()

// #region discard
import { discardWork, OtherUserError } from 'meldkit/store'

const openAs = (user: string) => open(schema, { ...options, storage, user, credentials: currentToken })
const bob = await openAs('bob').catch(async error => {
  if (!(error instanceof OtherUserError && confirm(`Delete the unsent work of ${error.user}?`))) throw error
  await discardWork(storage)
  return openAs('bob')
})
// #endregion
assert.equal(bob.cart.value.size, 0)
await bob.close()
await app.close()
