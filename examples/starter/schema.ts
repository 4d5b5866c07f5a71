import { causal, eventual, lwwMap, presence, strong, text, weak } from 'meldkit'
import { rulesOf } from 'meldkit/store'

export const shows = ['jazz', 'opera']
export const seatIds = Array.from({ length: 2000 }, (_, i) => `${Math.floor(i / 50) + 1}-${(i % 50) + 1}`)
export const price = 25

export const schema = {
  seats: strong(lwwMap<{ by: string; until?: number }>()), // never sold twice; a hold has `until`
  orders: eventual(lwwMap<{ by: string; seats: string[]; total: number }>()),
  note: causal(text()), // works offline
  here: weak(presence<string>()), // ends with the tab
}

export const rules = rulesOf(schema, { here: ({ user, after }) => after === user || 'Use your own name' })
