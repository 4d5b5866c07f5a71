// @vitest-environment dom
// The Monaco binding with a fake editor of one line. test/system/editors/ runs the real one in a browser.

import { EventEmitter } from 'node:events'
import { bindMonaco } from 'meldkit/editor/monaco'
import type { IPosition, IRange, ISelection, editor as monaco } from 'monaco-editor'
import { expect, onTestFinished, test, vi } from 'vitest'
import { mounted, sharedNote, tick } from './dom-support'

type Edit = [from: number, to: number, text: string]

/** A column is an offset here. */
async function bound(content: string) {
  const events = new EventEmitter()
  const on = (name: string) => (listener: () => void) => {
    events.on(name, listener)
    return { dispose: () => events.off(name, listener) }
  }
  const state = { value: 'old', version: 1, eol: '\r\n', anchor: 0, head: 0, readOnly: false, isShown: true }
  const [widgets, decorations] = [new Set<monaco.IContentWidget>(), [] as object[]]
  const input = Object.assign(mounted('textarea'), { className: 'inputarea' })
  const at = (column: number) => ({ lineNumber: 1, column })
  function change(edits: Edit[], isFlush = false) {
    const changes = edits.toReversed().map(([from, to, text]) => {
      state.value = state.value.slice(0, from) + text + state.value.slice(to)
      return { rangeOffset: from, rangeLength: to - from, text }
    })
    if (isFlush) decorations.length = 0
    events.emit('content', { changes, isFlush, eol: state.eol, versionId: ++state.version })
  }
  function select(anchor: number, head: number) {
    Object.assign(state, { anchor, head })
    events.emit('selection')
  }
  const model = {
    getValue: () => state.value,
    setValue: (text: string) => change([[0, state.value.length, text]], true),
    setEOL: () => Object.assign(state, { eol: '\n' }),
    getVersionId: () => state.version,
    getPositionAt: at,
    getOffsetAt: ({ column }: IPosition) => column,
    applyEdits: (edits: { range: IRange; text: string }[]) =>
      change(edits.map(({ range, text }) => [range.startColumn, range.endColumn, text])),
    onDidChangeContent: on('content'),
    onWillDispose: on('dispose model'),
    _commandManager: { clear: vi.fn() },
  }
  const editor = {
    getModel: () => (state.isShown ? model : null),
    getRawOptions: () => state,
    updateOptions: (options: object) => Object.assign(state, options),
    getDomNode: () => input.parentElement,
    getContainerDomNode: () => input.parentElement,
    hasTextFocus: () => true,
    getSelection: () => ({ getSelectionStart: () => at(state.anchor), getPosition: () => at(state.head) }),
    getSelections: () => [],
    setSelections: ([main]: [ISelection]) => select(main.selectionStartColumn, main.positionColumn),
    revealPosition: vi.fn(),
    createDecorationsCollection: () => ({
      get length() {
        return decorations.length
      },
      set: (next: object[]) => decorations.splice(0, Infinity, ...next),
    }),
    addContentWidget: widgets.add.bind(widgets),
    removeContentWidget: widgets.delete.bind(widgets),
    layoutContentWidget: vi.fn(),
    onDidDispose: on('dispose editor'),
    onDidChangeModel: on('model'),
    onDidChangeCursorSelection: on('selection'),
    onDidFocusEditorText: on('focus'),
    onDidBlurEditorText: on('blur'),
    onDidCompositionStart: on('composition start'),
    onDidCompositionEnd: on('composition end'),
  }
  const shared = await sharedNote(content)
  const bind = () => bindMonaco(shared.note, editor as never, shared.options)
  const binding = bind()
  onTestFinished(binding.destroy)
  await tick()
  return { ...shared, bind, binding, editor, model, state, events, input, widgets, decorations, change, select }
}

test('edits are stored at their own offsets, also among equal characters', async () => {
  const { note, change, receive, state } = await bound('aaaa')
  expect(state).toMatchObject({ value: 'aaaa', eol: '\n', version: 2 })
  await receive(0, 'a')
  for (const _ of [1, 2]) {
    const { version } = note
    change([
      [1, 1, 'a'],
      [3, 4, ''],
    ])
    expect(note.changesSince(version)).toEqual([{ retain: 1 }, { insert: 'a' }, { retain: 2 }, { delete: 1 }])
  }
})

test.each([
  [3, true, 1],
  [999, false, 1],
  [998, false, 999],
])('replacing %i characters (by setValue: %s) with one more inserts %i', async (length, isFlush, inserted) => {
  const { note, change } = await bound('a'.repeat(length))
  const { version } = note
  change([[0, length, `${note.value}!`]], isFlush)
  expect(note.changesSince(version)).toContainEqual({ insert: '!'.padStart(inserted, 'a') })
})

test('edits whose event is late or merged are stored once', async () => {
  const { note, change, receive, state } = await bound('tea')
  const typeSilently = (text: string) => Object.assign(state, { value: state.value + text, version: state.version + 1 })
  change([[3, 3, 'p']])
  typeSilently('o')
  await receive(0, 'my ')
  typeSilently('t')
  change([[0, 1, 'M']])
  expect([state.value, note.value]).toEqual(['My teapot', 'My teapot'])
})

test('the selection follows its text, and undo restores and reveals it', async () => {
  const { change, select, receive, published, state, editor, input, model } = await bound('teapot')
  select(3, 1)
  await receive(0, 'my ')
  expect([state.anchor, state.head, await published()]).toEqual([6, 4, [6, 4]])
  change([[4, 6, '']])
  select(0, 0)
  input.dispatchEvent(new KeyboardEvent('keydown', { key: 'z', ctrlKey: true }))
  expect(state).toMatchObject({ value: 'my teapot', anchor: 6, head: 4 })
  expect(editor.revealPosition.mock.calls).toMatchObject([[{ column: 4 }]])
  expect(Object(model).canRedo()).toBe(true)
  state.readOnly = true
  expect(Object(model).canRedo()).toBe(false)
})

test('carets are exchanged only while the editor shows the bound model', async () => {
  const { selectAsBob, published, widgets, decorations, model, editor, state, events } = await bound('teapot')
  const carets = () =>
    [...widgets].map(widget => [widget.getPosition()?.position?.column, widget.getDomNode().firstChild?.textContent])
  selectAsBob(1, 1)
  expect([carets(), decorations, editor.layoutContentWidget.mock.calls.length]).toEqual([[[1, 'Bob']], [], 1])
  const [widget] = widgets
  selectAsBob(1, 3)
  model.setValue('teapot')
  expect([carets(), widgets.has(widget!), decorations]).toMatchObject([
    [[3, 'Bob']],
    true,
    [{ range: { startColumn: 1, endColumn: 3 } }],
  ])
  for (const count of [0, 1]) {
    state.isShown = count > 0
    events.emit('model')
    expect([(await published()).length, widgets.size, decorations.length]).toEqual([2 * count, count, count])
  }
})

test.each([
  ['dispose model', false],
  ['dispose editor', true],
])('%s ends the binding, and restores readOnly: %s', async (event, readOnly) => {
  const { bind, binding, state, events, model, receive, input } = await bound('tea')
  expect(bind).toThrow('already bound')
  state.readOnly = readOnly
  binding.setOptions({ readOnly: true })
  await tick()
  expect(state.readOnly).toBe(true)
  events.emit(event)
  await receive(0, 'my ')
  expect([state.value, state.readOnly, events.eventNames(), 'undo' in model]).toEqual(['tea', readOnly, [], false])
  expect(input.dispatchEvent(new KeyboardEvent('keydown', { key: 'z', ctrlKey: true, cancelable: true }))).toBe(true)
  expect(model._commandManager.clear).toHaveBeenCalledOnce()
  bind().destroy()
  state.isShown = false
  expect(bind).toThrow('with a model')
})

test('a model that already has the text is not reset', async () => {
  const { state, binding, bind } = await bound('tea')
  binding.destroy()
  const { version } = state
  bind().destroy()
  expect(state.version).toBe(version)
})

test('an edit with other line endings resets them, and a large deletion stays where it was made', async () => {
  const { note, change, state } = await bound('a'.repeat(1200))
  const { version } = note
  change([[1, 1100, '']])
  expect(note.changesSince(version)).toEqual([{ retain: 1 }, { delete: 1099 }])
  state.eol = '\r\n'
  change([[0, 101, 'b']])
  expect([state.eol, note.value]).toEqual(['\n', 'b'])
})

test('a remote change keeps further cursors, and does not set a selection that is right', async () => {
  const { editor, select, receive } = await bound('teapot')
  const set = vi.spyOn(editor, 'setSelections')
  select(1, 1)
  for (const isRight of [true, false]) {
    editor.getSelections = () => [{ equalsSelection: () => isRight }, 'second'] as never
    await receive(0, 'x')
  }
  expect(set.mock.calls).toMatchObject([[[{ positionColumn: 3 }, 'second']]])
})

test('a hidden model follows the store and can undo, and leaves the editor to the other model', async () => {
  const { binding, change, select, receive, published, state, events, input, model } = await bound('tea')
  change([[3, 3, 's']])
  select(1, 1)
  Object.assign(state, { isShown: false, readOnly: true })
  events.emit('model')
  select(2, 2)
  await receive(0, 'my ')
  expect(input.dispatchEvent(new KeyboardEvent('keydown', { key: 'z', ctrlKey: true, cancelable: true }))).toBe(true)
  expect([state.value, await published(), Object(model).canUndo()]).toEqual(['my teas', [], true])
  binding.undo()
  expect([state.value, state.head]).toEqual(['my tea', 2])
})

test('a change of the model ends a composition', async () => {
  const { receive, state, events, input } = await bound('tea')
  input.dispatchEvent(new Event('compositionstart'))
  await receive(0, 'my ')
  expect(state.value).toBe('tea')
  events.emit('model')
  await tick()
  expect(state.value).toBe('my tea')
})

test('a composition that retypes its word writes only the new letters', async () => {
  const { note, state, events, input, change } = await bound('my tea')
  input.dispatchEvent(new Event('compositionstart'))
  events.emit('composition start')
  note.change(note => note.set(''))
  change([[3, 6, 'teas']])
  await expect.poll(() => [state.value, note.value]).toEqual(['s', 's'])
})

test("a remote selection has a class with its user's color", async () => {
  const { selectAsBob, widgets, decorations } = await bound('tea')
  selectAsBob(0, 2)
  const rules = [...widgets].map(widget => widget.getDomNode().querySelector('style')?.textContent)
  expect(rules).toEqual([expect.stringContaining(`.${Object(decorations[0]).options.className}{background:`)])
})
