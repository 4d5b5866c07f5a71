// Checks the statements of docs/types/registers.md#register.

import { register, strong } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ seats: strong(register(10)) })
const sale = await store.seats.update(seats => seats - 1)
sale.kind === 'ok' && sale.value // => 9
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

const Leader = register('nobody')
const [alice] = change(Leader, replica(Leader, 'alice'), leader => leader.set('alice'), { now: 1000 })
const [bob] = change(Leader, replica(Leader, 'bob'), leader => leader.set('bob'), { now: 2000 })
const both = merge(Leader, alice, bob)
view(Leader, replica(Leader, 'carol')) // => 'nobody'
view(Leader, both) // => 'bob'

toJson(Leader, both).state // => [["1@bob", 2048000, "bob"]]
toJson(Leader, replica(Leader, 'carol')).state // => []

const [later] = change(Leader, both, leader => leader.set('carol'), { now: 5 })
view(Leader, merge(Leader, bob, later)) // => 'carol'
toJson(Leader, later).state // => [["2@alice", 2048001, "carol"]]

const [same] = change(Leader, alice, leader => leader.set('alice'))
same === alice // => false
const Mode = register<'light' | 'dark'>('light')
view(Mode, replica(Mode, 'alice')) // => 'light'
codeOf(() => change(Leader, alice, leader => leader.set('\ud800'))) // => 'value'
