// The code of docs/editing.md.

// #region versions
import { causal, text } from 'meldkit'
import { editing } from 'meldkit/edit'
import { open } from 'meldkit/store'

const store = await open({ note: causal(text()) })
const note = editing(store.note)
note.reconcile('tea')
const version = note.version

note.reconcile('green tea')
note.changesSince(version) // => [{ insert: 'green ' }]
note.edit([{ retain: 3 }, { insert: 'pot' }], { version })
note.value // => 'green teapot'
// #endregion

// A cursor for an index of the older version.
note.indexOfCursor(note.cursorAt(3, { version })) // => 9

// Restoring a saved version.
const earlier = await note.loadVersion(version.save())
note.reconcile(earlier.value)
note.value // => 'tea'
await store.close()

// Drafts and differences of a map.
import { eventual, orMap, pnCounter, struct } from 'meldkit'

const shop = await open({ cart: eventual(orMap(struct({ title: text(), amount: pnCounter() }))) })
const cart = editing(shop.cart)
cart.reconcile([{ id: 't', title: 'tea', amount: 1 }], { key: 'id' })
const before = cart.version
cart.draft(rows => {
  for (const row of rows.values()) row.amount += 2
})
cart.differencesSince(before) // => [{ kind: 'set', path: ['t', 'amount'], before: 1, after: 3 }]
await shop.close()
