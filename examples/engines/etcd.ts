// Strong data in etcd. `npm test -- --servers` runs it on three real servers.

// #region store
import { register, strong } from 'meldkit'
import { etcd } from 'meldkit/engine/etcd'
import { open } from 'meldkit/store'

const schema = { stock: strong(register(10)), price: strong(register(250)) }
const openShop = (hosts: readonly string[]) => open(schema, { replica: 'till-1', engine: { strong: etcd({ hosts }) } })
// #endregion

export async function sellOverEtcd(hosts: readonly string[]): Promise<void> {
  const shop = await openShop(hosts)
  const sellOne = (left: number) => {
    if (left === 0) throw new Error('sold out')
    return left - 1
  }
  const sold = await shop.stock.update(sellOne)
  sold.kind === 'ok' && sold.value // => 9
  await shop.close()
}
