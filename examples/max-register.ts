// Checks the statements of docs/types/registers.md#maxregister-and-minregister.

import { eventual, maxRegister } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ score: eventual(maxRegister()) })
store.score.change(score => score.raise(45))
store.score.change(score => score.raise(12))
store.score.value // => 45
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

const Worst = maxRegister()
const [west] = change(Worst, replica(Worst, 'west'), worst => worst.raise(45))
const [east] = change(Worst, replica(Worst, 'east'), worst => worst.raise(12))
const both = merge(Worst, east, west)
view(Worst, replica(Worst, 'north')) // => undefined
view(Worst, both) // => 45

toJson(Worst, both).state // => [["1@east", 12], ["1@west", 45]]

const [raised] = change(Worst, both, worst => worst.raise(60))
toJson(Worst, raised).state // => [["2@east", 60]]
change(Worst, raised, worst => worst.raise(59))[0] === raised // => true
codeOf(() => change(Worst, raised, worst => worst.raise(Infinity))) // => 'value'

import { orMap } from 'meldkit'

const Delays = orMap(maxRegister())
const [alice] = change(Delays, replica(Delays, 'alice'), delays => delays.at('BA12').raise(45))
const [bob] = change(Delays, replica(Delays, 'bob'), delays => delays.at('BA12').raise(20))
const [cleared] = change(Delays, alice, delays => delays.remove('BA12'))
view(Delays, merge(Delays, cleared, bob)).get('BA12') // => 20
