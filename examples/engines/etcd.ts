// Strong data in etcd. `npm run test:servers` runs it on three real servers.

import { register, strong } from 'meldkit'
import { etcd } from 'meldkit/engine/etcd'
import { open } from 'meldkit/store'

export async function sellOverEtcd(hosts: readonly string[]): Promise<void> {
  // #region store
  const schema = { stock: strong(register(10)), price: strong(register(250)) }
  const shop = await open(schema, { replica: 'till-1', engine: { strong: etcd({ hosts }) } })

  // #endregion
  const sellOne = (left: number) => {
    if (left === 0) throw new Error('sold out')
    return left - 1
  }
  const sold = await shop.stock.update(sellOne)
  sold.kind === 'ok' && sold.value // => 9
  await shop.close()
}
