// Checks the statements of docs/types/registers.md#flags.

import { enableWinsFlag, eventual } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ alarm: eventual(enableWinsFlag()) })
store.alarm.change(alarm => alarm.enable())
store.alarm.value // => true
await store.close()

// The rest checks the page's statements about conflicts, limits and state.

import { change, merge, replica, toJson, view } from 'meldkit'

const Alert = enableWinsFlag()
const [on] = change(Alert, replica(Alert, 'alice'), alert => alert.enable())
const bob = merge(Alert, replica(Alert, 'bob'), on)
const [off, turnedOff] = change(Alert, bob, alert => alert.disable())
const [again] = change(Alert, on, alert => alert.enable())
view(Alert, off) // => false
view(Alert, merge(Alert, off, again)) // => true

toJson(Alert, on).state // => [["1@alice"]]
toJson(Alert, off).state // => []
toJson(Alert, turnedOff).state // => [["-1@alice"]]
toJson(Alert, again).state // => [["2@alice"]]

change(Alert, off, alert => alert.disable())[0] === off // => true
