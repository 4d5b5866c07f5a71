// The actions of the server. A hold takes an item out of the stock, and a follow-up puts it back.

import { action, actionsOf } from 'meldkit/store'
import { z } from 'zod'
import { schema } from './schema'

export const actions = actionsOf(schema)({
  hold: action(z.object({ ms: z.int().min(0).max(600_000) }), ({ edit, value, now, later }, { ms }) => {
    if (value.stock === 0) throw new Error('Sold out')
    edit.stock.set(value.stock - 1)
    later({ action: 'release', at: now + ms })
  }),
  release: action(z.undefined(), ({ edit, value }) => edit.stock.set(value.stock + 1)),
})
