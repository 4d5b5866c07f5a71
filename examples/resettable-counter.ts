// Checks the statements of docs/types/counters.md#resettablecounter.

import { eventual, resettableCounter } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ unread: eventual(resettableCounter()) })
store.unread.change(unread => unread.increment(5))
store.unread.change(unread => unread.reset())
store.unread.value // => 0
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

const Unread = resettableCounter()
const [phone] = change(Unread, replica(Unread, 'phone'), unread => unread.increment(5))
const laptop = merge(Unread, replica(Unread, 'laptop'), phone)
const [read, resetting] = change(Unread, laptop, unread => unread.reset())
const [more] = change(Unread, phone, unread => unread.increment(2))
view(Unread, read) // => 0
view(Unread, merge(Unread, read, more)) // => 2

toJson(Unread, resetting).state // => [["phone", 0, 1, 5]]
toJson(Unread, read).state // => [["phone", 1, 5, 1, 5]]
toJson(Unread, merge(Unread, read, more)).state // => [["phone", 2, 7, 1, 5]]

const [alsoRead] = change(Unread, merge(Unread, replica(Unread, 'tablet'), phone), unread => unread.reset())
view(Unread, merge(Unread, read, alsoRead)) // => 0
change(Unread, read, unread => unread.reset())[0] === read // => true

codeOf(() => change(Unread, phone, unread => unread.decrement(-1))) // => 'value'
codeOf(() => change(Unread, phone, unread => unread.increment(0.5))) // => 'value'
