// The data of the short run: one field for each of the seven guarantees.

import {
  addWinsSet,
  bounded,
  causal,
  eventual,
  pnCounter,
  presence,
  quorum,
  register,
  session,
  strong,
  struct,
  text,
  weak,
} from 'meldkit'
import type { Store } from 'meldkit/store'

export const schema = {
  positions: weak(presence<readonly string[]>(), { expire: '1s' }), // the aircraft that each replica tracks
  departures: eventual(pnCounter()),
  log: causal(text()),
  watchlist: session(addWinsSet<string>()),
  delays: bounded(struct({ minutes: pnCounter(), flights: pnCounter() }), { staleness: '1s', otherwise: 'serve' }),
  briefing: quorum(register('')),
  gate: strong(register('')), // the flight that holds it, or nothing
}

/** An open store of these data. */
export type DemoStore = Store<typeof schema>
