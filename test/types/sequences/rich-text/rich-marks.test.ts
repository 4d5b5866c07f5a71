// Marks under reconcile, undo, compaction and `why`, case by case.

import {
  at,
  compact,
  type Edit,
  facetsOf,
  list,
  redo,
  richDocument,
  richText,
  undo,
  type Value,
  versionOf,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { opsOf } from '../../../../src/types/sequences/rich-text/mark-op'
import { slow } from '../../../support/depth'
import { errorNaming } from '../../../support/naming'
import { pair, User } from '../../users'

const Note = richText({ bold: {}, link: { grows: 'none' }, comment: { overlaps: true } })
type Recipe = (note: Edit<typeof Note>) => unknown
type Spans = Value<typeof Note>['spans']

/** Writes spans as `ab[bold=true]`, without the ids of comments. */
function line(spans: Spans): string {
  const label = ([name, value]: [string, unknown]) =>
    `${name}=${name === 'comment' ? Object.values(value as object).sort() : value}`
  return spans.map(({ text, marks }) => `${text}[${Object.entries(marks).sort().map(label).join(' ')}]`).join('')
}
const shown = (user: User<typeof Note>) => line(user.view.spans)
const operations = (user: User<typeof Note>) => opsOf(user.now.state[1]).length
const users = () => pair(Note, 'abcdef')
const link =
  (from: number, to: number, value: string): Recipe =>
  note =>
    note.mark(from, to, 'link', value)
const bold =
  (from: number, to: number): Recipe =>
  note =>
    note.mark(from, to, 'bold', true)
const unbold =
  (from: number, to: number): Recipe =>
  note =>
    note.unmark(from, to, 'bold')
const comment =
  (from: number, to: number, value = 'x'): Recipe =>
  note =>
    note.mark(from, to, 'comment', value)
const uncomment: Recipe = note => note.removeMark('1@ann')
const annAfter = (...recipes: Recipe[]) => recipes.reduce((user, recipe) => user.edit(recipe), users()[0])

describe('reconcile', () => {
  test.each<[string, unknown, string]>([
    ['a number', 1, 'array of spans'],
    ['an empty object', {}, 'array of spans'],
    ['a span that is a string', ['a'], 'spans'],
    ['a span without text', [{ marks: {} }], 'spans'],
    ['marks in an array', [{ text: 'a', marks: [] }], 'spans'],
    ['an unknown mark', [{ text: 'a', marks: { color: 1 } }], 'bold, comment, link'],
    ['a comment without an id', [{ text: 'a', marks: { comment: 'x' } }], 'comment'],
    ['a text that contradicts the spans', { text: 'b', spans: [{ text: 'a' }] }, '"text"'],
    ['two values for one comment', ['x', 'y'].map(id => ({ text: 'a', marks: { comment: { id } } })), 'comment'],
  ])('refuses %s', (_, next, fact) => {
    expect(() => users()[0].set(next)).toThrow(errorNaming('value', fact))
  })

  test.each<[string, (now: User<typeof Note>['view']) => unknown, string]>([
    ['only a text', () => ({ text: 'abcd' }), 'ab[link=x]cd[]'],
    ['a new text beside the old spans', now => ({ ...now, text: 'abcd' }), 'ab[link=x]cd[]'],
    ['new spans beside the old text', now => ({ ...now, spans: [{ text: 'abc' }] }), 'abc[]'],
    ['only spans', () => ({ spans: [{ text: 'abc', marks: { comment: null } }] }), 'abc[]'],
    ['a text and spans that agree', () => ({ text: 'ab', spans: [{ text: 'ab' }] }), 'ab[]'],
  ])('accepts %s', (_, next, expected) => {
    const ann = annAfter(link(0, 2, 'x'))
    expect(shown(ann.set(next(ann.view)))).toBe(expected)
  })

  test('writes one operation for each stretch of adjacent spans with the same value', () => {
    const [ann] = users()
    const comment = { id: 'x' }
    ann.set([
      { text: 'a', marks: { link: 'x', comment } },
      { text: 'b', marks: { link: 'x', bold: true, comment } },
      { text: 'c', marks: { link: 'y' } },
      { text: '', marks: { comment: { empty: 'z' } } },
      { text: 'd' },
      { text: 'ef', marks: { link: 'y', comment } },
    ])
    expect(shown(ann)).toBe('a[comment=x link=x]b[bold=true comment=x link=x]c[link=y]d[]ef[comment=x link=y]')
    expect(operations(ann)).toBe(6)
    expect(ann.view.spans[0]!.marks.comment).toEqual(ann.view.spans[4]!.marks.comment)
  })

  test.each<[string, object[], string, ids: unknown[]]>([
    ['keeps its id if it moves', [{}, { '1@ann': 'x' }], 'abc[]def[comment=x]', ['1@ann']],
    ['keeps its id if its value changes', [{ '1@ann': 'y' }, {}], 'abc[comment=y]def[]', ['1@ann']],
    ['stays if it is given under another id', [{ other: 'x' }, {}], 'abc[comment=x]def[]', ['1@ann']],
    ['is replaced by a different one', [{ other: 'y' }, {}], 'abc[comment=y]def[]', [expect.not.stringMatching(/^1@/)]],
    [
      'can get an equal one beside it',
      [{ '1@ann': 'x', other: 'x' }, {}],
      'abc[comment=x,x]def[]',
      ['1@ann', expect.any(String)],
    ],
    ['is removed if it is left out', [{}, {}], 'abcdef[]', []],
  ])('a comment %s', (_, comments, expected, ids) => {
    const ann = annAfter(comment(0, 3)).set(
      ['abc', 'def'].map((text, i) => ({ text, marks: { comment: comments[i] } })),
    )
    expect([shown(ann), ann.view.spans.flatMap(({ marks }) => Object.keys(marks.comment ?? {}))]).toEqual([
      expected,
      ids,
    ])
  })

  test('changes nothing for a copy of the value, even if comments have other ids', () => {
    const ann = annAfter(comment(0, 3), comment(0, 3), link(1, 4, 'x'))
    const { now } = ann
    const copy = JSON.stringify(ann.view)
    for (const json of [copy, copy.replaceAll('@ann', '@cy')]) expect(ann.set(JSON.parse(json)).now).toBe(now)
  })
})

test('why lists the marks that show as winners, and the covered ones as losers', () => {
  const { winners, losers } = facetsOf(Note).why(annAfter(link(1, 2, 'x'), link(0, 3, 'y')).now.state)
  const stamp = expect.any(Number)
  expect(winners.filter(({ key }) => key)).toEqual([{ dot: '2@ann', key: 'link', value: 'y', stamp }])
  expect(losers).toEqual([{ dot: '1@ann', key: 'link', value: 'x', stamp }])
})

describe('undo', () => {
  test.each<[string, Recipe[]]>([
    ['a link over two others and a gap', [link(0, 2, 'x'), link(3, 5, 'y'), link(1, 6, 'z')]],
    ['an unmark in the middle', [bold(0, 6), unbold(2, 4), bold(3, 5)]],
    ['an unmark of everything', [bold(1, 3), unbold(0, 6)]],
    [
      'two marks in one step',
      [link(0, 6, 'x'), note => [link(1, 4, 'y')(note), link(2, 5, 'z')(note), bold(0, 2)(note)]],
    ],
    ['a comment and its removal', [comment(1, 4), comment(2, 5, 'y'), uncomment]],
    ['deleting marked text', [bold(1, 3), link(2, 4, 'x'), comment(0, 3), note => note.delete(1, 4)]],
    ['deleting plain text between marks', [bold(0, 6), unbold(2, 4), note => note.delete(2, 2)]],
  ])('goes back and forth through %s', slow, (_, recipes) => {
    for (const compacts of [false, true]) {
      const [ann] = users()
      const views = [shown(ann), ...recipes.map(recipe => shown(ann.edit(recipe)))]
      const step = (verb: typeof undo) => () => shown((compacts ? ann.compact() : ann).undo(verb))
      expect(recipes.map(step(undo)).reverse()).toEqual(views.slice(0, -1))
      expect(recipes.map(step(redo))).toEqual(views.slice(1))
    }
  })

  test('of a removal restores the comment under its id', () => {
    for (const ann of [annAfter(comment(0, 6), uncomment), annAfter(comment(0, 6), uncomment).compact()])
      expect(ann.undo().view.spans[0]!.marks).toEqual({ comment: { '1@ann': 'x' } })
  })

  test('of a comment that has moved puts it back', () => {
    const ann = annAfter(comment(0, 3)).set([{ text: 'abc' }, { text: 'def', marks: { comment: { '1@ann': 'x' } } }])
    expect([undo, undo].map(verb => shown(ann.undo(verb)))).toEqual(['abc[comment=x]def[]', 'abcdef[]'])
  })

  test.each(['al', 'cy'])('of a mark leaves the later mark of %s, with one operation for each part beneath', id => {
    const ann = annAfter(link(0, 2, 'x'), link(0, 6, 'y'))
    const other = new User(Note, id).hear(ann).edit(link(3, 4, 'z'))
    expect(shown(ann.hear(other).undo())).toBe('ab[link=x]c[]d[link=z]ef[]')
    expect(operations(ann) - 3).toBeLessThanOrEqual(4)
  })

  test.each(['al', 'cy'])('of a mark shows the concurrent mark of %s', id => {
    const [ann] = users()
    const other = new User(Note, id).hear(ann).edit(link(2, 5, 'z'))
    expect(
      shown(
        ann
          .edit(link(0, 4, 'y'))
          .hear(other)
          .undo(),
      ),
    ).toBe('ab[]cde[link=z]f[]')
  })

  test.each<[string, first: Recipe, later: Recipe, string]>([
    ['outside a later mark', link(0, 1, 'x'), bold(2, 7), 'YY[]'],
    ['with a mark that was removed since', bold(0, 6), unbold(1, 7), 'YY[bold=true]'],
    ['with its old link', link(0, 6, 'x'), link(1, 7, 'y'), 'YY[link=x]'],
  ])('of a deletion copies text that a compaction has dropped %s', (_, first, later, expected) => {
    // Only the inside of a deleted range is dropped.
    const ann = annAfter(
      first,
      note => [note.insert(3, 'XZ'), note.insert(4, 'YY')],
      note => note.delete(3, 4),
    ).compact()
    const bob = new User(Note, 'bob')
      .hear(ann)
      .edit(note => note.insert(0, '>'))
      .edit(later)
    expect(
      line(
        ann
          .hear(bob)
          .undo()
          .view.spans.filter(({ text }) => text.includes('Y')),
      ),
    ).toBe(expected)
  })

  test('of clearing the text restores its marks', () => {
    const ann = annAfter(bold(0, 2), comment(1, 6), note => note.clear())
    expect(shown(ann.undo())).toBe('a[bold=true]b[bold=true comment=x]cdef[comment=x]')
  })

  test('restores text whose marks grow as before', () => {
    const ann = annAfter(bold(0, 2), link(3, 5, 'x'), note => note.delete(0, 6))
      .compact()
      .undo()
    ann.edit(note => [note.insert(5, '!'), note.insert(2, '!')])
    expect(shown(ann)).toBe('ab![bold=true]c[]de[link=x]!f[]')
  })

  test.each<[string, Recipe]>([
    ['a link inside', link(2, 4, 'y')],
    ['a link over all', link(0, 6, 'y')],
    ['bold at the start', bold(0, 3)],
    ['bold at the end', bold(3, 6)],
    ['a comment', comment(1, 3)],
  ])('of %s works in a row that was restored as a copy', (_, recipe) => {
    const [ann] = pair(list(Note), [[{ text: 'a' }, { text: 'bcd', marks: { link: 'x' } }, { text: 'ef' }]])
    const first = (user = ann) => line(user.view[0]!.spans)
    const before = first()
    ann.edit(rows => recipe(rows.at(0)))
    const marked = first()
    ann.set([]).compact()
    expect([undo, undo, redo].map(verb => first(ann.undo(verb)))).toEqual([marked, before, marked])
  })
})

describe('a compaction', () => {
  test.each<[string, Recipe[], stable: number, left: number]>([
    ['drops a mark under an equal range', [link(1, 3, 'x'), link(1, 3, 'y')], 2, 1],
    ['keeps a mark under an unstable one', [link(1, 3, 'x'), link(0, 4, 'y')], 1, 2],
    ['keeps a mark that reaches out on the left', [link(0, 3, 'x'), link(1, 4, 'y')], 2, 2],
    ['keeps a mark that reaches out on the right', [link(1, 5, 'x'), link(1, 4, 'y')], 2, 2],
    [
      'drops marks under several later ones',
      [link(0, 1, 'v'), link(2, 3, 'w'), link(4, 6, 'x'), link(0, 2, 'y'), link(1, 6, 'z')],
      5,
      2,
    ],
    [
      'drops a mark under a wide one that has narrow ones above',
      [link(3, 5, 'w'), link(0, 6, 'x'), link(1, 2, 'y'), link(2, 3, 'z')],
      4,
      3,
    ],
    ['keeps a mark of another name', [link(1, 3, 'x'), bold(0, 6)], 2, 2],
    ['drops a mark and its unmark', [bold(1, 3), unbold(1, 3)], 2, 0],
    ['keeps an unstable unmark', [bold(1, 3), unbold(1, 3)], 1, 2],
    ['keeps an unmark with a mark beneath', [bold(0, 6), unbold(2, 3)], 2, 2],
    ['drops an unmark that only touches its neighbours', [bold(0, 2), bold(4, 6), bold(2, 4), unbold(2, 4)], 4, 2],
    ['drops a comment and its removal', [comment(1, 3), uncomment], 2, 0],
    ['keeps a comment whose removal is unstable', [comment(1, 3), uncomment], 1, 2],
    ['keeps a comment under another one', [comment(1, 3), comment(0, 6)], 2, 2],
  ])('%s', (_, recipes, stable, left) => {
    const horizon = versionOf(annAfter(...recipes.slice(0, stable)).now.seen)
    const ann = annAfter(...recipes)
    const before = shown(ann)
    ann.keep(compact(Note, ann.now, horizon))
    expect([shown(ann), operations(ann)]).toEqual([before, left])
    expect(compact(Note, ann.now, horizon)[0].state).toBe(ann.now.state)
  })
})

describe('a rich document', () => {
  const Page = richDocument()

  test('shows its past marks until a compaction drops one', () => {
    const ann = new User(Page, 'ann')
    const steps: ((page: Edit<typeof Page>) => unknown)[] = [
      () => {},
      page => page.insert(0, 'ab'),
      page => page.mark(0, 2, 'color', 'red'),
      page => page.mark(0, 2, 'color', 'blue'),
    ]
    const versions = steps.map(step => ann.edit(step).now)
    const past = (i: number) => view(Page, at(Page, ann.now, versionOf(versions[i]!.seen)))
    expect([0, 1, 2, 3].map(past)).toEqual(versions.map(version => view(Page, version)))
    ann.edit(page => page.mark(0, 1, 'bold', true))
    ann.keep(compact(Page, ann.now, versionOf(versions[3]!.seen)))
    expect(past(3)).toEqual(view(Page, versions[3]!))
    expect(() => past(2)).toThrow(expect.objectContaining({ code: 'history' }))
  })

  test.each(['block', 'embed'])('refuses a rule for %s', name => {
    expect(() => richDocument({ [name]: {} })).toThrow(errorNaming('argument', name))
  })
})
