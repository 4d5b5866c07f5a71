// The code of docs/guarantees/bounded.md: prices that must be recent.

// #region use
import { bounded, lwwMap, lwwRegister } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub() // simulates a network
const schema = {
  price: bounded(lwwRegister(0), { staleness: '1s' }),
  menu: bounded(lwwMap<number>(), { staleness: '1s', otherwise: 'serve', serveUpTo: '1h' }),
}
const members = ['office', 'shop']
const start = (replica: string) => open(schema, { replica, members, peers: [hub.transport(replica)] })
const [office, shop] = await Promise.all([start('office'), start('shop')])

office.price.change(price => price.set(5))
office.menu.change(menu => menu.set('tea', 3))

await shop.price.fresh({ deadline: '5s' })
const price = shop.price.value
price.kind === 'fresh' && price.value // => 5
// #endregion

// A listener does not keep a script alive.
const alive = setInterval(() => undefined, 1000)

// During a partition both fields become stale, and only `menu` keeps its value.
const nextKind = new Promise<string>(resolve => shop.price.subscribe(({ kind }) => resolve(kind)))
hub.cut('office', 'shop')
await nextKind // => 'tooStale'

'value' in shop.price.value // => false
const menu = shop.menu.value
menu.kind === 'tooStale' && menu.value?.get('tea') // => 3
const late = await shop.price.fresh({ deadline: 20 })
late.kind === 'failed' && late.reason.startsWith('Still waiting for changes or a response from office.') // => true

hub.heal('office', 'shop')
const again = await shop.price.fresh({ deadline: '5s' })
again.kind // => 'ok'

clearInterval(alive)
await Promise.all([office.close(), shop.close()])
