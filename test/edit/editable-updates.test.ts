// The content and the timing of updates in the core of the bindings. Each test has one store.

import { causal, type Json, lwwRegister, movableList, pnCounter, richDocument, richText, struct, text } from 'meldkit'
import { type Changes, type EditorAdapter, type EditorUpdate, editable, editing, richModel, undoOf } from 'meldkit/edit'
import { open } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { errorNaming } from '../support/naming'
import { modelEditor } from './model-editor'

const schema = { note: causal(text()), page: causal(richDocument()), bold: causal(richText({ bold: {} })) }
const tick = () => new Promise(setImmediate)
const caretAt = (head: number) => ({ anchor: head, head })

async function storeWith(content = '') {
  const store = await open(schema, { replica: 'a' })
  onTestFinished(() => store.close())
  store.note.change(edit => edit.insert(0, content))
  store.page.change(edit => edit.insert(0, content))
  undoOf(store, ['note']).clear()
  return store
}

test('a closed store, and a history without the field, are refused', async () => {
  const store = await storeWith()
  expect(() => modelEditor(store.page, { undoHistory: undoOf(store, ['note']) })).toThrow(
    errorNaming('argument', 'undoHistory', 'page'),
  )
  await store.close()
  expect(() => modelEditor(store.note)).toThrow(expect.objectContaining({ code: 'closed' }))
})

test('an editor is flushed before each update, and gets none while it is busy or if nothing changed', async () => {
  const { note } = await storeWith()
  const calls: string[] = []
  let busyFor = 0
  const adapter: EditorAdapter = {
    flush: () => void calls.push('flush'),
    show() {
      calls.push('show')
      core.pull()
    },
    afterShow: () => void calls.push('after'),
    isBusy: () => busyFor-- > 0,
  }
  const core = editable(note, adapter)
  const callsAfter = (action: () => unknown) => {
    action()
    return tick().then(() => calls.splice(0).join())
  }
  expect(await callsAfter(() => core.setOptions({}))).toBe('flush,show,after')
  expect(await callsAfter(() => core.select(caretAt(0), false))).toBe('flush,after')
  expect(await callsAfter(() => core.select(caretAt(0), false))).toBe('')
  expect(await callsAfter(() => core.select(caretAt(0), true))).toBe('flush,after')
  busyFor = 2
  core.pull()
  expect([calls.length, await callsAfter(() => {})]).toEqual([0, 'flush,after'])
  expect(await callsAfter(() => core.edit([{ insert: 'a' }]))).toMatch(/^(flush,after,?)+$/)
  core.destroy()
  expect(await callsAfter(() => core.edit([{ insert: 'b' }]))).toBe('')
  core.pull()
  expect([calls, note.value, core.can('undo')]).toEqual([[], 'a', false])
})

test('only the last of several updates has the selection, and one without changes has none', async () => {
  const { note } = await storeWith('ab')
  const updates: EditorUpdate[] = []
  const core = editable(note, {
    show(update) {
      updates.push(update)
      core.select(caretAt(0), false)
    },
  })
  core.select(caretAt(1), true, 'detail')
  core.compose(true)
  note.change(edit => edit.insert(0, 'x'))
  core.edit([{ retain: 2 }, { insert: 'c' }])
  note.change(edit => edit.insert(0, 'y'))
  core.compose(false)
  await tick()
  core.setOptions({ readOnly: true })
  await tick()
  expect(updates).toMatchObject([
    { changes: [{ insert: 'x' }], selection: undefined, isUndo: false, isReadOnly: false },
    { changes: [{ insert: 'y' }], selection: caretAt(3), detail: 'detail', isUndo: false },
    { changes: [], selection: undefined, isReadOnly: true },
  ])
})

test('an editor becomes read-only when its store closes', async () => {
  const store = await storeWith()
  const editor = modelEditor(store.note)
  await store.close()
  editor.pull()
  expect(editor.updates.at(-1)?.isReadOnly).toBe(true)
})

test('an editor that lost its content gets all of it, and its edits until then are dropped', async () => {
  const { note } = await storeWith('tea')
  const editor = modelEditor(note)
  editor.select(caretAt(1), true)
  await tick()
  editor.reset(2)
  editor.select(caretAt(2), true)
  editor.edit([{ insert: 'x' }])
  await tick()
  expect([note.value, editor.updates.at(-1)]).toMatchObject([
    'tea',
    { changes: [{ insert: 'tea' }, { delete: 3 }], selection: caretAt(1) },
  ])
})

describe('undo', () => {
  test('restores the selection before an edit, and redo the one after it', async () => {
    const editor = modelEditor((await storeWith('tea')).note)
    editor.select(caretAt(1), true)
    editor.type({ retain: 3 }, { insert: 's' })
    editor.select(caretAt(2), true)
    await tick()
    editor.select(caretAt(0), true)
    expect([editor.undo(), editor.redo()]).toEqual([true, true])
    expect(editor.updates.slice(-2)).toMatchObject([1, 2].map(at => ({ selection: caretAt(at), isUndo: true })))
  })

  test('of a step without a selection puts the caret after the change, and the next update is no undo', async () => {
    const { note } = await storeWith('tea')
    const editor = modelEditor(note)
    note.change(edit => edit.delete(1, 1))
    editor.undo()
    note.change(edit => edit.insert(0, 'x'))
    editor.pull()
    expect(editor.updates.slice(-3)).toMatchObject([
      { isUndo: false },
      { selection: caretAt(2), isUndo: true },
      { selection: caretAt(3), isUndo: false },
    ])
  })

  test('is refused during a composition', async () => {
    const editor = modelEditor((await storeWith()).note)
    editor.type({ insert: 'a' })
    editor.compose(true)
    expect([editor.undo(), editor.text()]).toEqual([false, 'a'])
  })

  test('through the history restores the selection in the editor that made the step', async () => {
    const store = await storeWith('tea')
    const [first, second] = [modelEditor(store.note), modelEditor(store.note)]
    first.select(caretAt(1), true)
    first.type({ insert: 's' })
    await tick()
    undoOf(store, ['note']).undo()
    first.select(caretAt(3), true)
    await tick()
    expect([first, second].map(({ updates }) => updates.at(-1))).toMatchObject([
      { selection: caretAt(1), isUndo: true },
      { isUndo: false },
    ])
  })
})

describe('a caret', () => {
  /** Stands in for the weak field. `published` has each caret, or `left`. */
  function fakeCarets() {
    const published: unknown[] = []
    const stop = vi.fn()
    const own = { set: (caret: unknown) => published.push(caret), leave: () => published.push('left') }
    const change = vi.fn((recipe: (caret: typeof own) => void) => recipe(own))
    return { published, stop, change, carets: { value: new Map(), subscribe: () => stop, change } as never }
  }

  test('is published once with a short label, and only while its editor can be edited', async () => {
    const [{ note }, { carets, published, stop }] = [await storeWith(), fakeCarets()]
    const user = { name: 'n'.repeat(201), color: null, email: 'private' }
    const editor = modelEditor(note, { carets, user })
    editor.select(caretAt(0), true)
    for (const readOnly of [false, false, true, false]) {
      editor.setOptions({ readOnly })
      editor.pull()
    }
    editor.destroy()
    const caret = { name: 'n'.repeat(200), text: '["note"]', anchor: expect.anything(), head: expect.anything() }
    expect([published, stop.mock.calls.length]).toEqual([[caret, 'left', caret, 'left'], 1])
  })

  test('is withdrawn only by the editor that published last, and not after the store has closed', async () => {
    const [store, { carets, published }] = [await storeWith(), fakeCarets()]
    const [first, second] = [modelEditor(store.note, { carets }), modelEditor(store.page, { carets })]
    for (const editor of [first, second]) {
      editor.select(caretAt(0), true)
      editor.pull()
    }
    first.destroy()
    await store.close()
    second.destroy()
    expect(published).toMatchObject([{ text: '["note"]' }, { text: '["page"]' }])
  })

  test.each([
    ['permission', false],
    ['rule', false],
    ['argument', true],
  ])('that is refused with the code %s throws: %s', async (code, throws) => {
    const { carets, change } = fakeCarets()
    const editor = modelEditor((await storeWith()).note, { carets })
    change.mockImplementation(() => {
      throw Object.assign(new Error('refused'), { code })
    })
    editor.select(caretAt(0), true)
    if (throws) expect(editor.pull).toThrow('refused')
    else expect(editor.pull).not.toThrow()
  })

  test.each<['note' | 'page', string, number[], number, number[]]>([
    ['note', 'ab', [1, 1], 1, [1, 1]],
    ['note', 'ab', [0, 0], 0, [0, 0]],
    ['note', 'abc', [1, 2], 1, [2, 3]],
    ['note', 'abc', [2, 1], 2, [2, 1]],
    ['note', 'a\nb', [2, 2], 2, [2, 2]],
    ['page', 'a\nb', [2, 2], 2, [3, 3]],
    ['page', 'ab', [1, 1], 1, [1, 1]],
    ['page', 'a\nb', [0, 2], 2, [0, 2]],
    ['page', '', [0, 0], 0, [0, 0]],
    ['note', 'a\r\nb\r\nc', [2, 4], 0, [3, 5]],
    ['note', 'a\r\nb\r\nc', [3, 3], 4, [3, 3]],
  ])(
    'in the %s %j at %j, after an insertion at %i, is at %j',
    async (name, content, [anchor = 0, head = 0], at, expected) => {
      const field = (await storeWith(content))[name]
      const editor = modelEditor(field, { marks: name === 'page' ? [] : undefined })
      editor.select({ anchor, head }, true)
      field.change((edit: { insert(at: number, text: string): unknown }) => void edit.insert(at, 'x'))
      editor.pull()
      expect(Object.values(editor.updates.at(-1)?.selection ?? {})).toEqual(expected)
    },
  )
})

const bold = { bold: true }

test.each<['note' | 'page', string, Changes, string, string]>([
  ['note', 'a\n', [{ insert: 'b' }], 'ba\n', 'ba\n\n'],
  ['note', 'a', [{ retain: 1 }, { insert: '\n' }], 'a\n', 'a\n\n'],
  ['note', 'a', [{ retain: 2 }, { insert: 'b\n' }], 'a\nb', 'a\nb\n'],
  ['note', 'a', [{ delete: 2 }], '', '\n'],
  ['page', 'a', [{ insert: 'b' }], 'ba', 'ba\n'],
  ['page', 'a', [{ insert: 'b\n' }], 'b\na\n', 'b\na\n'],
  ['page', 'a\nb', [{ retain: 2 }, { delete: 1 }], 'a\n\n', 'a\n\n'],
  ['page', 'a\n', [{ insert: 'b\n' }], 'b\na\n', 'b\na\n'],
  ['page', 'a', [{ retain: 1 }, { retain: 1, marks: { block: { type: 'heading' } } }], 'a\n', 'a\n'],
  ['page', 'a\r', [{ insert: 'b' }], 'ba\r', 'ba\n'],
])('a rich editor on the %s %j stores %j as %j', async (name, content, changes, stored, shown) => {
  const store = await storeWith(content)
  const editor = modelEditor(store[name], { marks: ['block'] })
  editor.type(...changes)
  editor.pull()
  expect([name === 'note' ? store.note.value : store.page.value.text, editor.text()]).toEqual([stored, shown])
})

test('a plain text takes back marks, but not their removal', async () => {
  const editor = modelEditor((await storeWith('a')).note, { marks: ['bold'] })
  const updatesAfter = (value: boolean | null) => {
    editor.type({ retain: 1, marks: { bold: value } })
    editor.pull()
    return editor.updates.splice(0).filter(({ changes }) => changes.length > 0).length
  }
  expect([updatesAfter(null), updatesAfter(true), editor.units()[0]]).toEqual([0, 1, ['a', {}]])
})

test('an editor neither sees nor changes the marks that it does not know', async () => {
  const { page } = await storeWith()
  page.change(edit => edit.insert(0, 'ab', { ...bold, color: 'red' }))
  const editor = modelEditor(page, { marks: ['bold'] })
  expect(editor.content).toEqual([{ insert: 'ab', marks: bold }, { insert: '\n' }])
  editor.type({ retain: 1 }, { insert: 'x' }, { insert: 'y', marks: bold }, { retain: 1, marks: bold })
  expect(page.value.spans.map(({ text, marks }) => `${text} ${Object.keys(marks).sort()}`)).toEqual([
    'a bold,color',
    'x color',
    'yb bold,color',
  ])
  page.change(edit => edit.mark(0, 1, 'color', 'blue'))
  editor.pull()
  expect(editor.updates.flatMap(({ changes }) => changes)).toEqual([])
})

test('marks that overlap are read and written as one value or an array', async () => {
  const { page } = await storeWith('ab')
  const model = richModel(
    () => true,
    name => name === 'comment',
  )
  editable(page, { model, show() {} }).edit([
    { retain: 1, marks: { comment: [{ id: 1 }, { id: 2 }] } },
    { retain: 1, marks: { comment: { id: 2 }, tone: { a: 1 } } },
  ])
  expect(editable(page, { model, show() {} }).content.slice(0, 2)).toEqual([
    { insert: 'a', marks: { comment: [{ id: 1 }, { id: 2 }] } },
    { insert: 'b', marks: { comment: { id: 2 }, tone: { a: 1 } } },
  ])
})

test('a carriage return before a stored line feed stays hidden', async () => {
  const { note } = await storeWith('a\nb')
  const editor = modelEditor(note)
  note.change(edit => edit.insert(1, 'x\r'))
  editor.pull()
  editor.type({ retain: 3 }, { insert: 'y' })
  expect([editor.text(), note.value]).toEqual(['ax\nyb', 'ax\r\nyb'])
})

test('edit removes marks, keeps the rest, and refuses those that the text does not declare', async () => {
  const store = await storeWith()
  const field = editing(store.bold)
  field.edit([{ insert: 'ab', marks: bold }])
  field.edit([{ retain: 1, marks: { bold: null } }])
  field.edit([{ retain: 2 }, { insert: 'c' }])
  expect(() => field.edit([{ retain: 1, marks: { color: 'red' } }])).toThrow(errorNaming('argument', 'bold', 'color'))
  expect(field.value.spans).toEqual([
    { text: 'a', marks: {} },
    { text: 'bc', marks: bold },
  ])
})

test('a history warns once of each list whose rows an undo would copy', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  const row = struct({ likes: pnCounter() })
  const lists = struct({
    values: movableList(lwwRegister('')),
    safe: movableList(row, { onConflict: 'keep' }),
    copied: movableList(movableList(row)),
  })
  for (const _ of [1, 2]) {
    const store = await open({ warned: causal(lists) })
    undoOf(store, ['warned'])
    await store.close()
  }
  expect(warn.mock.calls.map(([message]) => /at (\S+)\./.exec(message)?.[1])).toEqual([
    'warned.copied',
    'warned.copied[*]',
  ])
})

test.each<[string, Json, Json, Json, Json]>([
  ['comment', { id: 0 }, [{ id: 0 }, { id: 1 }], [{ id: 0 }, { id: 2 }], [{ id: 0 }, { id: 1 }, { id: 2 }]],
  ['comment', 'a', ['a', 'b'], ['a', 'c'], ['a', 'b', 'c']],
  ['tone', { a: 0, b: 0 }, { a: 1, b: 0 }, { a: 0, b: 2 }, { a: 1, b: 2 }],
  ['link', '/a', '/b', { href: '/a', title: 'c' }, { href: '/b', title: 'c' }],
])('concurrent edits of the mark %s from %j both stay', async (name, base, ours, theirs, merged) => {
  const [a, b] = [await storeWith(), await open(schema, { replica: 'b' })]
  onTestFinished(() => b.close())
  const model = richModel(
    () => true,
    mark => mark === 'comment',
  )
  const editorOf = ({ page }: typeof a) => editable(page, { model, show() {} })
  editorOf(a).edit([{ insert: 'x', marks: { [name]: base } }])
  b.import(a.export())
  editorOf(a).edit([{ retain: 1, marks: { [name]: ours } }])
  editorOf(b).edit([{ retain: 1, marks: { [name]: theirs } }])
  a.import(b.export())
  expect(editorOf(a).content[0]).toEqual({ insert: 'x', marks: { [name]: merged } })
})

test('an insertion does not change the marks of the text that the same edit skips', async () => {
  const { page } = await storeWith()
  page.change(edit => edit.insert(0, 'ab', bold))
  modelEditor(page, { marks: ['bold'] }).type(
    { retain: 1 },
    { insert: 'x', marks: bold },
    { retain: 1 },
    { insert: 'y' },
  )
  expect(page.value.spans).toEqual([
    { text: 'axb', marks: bold },
    { text: 'y', marks: {} },
  ])
})

test('a new editor gets an update by itself, and an edit while it is read-only is taken back once', async () => {
  const { note } = await storeWith('tea')
  const editor = modelEditor(note, { readOnly: true })
  await tick()
  expect(editor.updates).toMatchObject([{ changes: [], isReadOnly: true }])
  editor.type({ insert: 'x' })
  await tick()
  editor.pull()
  expect([editor.text(), note.value, editor.updates.length]).toEqual(['tea', 'tea', 2])
})

test('a composition is an undo step of its own', async () => {
  const store = await open(schema)
  onTestFinished(() => store.close())
  undoOf(store, ['note'], { groupMs: 0 })
  const editor = modelEditor(store.note)
  editor.type({ insert: 'a' })
  editor.compose(true)
  for (const insert of 'bc') editor.type({ insert })
  editor.compose(false)
  expect([editor.undo(), store.note.value]).toEqual([true, 'a'])
})
