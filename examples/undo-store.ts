// The code of docs/undo.md for stores.

// #region history
import { addWinsSet, causal, eventual, text } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'

const schema = { notes: causal(text()), cart: eventual(addWinsSet<string>()) }
const storage = memoryStorage()
const shop = await open(schema, { storage })
const history = undoOf(shop, ['notes', 'cart'])

shop.cart.change(cart => cart.add('milk'))
history.group(() => {
  shop.cart.change(cart => cart.add('flour'))
  shop.notes.change(notes => notes.insert(0, 'Pancakes'))
})
history.value.undo // => { fields: ['cart', 'notes'] }

history.undo().kind // => 'undone'
shop.cart.value // => ['milk']
shop.notes.value // => ''
// #endregion

// #region reload
await shop.close()
const reopened = await open(schema, { storage })
undoOf(reopened, ['notes', 'cart']).redo()
reopened.notes.value // => 'Pancakes'
// #endregion

await reopened.close()
