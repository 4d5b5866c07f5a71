// The code of docs/cursors.md.

// #region store
import { causal, text } from 'meldkit'
import { editing } from 'meldkit/edit'
import { open } from 'meldkit/store'

const store = await open({ note: causal(text()) })
const note = editing(store.note)
note.change(edit => edit.insert(0, 'tea'))
const bookmark = note.cursorAt(3)
note.change(edit => edit.insert(0, 'green '))
note.indexOfCursor(bookmark) // => 9
// #endregion
await store.close()

import type { InvariantError } from 'meldkit'

const codeOf = (run: () => unknown): string => {
  try {
    run()
  } catch (error) {
    return (error as InvariantError).code
  }
  return 'nothing was thrown'
}

// The same on a replica.
import { change, cursorAt, indexOfCursor, merge, replica, view } from 'meldkit'

const Note = text()
const [start] = change(Note, replica(Note, 'alice'), note => note.insert(0, 'tea with milk'))
const cursor = cursorAt(Note, start, 8)
const [bob] = change(Note, merge(Note, replica(Note, 'bob'), start), note => note.insert(0, 'green '))
const merged = merge(Note, start, bob)
view(Note, merged).slice(0, indexOfCursor(Note, merged, cursor)) // => 'green tea with'

// Cursors as JSON.
cursor // => { side: 'after', dot: '8@alice' }
cursorAt(Note, start, 8, { side: 'before' }) // => { side: 'before', dot: '9@alice' }
cursorAt(Note, start, 0) // => { side: 'after', dot: null }
cursorAt(Note, start, 13, { side: 'before' }) // => { side: 'before', dot: null }

// The two sides.
const [typed] = change(Note, start, note => note.insert(8, ' hot'))
view(Note, typed) // => 'tea with hot milk'
indexOfCursor(Note, typed, cursorAt(Note, start, 8)) // => 8
indexOfCursor(Note, typed, cursorAt(Note, start, 8, { side: 'before' })) // => 12

// A range.
/** A comment or a selection: text typed at its ends stays outside. */
const from = cursorAt(Note, start, 4, { side: 'before' })
const to = cursorAt(Note, start, 8, { side: 'after' })
const marked = (version: typeof start): string =>
  view(Note, version).slice(indexOfCursor(Note, version, from), indexOfCursor(Note, version, to))
marked(start) // => 'with'
marked(typed) // => 'with'
marked(change(Note, start, note => note.insert(6, '-'))[0]) // => 'wi-th'
marked(change(Note, start, note => note.delete(3, 6))[0]) // => ''

// A cursor whose element is deleted.
const [cut] = change(Note, typed, note => note.delete(3, 9))
view(Note, cut) // => 'tea milk'
indexOfCursor(Note, cut, cursor) // => 3
indexOfCursor(Note, cut, cursorAt(Note, start, 8, { side: 'before' })) // => 3
const [between] = change(Note, cut, note => note.insert(3, ' and'))
view(Note, between) // => 'tea and milk'
indexOfCursor(Note, between, cursor) // => 3

// Carets in presence.
import { type Cursor, presence, struct } from 'meldkit'

const Shared = struct({ carets: presence<Cursor>(), notes: text() })
const [one] = change(Shared, replica(Shared, 'alice'), shared => shared.notes.insert(0, 'tea'))
const [withCaret] = change(Shared, one, shared => shared.carets.set(cursorAt(Shared, one, 3, { path: ['notes'] })))
const [other] = change(Shared, merge(Shared, replica(Shared, 'bob'), withCaret), shared => {
  shared.notes.insert(0, 'green ')
})
const caretsIn = (version: typeof other) =>
  [...view(Shared, version).carets].map(([id, caret]) => [id, indexOfCursor(Shared, version, caret, ['notes'])])
caretsIn(withCaret) // => [['alice', 3]]
caretsIn(other) // => [['alice', 9]]

// A cursor whose element has not arrived.
indexOfCursor(Note, replica(Note, 'carol'), cursor) // => undefined
indexOfCursor(Note, replica(Note, 'carol'), cursorAt(Note, start, 0)) // => 0

// Errors.
codeOf(() => cursorAt(Note, start, 14)) // => 'argument'
codeOf(() => cursorAt(Shared, one, 0)) // => 'argument'
codeOf(() => indexOfCursor(Note, start, { side: 'after', dot: 'here' })) // => 'argument'
