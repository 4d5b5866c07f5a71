// An application with all seven guarantees, a rule and an action. It also runs in browsers.

import {
  bounded,
  causal,
  eventual,
  lwwMap,
  lwwRegister,
  orMap,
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
import { action, actionsOf, rulesOf } from 'meldkit/store'

export const schema = {
  prices: eventual(lwwMap<number>()),
  cards: eventual(orMap(struct({ title: lwwRegister(''), body: text() }))),
  count: eventual(pnCounter()),
  note: causal(text()),
  cart: session(lwwMap<number>()),
  rate: bounded(lwwRegister(1), { staleness: '5s' }),
  here: weak(presence<string>()),
  motd: quorum(register('Welcome')),
  stock: strong(register(10)),
  seats: strong(lwwMap<string>()),
}

export const rules = rulesOf<typeof schema>(schema, {
  prices: { write: ({ after = 0 }) => after >= 0 || 'A price cannot be <b>negative</b>' },
  seats: { write: ({ key }) => key !== 'stage' || 'Not a seat' },
})

const amount = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value: unknown) => ({ value: Number(value) }),
    types: { input: 0 as number, output: 0 as number },
  },
} as const

export const actions = actionsOf(schema)({
  add: action(amount, ({ edit }, by) => {
    if (by > 9) throw new Error('Too many')
    edit.count.increment(by)
  }),
})
