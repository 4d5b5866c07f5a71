// The code of docs/deltas-and-sync.md.

import { strict as assert } from 'node:assert'

// #region deltas
import { addWinsSet, change, merge, replica, view } from 'meldkit'

const Tags = addWinsSet<string>()
const [a1, addTea] = change(Tags, replica(Tags, 'alice'), tags => tags.add('tea'))
const [a2, addJam] = change(Tags, a1, tags => tags.add('jam'))
const [a3, dropTea] = change(Tags, a2, tags => tags.remove('tea'))

let bob = replica(Tags, 'bob')
for (const delta of [dropTea, addJam, dropTea, addTea, addJam]) bob = merge(Tags, bob, delta)
view(Tags, bob) // => ['jam']

// #endregion

import { equal } from 'meldkit'

equal(Tags, bob, a3) // => true

// #region early
const early = merge(Tags, replica(Tags, 'carol'), dropTea)
early.seen // => { ids: ['alice'], values: [[3, 3]] }
early.ahead // => { ids: ['alice'], values: [[1, 1]] }
// #endregion
view(Tags, early).size // => 0
const late = merge(Tags, early, addTea)
late.seen // => { ids: ['alice'], values: [[1, 1, 3, 3]] }
late.ahead // => { ids: [], values: [] }
view(Tags, late).has('tea') // => false

import { versionOf } from 'meldkit'

versionOf(early.seen) // => { ids: [], values: [] }
versionOf(late.seen) // => { ids: ['alice'], values: [1] }
versionOf(a3.seen) // => { ids: ['alice'], values: [3] }

import { encode } from 'meldkit'

const group = [addTea, addJam, dropTea].reduce((all, delta) => merge(Tags, all, delta))
group.seen // => { ids: ['alice'], values: [[1, 3]] }
const separateBytes = [addTea, addJam, dropTea].reduce((sum, delta) => sum + encode(Tags, delta).length, 0)
encode(Tags, group).length < separateBytes / 2 // => true
view(Tags, merge(Tags, replica(Tags, 'dave'), group)) // => ['jam']

// #region missing
import { changesSince } from 'meldkit'

const erin = merge(Tags, replica(Tags, 'erin'), addTea)
const answer = changesSince(Tags, a3, erin.seen)
view(Tags, merge(Tags, erin, answer.delta)) // => ['jam']
// #endregion
answer.kind // => 'delta'
answer.delta.seen // => { ids: ['alice'], values: [[2, 3]] }

import { diff } from 'meldkit'

const missing = diff(Tags, a3, erin)
missing.seen // => { ids: ['alice'], values: [[2, 3]] }
missing.ahead // => { ids: ['alice'], values: [[1, 1]] }
equal(Tags, merge(Tags, erin, missing), merge(Tags, erin, a3)) // => true

// In one round, each peer sends its `seen` and replies with the changes that the other lacks.
const [left] = change(Tags, replica(Tags, 'left'), tags => tags.add('l'))
const [right] = change(Tags, replica(Tags, 'right'), tags => tags.add('r'))
const toRight = changesSince(Tags, left, right.seen).delta
const toLeft = changesSince(Tags, right, left.seen).delta
equal(Tags, merge(Tags, left, toLeft), merge(Tags, right, toRight)) // => true

// #region limits
import { decode } from 'meldkit'

const receive = (bytes: Uint8Array, nowMs: number) =>
  decode(Tags, bytes, { sizeMax: 1_000_000, stampMax: (nowMs + 60_000) * 1024 })
// #endregion

const [, honest] = change(Tags, replica(Tags, 'frank'), tags => tags.add('f'), { now: 1_000_000 })
const [, future] = change(Tags, replica(Tags, 'grace'), tags => tags.add('g'), { now: 9_000_000 })
typeof receive(encode(Tags, honest), 1_000_000) // => 'object'
assert.throws(() => receive(encode(Tags, future), 1_000_000), { code: 'limit' })

import { branch, ForkedReplicaError, replicaId } from 'meldkit'

const [forked] = change(Tags, a1, tags => tags.add('other'))
const forkIn = (run: () => unknown): string => {
  try {
    run()
  } catch (error) {
    if (error instanceof ForkedReplicaError) return `${error.writer} at ${error.counter}`
  }
  return 'no fork'
}
forkIn(() => merge(Tags, a2, forked)) // => 'alice at 2'
const [legal] = change(Tags, branch(Tags, a1, replicaId('alice', 1)), tags => tags.add('other'))
forkIn(() => merge(Tags, a2, legal)) // => 'no fork'

let long = a2
for (let n = 0; n < 3; n++) long = change(Tags, long, tags => tags.add(`a${n}`))[0]
const [, lone] = change(Tags, forked, tags => tags.add('x'))
forkIn(() => merge(Tags, long, forked)) // => 'no fork'
view(Tags, merge(Tags, long, forked)).has('other') // => false
forkIn(() => merge(Tags, a2, lone)) // => 'alice at 2'

// #region stream
import { decodeNext, deltaStream, encodeNext } from 'meldkit'

const [bytes, sender] = encodeNext(Tags, deltaStream(), addTea)
const [received, receiver] = decodeNext(Tags, deltaStream(), bytes)
// #endregion
view(Tags, received) // => ['tea']
view(Tags, decodeNext(Tags, receiver, encodeNext(Tags, sender, addJam)[0])[0]) // => ['jam']
