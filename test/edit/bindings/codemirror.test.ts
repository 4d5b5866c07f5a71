// @vitest-environment dom
// The CodeMirror binding in a DOM without layout. test/system/editors/ has the tests in a browser.

import { history, historyField, redo, redoDepth, undo, undoDepth, undoSelection } from '@codemirror/commands'
import { Compartment, EditorSelection, EditorState, type Extension, Transaction } from '@codemirror/state'
import { Decoration, EditorView, WidgetType } from '@codemirror/view'
import fc from 'fast-check'
import { causal, pnCounter, text } from 'meldkit'
import { codeMirror } from 'meldkit/editor/codemirror'
import { open } from 'meldkit/store'
import { expect, onTestFinished, test } from 'vitest'
import { caretDecorations } from '../../../src/edit/bindings/codemirror-carets'
import { slow } from '../../support/depth'
import { sharedNote } from './dom-support'

const schema = { note: causal(text()), likes: causal(pnCounter()) }
const tick = () => new Promise(resolve => setTimeout(resolve))

/** An editor with a text that another user wrote. */
async function editorWith(content: string, extensions: Extension = []) {
  const [store, other] = [await open(schema), await open(schema)]
  const errors: unknown[] = []
  const slot = new Compartment()
  const binding = codeMirror(store.note)
  const view = new EditorView({
    extensions: [extensions, slot.of(binding), EditorView.exceptionSink.of(error => errors.push(error))],
  })
  onTestFinished(async () => {
    view.destroy()
    await Promise.all([store.close(), other.close()])
    expect(errors).toEqual([])
  })
  async function receive(at: number, insert: string) {
    other.import(store.export())
    other.note.change(note => note.insert(at, insert))
    store.import(other.export())
    await tick()
  }
  async function holds(expected: string) {
    await tick()
    expect([view.state.doc.toString(), store.note.value]).toEqual([expected, expected])
  }
  const type = (from: number, insert: string) => view.dispatch({ changes: { from, insert } })
  await receive(0, content)
  return { store, view, slot, binding, receive, holds, type }
}

test('a field without text is refused at the call', slow, async () => {
  const { store } = await editorWith('')
  expect(() => codeMirror(store.likes)).toThrow('needs a text')
})

test('each of several transactions in one update is written', async () => {
  const { view, holds } = await editorWith('e')
  const first = view.state.update({
    changes: [
      { from: 0, insert: 't' },
      { from: 1, insert: 'a' },
    ],
  })
  view.dispatch([first, first.state.update({ changes: { from: 3, insert: 's' } })])
  await holds('teas')
})

test('listeners of the editor and of the store may dispatch', async () => {
  const answer = EditorView.updateListener.of(({ view }) => {
    const { doc } = view.state
    if (doc.toString().endsWith('?')) view.dispatch({ changes: { from: doc.length, insert: '!' } })
  })
  const { store, holds, type } = await editorWith('tea?', answer)
  await holds('tea?!')
  type(5, '?')
  await holds('tea?!?!')
  store.note.subscribe(value => value.startsWith('s') && type(0, '#'), { flush: 'sync' })
  type(0, 's')
  await holds('#stea?!?!')
})

test('a filter blocks local edits, but not remote ones', async () => {
  const { holds, type } = await editorWith(
    'tea',
    EditorState.changeFilter.of(() => false),
  )
  type(0, 'no')
  await holds('tea')
})

test('another line separator changes no position', async () => {
  const { view, holds, type } = await editorWith('a\nb', EditorState.lineSeparator.of('\r\n'))
  type(3, '\r\nc')
  await holds('a\nb\nc')
  expect(view.state.doc.lines).toBe(3)
})

test('several cursors outlive a remote edit', async () => {
  const { view, receive } = await editorWith('abc', EditorState.allowMultipleSelections.of(true))
  view.dispatch({ selection: EditorSelection.create([EditorSelection.cursor(1), EditorSelection.range(3, 2)]) })
  await receive(0, 'xx')
  expect(view.state.selection.ranges.flatMap(({ anchor, head }) => [anchor, head])).toEqual([3, 3, 5, 4])
})

test.each([
  ['with', history()],
  ['without', []],
])("CodeMirror's commands use the history of the store, %s history()", async (_, extension) => {
  const { store, view, binding, holds } = await editorWith('tea', extension)
  expect(undo(view)).toBe(false)
  store.note.change(note => note.insert(3, 'm'))
  view.dispatch({ changes: { from: 0, insert: 's' }, annotations: Transaction.addToHistory.of(false) })
  expect(undo(view)).toBe(true)
  await holds('stea')
  expect([undoDepth(view.state), redoDepth(view.state)]).toEqual([0, 1])
  expect(view.state.toJSON({ history: historyField }).doc).toBe('stea')
  redo(view)
  await holds('steam')
  binding.undo()
  await holds('stea')
})

test('undo scrolls to its selection, and remote edits do not scroll', async () => {
  const seen: Transaction[] = []
  const { view, binding, type } = await editorWith(
    'tea',
    EditorView.updateListener.of(update => seen.push(...update.transactions)),
  )
  view.dispatch({ selection: { anchor: 3 } })
  type(3, 'm')
  view.dispatch({ selection: { anchor: 0 } })
  binding.undo()
  expect(view.state.selection.main.head).toBe(3)
  expect(seen.filter(tr => tr.docChanged).map(tr => tr.scrollIntoView)).toEqual([false, false, true])
})

test.each([EditorState.readOnly.of(true), EditorView.editable.of(false)])(
  'an editor that the application locked does not undo (%#)',
  async lock => {
    const { binding, holds, type } = await editorWith('tea', lock)
    type(3, 'm')
    expect(binding.undo()).toBe(false)
    await holds('team')
  },
)

test('the option readOnly locks the editor, and takes back edits of programs', async () => {
  const { store, view, slot, holds, type } = await editorWith('tea', EditorState.readOnly.of(false))
  view.dispatch({ effects: slot.reconfigure(codeMirror(store.note, { readOnly: true })) })
  type(0, 'no')
  await holds('tea')
  expect(view.state.readOnly).toBe(true)
})

test("without the extension, CodeMirror's history works again", async () => {
  const { store, view, slot, holds, type } = await editorWith('tea', history())
  view.dispatch({ effects: slot.reconfigure([]) })
  type(3, 'm')
  undo(view)
  await holds('tea')
  type(0, 'unbound')
  view.dispatch({ effects: slot.reconfigure(codeMirror(store.note)) })
  await holds('tea')
  store.note.change(note => note.insert(0, 's'))
  undo(view)
  await holds('tea')
})

test('a state that was put aside catches up when it is shown again', async () => {
  const { view, receive, holds } = await editorWith('tea')
  const { state } = view
  view.setState(EditorState.create({ doc: 'another tab' }))
  await receive(3, 'm')
  view.setState(state)
  await holds('team')
})

test.each([
  [{ from: 2, to: 3, insert: '\uDE01' }, 'a😁b'],
  [{ from: 2, insert: '\uDE01\uD83D' }, 'a😁😀b'],
  [{ from: 2, to: 3 }, 'a\uFFFDb'],
  [{ from: 0, insert: '\uD83D' }, '\uFFFDa😀b'],
])('half of a surrogate pair: %j', async (changes, expected) => {
  const { view, holds } = await editorWith('a😀b')
  view.dispatch({ changes })
  await holds(expected)
})

test('the selection of another user covers its characters, with the caret at its head', async () => {
  const { view, slot } = await editorWith('green tea')
  const carets = caretDecorations([{ id: 'b', name: '|', color: 'red', anchor: 9, head: 6 }])
  view.dispatch({ effects: slot.reconfigure(EditorView.decorations.of(carets)) })
  expect(view.contentDOM.textContent).toBe('green |tea')
  expect(view.contentDOM.querySelector('.cm-line > :last-child')?.textContent).toMatch(/^\|?tea$/)
})

test('two views that edit before they are updated end equal', slow, async () => {
  const { store, view, holds } = await editorWith('')
  const second = new EditorView({ extensions: codeMirror(store.note) })
  const part = fc.tuple(fc.nat(), fc.nat(3), fc.constantFrom('', 'a', 'tea', '\n', '\r\n', '😀', '\uDE01'))
  await fc.assert(
    fc.asyncProperty(fc.array(fc.tuple(fc.boolean(), fc.array(part, { maxLength: 3 }))), async edits => {
      for (const [isFirst, parts] of edits) {
        const target = isFirst ? view : second
        const { length } = target.state.doc
        const changes = parts.map(([at, count, insert]) => {
          const from = at % (length + 1)
          return { from, to: Math.min(length, from + count), insert }
        })
        if (parts.length === 0) undo(target)
        else target.dispatch({ changes })
      }
      await tick()
      await holds(second.state.doc.toString())
    }),
  )
  second.destroy()
})

test("undo in a widget's input belongs to that input", async () => {
  const input = document.createElement('input')
  class Field extends WidgetType {
    toDOM = () => {
      const wrapper = document.createElement('span')
      wrapper.append(input)
      return wrapper
    }
  }
  const widgets = Decoration.set(Decoration.widget({ widget: new Field() }).range(0))
  const { type, holds } = await editorWith('tea', EditorView.decorations.of(widgets))
  type(3, 'pot')
  expect(input.closest('.cm-content')).not.toBeNull()
  expect(
    input.dispatchEvent(new KeyboardEvent('keydown', { key: 'z', ctrlKey: true, bubbles: true, cancelable: true })),
  ).toBe(true)
  await holds('teapot')
})

test('options apply to open and later views, and redo returns whether it did anything', async () => {
  const { note } = await sharedNote('')
  const binding = codeMirror(note)
  const view = new EditorView({ extensions: binding })
  onTestFinished(() => view.destroy())
  view.dispatch({ changes: { from: 0, insert: 'a' } })
  expect([binding.undo(), binding.redo(), binding.redo()]).toEqual([true, true, false])
  binding.setOptions({ readOnly: true })
  await tick()
  expect([view.state.readOnly, EditorState.create({ extensions: binding }).readOnly]).toEqual([true, true])
})

test('a caret is redrawn only for another user, name or color, and sits inside its selection', () => {
  const specOf = (change: object) =>
    caretDecorations([{ id: 'a', name: 'Al', color: 'red', anchor: 1, head: 1, ...change }]).iter().value?.spec
  const changes = [{ anchor: 2, head: 2 }, { id: 'b' }, { name: 'Bo' }, { color: 'blue' }]
  expect(changes.map(change => specOf({}).widget.eq(specOf(change).widget))).toEqual([true, false, false, false])
  expect([specOf({}).side, specOf({ anchor: 2 }).side]).toEqual([-1, 1])
})

test('changes of the store are remote and outside of the history, and set no selection without need', async () => {
  const seen: Transaction[] = []
  const { view, binding, receive, type } = await editorWith(
    'tea',
    EditorView.updateListener.of(update => seen.push(...update.transactions.filter(tr => tr.docChanged))),
  )
  view.dispatch({ selection: { anchor: 1, head: 2 } })
  type(3, 'm')
  await receive(0, 'x')
  view.dispatch({ selection: { anchor: 2, head: 4 } })
  expect(undoSelection(view)).toBe(false)
  binding.undo()
  const facts = (tr: Transaction) => [
    tr.annotation(Transaction.remote),
    tr.annotation(Transaction.addToHistory),
    tr.selection?.main.head,
  ]
  expect(seen.slice(-2).map(facts)).toEqual([
    [true, false, undefined],
    [false, false, 3],
  ])
})

test('a destroyed view leaves the binding, and the undo key', async () => {
  const { note } = await sharedNote('')
  const binding = codeMirror(note)
  const view = new EditorView({ extensions: binding })
  view.dispatch({ changes: { from: 0, insert: 'a' } })
  view.destroy()
  const key = new KeyboardEvent('keydown', { key: 'z', ctrlKey: true, cancelable: true })
  expect([view.contentDOM.dispatchEvent(key), binding.positions(), note.value]).toEqual([true, undefined, 'a'])
  expect(() => codeMirror(note, { path: ['a'] })).toThrow(expect.objectContaining({ code: 'argument' }))
})
