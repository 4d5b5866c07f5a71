// Typing beside deleted marks, overlapping marks by value, steps between versions, and the index of marks.

import {
  change,
  decode,
  type Edit,
  encode,
  merge,
  type Replica,
  redo,
  replica,
  richDocument,
  undo,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import type { Json } from '../../../../src/codec/value'
import { type BoundaryTree, withBoundary } from '../../../../src/types/sequences/rich-text/boundary-tree'
import { isBulk, opsBetween } from '../../../../src/types/sequences/rich-text/mark-layout'
import { probeOfIndex } from '../../../../src/types/sequences/rich-text/mark-lookup'
import { anchorAt, type MarkEntry, opsOf } from '../../../../src/types/sequences/rich-text/mark-op'
import type { OpenRich } from '../../../../src/types/sequences/rich-text/rich-edit'
import { errorNaming, naming } from '../../../support/naming'
import { User } from '../../users'

const Page = richDocument({ comment: { overlaps: true } })
type Page = Replica<typeof Page>
type Recipe = (page: Edit<typeof Page>) => unknown

const [plain] = change(Page, replica(Page, 'ann'), page => page.insert(0, 'abcdef'))
const edited = (from: Page, ...recipes: Recipe[]) =>
  recipes.reduce((page, recipe) => change(Page, page, recipe)[0], from)
const mark =
  (name: string, from: number, to: number, value: Json = true): Recipe =>
  page =>
    value === null ? page.unmark(from, to, name) : page.mark(from, to, name, value)
const link = (from: number, to: number, value: Json) => mark('link', from, to, value)
const remove =
  (at: number, count = 1): Recipe =>
  page =>
    page.delete(at, count)
const type =
  (at: number): Recipe =>
  page =>
    page.insert(at, 'X')

/** Writes spans as `ab[bold x]`: with the values of the marks, or their names for true. */
function shown(page: Page): string {
  const label = ([name, value]: [string, unknown]) =>
    value === true ? name : name === 'comment' ? Object.values(value as object).sort() : value
  return view(Page, page)
    .spans.map(({ text, marks }) => `${text}[${Object.entries(marks).map(label).join(' ')}]`)
    .join('')
}

describe('text that is typed beside deleted characters', () => {
  const typed = (at: number, ...recipes: Recipe[]) =>
    /X\w*\[(.*?)\]/.exec(shown(edited(plain, ...recipes, remove(at), type(at))))?.[1]

  // The end of a link on the deleted "c" puts the text after "c", where the bold "ab" has ended.
  test.each<[string, Recipe[], string]>([
    ['continues bold', [], 'bold'],
    ['goes behind the end of a link', [link(0, 3, 'x')], ''],
    ['ignores a link that has no text left', [link(2, 3, 'x')], 'bold'],
    ['ignores a link under a longer one', [link(0, 3, 'x'), link(0, 6, 'y')], 'bold y'],
    ['ignores a link that was removed', [link(0, 3, 'x'), link(0, 6, null)], 'bold'],
    ['ignores a link under an overridden one', [link(0, 3, 'x'), link(0, 6, 'y'), link(1, 2, 'z')], 'bold y'],
    ['counts a link that sticks out on the left', [link(0, 3, 'x'), link(1, 6, 'y')], 'y'],
    ['counts a link that sticks out on the right', [link(0, 3, 'x'), link(0, 2, 'y')], ''],
    ['counts a link over a longer one', [link(0, 6, 'y'), link(0, 3, 'x'), link(1, 2, 'z')], 'y'],
    ['counts a link under another mark', [link(0, 3, 'x'), mark('code', 0, 6), link(1, 2, 'z')], 'code'],
    ['goes behind a link whose rest was removed', [link(0, 6, 'x'), link(3, 6, null)], ''],
    ['goes behind the end of a comment', [mark('comment', 0, 3, 'x')], ''],
    ['ignores a removed comment', [page => page.removeMark(page.mark(0, 3, 'comment')!)], 'bold'],
    ['stays before a comment that starts there', [mark('comment', 2, 5, 'x')], 'bold'],
    ['stays inside a comment', [mark('comment', 0, 5, 'x')], 'bold x'],
    ['does not get a mark that starts there', [mark('code', 2, 5)], 'bold'],
  ])('%s', (_, recipes, expected) => {
    expect(typed(2, mark('bold', 0, 2), ...recipes)).toBe(expected)
  })

  test.each(['bold', 'link', 'comment'])('does not get a %s at the start of the text', name => {
    expect(typed(0, mark(name, 0, 3))).toBe('')
  })

  test('does not continue a link at the end of the text', () => {
    expect(typed(5, link(3, 6, 'x'))).toBe('')
  })
})

describe('an edit', () => {
  test.each<[string, Recipe, string]>([
    ['a replacement that is no string', page => page.replace(0, 2, 1 as never), 'replace'],
    ['a replacement with invalid marks', page => page.replace(0, 2, 'X', [] as never), 'plain object'],
    ['an invalid mark name', page => page.insert(0, 'X', JSON.parse('{"__proto__":1}')), '__proto__'],
    ['a text that is no string', page => page.set(1 as never), 'set'],
  ])('refuses %s before it changes anything', (_, recipe, fact) => {
    const next = edited(plain, page => expect(() => recipe(page)).toThrow(naming(fact)))
    expect(next).toBe(plain)
  })

  test('refuses an index that is a fraction', () => {
    expect(() => edited(plain, type(0.5))).toThrow(errorNaming('argument', '0.5'))
  })

  test('sets the text and keeps its marks, and writes nothing for empty ranges', () => {
    const bold = edited(plain, mark('bold', 0, 3))
    expect(shown(edited(bold, page => page.set('aXbcde')))).toBe('aXbc[bold]de[]')
    expect(edited(bold, mark('bold', 1, 1, null), page => page.insert(1, '', { code: true }))).toBe(bold)
  })

  test('adds a given comment to new text, beside the one around it', () => {
    const page = edited(plain, mark('comment', 0, 6, 'x'), page => page.insert(3, 'X', { comment: 'y' }))
    expect(shown(page)).toBe('abc[x]X[x,y]def[x]')
  })

  test('removes blocks only from the characters that have one', () => {
    const page = edited(plain, mark('block', 1, 3, 'x'), mark('block', 0, 6, null))
    expect([shown(page), opsOf(page.state[1]).length]).toEqual(['abcdef[]', 4])
  })
})

describe('overlapping marks by value', () => {
  const commented = edited(plain, mark('comment', 1, 4, 'x'))
  const idsOf = (page: Page) => new Set(view(Page, page).spans.flatMap(({ marks }) => Object.keys(marks.comment ?? {})))

  test.each<[string, from: number, to: number, Json[], string, ids: number, operations: number]>([
    ['stay if they are given again', 2, 3, ['x'], 'a[]bcd[x]ef[]', 1, 1],
    ['are cut in the middle', 2, 3, [], 'a[]b[x]c[]d[x]ef[]', 1, 4],
    ['are cut at the start', 1, 3, [], 'abc[]d[x]ef[]', 1, 3],
    ['are continued under their id', 4, 6, ['x'], 'a[]bcdef[x]', 1, 2],
    ['get a new id for another value', 4, 6, ['y'], 'a[]bcd[x]ef[y]', 2, 2],
    ['are added', 2, 3, ['x', 'y'], 'a[]b[x]c[x,y]d[x]ef[]', 2, 2],
  ])('%s', (_, from, to, values, ...expected) => {
    const next = edited(commented, page =>
      expect((page as OpenRich).setOverlapping(from, to, 'comment', values)).toBe(true),
    )
    expect([shown(next), idsOf(next).size, opsOf(next.state[1]).length]).toEqual(expected)
  })

  test('are written without a rule only where such marks exist', () => {
    const Bare = richDocument()
    change(Bare, commented, page => {
      const isWritten = (at: number, name: string) => (page as OpenRich).setOverlapping(at, at + 1, name, ['y'])
      expect([isWritten(0, 'comment'), isWritten(1, 'bold'), isWritten(1, 'comment')]).toEqual([false, false, true])
    })
  })

  test('a snapshot has the earlier marks, and knows where a new one may merge', () => {
    edited(plain, link(0, 2, 'x'), page => {
      const { marksAt, mayMerge } = (page as OpenRich).snapshot()
      page.unmark(0, 6, 'link')
      expect(marksAt(0)).toEqual({ link: 'x' })
      const merges = [mayMerge(1, 3, 'link'), mayMerge(2, 3, 'link'), mayMerge(1, 3, 'bold'), mayMerge(4, 5, 'comment')]
      expect(merges).toEqual([true, false, false, true])
    })
  })
})

describe('a later version', () => {
  const marked = edited(plain, mark('bold', 2, 4))
  const bold = { bold: true }

  test.each<[string, Recipe[], object[], string]>([
    [
      'a deletion before a new mark',
      [remove(0), mark('bold', 0, 5)],
      [{ delete: 1 }, { retain: 1, marks: bold }, { retain: 2 }, { retain: 2, marks: bold }],
      'bcdef[bold]',
    ],
    [
      'an insertion before a removed mark',
      [type(0), mark('bold', 1, 4, null)],
      [{ insert: 'X' }, { retain: 2 }, { retain: 1, marks: { bold: null } }],
      'Xabc[]d[bold]ef[]',
    ],
    [
      'edits in the first and the last span',
      [type(5), type(1)],
      [{ retain: 1 }, { insert: 'X' }, { retain: 4 }, { insert: 'X' }],
      'aXb[]cd[bold]eXf[]',
    ],
    [
      'adjacent equal marks',
      [link(0, 1, 'x'), link(1, 2, 'x')],
      [{ retain: 2, marks: { link: 'x' } }],
      'ab[x]cd[bold]ef[]',
    ],
    ['an unmark from the start', [link(0, 2, null)], [], 'ab[]cd[bold]ef[]'],
  ])('with %s has minimal steps, and updates its spans', (_, recipes, steps, expected) => {
    const { spans } = view(Page, marked)
    const next = edited(marked, ...recipes)
    expect([Page.changes(marked.state, next.state), shown(next)]).toEqual([steps, expected])
    expect(view(Page, next).spans === spans).toBe(steps.length === 0)
  })

  test('shows marks that arrived before their text', () => {
    const [longer, text] = change(Page, marked, page => page.insert(3, 'XYZ'))
    const [, marks] = change(Page, longer, page => [
      link(0, 4, 'x')(page),
      link(5, 9, 'y')(page),
      mark('code', 4, 5)(page),
    ])
    // The index of marks is updated for the first, and built for the second.
    const merged = merge(Page, marked, marks)
    for (const early of [merged, replica(Page, 'bob', decode(Page, encode(Page, merged)))]) {
      expect(shown(early)).toBe(shown(marked))
      expect(shown(merge(Page, early, text))).toBe('ab[x]cX[bold x]Y[bold code]Zd[bold y]ef[y]')
    }
  })

  test('shows an older concurrent mark only where no newer one covers it', () => {
    const older = edited(replica(Page, 'al', plain), link(0, 4, 'x'))
    const newer = edited(plain, link(2, 6, 'y'))
    expect([shown(newer), shown(merge(Page, newer, older))]).toEqual(['ab[]cdef[y]', 'ab[x]cdef[y]'])
  })

  test('is compared in one pass only if it has many new operations', () => {
    const blocks = (count: number) => edited(plain, page => page.insert(0, 'X'.repeat(count), { block: 1 })).state
    const [some, many] = [blocks(32), blocks(33)]
    expect([isBulk(plain.state, some), isBulk(plain.state, many), isBulk(some, many)]).toEqual([false, true, false])
  })
})

test('a range finds all operations on it, including overridden ones', () => {
  const ranges = [
    [0, 1],
    [0, 5],
    [1, 3],
    [2, 3],
    [3, 6],
    [4, 5],
    [5, 6],
  ] as const
  for (const name of ['bold', 'link']) {
    const { state } = edited(plain, page => ranges.map(([from, to]) => page.mark(from, to, name, `${from}${to}`)))
    for (let at = 0; at < 6; at++) {
      const probe = probeOfIndex(state[0], at)
      const found = (to: typeof probe | null) => Array.from(opsBetween(state, probe, to), op => op.value?.value).sort()
      const reaching = ranges.filter(([, to]) => to > at)
      const expected = [reaching.filter(([from]) => from <= at), reaching].map(all => all.map(range => range.join('')))
      expect([found(probe), found(null)]).toEqual(expected)
    }
  }
})

test.each([1, 7, 12, 30])('the tree of boundaries stays ordered and balanced, in steps of %i', step => {
  let tree: BoundaryTree = null
  let isBalanced = true
  const order: number[] = []
  function heightOf(node: BoundaryTree): number {
    if (node === null) return 0
    const left = heightOf(node.left)
    order.push(node.anchor!.counter)
    const right = heightOf(node.right)
    isBalanced &&= Math.abs(left - right) <= 1 && node.height === 1 + Math.max(left, right)
    return node.height
  }
  for (let i = 0; i < 35; i++) {
    const counter = (i * step) % 31
    const anchor = anchorAt({ id: plain.id, counter }, true)
    tree = withBoundary(tree, {} as MarkEntry, anchor, other => other!.counter - counter)
    order.length = 0
    heightOf(tree)
  }
  expect([isBalanced, order]).toEqual([true, Array.from({ length: 31 }, (_, i) => i)])
})

test.each<[string, Recipe[]]>([
  ['a link over two others and a gap', [link(0, 2, 'x'), link(3, 5, 'y'), link(1, 6, 'z')]],
  ['two marks in one step', [link(0, 6, 'x'), page => [link(1, 4, 'y')(page), link(2, 5, 'z')(page)]]],
  ['an unmark of everything', [mark('bold', 1, 3), mark('bold', 0, 6, null)]],
])('undo and redo go through %s', (_, recipes) => {
  const ann = Object.assign(new User(Page, 'ann'), { now: plain })
  const views = [shown(plain), ...recipes.map(recipe => shown(ann.edit(recipe).now))]
  const step = (verb: typeof undo) => () => shown(ann.undo(verb).now)
  expect(recipes.map(step(undo)).reverse()).toEqual(views.slice(0, -1))
  expect(recipes.map(step(redo))).toEqual(views.slice(1))
})
