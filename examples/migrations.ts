// The code of docs/migrations.md.

// #region start
import { eventual, lwwRegister, orMap, pnCounter, struct, text } from 'meldkit'
import { added, evolve, inside, mapped, removed, renamed, retyped } from 'meldkit/schema'

const v1 = {
  name: eventual(lwwRegister('')),
  likes: eventual(lwwRegister(0)),
  items: eventual(orMap(struct({ euros: lwwRegister(0), note: lwwRegister('') }))),
}
const v2 = evolve(v1, {
  title: renamed('name'),
  slug: added(eventual(lwwRegister('')), { from: ['name'], initial: ({ name }) => name.toLowerCase() }),
  items: inside('items', {
    cents: mapped('euros', { to: euros => Math.round(euros * 100), back: cents => cents / 100 }),
    note: retyped('note', text()),
  }),
})

// #endregion

import { open } from 'meldkit/store'

const [old, shop] = [await open(v1), await open(v2)]
old.name.change(name => name.set('Teas'))
shop.items.change(items => items.at('sencha').cents.set(450))
shop.items.change(items => items.at('sencha').note.insert(0, 'green'))
shop.import(old.export()) // instead of a network
old.import(shop.export())
shop.title.value // => 'Teas'
shop.slug.value // => 'teas'
old.items.value.get('sencha') // => { euros: 4.5, note: 'green' }

// #region counter
const v3 = evolve(v2, {
  likes: removed(),
  likeCount: added(eventual(pnCounter()), { from: ['likes'], initial: ({ likes }) => likes }),
})
const v4 = evolve(v3, { likes: renamed('likeCount') })
// #endregion

shop.likes.change(likes => likes.set(10))
const [ann, bob] = [await open(v4), await open(v4)]
for (const store of [ann, bob]) {
  store.import(shop.export())
  store.likes.change(likes => likes.increment())
}
ann.import(bob.export())
ann.likes.value // => 12

// One replica copies a value into a field of another type.
const v5 = evolve(v4, { heading: added(eventual(text())) })

const server = await open(v5)
server.import(ann.export())
server.heading.change(heading => heading.set(server.title.value))
server.heading.value // => 'Teas'
await Promise.all([old, shop, ann, bob, server].map(store => store.close()))
