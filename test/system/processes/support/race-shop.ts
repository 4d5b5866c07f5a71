// The ticket shop of the race: its schema, and the action that sells a seat.

import { eventual, lwwMap, pnCounter, strong } from 'meldkit'
import { action, actionsOf } from 'meldkit/store'
import { z } from 'zod'

export const schema = {
  /** The ticket of each sold seat. Every attempt to buy has a ticket of its own. */
  seats: strong(lwwMap<string>()),
  /** The seat of each ticket, so that a second sale overwrites no order. */
  orders: eventual(lwwMap<string>()),
  /** Counts the runs of `buy` that sold a seat. */
  sales: eventual(pnCounter()),
}

export const actions = actionsOf(schema)({
  buy: action(z.object({ seat: z.string(), ticket: z.string() }), ({ edit }, { seat, ticket }) => {
    edit.orders.set(ticket, seat)
    edit.sales.increment()
    if (edit.seats.has(seat)) throw new Error('Taken')
    edit.seats.set(seat, ticket)
    return ticket
  }),
})
