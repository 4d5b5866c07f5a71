// Lines and marks that editors write at the same time: splits, joins, deletions, undo and fields that merge.

import { merge, redo, richDocument } from 'meldkit'
import type { Changes } from 'meldkit/edit'
import { describe, expect, test } from 'vitest'
import type { Json } from '../../../../src/codec/value'
import { richModel } from '../../../../src/edit/rich-model'
import { opsOf, separator } from '../../../../src/types/sequences/rich-text/mark-op'
import type { OpenRich } from '../../../../src/types/sequences/rich-text/rich-edit'
import { after } from '../../../edit/model-editor'
import { User } from '../../users'

const Page = richDocument()
const model = richModel(
  () => true,
  name => name === 'comment',
)(Page)

/** In a printed page, "|" ends a paragraph, "#" a heading and ">" a quote. */
const blocks: Record<string, Json> = { '|': null, '#': { type: 'heading' }, '>': { type: 'quote' } }
const unitOf = (sign: string) => (sign in blocks ? '\n' : sign)

/** A user with an editor. */
class Author extends User<typeof Page> {
  constructor(id: string) {
    super(Page, id)
  }
  /** Skips the encoding, which would take most of the time. */
  override hear(other: User<typeof Page>) {
    this.now = merge(Page, this.now, other.now)
    return this
  }
  get repairs(): Changes {
    return model.repairs?.(this.now.state, 0, Infinity) ?? []
  }
  get units() {
    return after(after([], model.changes(undefined, this.now.state)), this.repairs)
  }
  get printed(): string {
    const signOf = ({ block = null }: { block?: Json }) =>
      Object.keys(blocks).find(sign => JSON.stringify(blocks[sign]) === JSON.stringify(block)) ?? '?'
    return this.units.map(([unit, marks]) => (unit === '\n' ? signOf(marks) : unit)).join('')
  }
  /** Stores the repairs, and then the changes. */
  write(changes: Changes = []) {
    for (const steps of [this.repairs, changes])
      if (steps.length > 0) this.edit(edit => model.write(edit, steps, () => (edit as OpenRich).scope.read()))
    return this
  }
  /** Edits from a printed part on. In `script`, "(…)" is deleted, "[…]" is inserted, and the rest gets its block. */
  at(part: string, script: string) {
    const { printed } = this
    let at = printed.indexOf(part)
    const changes: Changes[number][] = [{ retain: at }]
    for (const [kept, deleted, inserted] of script.matchAll(/\((.*?)\)|\[(.*?)\]|./g)) {
      if (deleted) changes.push({ delete: deleted.length })
      else if (!inserted)
        changes.push(kept === printed[at] ? { retain: 1 } : { retain: 1, marks: { block: blocks[kept]! } })
      for (const sign of inserted ?? '')
        changes.push({ insert: unitOf(sign), marks: blocks[sign] ? { block: blocks[sign] } : {} })
      if (!inserted) at += (deleted ?? kept).length
    }
    return this.write(changes)
  }
  format(at: number, length: number, marks: Record<string, Json>) {
    return this.write([{ retain: at }, { retain: length, marks }])
  }
}

const start = new Author('start').at('', '[ab|cd#ef|gh]')

const pair = (from = start): [Author, Author] => [new Author('ann').hear(from), new Author('bob').hear(from)]

/** Returns two pairs of authors, so that each role has the higher id once. */
const pairs = () => [pair(), pair().reverse() as [Author, Author]]

type Step = (author: Author) => Author

describe('concurrent edits of ab|cd#ef|gh|', () => {
  /** The script begins at its first letter that is not inserted. */
  const run = (author: Author, script: string) => author.at(/[a-z]/.exec(script)![0], script)

  test.each([
    ['a joined line gets the new block of its first part', 'ab(|)cd|', 'ab>', 'abcd>ef|gh|'],
    ['a joined line ignores the new block of its second part', 'ab(|)cd|', 'cd>', 'abcd|ef|gh|'],
    ['a new line between two lines cancels their join', 'ef(|)', '[N|]gh', 'ab|cd#ef|N|gh|'],
    ['a paragraph whose join is cancelled by a quote stays a paragraph', 'ef(|)', '[N>]gh', 'ab|cd#ef|N>gh|'],
    ['a heading whose join is cancelled by two lines stays a heading', 'cd(#)ef#', '[N|O>]ef', 'ab|cd#N|O>ef#gh|'],
    ['a line that is cut and joined ignores the block of a new line', 'a(b|cd#e)f', '[N>]cd', 'a|N>f|gh|'],
    ['a line that is cut and joined ignores the block of a new last line', 'a(b|cd#e)f', '[N>]ef', 'a|N>f|gh|'],
    ['text typed into a joined line stays between its neighbours', 'ab(|)cd|', '[X]cd', 'abXcd|ef|gh|'],
    ['a line that is split twice gives a new block to its first part', 'e[|X|]f', 'ef>', 'ab|cd#e>X|f|gh|'],
    ['two cuts in one line give a new block to its first part', 'e[|]f[|X]', 'ef>', 'ab|cd#e>f|X|gh|'],
    ['two split lines each give a new block to their first part', 'a[|]b|cd#e[|]f', 'ab>cd#ef#', 'a>b|cd#e#f|gh|'],
    ['text typed into a line between two joined ones keeps its line', 'a(b|cd#e)f', 'c[X]d', 'a|X#f|gh|'],
    ['text typed into a line that was emptied and joined keeps its line', 'cd(#ef)#', 'e[X]f', 'ab|cd#X#gh|'],
    ['text typed into two deleted lines keeps both', '(cd#ef|)', 'c[X]d#e[Y]f', 'ab|X#Y|gh|'],
    ['text typed into the deleted first line keeps it', '(ab|)', 'a[X]b', 'X|cd#ef|gh|'],
    ['text typed into the deleted last line keeps it', '(gh|)', 'g[X]h', 'ab|cd#ef|X|'],
    ['a line that is inserted before a deleted one stays apart', '(cd#)', '[N>]cd', 'ab|N>ef|gh|'],
    ['a line that is split during its deletion leaves no empty line', '(cd#)', 'c[X#]d', 'ab|X#ef|gh|'],
  ])('%s', (_, one, other, expected) => {
    for (const [ann, bob] of pairs()) expect(run(ann, one).hear(run(bob, other)).printed).toBe(expected)
  })

  test.each<[string, Step, string]>([
    ['reconcile', ann => ann.set('ab\nef\ngh\n'), 'ab|X#ef|gh|'],
    ['two deletions from the top', ann => ann.at('ab', '(ab|)').at('cd', '(cd#)'), 'X#ef|gh|'],
    ['two deletions from the bottom', ann => ann.at('ef', '(ef|)').at('cd', '(cd#)'), 'ab|X#gh|'],
    ['a redo', ann => ann.at('cd', '(cd#)').undo().undo(redo), 'ab|X#ef|gh|'],
  ])('text typed into a line keeps it against %s', (_, remove, expected) => {
    for (const [ann, bob] of pairs()) expect(remove(ann).hear(bob.at('cd', 'c[X]')).printed).toBe(expected)
  })

  test('a block that is set after a split stays on its half', () => {
    for (const [ann, bob] of pairs()) {
      bob.hear(ann.at('ef', 'e[|]f')).at('f', 'f>')
      expect(ann.at('e', 'e#').hear(bob).printed).toBe('ab|cd#e#f>gh|')
    }
  })

  test('a block stays with its text if a new start of the line is split off', () => {
    for (const [ann, bob] of pairs()) {
      ann.at('ef', '[X]').at('X', 'X[|]')
      expect(ann.hear(bob.at('ef', 'ef>')).printed).toMatch(/^ab\|cd#X.ef>gh\|$/)
    }
  })
})

describe('a deleted line that concurrent text has kept', () => {
  /** Ann has deleted the heading, and Bob has typed into it. */
  function kept(): [Author, Author] {
    const [ann, bob] = pair()
    return [ann.at('cd', '(cd#)').hear(bob.at('cd', 'c[X]')), bob.hear(ann)]
  }

  test('has its line feed stored by the next edit, and needs no repair then', () => {
    const [ann] = kept()
    expect(ann.view.text).toBe('ab\nXef\ngh\n')
    expect([ann.write().view.text, ann.repairs]).toEqual(['ab\nX\nef\ngh\n', []])
  })

  test('hides the second of two stored line feeds, even if only its own position is searched', () => {
    const [ann, bob] = kept()
    const older = ann.write().now.state
    const near = (from: number) => model.repairs?.(ann.now.state, from, from + 1, older)
    expect(ann.hear(bob.write()).printed).toBe('ab|X#ef|gh|')
    expect([near(4), near(5)]).toEqual([ann.repairs, ann.repairs])
    expect(ann.write().view.text).toBe('ab\nX\nef\ngh\n')
  })

  test('can be joined with the next line for good', () => {
    const [, bob] = kept()
    expect(bob.at('X', 'X(#)').printed).toBe('ab|Xef|gh|')
  })

  test('can be joined with the next line by a program', () => {
    const [, bob] = kept()
    expect(bob.write().set('ab\nXef\ngh\n').printed).toBe('ab|Xef|gh|')
  })

  test('can be joined with the line before for good', () => {
    const [, bob] = kept()
    expect(bob.at('ab', 'ab(|)').printed).toBe('abX#ef|gh|')
  })

  test('is whole again after an undo, with the text that was appended since', () => {
    const [ann, bob] = kept()
    expect(ann.hear(bob.at('X', 'X[Y]')).undo().printed).toMatch(/^ab\|c[XYd]{3}#ef\|gh\|$/)
  })

  test('is kept again if it is deleted during further typing', () => {
    const [ann, bob] = kept()
    ann.hear(bob.at('X', '[W]')).at('WX', '(WX#)')
    expect(ann.hear(bob.at('WX', 'W[Y]')).printed).toBe('ab|Y#ef|gh|')
  })

  test('gets the concurrent block of a user who has stored it', () => {
    const [ann, bob] = kept()
    expect(ann.write().hear(bob.at('X', 'X>')).printed).toBe('ab|X>ef|gh|')
  })

  test('does not hide another stored line that is empty', () => {
    const [ann, bob] = pair()
    ann.at('cd', '(cd#ef|)').hear(bob.at('cd', 'c[X]d#e[Y]'))
    expect(ann.at('Y', '(Y)').printed).toBe('ab|X#|gh|')
  })

  test('survives a compaction', () => {
    const [ann] = kept()
    expect(ann.compact().printed).toBe('ab|X#ef|gh|')
  })
})

describe('undo', () => {
  test('of a new line keeps the line for text that another user has typed there', () => {
    const [ann, bob] = pair()
    bob.hear(ann.at('ef', '[MN>]')).at('MN', 'M[X]')
    const early = Object.assign(new Author(ann.now.id), { now: ann.now, history: ann.history }).undo().hear(bob)
    expect([early.printed, ann.hear(bob).undo().printed]).toEqual(['ab|cd#X>ef|gh|', 'ab|cd#X>ef|gh|'])
  })

  test('of a new line that another user has joined with the next one adds no line', () => {
    const [ann, bob] = pair()
    bob.hear(ann.at('ef', '[MN|]')).at('MN', 'M[X]N(|)')
    expect(ann.hear(bob).undo().printed).toBe('ab|cd#Xef|gh|')
  })

  test('of a deletion restores a line that can be joined for good', () => {
    const [ann, bob] = pair()
    ann.at('cd', '(cd#)').undo()
    expect([ann.printed, ann.repairs]).toEqual([start.printed, []])
    bob.hear(ann).edit(page => page.delete(5))
    expect(bob.printed).toBe('ab|cdef|gh|')
  })

  test.each<[string, Step, string]>([
    ['keeps the new block of the first half', bob => bob.at('e', 'e>'), 'ab|cd#ef>gh|'],
    ['ignores a mark on the first half', bob => bob.format(6, 2, { bold: true }), 'ab|cd#ef|gh|'],
    ['ignores the block of another line', bob => bob.at('ab', 'ab>'), 'ab>cd#ef|gh|'],
  ])('of a split %s', (_, step, expected) => {
    const [ann, bob] = pair()
    expect(ann.hear(step(bob.hear(ann.at('ef', 'e[#]f')))).undo().printed).toBe(expected)
  })

  test('of a split of the last line joins it, also if another user has deleted its second half', () => {
    const [ann, bob] = pair()
    bob.hear(ann.at('gh', 'g[|]h')).at('g', 'g>(h|)')
    expect(ann.hear(bob).undo().printed).toMatch(/^ab\|cd#ef\|g.$/)
  })

  test('of a new line does not pass its new block on to the next line', () => {
    const [ann, bob] = pair()
    expect(ann.hear(bob.hear(ann.at('ef', '[N|]')).at('N', 'N>')).undo().printed).toBe(start.printed)
  })
})

describe('marks with fields', () => {
  const line = (...parents: Json[]) => ({ type: 'paragraph', parents })
  const [bullets, numbers, item] = [{ type: 'bulletList' }, { type: 'orderedList' }, { type: 'listItem' }]
  const done = { ...item, attrs: { done: true } }
  const cell = (id: string, attrs?: Json) => ({ type: 'cell', id, ...(attrs ? { attrs } : {}) })
  const quotes = (count: number) => new Array<Json>(count).fill({ type: 'quote' })
  const marksAt = (author: Author, at: number) => author.units[at]![1] as Record<string, Json>
  const withMark = (name: string, value: Json) =>
    new Author('first').hear(start).format(name === 'block' ? 8 : 6, name === 'block' ? 1 : 2, { [name]: value })

  test.each<[string, base: Json, one: Json, other: Json, merged: Json]>([
    [
      'an item keeps its attribute when it is indented',
      line(bullets, item),
      line(bullets, item, bullets, item),
      line(bullets, done),
      line(bullets, item, bullets, done),
    ],
    [
      'a list keeps its new type when it is wrapped',
      line(bullets, item),
      line({ type: 'quote' }, bullets, item),
      line(numbers, item),
      line({ type: 'quote' }, numbers, item),
    ],
    [
      'a cell gets both attributes',
      line(cell('r'), cell('c', { x: 1 })),
      line(cell('r'), cell('c', { x: 2 })),
      line(cell('r'), cell('c', { x: 1, y: 3 })),
      line(cell('r'), cell('c', { x: 2, y: 3 })),
    ],
    [
      'a line in 21 containers gets both changes',
      line(...quotes(21)),
      { ...line(...quotes(21)), type: 'heading' },
      { ...line(...quotes(21)), attrs: { x: 1 } },
      { ...line(...quotes(21)), type: 'heading', attrs: { x: 1 } },
    ],
  ])('%s', (_, base, one, other, merged) => {
    const [ann, bob] = pair(withMark('block', base))
    ann.format(8, 1, { block: one }).hear(bob.format(8, 1, { block: other }))
    expect(marksAt(ann, 8)).toEqual({ block: merged })
  })

  test('a line in 22 containers changes as a whole', () => {
    const base = line(...quotes(22))
    const [ann, bob] = pair(withMark('block', base))
    ann.format(8, 1, { block: { ...base, type: 'heading' } }).hear(bob.format(8, 1, { block: { ...base, x: 1 } }))
    expect(marksAt(ann, 8)).toEqual({ block: { ...base, x: 1 } })
  })

  test.each([6, 9])('a new item at %i follows the type of its list, but not the attributes of its neighbour', at => {
    const [ann, bob] = pair(withMark('block', line(bullets, item)))
    ann.write([{ retain: at }, { insert: 'N' }, { insert: '\n', marks: { block: line(bullets, item) } }])
    ann.hear(bob.format(8, 1, { block: line(numbers, done) }))
    expect(marksAt(ann, at + 1)).toEqual({ block: line(numbers, item) })
  })

  test('the lines of one change share equal containers, which are frozen copies', () => {
    const lines = [item, done].map(last => ({ insert: '\n', marks: { block: line({ ...bullets }, last) } }))
    const ann = new Author('ann').write(lines)
    const [first, second] = [0, 1].map(at => (marksAt(ann, at).block as { parents: Json[] }).parents)
    expect([first, second]).toEqual([
      [bullets, item],
      [bullets, done],
    ])
    expect(second![0]).toBe(first![0])
    expect(first!.every(Object.isFrozen)).toBe(true)
  })

  test('a whole value from a program overrides earlier patches', () => {
    const ann = withMark('textStyle', { x: 1 }).format(6, 2, { textStyle: { x: 2, y: 2 } })
    expect(
      marksAt(
        ann.edit(page => page.mark(6, 8, 'textStyle', { z: 3 })),
        6,
      ),
    ).toEqual({ textStyle: { z: 3 } })
  })

  test('a mark over parts with different values merges with each part', () => {
    const mixed = withMark('textStyle', { x: 1 }).format(7, 1, { textStyle: { x: 2 } })
    const [ann, bob] = pair(mixed)
    ann.format(6, 2, { textStyle: { x: 1, y: 1 } }).hear(bob.format(6, 1, { textStyle: { x: 3 } }))
    expect([6, 7].map(at => marksAt(ann, at).textStyle)).toEqual([
      { x: 3, y: 1 },
      { x: 1, y: 1 },
    ])
  })

  test('other marks inside a range do not split the operations of a mark', () => {
    const [plain, bold] = [null, true].map(bold => {
      const ann = new Author('ann').hear(start).format(7, 1, { bold })
      return opsOf(ann.format(6, 2, { textStyle: { x: 1 } }).now.state[1]).filter(op => op.value?.name !== 'bold')
    })
    expect(bold!.length).toBe(plain!.length)
  })

  test.each<[string, one: Json, other: Json, merged: Json]>([
    ['textStyle', { x: 1 }, { y: 2 }, { x: 1, y: 2 }],
    ['comment', 'A', 'B', ['A', 'B']],
  ])('two first values of a %s both stay', (name, one, other, merged) => {
    const [ann, bob] = pair()
    ann.format(6, 2, { [name]: one }).hear(bob.format(6, 2, { [name]: other }))
    expect(marksAt(ann, 6)).toEqual({ [name]: merged })
  })

  test.each<[string, Json]>([
    ['link', '/a'],
    ['comment', 'A'],
  ])('neither a %s nor a piece of it grows', (name, value) => {
    const ann = new Author('ann').hear(start).format(0, 5, { [name]: value })
    ann.format(1, 3, { [name]: null }).edit(page => [5, 4, 1].map(at => page.insert(at, 'X')))
    expect(ann.units.flatMap(([unit, marks]) => (name in marks ? unit : []))).toEqual(['a', 'd'])
  })

  test('new text gets its own value as a whole, and no inherited one', () => {
    const ann = withMark('textStyle', { x: 1 })
    ann.write([{ retain: 7 }, { insert: 'X', marks: { textStyle: { y: 2 }, link: '/a' } }, { insert: 'Y' }])
    expect([7, 8, 9].map(at => marksAt(ann, at))).toEqual([
      { textStyle: { y: 2 }, link: '/a' },
      {},
      { textStyle: { x: 1 } },
    ])
  })

  test('the block of a new line takes a concurrent change of its list', () => {
    const [ann, bob] = pair(withMark('block', line(bullets, item)))
    ann.write([{ retain: 7 }, { insert: '\n', marks: { block: line(bullets, item) } }])
    ann.hear(bob.format(8, 1, { block: line(numbers, item) }))
    expect([7, 9].map(at => marksAt(ann, at).block)).toEqual([line(numbers, item), line(numbers, item)])
  })

  test('a malformed patch leaves the whole value', () => {
    const ann = withMark('block', line(bullets, item))
    ann.edit(page => page.mark(8, 9, ['block', '', 'parents', ''].join(separator), [5]))
    expect(marksAt(ann, 8)).toEqual({ block: line(bullets, item) })
  })
})
