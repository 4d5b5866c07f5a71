import { addWinsSet, causal, eventual, lwwMap, presence, strong, text, weak } from 'meldkit'
import { rulesOf } from 'meldkit/store'

export const seatIds = Array.from({ length: 2000 }, (_, i) => `${Math.floor(i / 50) + 1}-${(i % 50) + 1}`)
export const price = 25
export const manager = 'Manager'

// One room lists the events, and each event has a room of its own.
export const listSchema = { events: eventual(lwwMap<{ title: string; date: Date }>()) }
export const schema = {
  seats: strong(lwwMap<{ by?: string; until?: number }>()), // never sold twice; only a hold has `by` and `until`
  orders: eventual(lwwMap<{ number: number; by: string; seats: string[]; total: number }>()),
  arrived: eventual(lwwMap<boolean>()), // by order; staff set it at the door, also offline
  staff: eventual(addWinsSet<string>()),
  note: causal(text()), // works offline
  here: weak(presence<string>()), // ends with the tab
}

export const rules = rulesOf<typeof schema, string | undefined>(schema, {
  orders: {
    // Staff read all orders, buyers their own, and guests none. The rule runs again when `staff` changes.
    readRows: ({ user, value }) => (!user ? [] : value.staff.has(user) ? {} : { where: { by: user } }),
  },
  arrived: {
    parent: { map: 'orders' }, // has the readers of the order with the same key
    write: ({ user, value }) => (user && value.staff.has(user)) || 'Only staff check in orders',
  },
  here: ({ user, after }) => after === user || 'Use your own name',
})
