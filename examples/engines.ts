// The code of docs/engines.md: stores that are connected only through engines.

import { addWinsSet, eventual, presence, register, strong, weak } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { engineLaws } from 'meldkit/laws'
import { open } from 'meldkit/store'

const server = memoryEngine()

const schema = {
  where: weak(presence<string>()),
  cart: eventual(addWinsSet<string>()),
  stock: strong(register(10)),
  sold: strong(register(0)),
}
const openTill = (replica: string) =>
  open(schema, { replica, engine: { cache: server.cache(), relay: server.relay(), strong: server.strong() } })

const [till, other] = await Promise.all(['till-1', 'till-2'].map(openTill))
if (till === undefined || other === undefined) throw new Error('two tills')

const receipt = till.cart.change(cart => cart.add('milk'))
const sent = await receipt.reached('engine', { deadline: '5s' })
sent.kind // => 'ok'

/** Throws if the stock is empty. The update then has no effect, and the caller receives the error. */
const sellOne = (left: number) => {
  if (left === 0) throw new Error('sold out')
  return left - 1
}
const left = await other.stock.update(sellOne)
left.kind === 'ok' && left.value // => 9

const sale = await till.update(['stock', 'sold'], ({ stock, sold }) => ({ stock: stock - 2, sold: sold + 2 }))
sale.kind === 'ok' && sale.value // => { stock: 7, sold: 2 }

const { engines } = till.status()
engines.relay?.isConnected // => true
engines.strong?.problem // => undefined

server.stall() // applies requests, but drops the responses
setTimeout(server.heal, 25)
let outcome = await till.stock.update(sellOne, { deadline: 50 })
if (outcome.kind === 'unknown') outcome = await till.stock.update(sellOne, { operation: outcome.operation })
outcome.kind === 'ok' && outcome.value // => 6

// @ts-expect-error: a relay keeps no strong data
const refused = await open(schema, { replica: 'till-3', engine: { strong: server.relay() } }).catch(error => error)
refused.code // => 'argument'

await Promise.all([till.close(), other.close()])

const laws = engineLaws({ strong: server.strong, faults: server }) // each has `name` and `run`
for (const { name, run } of laws) if (name === 'strong: one wins') await run()
