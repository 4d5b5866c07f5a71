// Anchors, authors and the user's label, with an editor that is an array.

import { causal, orMap, pnCounter, richDocument, text, weak, withInitial } from 'meldkit'
import { type Anchor, anchorAt, authorsOf, carets, rangeOfAnchor, type UserLabel } from 'meldkit/edit'
import { open } from 'meldkit/store'
import { expect, onTestFinished, test } from 'vitest'
import { slow } from '../support/depth'
import { modelEditor } from './model-editor'

const schema = {
  note: causal(text()),
  page: causal(richDocument()),
  titles: causal(orMap(text())),
  letter: causal(withInitial(text(), 'Dear ')),
  likes: causal(pnCounter()),
  carets: weak(carets()),
}
const tick = () => new Promise(resolve => setTimeout(resolve))

async function pair(content = '') {
  const [ann, bob] = [await open(schema, { replica: 'ann:phone' }), await open(schema, { replica: 'bob' })]
  onTestFinished(async () => void (await Promise.all([ann.close(), bob.close()])))
  function sync() {
    ann.import(bob.export())
    bob.import(ann.export())
    return tick()
  }
  ann.note.change(note => note.insert(0, content))
  await sync()
  return { ann, bob, sync, editor: modelEditor(ann.note) }
}

test('an anchor is empty once its text is deleted, and undo restores it', async () => {
  const { editor } = await pair('green tea!')
  const anchor = anchorAt(editor, 6, 9)
  editor.type({ retain: 5 }, { delete: 4 }, { insert: 'ery' })
  const range = rangeOfAnchor(editor, anchor)
  expect(range?.from).toBe(range?.to)
  editor.undo()
  expect(rangeOfAnchor(editor, anchor)).toEqual({ from: 6, to: 9 })
})

test('both conversions use the displayed text while changes wait', async () => {
  const { bob, sync, editor } = await pair('green tea')
  editor.compose(true)
  bob.note.change(note => note.insert(0, 'hot '))
  await sync()
  editor.type({ retain: 5 }, { insert: 'に' })
  const anchor = anchorAt(editor, 7, 10)
  expect([editor.text(), rangeOfAnchor(editor, anchor)]).toEqual(['greenに tea', { from: 7, to: 10 }])
  editor.compose(false)
  await tick()
  expect(rangeOfAnchor(editor, anchor)).toEqual({ from: 11, to: 14 })
})

test('an anchor whose text has not arrived, or any other value, has no range', async () => {
  const { ann, bob, editor } = await pair('tea')
  bob.note.change(note => note.insert(0, 'hot '))
  const early = anchorAt(modelEditor(bob.note), 0, 3) as Anchor
  for (const anchor of [early, undefined, null, 3, {}, { from: { dot: 1 }, to: 'x' }])
    expect(rangeOfAnchor(editor, anchor as Anchor)).toBeUndefined()
  expect(authorsOf(ann.note, early)).toBeUndefined()
})

test('invalid arguments throw', async () => {
  const { ann, editor } = await pair('tea')
  for (const at of [-1, 0.5, Number.NaN, undefined])
    expect(() => anchorAt(editor, at as number)).toThrow('expected a position')
  expect(() => anchorAt(ann.note as never, 0)).toThrow('expected the binding')
  expect(() => authorsOf(ann.note, undefined as never)).toThrow('expected an anchor')
  expect(() => authorsOf(ann.likes, anchorAt(editor, 0) as Anchor)).toThrow('needs a text')
})

test.each([
  ['note', []],
  ['page', []],
  ['titles', ['first']],
] as const)('authorsOf splits a range of %s by replica name', async (field, path) => {
  const { ann, bob, sync } = await pair()
  const [first, second] = [modelEditor(ann[field], { path }), modelEditor(bob[field], { path })]
  first.type({ insert: 'a green tea' })
  await sync()
  second.type({ retain: 3 }, { delete: 1 }, { retain: 4 }, { insert: 'hot ' })
  await sync()
  const anchor = anchorAt(first, 2, 13) as Anchor
  expect(authorsOf(bob[field], anchor, { path })).toEqual([
    { author: 'ann:phone', text: 'geen ' },
    { author: 'bob', text: 'hot ' },
    { author: 'ann:phone', text: 'te' },
  ])
})

test('initial content has no author, and text that undo restores keeps its author', async () => {
  const { ann, bob, sync } = await pair()
  const [first, second] = [modelEditor(ann.letter), modelEditor(bob.letter)]
  first.type({ retain: 5 }, { insert: 'Bob' })
  await sync()
  second.type({ retain: 5 }, { delete: 3 })
  second.undo()
  expect(authorsOf(bob.letter, anchorAt(second, 0, 8) as Anchor)).toEqual([
    { author: undefined, text: 'Dear ' },
    { author: 'ann:phone', text: 'Bob' },
  ])
})

const profile = { name: 'Ann', since: new Date(0), id: 1n, logOut() {}, self: {} }
profile.self = profile

test.each<[UserLabel | null, object]>([
  [{ name: 'Ann', color: undefined }, { name: 'Ann' }],
  [{ name: null, color: 'red' }, { color: 'red' }],
  [{ name: 'Ann 😀'.slice(0, 5) }, { name: 'Ann \ufffd' }],
  [{ name: 'n'.repeat(5000) }, { name: 'n'.repeat(200) }],
  [null, {}],
  [profile, { name: 'Ann' }],
])('only the name and color of a user are shared: %#', slow, async (user, label) => {
  const { ann } = await pair('tea')
  modelEditor(ann.note, { carets: ann.carets, user }).select({ anchor: 0, head: 0 }, true)
  await tick()
  const [{ text, anchor, head, ...shared } = {}] = ann.carets.value.values()
  expect([text, shared]).toEqual(['["note"]', label])
})

test('an anchor is the same in both directions, and keeps its displayed range while a deletion waits', async () => {
  const { bob, sync, editor } = await pair('hot green tea')
  const anchors = [anchorAt(editor, 10, 13), anchorAt(editor, 0, 2)]
  expect(anchorAt(editor, 13, 10)).toEqual(anchors[0])
  editor.compose(true)
  bob.note.change(note => note.delete(3, 6))
  await sync()
  expect(anchors.map(anchor => rangeOfAnchor(editor, anchor))).toEqual([
    { from: 10, to: 13 },
    { from: 0, to: 2 },
  ])
})

test("anchors use an editor's own positions, and need it to display the text", async () => {
  const { ann, editor } = await pair('green tea')
  const points = {
    ...editor,
    positions: () =>
      [
        editor.positions()[0],
        ({ offset }: { offset: number }) => offset - 1,
        (at: number) => ({ offset: at + 1 }),
      ] as const,
  }
  const anchor = anchorAt(points, { offset: 1 }, { offset: 6 })!
  expect(authorsOf(ann.note, anchor)).toEqual([{ author: 'ann:phone', text: 'green' }])
  expect(rangeOfAnchor(points, anchor)).toEqual({ from: { offset: 1 }, to: { offset: 6 } })
  const hidden = { ...editor, positions: () => undefined }
  expect([anchorAt(hidden, 0), rangeOfAnchor(hidden, anchor)]).toEqual([undefined, undefined])
})

test('authorsOf leaves out the text around an anchor, and needs both of its ends', async () => {
  const { ann, bob, sync, editor } = await pair('tea')
  bob.note.change(note => note.insert(3, ' and milk'))
  const late = anchorAt(modelEditor(bob.note), 1, 5)!
  for (const anchor of [late, { from: late.to, to: late.from }]) expect(authorsOf(ann.note, anchor)).toBeUndefined()
  await sync()
  expect(authorsOf(ann.note, anchorAt(editor, 0, 2)!)).toEqual([{ author: 'ann:phone', text: 'te' }])
  expect(() => authorsOf(ann.note, { from: late.from } as never)).toThrow('expected an anchor')
})
