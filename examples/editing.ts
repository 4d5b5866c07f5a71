// The code of docs/editing.md.

// #region open
import { causal, eventual, orMap, pnCounter, struct, text } from 'meldkit'
import { editing } from 'meldkit/edit'
import { open } from 'meldkit/store'

const shop = await open({
  note: causal(text()),
  cart: eventual(orMap(struct({ title: text(), amount: pnCounter() }))),
})
const [note, cart] = [editing(shop.note), editing(shop.cart)]
// #endregion

// #region plain
cart.reconcile([{ id: 't', title: 'tea', amount: 1 }], { key: 'id' })
const before = cart.version
cart.draft(rows => {
  for (const row of rows.values()) row.amount += 2
})
cart.differencesSince(before) // => [{ kind: 'set', path: ['t', 'amount'], before: 1, after: 3 }]
// #endregion

// #region versions
note.reconcile('tea')
const shown = note.version
const end = note.cursorAt(3)

note.change(edit => edit.insert(0, 'green '))
note.changesSince(shown) // => [{ insert: 'green ' }]
note.indexOfCursor(end) // => 9

note.edit([{ retain: 3 }, { insert: 'pot' }], { version: shown })
note.value // => 'green teapot'
// #endregion

// #region history
const bytes = shown.save()
const earlier = await note.loadVersion(bytes)
note.reconcile(earlier.value)
note.value // => 'tea'
// #endregion
await shop.close()
