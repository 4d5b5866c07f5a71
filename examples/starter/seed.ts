import { callsOf, type Store } from 'meldkit/store'
import type { actions } from './actions'
import { manager, type schema, seatIds } from './schema'

/** Gives an event its first staff member and 25 sample orders. */
export async function seed(event: Store<typeof schema>) {
  if (!event.staff.value.has(manager)) event.staff.change(staff => staff.add(manager))
  const calls = callsOf<typeof actions>(event)
  for (let i = event.orders.value.size; i < 25; i++) {
    const caller = { user: `Visitor ${i + 1}` }
    const seats = seatIds.slice(110 + i * 18, 112 + i * 18)
    await Promise.all([...seats.map(id => calls.hold(id, caller)), calls.order(seats, caller)])
  }
}
