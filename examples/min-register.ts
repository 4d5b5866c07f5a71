// Checks the statements of docs/types/registers.md#maxregister-and-minregister.

import { eventual, minRegister } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ bid: eventual(minRegister()) })
store.bid.change(bid => bid.lower(12))
store.bid.change(bid => bid.lower(45))
store.bid.value // => 12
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

const Best = minRegister()
const [west] = change(Best, replica(Best, 'west'), best => best.lower(45))
const [east] = change(Best, replica(Best, 'east'), best => best.lower(12))
const both = merge(Best, east, west)
view(Best, replica(Best, 'north')) // => undefined
view(Best, both) // => 12

toJson(Best, both).state // => [["1@east", 12], ["1@west", 45]]

const [lower] = change(Best, both, best => best.lower(7))
toJson(Best, lower).state // => [["2@east", 7]]
change(Best, lower, best => best.lower(7))[0] === lower // => true
codeOf(() => change(Best, lower, best => best.lower(-Infinity))) // => 'value'

import { orMap } from 'meldkit'

const Bids = orMap(minRegister())
const [alice] = change(Bids, replica(Bids, 'alice'), bids => bids.at('roof').lower(900))
const [bob] = change(Bids, replica(Bids, 'bob'), bids => bids.at('roof').lower(950))
const [withdrawn] = change(Bids, alice, bids => bids.remove('roof'))
view(Bids, merge(Bids, withdrawn, bob)).get('roof') // => 950
