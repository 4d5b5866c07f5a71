// Checks the claims of docs/internals/README.md and docs/internals/replica.md.

import { addWinsSet, change, merge, replica, toJson, view } from 'meldkit'

const Tags = addWinsSet<string>()
const [alice, adds] = change(Tags, replica(Tags, 'alice'), tags => {
  tags.add('tea')
  tags.add('jam')
})
const [bob, removes] = change(Tags, merge(Tags, replica(Tags, 'bob'), alice), tags => tags.remove('tea'))

removes.seen // => { ids: ['bob'], values: [[1, 1]] }
removes.ahead // => { ids: ['alice'], values: [[1, 1]] }
toJson(Tags, removes).state // => [["tea", [["-1@alice"]]]]

// Carol gets the removal first: she keeps a tombstone, and does not mark Alice's change as seen.
const early = merge(Tags, replica(Tags, 'carol'), removes)
toJson(Tags, early).state // => [["tea", [["-1@alice"]]]]
const carol = merge(Tags, early, adds)
toJson(Tags, carol).state // => [["jam", [["2@alice"]]]]
carol.ahead.ids // => []

import { encode, equal } from 'meldkit'

const late = merge(Tags, merge(Tags, replica(Tags, 'dave'), adds), removes)
equal(Tags, late, carol) // => true
Buffer.compare(encode(Tags, late), encode(Tags, carol)) // => 0
Buffer.compare(encode(Tags, bob), encode(Tags, carol)) // => 0

merge(Tags, carol, adds) === carol // => true
merge(Tags, carol, removes) === carol // => true
merge(Tags, carol, bob) === carol // => true

alice.chains.values[0]?.length // => 1
alice.chains.values[0]?.[0]?.counter // => 2
let long = alice
for (let n = 0; n < 1000; n++) long = change(Tags, long, tags => tags.add(`t${n}`))[0]
const counters = long.chains.values[0]?.map(mark => mark.counter) ?? []
counters.length <= 9 // => true
counters.at(-1) === long.seen.values[0]?.at(-1) // => true

const [emptied, emptying] = change(Tags, alice, tags => tags.clear())
emptying.seen // => { ids: ['alice'], values: [[3, 3]] }
emptied.seen // => { ids: ['alice'], values: [[1, 3]] }

view(Tags, alice).size // => 2
view(Tags, emptied).size // => 0
view(Tags, long).size // => 1002
