// The code of docs/guarantees/bounded.md: prices in a shop that must not be too old.

// #region open
import { bounded, lwwMap, lwwRegister } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const schema = {
  price: bounded(lwwRegister(0), { staleness: '1s' }),
  menu: bounded(lwwMap<number>(), { staleness: '1s', otherwise: 'serve', serveUpTo: '1h' }),
}

const hub = inProcessHub() // in place of a network
const members = ['office', 'till']
const openShop = (replica: string) => open(schema, { replica, members, peers: [hub.transport(replica)] })
const [office, till] = await Promise.all([openShop('office'), openShop('till')])
// #endregion

// #region read
office.price.change(price => price.set(5))
office.menu.change(menu => menu.set('tea', 3))

const price = await till.price.fresh({ deadline: '5s' })
price.kind === 'ok' && price.value // => 5

// From now on it is read at once, with the proof that it is young enough.
const read = till.price.value
read.kind === 'fresh' && read.value // => 5
// #endregion

// A listener does not hold a process; servers and pages live on by themselves.
const alive = setInterval(() => undefined, 1000)

// #region partition
const heard = new Promise<string>(resolve => till.price.subscribe(({ kind }) => resolve(kind)))
hub.cut('office', 'till')
await heard // => 'tooStale'

'value' in till.price.value // => false
const menu = till.menu.value
menu.kind === 'tooStale' && menu.value?.get('tea') // => 3
const late = await till.price.fresh({ deadline: 20 })
late.kind === 'failed' && late.reason // => 'Not all is here that office had, or there is no answer. Timed out after 20 ms.'
// #endregion

// #region heal
hub.heal('office', 'till')
const again = await till.price.fresh({ deadline: '5s' })
again.kind // => 'ok'
// #endregion

clearInterval(alive)
await Promise.all([office.close(), till.close()])
