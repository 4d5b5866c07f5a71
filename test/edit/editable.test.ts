// The core of the editor bindings, with an editor that needs no browser.

import fc from 'fast-check'
import { causal, eventual, orMap, pnCounter, richDocument, richText, struct, text, weak } from 'meldkit'
import { type Changes, carets } from 'meldkit/edit'
import { expect, test, vi } from 'vitest'
import { transformed } from '../../src/edit/changes'
import { withVersions } from '../protocol/schema-versions/support'
import { byDepth, slow } from '../support/depth'
import { after, modelEditor } from './model-editor'

const schema = {
  note: causal(text()),
  page: causal(richDocument()),
  bold: eventual(richText({ bold: {} })),
  rows: eventual(orMap(struct({ title: text(), likes: pnCounter() }))),
  carets: weak(carets()),
}
type Tools = Parameters<Parameters<typeof withVersions>[0]>[0]

async function pair({ start, pass }: Tools, note = '') {
  const [a, b] = [await start(schema, 'a'), await start(schema, 'b')]
  const settle = () => pass(600)
  a.note.change(edit => edit.set(note))
  await settle()
  return { a, b, settle }
}
const check = (name: string, note: string, body: (stores: Awaited<ReturnType<typeof pair>>) => Promise<void>) =>
  test(
    name,
    withVersions(async tools => body(await pair(tools, note))),
  )

check('an edit reaches other editors, and not its own', 'tea', async ({ a, b, settle }) => {
  const [own, beside, far] = [modelEditor(a.note), modelEditor(a.note), modelEditor(b.note)]
  own.type({ retain: 3 }, { insert: 's' })
  await settle()
  expect([beside.text(), far.text()]).toEqual(['teas', 'teas'])
  expect(own.updates.flatMap(({ changes }) => changes)).toEqual([])
})

check('only a change of the own store to the shown text interrupts a composition', '', async ({ a, b, settle }) => {
  const [editor, interrupt] = [modelEditor(a.rows, { path: ['x', 'title'] }), vi.fn()]
  editor.compose(true, interrupt)
  editor.type({ insert: 'tea' })
  await settle()
  b.rows.change(rows => rows.at('x').title.insert(0, '>'))
  a.rows.change(rows => rows.at('x').likes.increment())
  a.rows.change(rows => rows.at('y').title.set('other'))
  a.note.change(note => note.set('other'))
  await settle()
  expect([editor.text(), interrupt.mock.calls.length]).toEqual(['tea', 0])
  a.rows.change(rows => rows.delete('x'))
  a.rows.change(rows => rows.at('x').title.set('new'))
  expect(interrupt).toHaveBeenCalledOnce()
  editor.compose(false)
  editor.compose(true, interrupt)
  editor.destroy()
  a.rows.change(rows => rows.delete('x'))
  expect(interrupt).toHaveBeenCalledOnce()
})

check('a composition is sent, holds changes back, and is one undo step', '[]', async ({ a, b, settle }) => {
  const editor = modelEditor(a.note)
  editor.compose(true)
  editor.type({ retain: 1 }, { insert: 'k' })
  await settle()
  expect(b.note.value).toBe('[k]')
  b.note.change(edit => edit.set('>[kx]'))
  await settle()
  editor.type({ retain: 1 }, { delete: 1 }, { insert: 'かな' })
  editor.select({ anchor: 3, head: 3 }, true)
  await settle()
  expect([editor.text(), b.note.value]).toEqual(['[かな]', '>[かなx]'])
  editor.compose(false)
  await settle()
  expect([editor.text(), editor.updates.at(-1)?.selection]).toEqual(['>[かなx]', { anchor: 4, head: 4 }])
  editor.undo()
  expect(editor.text()).toBe('>[x]')
})

check('undo selects the restored text, also in a new editor', 'I like cats', async ({ a, b, settle }) => {
  const first = modelEditor(a.note)
  first.select({ anchor: 7, head: 10 }, true)
  first.type({ retain: 7 }, { delete: 3 }, { insert: 'bird' })
  first.destroy()
  b.note.change(edit => edit.insert(0, '> '))
  await settle()
  const second = modelEditor(a.note)
  expect([first.undo(), second.undo(), second.text()]).toEqual([false, true, '> I like cats'])
  expect(second.updates.at(-1)).toMatchObject({ selection: { anchor: 9, head: 12 }, isUndo: true })
})

check(
  'stored carriage returns are hidden and kept, typed ones are converted',
  'a\r\nb\rc\r\n',
  async ({ a, settle }) => {
    const editor = modelEditor(a.note)
    expect(editor.text()).toBe('a\nb\nc\n')
    editor.type({ retain: 1 }, { insert: '1\r\n2' }, { retain: 4 }, { delete: 1 })
    editor.type({ retain: 7 }, { insert: '!' })
    await settle()
    expect([editor.text(), a.note.value]).toEqual(['a1\n2\nb!\nc', 'a1\n2\r\nb!\rc'])
  },
)

check('half of a pair can be replaced', 'a😀', async ({ a }) => {
  modelEditor(a.note).type({ retain: 2 }, { delete: 1 }, { insert: '\ude01' })
  expect(a.note.value).toBe('a😁')
})

check('a listener may change the text within an edit', '', async ({ a, settle }) => {
  const editor = modelEditor(a.note)
  a.note.subscribe(value => value === 'x' && a.note.change(edit => edit.insert(0, '#')), { flush: 'sync' })
  editor.type({ insert: 'x' })
  await settle()
  expect(editor.text()).toBe('#x')
})

check('two users who start an empty document share a paragraph', '', async ({ a, b, settle }) => {
  const editors = [a, b].map(({ page }) => modelEditor(page, { marks: [] }))
  for (const editor of editors) editor.type({ insert: 'x' })
  await settle()
  expect(editors.map(({ text }) => text())).toEqual(['xx\n', 'xx\n'])
})

check('unknown marks stay, and undeclared ones cost only the formatting', '', async ({ a, settle }) => {
  a.page.change(edit => edit.insert(0, 'ac', { color: 'red' }))
  modelEditor(a.page, { marks: ['bold'] }).type({ retain: 1 }, { insert: 'b' })
  expect(a.page.value.spans).toEqual([{ text: 'abc', marks: { color: 'red' } }])
  const editor = modelEditor(a.bold, { marks: ['bold', 'color'] })
  editor.type({ insert: 'x', marks: { bold: true, color: 'red' } })
  await settle()
  expect(editor.units()[0]).toEqual(['x', { bold: true }])
})

check('a path leads into a row that comes and goes', '', async ({ a, b, settle }) => {
  const editor = modelEditor(a.rows, { path: ['1', 'title'] })
  editor.type({ insert: 'milk' })
  await settle()
  expect(b.rows.value.get('1')?.title).toBe('milk')
  b.rows.change(rows => rows.remove('1'))
  await settle()
  expect(editor.text()).toBe('')
})

check(
  'a caret follows its text, shows in that text only, and goes with its editor',
  'tea',
  async ({ a, b, settle }) => {
    const ann = modelEditor(a.note, { carets: a.carets, user: { name: 'Ann', color: 'red;top:0' } })
    const [same, other] = [modelEditor(b.note, { carets: b.carets }), modelEditor(b.page, { carets: b.carets })]
    ann.select({ anchor: 0, head: 3 }, true)
    b.note.change(edit => edit.insert(0, 'hot '))
    await settle()
    expect(same.updates.at(-1)?.carets).toEqual([
      { id: 'a', name: 'Ann', color: expect.stringMatching(/^hsl/), anchor: 4, head: 7 },
    ])
    expect([other, ann].flatMap(({ updates }) => updates.at(-1)?.carets)).toEqual([])
    ann.destroy()
    for (const junk of [null, 7, { text: '["note"]' }, { text: '["note"]', anchor: { dot: '?' }, head: [] }]) {
      await settle()
      a.carets.change(caret => caret.set(junk as never))
      await settle()
      expect(same.updates.at(-1)?.carets).toEqual([])
    }
  },
)

check('a caret that moves to another field leaves the first one', 'tea', async ({ a, b, settle }) => {
  const { updates } = modelEditor(b.note, { carets: b.carets })
  const shown = []
  for (const field of [a.note, a.page]) {
    modelEditor(field, { carets: a.carets }).select({ anchor: 0, head: 0 }, true)
    await settle()
    shown.push(updates.at(-1)?.carets.length)
  }
  expect(shown).toEqual([1, 0])
})

check('bad input names its cause and changes nothing', 'tea', async ({ a }) => {
  expect(() => modelEditor(a.carets as never)).toThrow('eventual or causal field')
  expect(() => modelEditor(a.rows)).toThrow('rows: an editor needs a text, got orMap')
  expect(() => modelEditor(a.rows, { path: ['1', 'name'] })).toThrow('does not exist in this field')
  expect(() => modelEditor(a.note, { carets: a.rows as never })).toThrow('weak(carets())')
  for (const steps of [[{ delete: 4 }], [{ retain: -1 }], [{ insert: 1 }], [null], 'x'])
    expect(() => modelEditor(a.note).edit(steps as never)).toThrow('within 3 units')
  expect(a.note.value).toBe('tea')
})

test(
  'an editor follows the permission of its field',
  withVersions(async ({ start, pass }) => {
    const server = await start(schema, 'server', { authorize: () => ({}) })
    const client = await start(schema, 'client')
    const editor = modelEditor(client.note, { carets: client.carets })
    await pass(600)
    editor.type({ insert: 'no' })
    editor.select({ anchor: 0, head: 0 }, true)
    await pass(600)
    expect([editor.text(), editor.updates.at(-1)?.isReadOnly]).toEqual(['', true])
    server.permit('client', { write: ['note'] })
    await pass(600)
    editor.type({ insert: 'yes' })
    await pass(600)
    expect([server.note.value, editor.updates.at(-1)?.isReadOnly]).toEqual(['yes', false])
  }),
)

const draws = fc.array(fc.tuple(fc.nat(3), fc.nat(6), fc.nat(99)), { minLength: 1, maxLength: 4 })
const letters = ['x', 'abc', '\n', 'y\n']
const formats = [{}, { bold: true }, { link: '/a' }, { bold: true, block: 1 }]

function stepsOf(drawn: number[][], length: number, texts: string[], isRich: boolean): Changes {
  let left = length
  return drawn.map(([kind, count, pick]) => {
    if (kind === 0) return { insert: texts[pick! % texts.length]!, marks: isRich ? formats[count! % 4]! : {} } as never
    const units = Math.min(left, kind === 1 ? count! % 3 : count!)
    left -= units
    if (kind === 1) return { delete: units }
    return {
      retain: units,
      ...(kind === 2 && isRich && { marks: { [pick! % 2 ? 'bold' : 'link']: pick! % 3 || null } }),
    }
  })
}

test('two transformed edits give the same text in either order, unless both have priority', slow, () => {
  const start = after([], [{ insert: 'abcdefgh' }])
  const law = (otherWins: boolean) =>
    fc.property(draws, draws, (x, y) => {
      const [one, other] = [stepsOf(x, 8, letters, true), stepsOf(y, 8, letters, true)]
      expect(after(after(start, one), transformed(other, one, otherWins))).toEqual(
        after(after(start, other), transformed(one, other, true)),
      )
    })
  fc.assert(law(false), { numRuns: 1000 })
  expect(fc.check(law(true), { numRuns: 1000 }).failed).toBe(true)
})

/** Two users end the same line, text follows a new line in a marked gap, and a text ends with a carriage return. */
const sessions = [
  '[[2,8,[[0,0,10]]],[0,7,[[0,0,0]]]]',
  '[[0,8,[[0,0,14],[0,0,0]]],[0,8,[[2,1,73],[0,0,0]]],[0,8,[[0,0,10],[1,1,0],[0,0,0]]]]',
  '[[0,6,[[0,0,0]]],[0,2,[[0,0,0]]],[1,7,[[0,0,0]]],[0,4,[[0,0,0]]]]',
].map((actions): [never] => [JSON.parse(actions) as never])
const known = ['bold', 'link', 'block']
const awkward = [...letters, '😀', '\r\n', '\r']
test.each([
  ['note', undefined, awkward],
  ['note', known, awkward],
  ['page', undefined, awkward],
  ['page', known, letters],
  ['page', known, awkward],
] as const)(
  'after any session an editor shows what a new one shows: %s, marks %j, %j',
  slow,
  async (name, marks, texts) => {
    const session = withVersions(async (tools, actions: [number, number, number[][]][]) => {
      const { a, b, settle } = await pair(tools)
      const editors = [a, a, b].map(store => modelEditor(store[name], { marks }))
      for (const [who, action, drawn] of actions) {
        const editor = editors[who]!
        if (action < 2) editor.compose(action === 0)
        else if (action < 4) await tools.pass(action === 2 ? 1 : 600)
        else if (action < 6) editor[action === 4 ? 'undo' : 'redo']()
        else if (action === 6)
          b[name].change(edit => edit.insert(drawn[0]![2]! % (edit.length + 1), texts.at(-1 - who)!))
        else if (action === 7 && marks)
          editor.type({ retain: editor.units().length - 1 }, { retain: 1, marks: { block: who || null } })
        else editor.type(...stepsOf(drawn, Math.max(0, editor.units().length - (marks ? 1 : 0)), texts, !!marks))
      }
      for (const editor of editors) editor.compose(false)
      await settle()
      const fresh = modelEditor(b[name], { marks })
      fresh.pull()
      for (const editor of editors) expect(editor.units()).toEqual(fresh.units())
    })
    const actions = fc.array(fc.tuple(fc.nat(2), fc.nat(13), draws), { maxLength: 40, size: 'max' })
    await fc.assert(fc.asyncProperty(actions, session), {
      numRuns: sessions.length + byDepth(25, 100, 3000),
      examples: sessions,
    })
  },
)
