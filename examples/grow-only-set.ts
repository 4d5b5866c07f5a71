// Checks the statements of docs/types/sets.md#growonlyset.

import { eventual, growOnlySet } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ handled: eventual(growOnlySet<string>()) })
store.handled.change(handled => handled.add('m1'))
store.handled.value.has('m1') // => true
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

import { change, diff, merge, replica, toJson, view } from 'meldkit'

const Seen = growOnlySet<string>()
const [alice] = change(Seen, replica(Seen, 'alice'), seen => seen.add('m2'))
const [bob] = change(Seen, replica(Seen, 'bob'), seen => seen.add('m1'))
const both = merge(Seen, alice, bob)
view(Seen, both) // => ['m1', 'm2']
view(Seen, both).has('m2') // => true

toJson(Seen, both).state // => ["m1", "m2"]
toJson(Seen, diff(Seen, both, alice)).state // => ["m1"]

change(Seen, alice, seen => seen.add('m2'))[0] === alice // => true
const Any = growOnlySet()
codeOf(() => change(Any, replica(Any, 'alice'), any => any.add(Number.NaN))) // => 'value'
