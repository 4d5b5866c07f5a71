// Checks the statements of docs/types/registers.md#mvregister.

import { eventual, mvRegister } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ owner: eventual(mvRegister<string>()) })
store.owner.change(owner => owner.set('Ann'))
store.owner.value // => ['Ann']
await store.close()

// The rest checks the page's statements about conflicts, limits and state.

import { change, merge, replica, toJson, view } from 'meldkit'

const Owner = mvRegister<string>()
const [alice] = change(Owner, replica(Owner, 'alice'), owner => owner.set('A'))
const [bob] = change(Owner, replica(Owner, 'bob'), owner => owner.set('B'))
const both = merge(Owner, alice, bob)
view(Owner, both) // => ['A', 'B']

toJson(Owner, both).state // => [["1@alice", "A"], ["1@bob", "B"]]

const [resolved] = change(Owner, both, owner => owner.set('A and B'))
view(Owner, resolved) // => ['A and B']
toJson(Owner, resolved).state // => [["2@alice", "A and B"]]
view(Owner, merge(Owner, resolved, bob)) // => ['A and B']

const [same] = change(Owner, replica(Owner, 'carol'), owner => owner.set('A'))
view(Owner, merge(Owner, alice, same)) // => ['A', 'A']
view(Owner, replica(Owner, 'dave')) // => []
