/** The shop whose sales are measured. */
import { eventual, lwwMap, pnCounter, strong } from 'meldkit'
import { action, actionsOf } from 'meldkit/store'
import { z } from 'zod'

export const schema = {
  seats: strong(lwwMap<{ by: string; order: string }>()),
  orders: eventual(lwwMap<{ by: string; seat: string }>()),
  revenue: eventual(pnCounter()),
}

export const actions = actionsOf<typeof schema, { id: string }>(schema)({
  buy: action(z.object({ seat: z.string(), order: z.string() }), ({ user, edit }, { seat, order }) => {
    if (edit.seats.has(seat)) throw new Error('Taken')
    edit.seats.set(seat, { by: user.id, order })
    edit.orders.set(order, { by: user.id, seat })
    edit.revenue.increment(30)
  }),
})

/** Where a server keeps its room, and how many seats are sold at its start. */
export interface Setup {
  readonly folder?: string
  readonly postgres?: string
  readonly room: string
  readonly sold: number
}

/** A server's resource use so far. */
export interface Usage {
  readonly diskBytes: number
  readonly cpuMs: number
  readonly heapBytes: number
  readonly sold: number
}
