// The store that the Vue, Svelte and Solid components import. test/frameworks/ runs them.

// #region shop
// shop.ts
import { causal, eventual, lwwRegister, pnCounter, register, strong, text } from 'meldkit'
import { open } from 'meldkit/store'

export const shop = await open({
  likes: eventual(pnCounter()),
  title: causal(lwwRegister('Tea')),
  note: causal(text()),
  stock: strong(register(10)),
})
// #endregion
