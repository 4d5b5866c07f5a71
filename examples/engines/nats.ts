// Eventual and strong data over NATS JetStream. `npm test -- --servers` runs it on three real servers.

// #region store
import { addWinsSet, eventual, register, strong } from 'meldkit'
import { natsRelay, natsStrong } from 'meldkit/engine/nats'
import { open } from 'meldkit/store'

const schema = { cart: eventual(addWinsSet<string>()), stock: strong(register(10)) }
const openTill = (replica: string, servers: readonly string[]) =>
  open(schema, { replica, engine: { relay: natsRelay({ servers }), strong: natsStrong({ servers }) } })
// #endregion

export async function sellOverNats(servers: readonly string[]): Promise<void> {
  const [one, two] = await Promise.all([openTill('till-1', servers), openTill('till-2', servers)])

  one.cart.change(cart => cart.add('milk'))
  while (!two.cart.value.has('milk')) await new Promise(resolve => setTimeout(resolve, 10))
  const sellOne = (left: number) => {
    if (left === 0) throw new Error('sold out')
    return left - 1
  }
  const sold = await two.stock.update(sellOne)
  sold.kind === 'ok' && sold.value // => 9
  await Promise.all([one.close(), two.close()])
}
