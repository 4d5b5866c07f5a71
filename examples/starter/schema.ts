import { addWinsSet, causal, eventual, presence, register, strong, text, weak } from 'meldkit'
import { rulesOf } from 'meldkit/store'

export const names = ['kitchen', 'garden']
export const schema = {
  list: eventual(addWinsSet<string>()), // works offline
  note: causal(text()),
  here: weak(presence<string>()), // ends with the tab
  stock: strong(register(5)), // never sold twice
}

// The server enforces these rules, and the page previews them.
export const rules = rulesOf(schema, {
  list: ({ after }) => after.size <= 10 || 'The list is full',
  here: ({ user, after }) => after === user || 'Use your own name',
  stock: ({ before, after }) => (after === before - 1 && after >= 0) || 'Sold out',
})
