// The code of docs/migrations.md.

// #region start
import { eventual, lwwRegister, orMap, pnCounter, struct, text } from 'meldkit'
import { added, evolve, inside, mapped, removed, renamed, retyped } from 'meldkit/schema'
import { open } from 'meldkit/store'

const may = {
  name: eventual(lwwRegister('')),
  likes: eventual(lwwRegister(0)),
  items: eventual(orMap(struct({ euros: lwwRegister(0), note: lwwRegister('') }))),
}
const june = evolve(may, {
  title: renamed('name'),
  slug: added(eventual(lwwRegister('')), { from: ['name'], initial: ({ name }) => name.toLowerCase() }),
  items: inside('items', {
    cents: mapped('euros', { to: euros => Math.round(euros * 100), back: cents => cents / 100 }),
    note: retyped('note', text()),
  }),
})

const [old, shop] = [await open(may), await open(june)]
old.name.change(name => name.set('Teas'))
shop.items.change(items => items.at('sencha').cents.set(450))
shop.items.change(items => items.at('sencha').note.insert(0, 'green'))
shop.import(old.export()) // in place of a network
old.import(shop.export())
shop.title.value // => 'Teas'
shop.slug.value // => 'teas'
old.items.value.get('sencha') // => { euros: 4.5, note: 'green' }
// #endregion

// #region counter
const counted = evolve(june, {
  likes: removed(),
  likeCount: added(eventual(pnCounter()), { from: ['likes'], initial: ({ likes }) => likes }),
})
const july = evolve(counted, { likes: renamed('likeCount') })

shop.likes.change(likes => likes.set(10))
const [ann, bob] = [await open(july), await open(july)]
for (const store of [ann, bob]) {
  store.import(shop.export())
  store.likes.change(likes => likes.increment())
}
ann.import(bob.export())
ann.likes.value // => 12
// #endregion

// #region copy
const august = evolve(july, { heading: added(eventual(text())) })

const server = await open(august)
server.import(ann.export())
server.heading.change(heading => heading.set(server.title.value))
server.heading.value // => 'Teas'
// #endregion
await Promise.all([old, shop, ann, bob, server].map(store => store.close()))
