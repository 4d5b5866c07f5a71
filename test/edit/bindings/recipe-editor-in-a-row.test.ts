// @vitest-environment dom
// docs/recipes/editor-in-a-row.md, with CodeMirror and a rooms server.
// @module-tag slow

import { EditorView } from '@codemirror/view'
import { undoOf } from 'meldkit/edit'
import { testRooms } from 'meldkit/testing'
import { describe, expect, onTestFinished, test } from 'vitest'
import { schema, showNote } from '../../../examples/recipes/editor-in-a-row'

/** Ann and Bob both have note `a` open. */
async function start(isOnDemand: boolean) {
  const app = await testRooms(schema, { authorize: () => ({ write: true }) })
  onTestFinished(() => app.close())
  const room = await app.server.open('notes')
  room.notes.change(notes => {
    notes.at('a').body.insert(0, 'tea')
    notes.at('b').body.insert(0, 'milk')
  })
  async function user(name: string) {
    const store = await app.client('notes', isOnDemand ? { onDemand: ['notes'] } : {})
    const parent = document.body.appendChild(document.createElement('div'))
    let hide = showNote(store, 'a', parent, name)
    onTestFinished(() => {
      hide()
      parent.remove()
    })
    await app.settle()
    const view = () => EditorView.findFromDOM(parent)
    return {
      store,
      view,
      shown: () => view()?.state.doc.toString() ?? parent.textContent,
      carets: () => parent.querySelectorAll('.meldkit-caret').length,
      type(insert: string) {
        view()!.dispatch({ changes: { from: 0, insert }, selection: { anchor: insert.length } })
        return app.settle()
      },
      show(id: string) {
        hide()
        hide = showNote(store, id, parent, name)
        return app.settle()
      },
    }
  }
  return { app, room, ann: await user('Ann'), bob: await user('Bob') }
}

describe.each([false, true])('with onDemand: %s', isOnDemand => {
  test('edits and undo stay in their row when a user switches rows', async () => {
    const { app, room, ann, bob } = await start(isOnDemand)
    const first = ann.view()
    await ann.type('hot ')
    expect(ann.view()).toBe(first)
    await ann.show('b')
    await ann.type('oat ')
    expect([ann.shown(), bob.shown()]).toEqual(['oat milk', 'hot tea'])
    await app.advance('1m')
    await ann.show('a')
    ann.view()!.contentDOM.dispatchEvent(new KeyboardEvent('keydown', { key: 'z', ctrlKey: true, bubbles: true }))
    await app.settle()
    expect([bob.shown(), room.notes.value.get('b')?.body]).toEqual(['tea', 'oat milk'])
  })

  test('a caret appears only in its row, and leaves with its editor', async () => {
    const { ann, bob } = await start(isOnDemand)
    // Unlike a browser, happy-dom fires this event in the middle of CodeMirror's update.
    const stop = (event: Event) => event.stopImmediatePropagation()
    document.addEventListener('selectionchange', stop, true)
    onTestFinished(() => document.removeEventListener('selectionchange', stop, true))
    ann.view()!.focus()
    await ann.type('hot ')
    expect(bob.carets()).toBe(1)
    await bob.show('b')
    expect(bob.carets()).toBe(0)
    await bob.show('a')
    expect(bob.carets()).toBe(1)
    await ann.show('b')
    expect(bob.carets()).toBe(0)
  })

  test('a deletion wins over offline typing, and its undo restores the editor', async () => {
    const { app, room, ann, bob } = await start(isOnDemand)
    const history = undoOf(bob.store, ['notes'])
    await app.offline(ann.store)
    bob.store.notes.change(notes => notes.delete('a'))
    await ann.type('hot ')
    await app.online(ann.store)
    expect([ann.shown(), bob.shown(), room.notes.value.has('a')]).toEqual(['Note not found', 'Note not found', false])
    history.undo()
    await app.settle()
    expect([ann.shown(), bob.shown()]).toEqual(['hot tea', 'hot tea'])
  })

  test('an unknown row has no editor until it is created', async () => {
    const { app, ann } = await start(isOnDemand)
    await ann.show('c')
    expect(ann.shown()).toBe('Note not found')
    ann.store.notes.change(notes => notes.create('c'))
    await app.settle()
    await ann.type('rye')
    expect(ann.store.notes.value.get('c')?.body).toBe('rye')
  })
})

test('a row loads on demand, and stays only while it is shown', async () => {
  const { app, ann } = await start(true)
  await app.offline(ann.store)
  await ann.show('b')
  expect(ann.shown()).toBe('Loading')
  await app.online(ann.store)
  await app.advance('2m')
  expect([ann.shown(), ...ann.store.notes.value.keys()]).toEqual(['milk', 'b'])
})
