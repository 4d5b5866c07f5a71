// The code of docs/undo.md for stores.

// #region note
import { causal, text } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { open } from 'meldkit/store'

const store = await open({ note: causal(text()) })
const history = undoOf(store, ['note'])

store.note.change(note => note.insert(0, 'Buy milk'))
history.undo()
store.note.value // => ''
history.redo()
store.note.value // => 'Buy milk'

// #endregion

// #region editor
import { bindTextarea } from 'meldkit/editor/textarea'

export const bindNote = (element: HTMLTextAreaElement) => bindTextarea(store.note, element, { undoHistory: history })
// #endregion
await store.close()

// One step can change several fields.
import { addWinsSet, eventual } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'

const schema = { notes: causal(text()), cart: eventual(addWinsSet<string>()) }
const storage = memoryStorage()
const shop = await open(schema, { storage })
const shopHistory = undoOf(shop, ['notes', 'cart'])

shop.cart.change(cart => cart.add('milk'))
shopHistory.group(() => {
  shop.cart.change(cart => cart.add('flour'))
  shop.notes.change(notes => notes.insert(0, 'Pancakes'))
})
shopHistory.value.undo // => { fields: ['cart', 'notes'] }

shopHistory.undo().kind // => 'undone'
shop.cart.value // => ['milk']
shop.notes.value // => ''

// The history survives a reload.
await shop.close()
const reopened = await open(schema, { storage })
undoOf(reopened, ['notes', 'cart']).redo()
reopened.notes.value // => 'Pancakes'

await reopened.close()
