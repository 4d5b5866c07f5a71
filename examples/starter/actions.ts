// These run on the server, with its clock. Each runs once, and changes everything or nothing.
import { action, actionsOf } from 'meldkit/store'
import { z } from 'zod'
import { price, schema, seatIds } from './schema'

const holdMs = Number(process.env.HOLD_SECONDS ?? 120) * 1000
const seat = z.enum(seatIds, 'There is no such seat')

export const actions = actionsOf<typeof schema, string>(schema)({
  hold: action(seat, ({ user, now, edit, later }, id) => {
    if (edit.seats.has(id)) throw new Error(`Seat ${id} is taken`)
    const until = now + holdMs
    edit.seats.set(id, { by: user, until })
    later({ action: 'release', args: { id, until }, at: until }) // also after a restart
  }),
  // `until` names one hold, so a sale or a later hold stays.
  release: action(z.object({ id: seat, until: z.number() }), ({ user, edit, value }, { id, until }) => {
    const held = value.seats.get(id)
    if (held?.by === user && held.until === until) edit.seats.delete(id)
  }),
  order: action(z.array(seat).min(1), ({ user, now, edit, value }, ids) => {
    const seats = [...new Set(ids)]
    for (const id of seats) {
      const { by, until = 0 } = value.seats.get(id) ?? {}
      if (by !== user || until <= now) throw new Error(`You no longer hold seat ${id}`)
      edit.seats.set(id, {})
    }
    const number = value.orders.size + 1
    edit.orders.set(`${number}`, { number, by: user, seats, total: seats.length * price })
  }),
})
