// The code of docs/validation.md.

// #region use
import { eventual, lwwRegister } from 'meldkit'
import { open } from 'meldkit/store'
import { z } from 'zod'

const store = await open({ age: eventual(lwwRegister(0, { schema: z.number().min(0) })) })
store.age.change(age => age.set(31))
try {
  store.age.change(age => age.set(-1))
} catch (error) {
  String(error).includes('The schema rejects -1') // => true
}
store.age.value // => 31
// #endregion
await store.close()

// The rest checks the page's statements about remote writes and stored values.

import type { InvariantError } from 'meldkit'

const messageOf = (run: () => unknown): string => {
  try {
    run()
  } catch (error) {
    return (error as InvariantError).message
  }
  return 'nothing was thrown'
}

import { change, replica, view } from 'meldkit'

const Age = lwwRegister(0, { schema: z.number().int().min(0) })
const [alice] = change(Age, replica(Age, 'alice'), age => age.set(31), { now: 1000 })
view(Age, alice) // => 31
messageOf(() => change(Age, alice, age => age.set(-1))).startsWith('The schema rejects -1') // => true

import { merge } from 'meldkit'
import { facetsOf } from 'meldkit/types'

// Bob's program is older and has no schema.
const OldAge = lwwRegister(0)
const [bob] = change(OldAge, replica(OldAge, 'bob'), age => age.set(-5), { now: 2000 })
const both = merge(Age, alice, bob)
view(OldAge, both) // => -5
view(Age, both) // => 31
view(Age, merge(Age, replica(Age, 'carol'), bob)) // => 0
facetsOf(Age).why(both.state).losers // => [{ dot: '1@bob', value: -5, stamp: 2048000 }]

import { mvRegister, register } from 'meldkit'
import * as v from 'valibot'

const Theme = register('light', { schema: v.picklist(['light', 'dark']) })
view(Theme, replica(Theme, 'alice')) // => 'light'
const Owners = mvRegister({ schema: v.pipe(v.string(), v.nonEmpty()) })
view(Owners, change(Owners, replica(Owners, 'alice'), owners => owners.set('Ann'))[0]) // => ['Ann']

const Name = lwwRegister('', { schema: z.string().trim().min(1) })
view(Name, replica(Name, 'alice')) // => ''
view(Name, change(Name, replica(Name, 'alice'), name => name.set('  Ann '))[0]) // => 'Ann'
const Length = lwwRegister(0, { schema: z.string().transform(text => text.length) })
const message = messageOf(() => change(Length, replica(Length, 'alice'), length => length.set('abc' as never)))
const sentences = String(message).split('. ')
sentences[0] // => 'The schema rejects its own output 3: Invalid input: expected string, received number'
sentences.slice(1) // => ['Nothing was written.']
