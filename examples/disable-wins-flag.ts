// Checks the statements of docs/types/registers.md#flags.

import { disableWinsFlag, eventual } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ sharing: eventual(disableWinsFlag()) })
store.sharing.change(sharing => sharing.disable())
store.sharing.value // => false
await store.close()

// The rest checks the page's statements about conflicts, limits and state.

import { change, merge, replica, toJson, view } from 'meldkit'

const Consent = disableWinsFlag()
const [off] = change(Consent, replica(Consent, 'alice'), consent => consent.disable())
const bob = merge(Consent, replica(Consent, 'bob'), off)
const [on, turnedOn] = change(Consent, bob, consent => consent.enable())
const [again] = change(Consent, off, consent => consent.disable())
view(Consent, replica(Consent, 'carol')) // => true
view(Consent, on) // => true
view(Consent, merge(Consent, on, again)) // => false

toJson(Consent, off).state // => [["1@alice"]]
toJson(Consent, on).state // => []
toJson(Consent, turnedOn).state // => [["-1@alice"]]
toJson(Consent, again).state // => [["2@alice"]]

change(Consent, on, consent => consent.enable())[0] === on // => true
