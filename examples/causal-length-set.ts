// Checks the statements of docs/types/sets.md#causallengthset.

import { causalLengthSet, eventual } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ starred: eventual(causalLengthSet<string>()) })
store.starred.change(starred => starred.add('mail-1'))
store.starred.value.has('mail-1') // => true
await store.close()

// The rest checks the page's statements about conflicts, limits and state.

import type { InvariantError } from 'meldkit'

const codeOf = (run: () => unknown): string => {
  try {
    run()
  } catch (error) {
    return (error as InvariantError).code
  }
  return 'nothing was thrown'
}

import { change, merge, replica, toJson, view } from 'meldkit'

const Starred = causalLengthSet<string>()
const [alice] = change(Starred, replica(Starred, 'alice'), starred => starred.add('mail-1'))
const bob = merge(Starred, replica(Starred, 'bob'), alice)
const [removed] = change(Starred, bob, starred => starred.delete('mail-1'))
const [same] = change(Starred, alice, starred => starred.add('mail-1'))
same === alice // => true
view(Starred, merge(Starred, removed, same)).has('mail-1') // => false

const [back] = change(Starred, alice, starred => {
  starred.delete('mail-1')
  starred.add('mail-1')
})
view(Starred, merge(Starred, removed, back)).has('mail-1') // => true

toJson(Starred, alice).state // => [["mail-1", 1]]
toJson(Starred, removed).state // => [["mail-1", 2]]
toJson(Starred, merge(Starred, removed, back)).state // => [["mail-1", 3]]

import { compact, versionOf } from 'meldkit'

compact(Starred, removed, versionOf(removed.seen))[0] === removed // => true

import { facetsOf } from 'meldkit/types'

change(Starred, removed, starred => starred.delete('mail-1'))[0] === removed // => true
change(Starred, removed, starred => starred.clear())[0] === removed // => true
codeOf(() => change(Starred, removed, starred => starred.add('\ud800'))) // => 'value'
facetsOf(Starred).why(alice.state) // => { winners: [], losers: [] }
