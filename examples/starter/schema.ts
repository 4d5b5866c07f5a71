import { causal, eventual, lwwMap, presence, strong, text, weak } from 'meldkit'
import { rulesOf } from 'meldkit/store'

export const seatIds = Array.from({ length: 2000 }, (_, i) => `${Math.floor(i / 50) + 1}-${(i % 50) + 1}`)
export const price = 25

// One room lists the events, and each event has a room of its own.
export const listSchema = { events: eventual(lwwMap<{ title: string; date: Date }>()) }
export const schema = {
  seats: strong(lwwMap<{ by?: string; until?: number }>()), // never sold twice; only a hold has `by` and `until`
  orders: eventual(lwwMap<{ by: string; seats: string[]; total: number }>()),
  note: causal(text()), // works offline
  here: weak(presence<string>()), // ends with the tab
}

export const rules = rulesOf(schema, {
  orders: { read: ({ user, row }) => row.by === user }, // an order reaches only its buyer
  here: ({ user, after }) => after === user || 'Use your own name',
})
