// How the mirror of a ProseMirror document reads transactions and shows stored changes, without a view or a store.

import { type Node, Schema } from 'prosemirror-model'
import { EditorState, type Transaction } from 'prosemirror-state'
import { expect, test, vi } from 'vitest'
import { mirror } from '../../../src/edit/bindings/prosemirror-mirror'
import { translator } from '../../../src/edit/bindings/prosemirror-schema'
import type { Block } from '../../../src/edit/blocks'
import { applied, type Changes } from '../../../src/edit/changes'

const schemaOf = (content: string) =>
  new Schema({
    nodes: {
      doc: { content },
      paragraph: { group: 'block', content: 'inline*' },
      heading: { group: 'block', content: 'text*', attrs: { level: { default: 1 } } },
      codeBlock: { group: 'block', content: 'text*', code: true, marks: '' },
      blockquote: { group: 'block', content: 'block+' },
      rule: { group: 'block' },
      text: { group: 'inline' },
      image: { group: 'inline', inline: true, attrs: { alt: { default: '' } } },
    },
    marks: { bold: {} },
  })
const schema = schemaOf('block+')
const { paragraph, heading, codeBlock, blockquote, rule } = schema.nodes
const bold = schema.mark('bold')

const quoted: Block = { type: 'paragraph', parents: [{ type: 'blockquote' }] }
const blocks: Record<string, Block> = {
  '#': { type: 'heading' },
  '`': { type: 'codeBlock' },
  '>': quoted,
  '-': { type: 'rule' },
  '?': { type: 'poll' },
}
const end = (block: Block | undefined): Changes[number] => ({ insert: '\n', ...(block && { marks: { block } }) })
const format = (block: Block | null) => ({ retain: 1, marks: { block } })

/** Spaces separate the lines. A line can start with the sign of its block. */
const contentOf = (lines: string): Changes =>
  lines.split(' ').flatMap(line => {
    const block = blocks[line.charAt(0)]
    return [{ insert: line.slice(block ? 1 : 0) }, end(block)]
  })

const outline = (doc: Node) => `${doc}`.replace(/^doc\(|\)$|"/g, '').replaceAll('paragraph', 'p')

function editorWith(lines: string, own = schema) {
  const names = translator(own, {}, undefined, () => {})
  const calls = [vi.spyOn(names, 'inlineOf'), vi.spyOn(names, 'spansOf'), vi.spyOn(names, 'shapeOf')]
  const both = mirror(names, contentOf(lines))
  let state = EditorState.create({ schema: own })
  function apply<T extends Transaction | undefined>(tr: T): T {
    if (tr) state = state.apply(tr)
    return tr
  }
  apply(both.settle(state, true))
  return {
    ...both,
    doc: () => state.doc,
    /** Counts the lines and nodes that were translated since the last call. */
    translated: () => calls.flatMap(spy => spy.mock.calls.splice(0) as unknown[]).length,
    show: (changes: Changes) => apply(both.show(state, changes)),
    settle: () => apply(both.settle(state, false)),
    edit: (recipe: (tr: Transaction) => Transaction) => both.read(apply(recipe(state.tr))),
    keepTail: (recipe: (tr: Transaction) => Transaction) => both.keepTail(apply(recipe(state.tr))),
    /** Returns the position of each offset in the stored text, and checks the reverse mapping. */
    positions(length: number) {
      const offsets = Array.from({ length }, (_, offset) => offset)
      expect(offsets.map(both.toShown).map(both.toStored)).toEqual(offsets)
      return offsets.map(both.toShown)
    },
  }
}

const textOf = (lines: string) => applied('', contentOf(lines))
const deletedBy = ({ steps, docs }: Transaction) => {
  let text = ''
  for (const [i, step] of steps.entries()) step.getMap().forEach((from, to) => (text += docs[i]?.textBetween(from, to)))
  return text
}
const range = (tr: Transaction, at: number) => tr.doc.resolve(at).blockRange()!

// The first line takes the positions 0 to 3.
test.each<[string, string, (tr: Transaction) => Transaction, string, string]>([
  ['typing', 'k ab l', tr => tr.insertText('x', 5), 'k axb l', ''],
  ['typing in two lines', 'k a b l', tr => tr.insertText('xx', 4).insertText('y', 10), 'k xxa by l', ''],
  ['typing in an empty line', 'k  l', tr => tr.insertText('x', 4), 'k x l', ''],
  ['an emptied line', 'k ab l', tr => tr.delete(4, 6), 'k  l', 'ab'],
  ['a split', 'k ab l', tr => tr.split(5), 'k a b l', ''],
  ['a join', 'k a b l', tr => tr.join(6), 'k ab l', ''],
  ['a deletion across lines', 'k ab cd l', tr => tr.delete(5, 9), 'k ad l', 'bc'],
  ['a removed line', 'k a l', tr => tr.delete(3, 6), 'k l', 'a'],
  ['a heading', 'k a l', tr => tr.setBlockType(4, 4, heading), 'k #a l', ''],
  ['a quote', 'k a l', tr => tr.wrap(range(tr, 4), [{ type: blockquote }]), 'k >a l', ''],
  ['a lifted line', 'k >a >b >c l', tr => tr.lift(range(tr, 8), 0), 'k >a b >c l', ''],
  ['a quoted rule', 'k - l', tr => tr.replaceWith(3, 4, blockquote.create(null, rule.create())), 'k - l', ''],
  ['a split in a quote', 'k >a >bc >d l', tr => tr.split(9), 'k >a >b >c >d l', ''],
  ['a line of code', 'k `a `bc `d l', tr => tr.insertText('\n', 7), 'k `a `b `c `d l', ''],
  ['joined code', 'k `a `b l', tr => tr.delete(5, 6), 'k `ab l', '\n'],
  ['code beside code', 'k `a b l', tr => tr.setBlockType(7, 7, codeBlock), 'k `a `b l', ''],
  ['a rule', 'k l', tr => tr.insert(3, rule.create()), 'k - l', ''],
  ['a line after a rule', 'k - l', tr => tr.insert(4, paragraph.create()), 'k -  l', ''],
  ['a new last line', 'k l', tr => tr.split(5), 'k l ', ''],
])('%s reaches another editor, which deletes no other text', (_, before, recipe, after, deleted) => {
  const [author, other] = [editorWith(before), editorWith(before)]
  const changes = author.edit(recipe)
  const { firstChild } = other.doc()
  const tr = other.show(changes)
  expect([applied(textOf(before), changes), deletedBy(tr)]).toEqual([textOf(after), deleted])
  expect([outline(other.doc()), other.doc().firstChild === firstChild]).toEqual([outline(author.doc()), true])
  expect([author.settle()?.docChanged ?? false, author.settle()]).toEqual([false, undefined])
  const { length } = textOf(after)
  expect(other.positions(length)).toEqual(author.positions(length))
  expect(author.toShown(length - 1)).toBe(author.doc().content.size - 1)
})

test.each<[string, string, (tr: Transaction) => Transaction, Changes, boolean]>([
  [
    'repeated text is inserted at the caret',
    'k aaa',
    tr => tr.insertText('a', 5),
    [{ retain: 3 }, { insert: 'a' }],
    false,
  ],
  ['a mark', 'k ab', tr => tr.addMark(5, 6, bold), [{ retain: 3 }, { retain: 1, marks: { bold: true } }], true],
  ['one of equal lines is deleted', 'k a a a', tr => tr.delete(6, 9), [{ retain: 4 }, { delete: 2 }], true],
  ['the first of equal lines is deleted', 'k a a a', tr => tr.delete(3, 6), [{ retain: 2 }, { delete: 2 }], true],
  ['one of equal rules is deleted', 'k - - - l', tr => tr.delete(4, 5), [{ retain: 3 }, { delete: 1 }], true],
  [
    'an attribute',
    'k #a l',
    tr => tr.setNodeAttribute(3, 'level', 2),
    [{ retain: 3 }, format({ type: 'heading', attrs: { level: 2 } })],
    true,
  ],
])('%s is read exactly', (_, before, recipe, expected, isSettled) => {
  const editor = editorWith(before)
  const steps = editor.edit(recipe)
  const first = steps.findIndex(step => !('retain' in step) || step.marks)
  const skipped = steps.slice(0, first).reduce((sum, step) => sum + Object(step).retain, 0)
  const changed = steps.slice(first).filter(step => !('retain' in step) || step.marks)
  expect([[{ retain: skipped }, ...changed], editor.settle() !== undefined]).toEqual([expected, isSettled])
})

test('a line feed that is typed into a paragraph is redrawn as two paragraphs', () => {
  const editor = editorWith('k ab l')
  editor.edit(tr => tr.insertText('\n', 5))
  editor.edit(tr => tr.split(1))
  editor.settle()
  expect(outline(editor.doc())).toBe('p, p(k), p(a), p(b), p(l)')
})

test.each<[string, string, Changes, string]>([
  ['nothing', 'a', [], 'p(a)'],
  ['a line between quotes goes', '>a b >c', [{ retain: 2 }, { delete: 2 }], 'blockquote(p(a), p(c))'],
  ['a line between code goes', '`a b `c', [{ retain: 2 }, { delete: 2 }], 'codeBlock(a\\nc)'],
  ['a line joins a quote', '>a b >c', [{ retain: 3 }, format(quoted)], 'blockquote(p(a), p(b), p(c))'],
  ['a rule gets text', 'k - l', [{ retain: 2 }, { insert: 'x' }], 'p(k), p(x), rule, p(l)'],
  ['text in lines apart', 'a b c d', [{ insert: 'xx' }, { retain: 4 }, { insert: 'y' }], 'p(xxa), p(b), p(yc), p(d)'],
  ['an image in a paragraph', 'a', [{ insert: '\ufffc', marks: { embed: { type: 'image' } } }], 'p(image, a)'],
])('a change of the store is shown: %s', (_, before, changes, expected) => {
  const editor = editorWith(before)
  editor.show(changes)
  expect(outline(editor.doc())).toBe(expected)
  expect(editor.toStored(editor.doc().content.size)).toBe(applied(textOf(before), changes).length - 1)
})

test('a block that the schema requires is shown empty after its line is deleted', () => {
  const editor = editorWith('#a b c', schemaOf('heading paragraph*'))
  editor.show([{ delete: 2 }])
  expect(outline(editor.doc())).toBe('heading, p(b), p(c)')
})

test('a block that stands in for an unknown type has its range, but a paragraph never counts', () => {
  expect(editorWith('a ?bc #d').standIns()).toEqual([[3, 7, 'poll']])
  expect(editorWith('a', schemaOf('heading')).standIns()).toEqual([])
})

test('an empty last block of a plugin is not stored, and stays until it is needless or edited', () => {
  const withTail = () => {
    const editor = editorWith('k #a')
    expect(editor.keepTail(tr => tr.insert(6, paragraph.create()))).toBe(true)
    return editor
  }
  const shownAfter = (changes: Changes) => {
    const editor = withTail()
    editor.show(changes)
    return outline(editor.doc())
  }
  expect(shownAfter([{ retain: 3 }, format({ type: 'codeBlock' })])).toBe('p(k), codeBlock(a), p')
  expect(shownAfter([{ retain: 3 }, format(null)])).toBe('p(k), p(a)')
  expect(shownAfter([{ retain: 1 }, format({ type: 'heading' })])).toBe('heading(k), heading(a), p')
  const editor = withTail()
  expect(editor.keepTail(tr => tr.setNodeMarkup(6, codeBlock))).toBe(true)
  expect(
    applied(
      'k\na\n',
      editor.edit(tr => tr.insertText('x', 7)),
    ),
  ).toBe('k\na\nx\n')
  expect(editorWith('k ').keepTail(tr => tr.setNodeMarkup(3, heading))).toBe(false)
  expect(withTail().keepTail(tr => tr.insert(6, rule.create()))).toBe(false)
})

test.each<[string, string, (tr: Transaction, at: number) => Transaction]>([
  ['typing at the start of a quoted line', '>', (tr, at) => tr.insertText('x', at)],
  ['typing at the end of a quoted line', '>', (tr, at) => tr.insertText('x', at + 2)],
  ['typing in two lines', '', (tr, at) => tr.insertText('x', at + 8).insertText('yy', at)],
  ['a split', '', (tr, at) => tr.split(at + 1)],
  ['an attribute', '#', (tr, at) => tr.setNodeAttribute(at - 1, 'level', 2)],
])('%s translates no more in a longer document', (_, sign, recipe) => {
  const countsFor = (half: number) => {
    const lines = Array<string>(2 * half).fill(`${sign}ab`)
    const [author, other] = [editorWith(lines.join(' ')), editorWith(lines.join(' '))]
    const at = author.toShown(3 * half)
    for (const editor of [author, other]) editor.translated()
    other.show(author.edit(tr => recipe(tr, at)))
    author.settle()
    expect(other.doc().eq(author.doc())).toBe(true)
    return [author.translated(), other.translated()]
  }
  expect(countsFor(7)).toEqual(countsFor(5))
})

test('a document that holds only text shows each change of its line', () => {
  const editor = editorWith('ab', schemaOf('text*'))
  editor.show([{ delete: 2 }])
  editor.show([{ insert: 'cd' }])
  expect([editor.doc().textContent, editor.positions(3)]).toEqual(['cd', [0, 1, 2]])
  expect(
    applied(
      'cd\n',
      editor.edit(tr => tr.insertText('x', 1)),
    ),
  ).toBe('cxd\n')
})
