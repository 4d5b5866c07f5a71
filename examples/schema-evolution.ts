// The code of docs/schema-evolution.md.

// #region start
import { eventual, lwwRegister, orMap, pnCounter, struct } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const v1 = { items: eventual(orMap(struct({ title: lwwRegister('') }))) }
const v2 = {
  items: eventual(orMap(struct({ title: lwwRegister(''), amount: lwwRegister(1) }))),
  likes: eventual(pnCounter()),
}

const hub = inProcessHub()
const disks = { a: memoryStorage(), b: memoryStorage(), c: memoryStorage() }
const on = (replica: 'a' | 'b' | 'c') => ({
  replica,
  members: ['a', 'b', 'c'],
  storage: disks[replica],
  peers: [hub.transport(replica)],
})

const [oldA, oldB, oldC] = [await open(v1, on('a')), await open(v1, on('b')), await open(v1, on('c'))]
await oldA.items.change(items => items.at('1').title.set('milk')).reached('all')
// #endregion

// #region upgrade
await oldA.close()
const a = await open(v2, on('a'))
await oldB.close()
const b = await open(v2, on('b'))
a.items.value.get('1') // => { amount: 1, title: 'milk' }
// #endregion

// #region together
await a.items.change(items => items.at('1').amount.set(3)).reached('all')
await b.likes.change(likes => likes.increment()).reached('all')
await oldC.items.change(items => items.at('1').title.set('oat milk')).reached('all')
oldC.items.value.get('1') // => { title: 'oat milk' }
b.items.value.get('1') // => { amount: 3, title: 'oat milk' }

a.status().schema.olderWriters // => ['c']
Object.keys(oldC.status().schema.unknownFields) // => ['likes', 'items']
// #endregion

// #region last
await Promise.all([a.close(), b.close(), oldC.close()])
const c = await open(v2, on('c'))
c.items.value.get('1') // => { amount: 3, title: 'oat milk' }
c.likes.value // => 1
c.status().schema.unknownBytes // => 0
await c.close()

// #endregion

// #region upcast
import { change, replica, upcast, view } from 'meldkit'

type Name = { readonly first: string; readonly last: string }
const Name = upcast(lwwRegister<string | Name>(''), name => {
  if (typeof name !== 'string') return name
  const [first = '', last = ''] = name.split(' ')
  return { first, last }
})
const Person = struct({ name: Name })
const [ada] = change(Person, replica(Person, 'a'), person => person.name.set('Ada Lovelace'))
view(Person, ada).name // => { first: 'Ada', last: 'Lovelace' }
const [king] = change(Person, ada, person => person.name.set({ first: 'Ada', last: 'King' }))
view(Person, king).name.last // => 'King'
// #endregion
