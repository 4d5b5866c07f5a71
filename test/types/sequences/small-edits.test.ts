// The exact results of single edits of rich texts, trees and lists, and the edits that must write nothing.

import {
  type AnyCrdt,
  change,
  type Edit,
  type Replica,
  reconcile,
  replica,
  richText,
  type TreeNode,
  tree,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { countDots } from '../../../src/clocks/causal-context'
import { counterMax } from '../../../src/clocks/dot'
import { rangesOf } from '../../../src/types/sequences/list/list-pieces'
import { type MarkRule, rangeOf } from '../../../src/types/sequences/rich-text/mark-op'
import type { RichChange } from '../../../src/types/sequences/rich-text/rich-changes'
import { isNodeId } from '../../../src/types/sequences/tree/tree-moves'

const edited = <T extends AnyCrdt>(type: T, recipe: (edit: Edit<T>) => unknown) =>
  change(type, replica(type, 'a'), recipe)[0]

function writesNothing<T extends AnyCrdt>(
  type: T,
  start: Replica<T>,
  cases: Record<string, (edit: Edit<T>) => unknown>,
): void {
  test.each(Object.entries(cases))('%s writes nothing', (_, recipe) => {
    expect(change(type, start, recipe)[0]).toBe(start)
  })
}

describe('a rich text "abcd" with a bold "bc"', () => {
  const Note = richText({ bold: {}, link: { grows: 'none' }, note: { overlaps: true } })
  const start = edited(Note, edit => [edit.insert(0, 'abcd'), edit.mark(1, 3, 'bold')])

  writesNothing(Note, start, {
    'an empty insertion with marks': edit => edit.insert(0, '', { bold: true }),
    'an empty deletion at the end': edit => edit.delete(4, 0),
    'an empty mark': edit => expect(edit.mark(4, 4, 'bold')).toBeNull(),
    'an empty unmark': edit => edit.unmark(2, 2, 'bold'),
    'removeMark of an unknown id': edit => edit.removeMark('9@a'),
    'removeMark of a mark that does not overlap': edit => edit.removeMark('5@a'),
    'setting the same text': edit => edit.set('abcd'),
  })

  test.each<[string, (edit: Edit<typeof Note>) => unknown, number, RichChange[]]>([
    ['typing before the mark', edit => edit.insert(1, 'x'), 0, [{ retain: 1 }, { insert: 'x' }]],
    [
      'typing with the inherited mark',
      edit => edit.insert(3, 'x', { bold: true }),
      0,
      [{ retain: 3 }, { insert: 'x', marks: { bold: true } }],
    ],
    ['typing without it', edit => edit.insert(3, 'x', {}), 1, [{ retain: 3 }, { insert: 'x' }]],
    [
      'a wider mark',
      edit => edit.mark(0, 4, 'bold'),
      1,
      [{ retain: 1, marks: { bold: true } }, { retain: 2 }, { retain: 1, marks: { bold: true } }],
    ],
    ['a link across the mark', edit => edit.mark(0, 4, 'link', 'u'), 1, [{ retain: 4, marks: { link: 'u' } }]],
    [
      'an unmark after a deletion',
      edit => [edit.delete(0), edit.unmark(0, 3, 'bold')],
      1,
      [{ delete: 1 }, { retain: 2, marks: { bold: null } }],
    ],
    [
      'an unmark after an insertion',
      edit => [edit.insert(0, 'x'), edit.unmark(3, 5, 'bold')],
      1,
      [{ insert: 'x' }, { retain: 2 }, { retain: 1, marks: { bold: null } }],
    ],
    [
      'a comment that is removed twice',
      edit => [edit.mark(0, 1, 'note'), edit.removeMark('6@a'), edit.removeMark('6@a')],
      2,
      [],
    ],
  ])('the operations and editor steps of %s', (_, recipe, operations, steps) => {
    const [{ state }] = change(Note, start, recipe)
    expect(state[1].size - start.state[1].size).toBe(operations)
    expect(Note.changes(start.state, state)).toEqual(steps)
  })

  test.each<[MarkRule, boolean, number, number, string]>([
    [{}, false, 1, 3, 'before 2, before 4'],
    [{}, true, 0, 4, 'before 1, edge'],
    [{ grows: 'none' }, false, 0, 4, 'before 1, after 4'],
    [{ grows: 'none' }, true, 1, 3, 'after 1, before 4'],
    [{ grows: 'none' }, true, 0, 4, 'edge, edge'],
    [{ overlaps: true }, false, 1, 3, 'before 2, after 3'],
  ])('the rule %j (unmark: %s) anchors %i to %i at: %s', (rule, isUnmark, from, to, expected) => {
    const anchors = rangeOf(start.state[0], from, to, rule, isUnmark)
    const names = [anchors.start, anchors.end].map(at =>
      at ? `${at.isAfter ? 'after' : 'before'} ${at.counter}` : 'edge',
    )
    expect(names.join(', ')).toBe(expected)
  })
})

describe('a tree with the roots 1, 2 and 3, and 4 under 1', () => {
  const Tree = tree()
  const start = edited(Tree, edit => [null, null, null, '1@a'].map(parent => edit.create(parent)))
  const outline = (nodes: readonly TreeNode<null>[]): string =>
    nodes.map(({ id, children }) => id[0] + (children.length > 0 ? `(${outline(children)})` : '')).join(' ')

  writesNothing(Tree, start, {
    'a move to the same index': edit => edit.move('2@a', null, 1),
    'a move of the last node to the end': edit => edit.move('3@a', null),
    'deleting an unknown node': edit => edit.delete('9@a'),
  })

  test.each([
    ['1@a', null, 1, '2 1(4) 3'],
    ['1@a', null, 2, '2 3 1(4)'],
    ['3@a', null, 1, '1(4) 3 2'],
    ['4@a', null, 3, '1 2 3 4'],
    ['2@a', '1@a', 0, '1(2 4) 3'],
  ])('moving %s under %s at %i gives %s', (id, parent, index, expected) => {
    expect(outline(view(Tree, change(Tree, start, edit => edit.move(id, parent, index))[0]).roots)).toBe(expected)
  })

  test.each([
    ['2 3 1(4)', 1, [{ id: '2@a' }, { id: '3@a' }, { id: '1@a', children: [{ id: '4@a' }] }]],
    ['2 3', 1, [{ id: '2@a' }, { id: '3@a' }]],
    ['2 4 3', 2, [{ id: '2@a' }, { id: '4@a', parent: '1@a' }, { id: '3@a' }]],
  ])('reconciling it to %s takes %i writes', (expected, writes, roots) => {
    const [next] = reconcile(Tree, start, roots as never)
    expect(outline(view(Tree, next).roots)).toBe(expected)
    expect(countDots(next.seen) - countDots(start.seen)).toBe(writes)
  })

  test.each([
    ['5@a', '6 5'],
    ['7@a', '8 7'],
    ['7@b', '5 7'],
    ['2@a', '5 2'],
  ])('a new node beside the imported id %s gets an unused id', (id, expected) => {
    expect(outline(view(Tree, reconcile(Tree, start, [{}, { id }] as never)[0]).roots)).toBe(expected)
  })

  test('a node id is a dot in its canonical spelling', () => {
    const valid = ['1@a', `${counterMax}@a`]
    expect([...valid, '0@a', `${counterMax + 1}@a`, '01@a', '1e3@a', '@a', '1@', '11', 1].filter(isNodeId)).toEqual(
      valid,
    )
  })
})

describe('the changed ranges of an array draft', () => {
  const items = Array.from({ length: 40 }, (_, i) => i)

  test.each([
    [[16], ['16+1']],
    [[15], ['0+16']],
    [[23], ['23+1']],
    [[24], ['24+16']],
    [
      [17, 0],
      ['0+1', '17+1'],
    ],
    [[0, 16], ['0+17']],
    [[], []],
  ])('skip 16 or more untouched items: writes at %j give %j', (indices: number[], expected) => {
    const [assigned, cells] = [new Set(indices), new Map(indices.map(i => [i, -1]))]
    const keyOf = Object.assign(() => undefined, {
      tableOf: () => ({ pieces: [{ start: 0, slot: 0 }], cells, assigned }),
    })
    const ranges = rangesOf(
      items,
      items.map(i => cells.get(i) ?? i),
      keyOf,
    )
    expect(ranges.map(({ at, old }) => `${at}+${old.length}`)).toEqual(expected)
  })
})
