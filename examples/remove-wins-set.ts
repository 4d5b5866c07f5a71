// Checks the statements of docs/types/sets.md#removewinsset.

import { eventual, removeWinsSet } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ admins: eventual(removeWinsSet<string>()) })
store.admins.change(admins => admins.add('ann'))
store.admins.value.has('ann') // => true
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

const Admins = removeWinsSet<string>()
const [alice] = change(Admins, replica(Admins, 'alice'), admins => admins.add('mallory'))
const bob = merge(Admins, replica(Admins, 'bob'), alice)
const [removed, removal] = change(Admins, bob, admins => admins.delete('mallory'))
const [added] = change(Admins, alice, admins => admins.add('mallory'))
const both = merge(Admins, removed, added)
view(Admins, added).has('mallory') // => true
view(Admins, both).has('mallory') // => false

const [invited] = change(Admins, both, admins => admins.add('mallory'))
view(Admins, invited).has('mallory') // => true

const [banned] = change(Admins, replica(Admins, 'carol'), admins => admins.delete('eve'))
const [welcomed] = change(Admins, replica(Admins, 'dave'), admins => admins.add('eve'))
view(Admins, merge(Admins, welcomed, banned)).has('eve') // => false

toJson(Admins, alice).state // => [["mallory", [["1@alice", true]]]]
toJson(Admins, removal).state // => [["mallory", [["-1@alice"], ["1@bob", false]]]]
toJson(Admins, both).state // => [["mallory", [["2@alice", true], ["1@bob", false]]]]
toJson(Admins, invited).state // => [["mallory", [["2@bob", true]]]]

import { facetsOf } from 'meldkit/types'

facetsOf(Admins).why(both.state).winners // => [{ dot: '1@bob', value: false, key: 'mallory' }]

import { compact, versionOf } from 'meldkit'

// Everybody is known to have seen all that `removed` has.
const [compacted] = compact(Admins, removed, versionOf(removed.seen))
toJson(Admins, removed).state // => [["mallory", [["1@bob", false]]]]
toJson(Admins, compacted).state // => []

import { orMap } from 'meldkit'

const Teams = orMap(removeWinsSet<string>())
const [red] = change(Teams, replica(Teams, 'alice'), teams => teams.at('red').add('mallory'))
const seen = merge(Teams, replica(Teams, 'bob'), red)
const [out] = change(Teams, seen, teams => teams.at('red').delete('mallory'))
const [gone] = change(Teams, red, teams => teams.delete('red'))
view(Teams, merge(Teams, out, gone)).has('red') // => false
toJson(Teams, merge(Teams, out, gone)).state // => [["red", [[], [["mallory", [["1@bob", false]]]]]]]

change(Admins, removed, admins => admins.delete('mallory'))[0] === removed // => false
change(Admins, removed, admins => admins.clear())[0] === removed // => true
codeOf(() => change(Admins, removed, admins => admins.add('\ud800'))) // => 'value'
