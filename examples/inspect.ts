// The code of docs/debugging.md: the inspector, and a rejection that a test finds with its functions.

import { eventual, lwwMap } from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'

const schema = { prices: eventual(lwwMap<number>()) }
const rules = rulesOf<typeof schema>(schema, { prices: { write: ({ after = 0 }) => after >= 0 || 'Too low' } })
const app = await testRooms(schema, { rules, authorize: () => ({ write: true }) })
const store = await app.client('shop', { onRejected() {} })

// #region open
import { inspect } from 'meldkit/inspect'

const inspector = inspect(store)

// #endregion

// #region hooks
import { setOffline, snapshotOf } from 'meldkit/inspect'

await setOffline(store, true)
store.prices.change(prices => prices.set('tea', -1))
await setOffline(store, false)
await store.synced()
snapshotOf(store).rejections[0]?.reason // => 'Too low'
// #endregion

inspector.close()
await app.close()
