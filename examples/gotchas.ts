// Reproduces the problems and error codes that docs/gotchas.md lists.

import { strict as assert } from 'node:assert'
import {
  addWinsSet,
  branch,
  change,
  decode,
  enableWinsFlag,
  encode,
  eventual,
  InvariantError,
  lwwRegister,
  maxRegister,
  merge,
  orMap,
  pnCounter,
  replica,
  replicaId,
  struct,
  view,
} from 'meldkit'
import { open } from 'meldkit/store'
import { latticeRegister, maxLattice } from 'meldkit/types'

function codeOf(run: () => unknown): unknown {
  try {
    run()
  } catch (error) {
    return error instanceof InvariantError && error.code
  }
  return 'nothing was thrown'
}

const Tags = addWinsSet<string>()
const Likes = pnCounter()
const Title = lwwRegister('')

const [tab1] = change(Likes, replica(Likes, 'alice'), likes => likes.increment(1))
const [tab2] = change(Likes, replica(Likes, 'alice'), likes => likes.increment(2))
assert.throws(() => merge(Likes, tab1, tab2), { name: 'ForkedReplicaError' })

const [again] = change(Likes, replica(Likes, 'alice'), likes => likes.increment(1))
view(Likes, merge(Likes, tab1, again)) // => 1

const base = replica(Tags, 'alice')
const [first] = change(Tags, base, tags => tags.add('a'))
const [other] = change(Tags, base, tags => tags.add('b'))
assert.throws(() => merge(Tags, first, other), { name: 'ForkedReplicaError' })
const [branched] = change(Tags, branch(Tags, base, replicaId('alice', 1)), tags => tags.add('b'))
view(Tags, merge(Tags, first, branched)).size // => 2

const saved = encode(Tags, first)
assert.throws(() => replica(Tags, 'alice', decode(Tags, saved)), { code: 'argument' })
replica(Tags, replicaId('alice', 1), decode(Tags, saved)).id // => 'alice#1'

const kept: { add(tag: string): void }[] = []
change(Tags, first, tags => void kept.push(tags))
codeOf(() => kept[0]?.add('late')) // => 'edit-outside-change'

assert.throws(() => change(Tags, first, async tags => tags.add('later')), { code: 'argument' })

assert.throws(
  () =>
    change(Tags, first, tags => {
      tags.add('half')
      throw new RangeError('No.')
    }),
  { name: 'RangeError' },
)
view(Tags, first).has('half') // => false

const Worst = maxRegister()
const [nine] = change(Worst, replica(Worst, 'alice'), worst => worst.raise(9))
change(Worst, nine, worst => worst.raise(5))[0] === nine // => true
assert.throws(() => change(Worst, nine, worst => worst.raise(NaN)), { code: 'value' })

assert.throws(() => change(Likes, tab1, likes => likes.increment(-1)), { code: 'value' })

const Points = addWinsSet()
// @ts-expect-error: an element is a scalar.
assert.throws(() => change(Points, replica(Points, 'alice'), points => points.add({ x: 1 })), { code: 'value' })

const Any = lwwRegister<null | number | { readonly at: string }>(null)
const setAny = (value: unknown) => change(Any, replica(Any, 'alice'), any => any.set(value as null))
assert.throws(() => setAny(NaN), { code: 'value' })
assert.throws(() => setAny(undefined), { code: 'value' })
assert.throws(() => setAny({ at: new Date(Number.NaN) }), { code: 'value' })
assert.throws(() => setAny('\ud800'), { code: 'value' })

// @ts-expect-error: only causal types can be removed.
assert.throws(() => orMap(latticeRegister(maxLattice)), { code: 'argument' })

const [letters] = change(Tags, replica(Tags, 'alice'), tags => ['a', 'b', 'c', 'd'].forEach(tags.add))
const unsorted = [...view(Tags, letters)]
unsorted.join() === 'a,b,c,d' // => false
unsorted.sort() // => ['a', 'b', 'c', 'd']

const Todo = struct({ title: lwwRegister(''), tags: Tags })
const todo = view(Todo, replica(Todo, 'alice'))
assert.throws(() => Object.assign(todo, { title: 'x' }), { name: 'TypeError' })
'add' in todo.tags // => false

const Score = lwwRegister(0)
const plusOne = (id: string) => {
  const score = replica(Score, id)
  return change(Score, score, edit => edit.set(view(Score, score) + 1))[0]
}
view(Score, merge(Score, plusOne('alice'), plusOne('bob'))) // => 1

const [fast] = change(Title, replica(Title, 'fast'), title => title.set('early'), { now: 9_000 })
const [slow] = change(Title, replica(Title, 'slow'), title => title.set('late'), { now: 5_000 })
view(Title, merge(Title, fast, slow)) // => 'early'
const [seen] = change(Title, merge(Title, slow, fast), title => title.set('latest'), { now: 5_001 })
view(Title, merge(Title, fast, seen)) // => 'latest'

const [wall] = change(Title, replica(Title, 'wall'), title => title.set('in 2001'), { now: 1_000_000_000_000 })
const [none] = change(Title, replica(Title, 'none'), title => title.set('today, without now'))
view(Title, merge(Title, wall, none)) // => 'in 2001'

const [adds] = change(Tags, replica(Tags, 'alice'), tags => tags.add('a'))
const [removes] = change(Tags, replica(Tags, 'bob'), tags => tags.remove('a'))
view(Tags, merge(Tags, adds, removes)).has('a') // => true

const Done = enableWinsFlag()
const [done] = change(Done, replica(Done, 'alice'), flag => flag.enable())
const undone = merge(Done, replica(Done, 'bob'), done)
const [byBob] = change(Done, undone, flag => (view(Done, undone) ? flag.disable() : flag.enable()))
const [byAlice] = change(Done, done, flag => (view(Done, done) ? flag.disable() : flag.enable()))
view(Done, merge(Done, byAlice, byBob)) // => false

const Board1 = struct({ tags: Tags })
const Board2 = struct({ tags: Tags, likes: Likes })
assert.throws(() => decode(Board2, encode(Board1, replica(Board1, 'alice'))), { code: 'type' })

codeOf(() => replica(Tags, 'alice@home')) // => 'replica-id'

const Todos = orMap(Todo)
const [looked] = change(Todos, replica(Todos, 'alice'), todos => void todos.at('t1'))
view(Todos, looked).has('t1') // => false

const store = await open({ tags: eventual(Tags) })
// #region status
const { peers, refused, storage } = store.status()
// #endregion
Object.keys({ ...peers, ...refused }) // => []
storage.kind // => 'memory'
codeOf(() => store.tags.change(() => void store.tags.change(tags => tags.add('a')))) // => 'edit-outside-change'
await store.close()
assert.throws(() => store.tags.change(tags => tags.add('a')), { code: 'closed' })
