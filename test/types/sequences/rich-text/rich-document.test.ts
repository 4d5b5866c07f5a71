import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import {
  at,
  change,
  compact,
  DecodeError,
  decode,
  encode,
  fromJson,
  merge,
  openStruct,
  reconcile,
  replica,
  richDocument,
  toJson,
  versionOf,
  view,
} from '../../../../src/index'
import type { Fragments } from '../../../../src/protocol/sync/core/transfer-state'
import {
  assembled,
  assemblyOf,
  encodeHead,
  fragmentsOf,
  nextFragment,
  withFragment,
} from '../../../../src/protocol/sync/fragments/fragment'

const Page = richDocument()

test('any mark name is replicated, and `changes` reports insertions and changed marks', () => {
  const [a] = change(Page, replica(Page, 'a'), edit => edit.insert(0, 'abc', { constructor: 1, bold: true }))
  const [b] = change(Page, a, edit => {
    edit.unmark(1, 2, 'constructor')
    edit.insert(3, 'd', {})
    edit.delete(0, 1)
  })
  expect(view(Page, decode(Page, encode(Page, b)))).toEqual(view(Page, b))
  expect(Page.changes(Page.bottom, a.state)).toEqual([{ insert: 'abc', marks: { bold: true, constructor: 1 } }])
  expect(Page.changes(a.state, b.state)).toEqual([
    { delete: 1 },
    { retain: 1, marks: { constructor: null } },
    { retain: 1 },
    { insert: 'd' },
  ])
})

test.each(['block', 'embed'])('%s and its removal stay on their characters', name => {
  const [base] = change(Page, replica(Page, 'a'), edit => edit.insert(0, '\n\n', { [name]: 1 }))
  const [b] = change(Page, merge(Page, replica(Page, 'b'), base), edit => {
    for (const at of [2, 1, 0]) edit.insert(at, 'x')
    edit.insert(2, '\n', { [name]: 2 })
  })
  const marked = (of: typeof b) =>
    view(Page, of).spans.flatMap(({ text, marks }) => [...text].map(() => marks[name] ?? 0))
  expect(marked(b)).toEqual([0, 1, 2, 0, 1, 0])
  const [later] = change(Page, base, edit => edit.mark(0, 2, name, 3))
  const [a] = change(Page, later, edit => edit.unmark(0, 2, name))
  expect(marked(merge(Page, a, b))).toEqual([0, 0, 2, 0, 0, 0])
})

const [plain] = change(Page, replica(Page, 'a'), edit => edit.insert(0, 'one two'))

test('a word typed with exact marks takes one operation for each name that differs', () => {
  let page = plain
  for (const [i, marks] of [{}, {}, { bold: true }, { bold: true }, { bold: true }, {}, {}].entries())
    [page] = change(Page, page, edit => edit.insert(3 + i, 'x', marks))
  expect(page.state[1].size).toBe(2)
  expect(change(Page, page, edit => edit.unmark(0, edit.length, 'block'))[0]).toBe(page)
})

test('a replica without the rule shows and keeps marks that overlap', () => {
  const Noted = richDocument({ note: { overlaps: true } })
  const [noted] = change(Noted, plain, edit => ['x', 'y'].map(value => edit.mark(0, 7, 'note', value)))
  const [typed] = change(Page, merge(Page, replica(Page, 'b'), decode(Page, encode(Noted, noted))), edit =>
    edit.insert(1, '!', {}),
  )
  expect(typed.state[1].size).toBe(2)
  expect(view(Page, compact(Page, typed, versionOf(typed.seen))[0]).spans).toEqual([
    { text: 'o!ne two', marks: { note: { '8@a': 'x', '9@a': 'y' } } },
  ])
  expect(change(Noted, typed, edit => edit.insert(1, '?', edit.marksAt(1)))[0].state[1].size).toBe(2)
})

test('reconcile takes any name, and the view acts as plain data', () => {
  const spans = [{ text: 'one two', marks: { valueOf: 1 } }]
  const value = view(Page, reconcile(Page, plain, spans)[0])
  expect(structuredClone(value)).toEqual({ text: 'one two', spans })
  expect(inspect(value)).toContain('one two')
})

test('history ends where a compaction dropped marks, also without deletions', () => {
  const [bold] = change(Page, plain, edit => edit.mark(0, 3, 'bold'))
  const [last] = change(Page, bold, edit => edit.unmark(0, 3, 'bold'))
  expect(view(Page, at(Page, last, versionOf(bold.seen)))).toEqual(view(Page, bold))
  const kept = decode(Page, encode(Page, compact(Page, last, versionOf(last.seen))[0]))
  expect(() => at(Page, kept, versionOf(bold.seen))).toThrow('no history below')
  expect(view(Page, at(Page, kept, versionOf(last.seen)))).toEqual(view(Page, last))
})

test('a large document travels in fragments, in any order', () => {
  const [large] = change(Page, plain, edit => {
    edit.insert(3, 'word '.repeat(5000))
    for (let i = 0; i < 1000; i++) edit.mark(5 * i, 5 * i + 3, 'size', i)
  })
  const parts: Uint8Array[] = []
  for (let rest: Fragments<typeof Page> | undefined = fragmentsOf(Page, large); rest; )
    [parts[parts.length], rest] = nextFragment(rest)
  expect(parts.length).toBeGreaterThan(3)
  const whole = parts.reduceRight(
    (sum, bytes, i) => withFragment(sum, i, i === parts.length - 1, bytes),
    assemblyOf(Page, encodeHead(Page, large)),
  )
  expect(toJson(Page, assembled(whole)!)).toEqual(toJson(Page, large))
})

test('a fragment of a field can be read where the text has nothing left for it', () => {
  const Fields = openStruct({ page: Page })
  // The dots of the marks follow those of the text, so the last part of the text is empty if the one before ends with
  // it.
  const [large] = change(Fields, replica(Fields, 'a'), ({ page }) => {
    page.insert(0, 'x'.repeat(64))
    for (let i = 0; i < 600; i++) page.mark(i % 64, (i % 64) + 1, 'size', i)
  })
  let whole = assemblyOf(Fields, encodeHead(Fields, large))
  let rest: Fragments<typeof Fields> | undefined = { ...fragmentsOf(Fields, large), entries: 1 }
  for (let i = 0; rest; i++) {
    const [bytes, next]: ReturnType<typeof nextFragment<typeof Fields>> = nextFragment(rest)
    whole = withFragment(whole, i, !next, bytes)
    rest = next
  }
  expect(toJson(Fields, assembled(whole)!)).toEqual(toJson(Fields, large))
})

test('bad names and rules are refused', () => {
  for (const name of ['__proto__', '\ud800', 7 as never])
    expect(() => change(Page, plain, edit => edit.mark(0, 1, name))).toThrow('mark name')
  expect(() => change(Page, plain, edit => edit.insert(0, 'x', ['bold'] as never))).toThrow('plain object')
  expect(() => richDocument({ block: {} })).toThrow('built into')
  const json = JSON.stringify(toJson(Page, change(Page, plain, edit => edit.mark(0, 1, 'size'))[0]))
  for (const name of ['0,"bold"', '0,"__proto__"', '0,7', '18'])
    expect(() => fromJson(Page, JSON.parse(json.replace('0,"size"', name)))).toThrow(DecodeError)
})
