// The code of docs/engines/redis.md. It runs with and without servers at these addresses.

// #region open
import { addWinsSet, eventual, presence, weak } from 'meldkit'
import { redisCache, redisRelay } from 'meldkit/engine/redis'
import { open } from 'meldkit/store'

const url = 'redis://127.0.0.40:6379'
const schema = { where: weak(presence<string>()), cart: eventual(addWinsSet<string>()) }
const engine = { cache: redisCache(url), relay: redisRelay(url) }
const shop = await open(schema, { replica: 'till-1', store: 'example', engine })
// #endregion

shop.cart.change(cart => cart.add('milk'))
shop.cart.value.has('milk') // => true
await shop.close()

import { register, strong } from 'meldkit'
import { introduceRedis, redisStrong, replaceRedis } from 'meldkit/engine/redis'

// #region strong
const stock = { stock: strong(register(10)) }
const instances = { a: 'redis://127.0.0.41:6379', b: 'redis://127.0.0.42:6379', c: 'redis://127.0.0.43:6379' }
// Call this once, before the first store opens.
export const install = () => introduceRedis(instances)
const till = await open(stock, { replica: 'till-1', store: 'example', engine: { strong: redisStrong(instances) } })
// #endregion
const sellOne = (left: number) => {
  if (left === 0) throw new Error('sold out')
  return left - 1
}
const sold = await till.stock.update(sellOne, { deadline: 300 })
if (sold.kind !== 'ok') console.log(sold.reason)
await till.close()

/** Readmits the restarted server c under a new name, and resolves to the new members. */
export const readmit = () => replaceRedis({ instances, lost: 'c', by: { name: 'c2', address: instances.c } })

try {
  redisStrong({ a: url })
} catch (error) {
  console.log((error as Error).message)
}
