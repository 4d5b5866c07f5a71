// The incremental layout, view and changes of rich texts, against a full walk over every version.

import fc from 'fast-check'
import {
  at,
  change,
  compact,
  type Delta,
  decode,
  encode,
  merge,
  type Replica,
  type RichTextState,
  record,
  replica,
  richDocument,
  undo,
  undoHistory,
  versionOf,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'
import { changeInScope } from '../../../../src/replica/change'
import { activeOps, extentsOf } from '../../../../src/types/sequences/rich-text/mark-layout'
import { type Marks, marksFrom } from '../../../../src/types/sequences/rich-text/mark-lookup'
import { anchorAt, markOp } from '../../../../src/types/sequences/rich-text/mark-op'
import { writeOp } from '../../../../src/types/sequences/rich-text/rich-state'
import { eachSpan } from '../../../../src/types/sequences/span-tree'
import { applyRich, richEdits } from '../../../support/arbitraries/rich-text'
import { byDepth, slow } from '../../../support/depth'

const Page = richDocument({ comment: { overlaps: true } })
type Page = Replica<typeof Page>
type Unit = { text: string; marks: Marks }

const unitsOf = (text: string, marks: Marks = {}): Unit[] => text.split('').map(text => ({ text, marks }))

function walked([text, marks]: RichTextState): Unit[] {
  const ops = activeOps(marks)
  const units: Unit[] = []
  const extents = ops.map(extentsOf(text.root, ops))
  let place = 0
  eachSpan(text.root, ({ isLive, content, length }) => {
    for (let i = 0; i < length; i++, place += 2)
      if (isLive)
        units.push({
          text: content![i]!,
          marks: marksFrom(ops.filter((_, op) => extents[op]![0] <= place && place < extents[op]![1])),
        })
  })
  return units
}

function spansOf(units: readonly Unit[]): Unit[] {
  const spans: Unit[] = []
  for (const unit of units)
    if (JSON.stringify(spans.at(-1)?.marks) === JSON.stringify(unit.marks)) spans.at(-1)!.text += unit.text
    else spans.push({ ...unit })
  return spans
}

function expectChanges(older: RichTextState, newer: RichTextState): void {
  const rest = walked(older)
  const done: Unit[] = []
  const steps = Page.changes(older, newer)
  for (const step of steps) {
    if ('insert' in step) done.push(...unitsOf(step.insert, step.marks))
    else if ('delete' in step) rest.splice(0, step.delete)
    else
      for (const { text, marks } of rest.splice(0, step.retain)) {
        for (const name in step.marks) expect(step.marks[name]).not.toEqual(marks[name] ?? null)
        const entries = Object.entries({ ...marks, ...step.marks }).filter(([, value]) => value !== null)
        done.push({ text, marks: Object.fromEntries(entries.sort()) })
      }
  }
  expect(JSON.stringify([...done, ...rest])).toBe(JSON.stringify(walked(newer)))
  expect(Object.keys(steps.at(-1) ?? {})).not.toEqual(['retain'])
}

const steps = fc.array(
  fc.record({
    kind: fc.constantFrom('edit', 'edit', 'edit', 'block', 'deliver', 'deliver', 'merge', 'undo', 'compact'),
    who: fc.nat(2),
    pick: fc.noBias(fc.nat(999)),
    ops: fc.array(richEdits, { minLength: 1, maxLength: 4 }),
    looks: fc.nat(3),
  }),
  { maxLength: 60, size: 'max' },
)

const agreesWithWalk = fc.property(steps, script => {
  const pages = ['a', 'b', 'c'].map(id => replica(Page, id))
  const histories = pages.map(() => undoHistory(Page))
  const versions = [pages[0]!]
  const deltas: Delta<typeof Page>[] = []
  let isCompacted = false
  const sent = ([page, delta]: readonly [Page, Delta<typeof Page>]) => {
    deltas.unshift(decode(Page, encode(Page, delta)))
    return page
  }
  const all = (page: Page) => pages.reduce((sum, other) => merge(Page, sum, other), page)
  for (const { kind, who, pick, ops, looks } of script) {
    const before = pages[who]!
    let page = before
    if (kind === 'edit' || kind === 'block') {
      page = sent(
        change(Page, page, edit => {
          if (kind === 'block') edit.insert(pick % (edit.length + 1), '\n', { block: pick % 2, [`m${pick % 3}`]: 1 })
          else for (const op of ops) applyRich(edit, op)
        }),
      )
      histories[who] = record(Page, histories[who]!, before, page)
    } else if (kind === 'deliver') page = merge(Page, page, deltas[pick % 4] ?? page)
    else if (kind === 'merge') page = merge(Page, page, decode(Page, encode(Page, pages[pick % 3]!)))
    else if (kind === 'undo') ({ replica: page, history: histories[who] } = undo(Page, page, histories[who]!))
    else if (pick % 2 === 0) {
      pages.splice(0, 3, ...pages.map(all))
      page = sent(compact(Page, pages[who]!, versionOf(pages[who]!.seen)))
      isCompacted = true
    }
    pages[who] = page
    versions.push(page)
    if (looks === 0) continue
    const units = walked(page.state)
    const other = versions[pick % versions.length]!
    expect(view(Page, page)).toEqual({ text: units.map(unit => unit.text).join(''), spans: spansOf(units) })
    change(Page, page, edit => expect(units.map((_, i) => edit.marksAt(i))).toEqual(units.map(unit => unit.marks)))
    expectChanges(before.state, page.state)
    expectChanges(page.state, other.state)
  }
  const last = all(pages[0]!)
  // An undo that is concurrent with a compaction may use a dropped tombstone as a parent.
  if (last.state[0].pending.pieces.length > 0) return
  for (const version of versions.filter(({ seen }) => seen.values.every(runs => runs.length === 2 && runs[0] === 1))) {
    let past: Delta<typeof Page>
    try {
      past = at(Page, last, versionOf(version.seen))
    } catch (error) {
      expect([isCompacted, error]).toMatchObject([true, { code: 'history' }])
      continue
    }
    expect(view(Page, past).spans).toEqual(spansOf(walked(version.state)))
  }
})

test('views, marksAt, changes and history agree with the walk', slow, () => {
  fc.assert(agreesWithWalk, { numRuns: byDepth(30, 60, 1000) })
})

test('the layout agrees with the walk in a few histories', () => {
  fc.assert(agreesWithWalk, { numRuns: 4 })
})

const [base] = change(Page, replica(Page, 'a'), edit => {
  edit.insert(0, 'one two 😀')
  edit.mark(4, 7, 'bold')
})

test('untouched spans keep their identity, and branches that reuse dots stay apart', () => {
  const { spans } = view(Page, base)
  for (const letter of 'xy') {
    const next = view(Page, change(Page, base, edit => edit.insert(5, letter))[0])
    expect(next.spans.map((span, i) => span === spans[i])).toEqual([true, false, true])
    expect([next.text, next.spans[1]!.text]).toEqual([`one t${letter}wo 😀`, `t${letter}wo`])
  }
})

test('a foreign mark on half of a surrogate pair does not divide it', () => {
  const high = { id: base.id, counter: 9 }
  const op = markOp('odd', 1, anchorAt(high, false), anchorAt(high, true), null)
  const [next] = changeInScope(Page, base, scope => writeOp(scope, op), {})
  expect(Page.changes(base.state, next.state)).toEqual([{ retain: 8 }, { retain: 2, marks: { odd: 1 } }])
  expect(view(Page, next).spans.at(-1)).toEqual({ text: '😀', marks: { odd: 1 } })
})
