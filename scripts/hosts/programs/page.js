// Opens a store with a top-level `await`. Both fields load their code on demand.

import { presence, register, strong, weak } from 'meldkit'
import { open } from 'meldkit/store'

const schema = { stock: strong(register(5)), activity: weak(presence()) }
const shop = await open(schema, { replica: 'ann', members: ['ann'] })

shop.activity.change(me => me.set('typing'))
const sale = await shop.stock.update(left => left - 1)
const stock = await shop.stock.read()
globalThis.result = { sale: sale.kind, stock: stock.value, activity: shop.activity.value.get('ann') }
