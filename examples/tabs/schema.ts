// The schema and the store name, shared by the pages and the server.

import { addWinsSet, causal, eventual, pnCounter, text } from 'meldkit'

export const schema = {
  todos: eventual(addWinsSet<string>()),
  visits: eventual(pnCounter()),
  notes: causal(text()),
}
export const storeName = 'tabs-example'
