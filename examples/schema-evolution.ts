// The code of docs/schema-evolution.md.

// #region add
import { eventual, lwwRegister, orMap, pnCounter, struct } from 'meldkit'
import { open } from 'meldkit/store'

const v1 = { items: eventual(orMap(struct({ title: lwwRegister('') }))) }
const v2 = {
  items: eventual(orMap(struct({ title: lwwRegister(''), amount: lwwRegister(1) }))),
  likes: eventual(pnCounter()),
}

const [before, after] = [await open(v1), await open(v2)]
before.items.change(items => items.at('1').title.set('milk'))
after.import(before.export()) // instead of a network
after.items.value.get('1') // => { amount: 1, title: 'milk' }
// #endregion
await Promise.all([before.close(), after.close()])

import { memoryStorage } from 'meldkit/storage/memory'
import { inProcessHub } from 'meldkit/transport/in-process'

// A rolling release of three replicas.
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

// Two of them upgrade.
await oldA.close()
const a = await open(v2, on('a'))
await oldB.close()
const b = await open(v2, on('b'))
a.items.value.get('1') // => { amount: 1, title: 'milk' }

// Both versions write. The old replica saves the new fields too.
await a.items.change(items => items.at('1').amount.set(3)).reached('all')
await b.likes.change(likes => likes.increment()).reached('all')
await oldC.items.change(items => items.at('1').title.set('oat milk')).reached('all')
oldC.items.value.get('1') // => { title: 'oat milk' }
b.items.value.get('1') // => { amount: 3, title: 'oat milk' }

a.status().schema.olderWriters // => ['c']
Object.keys(oldC.status().schema.unknownFields) // => ['likes', 'items']

// The last replica upgrades, and finds the new fields on its own disk.
await Promise.all([a.close(), b.close(), oldC.close()])
const c = await open(v2, on('c'))
c.items.value.get('1') // => { amount: 3, title: 'oat milk' }
c.likes.value // => 1
c.status().schema.unknownBytes // => 0
await c.close()

import { change, replica, upcast, view } from 'meldkit'

// #region upcast
const Tags = upcast(lwwRegister<string | string[]>([]), tags => (typeof tags === 'string' ? tags.split(',') : tags))
// #endregion
const Post = struct({ tags: Tags })
const [older] = change(Post, replica(Post, 'a'), post => post.tags.set('tea,green'))
view(Post, older).tags // => ['tea', 'green']
const [newer] = change(Post, older, post => post.tags.set(['black']))
view(Post, newer).tags // => ['black']
