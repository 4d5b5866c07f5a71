// The schema of the rooms in tests, with a field of each kind.

import { addWinsSet, causal, eventual, presence, quorum, register, strong, text, weak } from 'meldkit'
import { carets } from 'meldkit/edit'

export const schema = {
  cart: eventual(addWinsSet<string>()),
  note: causal(text()),
  here: weak(presence<string>()),
  carets: weak(carets(), { expire: '1h' }),
  stock: strong(register(10)),
  motd: quorum(register('')),
}
