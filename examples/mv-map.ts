// Checks the statements of docs/types/maps.md#mvmap.

import { eventual, mvMap } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ seats: eventual(mvMap<string>()) })
store.seats.change(seats => seats.set('12A', 'Ann'))
store.seats.value.get('12A') // => ['Ann']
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

const Seats = mvMap<string>()
const [alice] = change(Seats, replica(Seats, 'alice'), seats => seats.set('12A', 'Ann'))
const [bob] = change(Seats, replica(Seats, 'bob'), seats => seats.set('12A', 'Ben'))
const both = merge(Seats, alice, bob)
view(Seats, both).get('12A') // => ['Ann', 'Ben']

const [settled] = change(Seats, both, seats => seats.set('12A', 'Ann'))
view(Seats, settled).get('12A') // => ['Ann']
view(Seats, merge(Seats, both, settled)).get('12A') // => ['Ann']

toJson(Seats, both).state // => [["12A", [["1@alice", "Ann"], ["1@bob", "Ben"]]]]

const [deleted] = change(Seats, alice, seats => seats.delete('12A'))
toJson(Seats, deleted).state // => []
view(Seats, merge(Seats, deleted, bob)).get('12A') // => ['Ben']

change(Seats, alice, seats => seats.delete('12B'))[0] === alice // => true
const siblings = view(Seats, both).get('12A')
siblings === view(Seats, both).get('12A') // => true
Object.isFrozen(siblings) // => true
codeOf(() => change(Seats, alice, seats => seats.set('\ud800', 'Ann'))) // => 'value'
