// Checks the statements of docs/types/counters.md#gcounter.

import { eventual, gCounter } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ visits: eventual(gCounter()) })
store.visits.change(visits => visits.increment())
store.visits.value // => 1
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

const Visits = gCounter()
const [west] = change(Visits, replica(Visits, 'west'), visits => visits.increment())
const [east] = change(Visits, replica(Visits, 'east'), visits => visits.increment(2))
const both = merge(Visits, west, east)
view(Visits, both) // => 3

toJson(Visits, both).state // => [["east", 1, 2, 0], ["west", 1, 1, 0]]

import { orMap } from 'meldkit'

const Pages = orMap(gCounter())
const [alice] = change(Pages, replica(Pages, 'alice'), pages => pages.at('home').increment(5))
const bob = merge(Pages, replica(Pages, 'bob'), alice)
const [removed] = change(Pages, bob, pages => pages.remove('home'))
const [more] = change(Pages, alice, pages => pages.at('home').increment())
view(Pages, merge(Pages, removed, more)).get('home') // => 1

codeOf(() => change(Visits, west, visits => visits.increment(-1))) // => 'value'
codeOf(() => change(Visits, west, visits => visits.increment(Number.MAX_SAFE_INTEGER))) // => 'value'
change(Visits, west, visits => visits.increment(0))[0] === west // => true
