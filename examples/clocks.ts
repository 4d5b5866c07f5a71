// The code of docs/clocks.md.

import assert from 'node:assert/strict'

// #region vector
import { compareVectorClocks, vectorClock, vectorClockReceive, vectorClockTick } from 'meldkit/clocks'

const sent = vectorClockTick(vectorClock(), 'alice') // Alice sends a message.
const edited = vectorClockTick(vectorClock(), 'bob') // Meanwhile, Bob makes an edit.
console.log(compareVectorClocks(sent, edited)) // concurrent

const received = vectorClockReceive(edited, 'bob', sent) // Bob receives the message.
compareVectorClocks(sent, received) // => 'before'
compareVectorClocks(received, { alice: 1, bob: 2 }) // => 'equal'

// #endregion
compareVectorClocks(sent, edited) // => 'concurrent'

// #region hybrid
import { hlcParts, hlcReceive, hlcTick, stamp } from 'meldkit/clocks'

const message = hlcTick(stamp(0), 8000) // Pass Date.now() in a real program.
const reply = hlcReceive(stamp(0), message, 5000) // The receiver's wall clock is 3 seconds behind.
reply > message // => true
hlcParts(reply) // => { wallMs: 8000, logical: 1 }

// #endregion

// #region json
import { counterOf, vectorClockFromJson, vectorClockToJson } from 'meldkit/clocks'

const saved = JSON.stringify(vectorClockToJson(received))
saved // => '{"alice":1,"bob":2}'
counterOf(vectorClockFromJson(saved), 'bob') // => 2
counterOf(vectorClockFromJson({ bob: '2' }), 'bob') // => 2

// #endregion
assert.throws(() => vectorClockFromJson({ bob: -1 }), { name: 'InvariantError' })

// #region dotted
import { currentValues, dottedContext, emptyDottedValues, writeDotted } from 'meldkit/clocks'

let cart = writeDotted(emptyDottedValues<string>(), {}, 'milk', 'server-1')
const context = dottedContext(cart) // Two clients read the cart.

cart = writeDotted(cart, context, 'eggs', 'server-1')
cart = writeDotted(cart, context, 'flour', 'server-1')
currentValues(cart) // => ['flour', 'eggs']

// A client that has read both siblings replaces them.
cart = writeDotted(cart, dottedContext(cart), 'eggs and flour', 'server-1')
currentValues(cart) // => ['eggs and flour']

// #endregion

// #region collision
import { joinDottedValues } from 'meldkit/clocks'

const withTea = writeDotted(cart, dottedContext(cart), 'tea', 'server-1')
const withJam = writeDotted(cart, dottedContext(cart), 'jam', 'server-1')
currentValues(joinDottedValues(withTea, withJam)) // => ['jam', 'tea']
// #endregion
