// @vitest-environment dom
// A change of many lines reaches a reader as one step, which behaves like the small steps that it stands for.

import { type Node, Schema } from 'prosemirror-model'
import { Plugin, TextSelection, type Transaction } from 'prosemirror-state'
import { tableNodes } from 'prosemirror-tables'
import { Step, Transform } from 'prosemirror-transform'
import { Decoration, DecorationSet } from 'prosemirror-view'
import { expect, test } from 'vitest'
import { registerSteps } from '../../../src/edit/bindings/prosemirror-bulk'
import { patchBlocks } from '../../../src/edit/bindings/prosemirror-steps'
import { byDepth, slow } from '../../support/depth'
import { seededDice } from '../../system/editors/support/dice'
import { listSchema } from './prosemirror-editors'
import { client, exchange, startOf, tick } from './prosemirror-support'

const schema = new Schema({
  nodes: listSchema.spec.nodes.append(tableNodes({ tableGroup: 'block', cellContent: 'block+', cellAttributes: {} })),
  marks: listSchema.spec.marks,
})
const node = (type: string, content?: Node | Node[]) => schema.node(type, null, content)
const lines = (type: string, length = 110) =>
  Array.from({ length }, (_, i) => node(type, schema.text(`tea for line${i}.`)))
const shapes = {
  headings: lines('heading'),
  code: [
    node(
      'code_block',
      schema.text(
        lines('paragraph')
          .map(line => line.textContent)
          .join('\n'),
      ),
    ),
  ],
  list: [
    node(
      'bullet_list',
      lines('paragraph').map(line => node('list_item', line)),
    ),
  ],
  table: [
    node(
      'table',
      lines('paragraph').map(line => node('table_row', node('table_cell', line))),
    ),
  ],
}

type LineEdit = (tr: Transaction, start: number) => unknown

const italic: LineEdit = (tr, at) => tr.addMark(at, at + 13, schema.mark('em'))
const replaceWord: LineEdit = (tr, at) => tr.insertText('coffee', at, at + 3)

function everyLine(tr: Transaction, edit: LineEdit): Transaction {
  const starts: number[] = []
  tr.doc.descendants((line, at) => {
    for (const { index } of line.text?.matchAll(/^tea/gm) ?? []) starts.unshift(at + index)
  })
  for (const start of starts) edit(tr, start)
  return tr
}

test.each<[string, keyof typeof shapes, LineEdit]>([
  ['a format', 'list', italic],
  ['different links', 'table', (tr, at) => tr.addMark(at, at + 3, schema.mark('link', { href: `/${at}` }))],
  ['a format with a split', 'headings', (tr, at) => (at > 1 ? italic(tr, at) : tr.split(3))],
  ['a block type', 'headings', (tr, at) => tr.setNodeMarkup(at - 1, schema.nodes.paragraph)],
  ['an attribute', 'headings', (tr, at) => tr.setNodeAttribute(at - 1, 'level', 3)],
  ['a replace-all', 'code', replaceWord],
  ['a replace-all', 'list', replaceWord],
])('%s in %s, and its undo, keep decorations, the selection and node views', slow, async (_, shape, edit) => {
  const a = await client('a')
  const received: Transaction[] = []
  const spy = new Plugin({ state: { init() {}, apply: tr => void (tr.docChanged && received.push(tr)) } })
  const author = await a.proseMirror(schema)
  const content = [...shapes[shape], node('horizontal_rule'), node('heading', schema.text('tea for the end'))]
  author.dispatch(author.state.tr.replaceWith(0, 2, content))
  const reader = await a.proseMirror(schema, [spy])
  const word = () => [startOf(reader, 'line50'), startOf(reader, 'line50') + 4] as const
  const rule = reader.dom.querySelector('hr')
  let decorations = DecorationSet.create(reader.state.doc, [Decoration.inline(...word(), {})])
  reader.dispatch(reader.state.tr.setSelection(TextSelection.create(reader.state.doc, ...word())))
  for (const act of [
    () => author.dispatch(everyLine(author.state.tr, edit)),
    () => author.binding.undo(author.state, author.dispatch, author),
  ]) {
    received.length = 0
    act()
    await tick()
    const { doc, selection } = reader.state
    expect(doc.eq(author.state.doc)).toBe(true)
    expect(received.map(tr => tr.steps.length)).toEqual([1])
    decorations = decorations.map(received[0]!.mapping, doc)
    const marked = [...decorations.find(), selection].map(({ from, to }) => doc.textBetween(from, to + 2))
    expect(marked).toEqual(['line50', 'line50'])
    expect(reader.dom.querySelector('hr')).toBe(rule)
  }
})

test('a replace-all in many lines leaves concurrent typing in its line', slow, async () => {
  const [a, b] = [await client('a'), await client('b')]
  a.append(['tea, tea, tea, tea for a long afternoon\n'.repeat(200)])
  await exchange(a, b)
  const view = await a.proseMirror()
  view.dispatch(everyLine(view.state.tr, (tr, at) => tr.insertText('gin; gin; gin; gin', at, at + 18)))
  b.store.page.change(edit => edit.insert(40 * 100 + 25, 'very '))
  await exchange(a, b)
  expect(view.state.doc.child(100).textContent).toBe('gin; gin; gin; gin for a very long afternoon')
})

function stepBetween(older: Node, newer: Node): Step {
  const tr = new Transform(older)
  patchBlocks(tr, [older.content, 0, () => 'old'], [newer.content, 0, () => 'new'])
  expect(tr.steps.length).toBe(1)
  return tr.steps[0]!
}

test('very many changed ranges are listed as one, and still map exactly', () => {
  const older = node('doc', lines('heading', 300))
  const map = stepBetween(older, node('doc', lines('paragraph', 300))).getMap()
  const listed: number[][] = []
  map.forEach((...range) => void listed.push(range))
  expect([listed, map.map(100)]).toEqual([[[0, older.content.size, 0, older.content.size]], 100])
})

const seeds = Array.from({ length: byDepth(3, 6, 100) }, (_, i) => i + 1)

test.each(seeds)('a bulk step can be inverted, mapped over another edit and serialized, seed %i', slow, seed => {
  registerSteps()
  const dice = seededDice(seed)
  const some = (make: () => Node) => Array.from({ length: 1 + dice.below(3) }, make)
  const inline = () =>
    (dice.below(5)
      ? schema.text(dice.pick(['a', 'b ', ' c']))
      : schema.node('image', { src: `${dice.below(2)}` })
    ).mark(dice.pick([[], [schema.mark('em')], [schema.mark('strong')]]))
  const block = (): Node =>
    dice.below(4) ? node(dice.pick(['heading', 'paragraph']), some(inline)) : node('blockquote', some(block))
  const half = () => Array.from({ length: 60 }, block)
  const random = () => node('doc', [...half(), node('paragraph', schema.text('middle')), ...half()])
  const middle = (doc: Node) => startOf({ state: { doc } as never }, 'middle') + 3
  const typed = (doc: Node) => new Transform(doc).insert(middle(doc), schema.text('middle'))
  const copy = (step: Step) => Step.fromJSON(schema, JSON.parse(JSON.stringify(step)))
  const check = (step: Step, from: Node, to: Node, depth: number): void => {
    for (const each of [step, copy(step)]) expect(each.apply(from).doc?.eq(to)).toBe(true)
    expect(step.getMap().map(middle(from))).toBe(middle(to))
    if (depth === 0) return
    check(step.invert(from), to, from, depth - 1)
    check(step.map(typed(from).mapping)!, typed(from).doc, typed(to).doc, depth - 1)
  }
  const [older, newer] = [random(), random()]
  check(stepBetween(older, newer), older, newer, 2)
})
