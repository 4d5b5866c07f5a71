// Checks the numbers of docs/limits.md.

import {
  addWinsSet,
  change,
  changesSince,
  DecodeError,
  decode,
  encode,
  eventual,
  InvariantError,
  lwwMap,
  lwwRegister,
  pnCounter,
  replica,
  replicaId,
  text,
} from 'meldkit'
import { counterMax, dot, hlcParts, stamp } from 'meldkit/clocks'
import { open } from 'meldkit/store'

const codeOf = (run: () => unknown): string => {
  try {
    run()
  } catch (error) {
    if (error instanceof InvariantError || error instanceof DecodeError) return error.code
  }
  return 'nothing was thrown'
}

const Likes = pnCounter()
const Title = lwwRegister('')

counterMax === 2 ** 50 - 1 // => true
codeOf(() => dot('alice', counterMax + 1)) // => 'argument'

const last = 2 ** 52 - 2 ** 50 - 1
new Date(hlcParts(stamp(last)).wallMs).getUTCFullYear() // => 2074
const in2080 = { now: Date.UTC(2080, 0) }
codeOf(() => change(Title, replica(Title, 'alice'), title => title.set('x'), in2080)) // => 'clock-exhausted'

replicaId('a'.repeat(128)).length // => 128
codeOf(() => replicaId('a'.repeat(129))) // => 'replica-id'
codeOf(() => replicaId('')) // => 'replica-id'

type Nested = readonly Nested[]
const nest = (levels: number): Nested => (levels === 0 ? [] : [nest(levels - 1)])
const Deep = lwwRegister<Nested>([])
codeOf(() => change(Deep, replica(Deep, 'alice'), deep => deep.set(nest(63)))) // => 'nothing was thrown'
codeOf(() => change(Deep, replica(Deep, 'alice'), deep => deep.set(nest(64)))) // => 'value'

const [nested] = change(Deep, replica(Deep, 'alice'), deep => deep.set(nest(8)))
codeOf(() => decode(Deep, encode(Deep, nested), { depthMax: 4 })) // => 'limit'

const [full] = change(Likes, replica(Likes, 'alice'), likes => likes.increment(Number.MAX_SAFE_INTEGER))
codeOf(() => change(Likes, full, likes => likes.increment())) // => 'value'

const reader = replica(Likes, 'reader').seen
let busy = replica(Likes, 'alice')
for (let n = 0; n < 1024; n++) busy = change(Likes, busy, likes => likes.increment())[0]
changesSince(Likes, busy, reader).kind // => 'delta'
const [more] = change(Likes, busy, likes => likes.increment())
changesSince(Likes, more, reader).kind // => 'state'

const Tags = addWinsSet<string>()
const [tagged] = change(Tags, replica(Tags, 'alice'), tags => tags.add('a'))
const bytes = encode(Tags, tagged)
codeOf(() => decode(Tags, bytes, { sizeMax: bytes.length - 1 })) // => 'limit'
codeOf(() => decode(Tags, bytes.slice(0, -1))) // => 'checksum'
codeOf(() => decode(Tags, bytes.slice(0, 9))) // => 'truncated'

const store = await open({ files: eventual(lwwMap<string>()) })
const photo = 'x'.repeat(17_000_000)
codeOf(() => store.files.change(files => files.set('photo', photo))) // => 'argument'
store.files.value.has('photo') // => false

const small = await open({ notes: eventual(text()) }, { limits: { fieldBytesMax: 100_000 } })
codeOf(() => small.notes.change(notes => notes.insert(0, 'a'.repeat(50_000)))) // => 'argument'
small.notes.value // => ''
await small.close()
await store.close()
