// The code of docs/types/counters.md#pncounter.

// #region use
import { eventual, pnCounter } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ stock: eventual(pnCounter()) })
store.stock.change(stock => stock.increment(10))
store.stock.change(stock => stock.decrement(3))
store.stock.value // => 7
// #endregion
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

const Stock = pnCounter()
const [west] = change(Stock, replica(Stock, 'west'), stock => stock.increment(10))
const [east] = change(Stock, replica(Stock, 'east'), stock => stock.decrement(3))
const both = merge(Stock, west, east)
view(Stock, both) // => 7

toJson(Stock, both).state // => [["east", 1, -3, 0], ["west", 1, 10, 0]]

import { orMap } from 'meldkit'

const Votes = orMap(pnCounter())
const [alice] = change(Votes, replica(Votes, 'alice'), votes => votes.at('tea').increment(5))
const bob = merge(Votes, replica(Votes, 'bob'), alice)
const [removed] = change(Votes, bob, votes => votes.remove('tea'))
const [more] = change(Votes, alice, votes => votes.at('tea').increment(2))
view(Votes, removed).has('tea') // => false
view(Votes, merge(Votes, removed, more)).get('tea') // => 2
toJson(Votes, removed).state // => [["tea", [[], [["alice", 1, 5, 1, 5]]]]]
toJson(Votes, merge(Votes, removed, more)).state // => [["tea", [[], [["alice", 3, 7, 1, 5]]]]]

codeOf(() => change(Stock, west, stock => stock.increment(-1))) // => 'value'
codeOf(() => change(Stock, west, stock => stock.increment(0.5))) // => 'value'
codeOf(() => change(Stock, west, stock => stock.increment(Number.MAX_SAFE_INTEGER))) // => 'value'
change(Stock, west, stock => stock.increment(0))[0] === west // => true

const [saleWest] = change(Stock, west, stock => stock.decrement(10))
const [saleEast] = change(Stock, merge(Stock, east, west), stock => stock.decrement(7))
view(Stock, merge(Stock, saleWest, saleEast)) // => -10

// #region windows
import { type Edit, mvMap } from 'meldkit'

const Hits = orMap(mvMap<number>())
// Each running writer needs its own `writer`, such as its replica id.
function hit(days: Edit<typeof Hits>, day: string, writer: string) {
  const sums = days.at(day)
  sums.set(writer, (sums.get(writer)?.[0] ?? 0) + 1)
}
const total = (sums?: ReadonlyMap<string, readonly number[]>) =>
  [...(sums?.values() ?? [])].reduce((all, [sum = 0]) => all + sum, 0)

const [eu] = change(Hits, replica(Hits, 'eu'), days => hit(days, '2026-05-01', 'eu'))
const [us] = change(Hits, replica(Hits, 'us'), days => hit(days, '2026-05-01', 'us'))
total(view(Hits, merge(Hits, eu, us)).get('2026-05-01')) // => 2
// #endregion

const [ten] = change(Hits, eu, days => days.at('2026-05-01').set('eu', 10))
const [expired] = change(Hits, merge(Hits, us, ten), days => days.delete('2026-05-01'))
toJson(Hits, expired).state // => []
const [eleven] = change(Hits, ten, days => hit(days, '2026-05-01', 'eu'))
total(view(Hits, merge(Hits, expired, eleven)).get('2026-05-01')) // => 11
