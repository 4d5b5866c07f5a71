// The cost of a keystroke, in steps.
// @module-tag slow

import {
  branch,
  change,
  decodeNext,
  deltaStream,
  emptyDelta,
  encodeNext,
  merge,
  type Replica,
  replica,
  type Text,
  type TextEdit,
  text,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'
import { stepsOf } from '../../../support/steps'

const Note = text()

/** A text of so many spans. */
function scattered(size: number): Replica<Text> {
  return change(Note, replica(Note, 'a'), edit => {
    for (let i = 0; i < size; i++) edit.insert((i * 7919) % (edit.length + 1), 'word word word word word word ')
  })[0]
}

const [small, large] = [scattered(200), scattered(4000)]

/** The steps of 20 edits: making them, and decoding and merging them. */
function stepsOfEdits(start: Replica<Text>, recipe: (edit: TextEdit, i: number) => void, read = false) {
  let [writer, reader] = [start, branch(Note, start, 'b')]
  let [out, into] = [deltaStream(), deltaStream()]
  const steps = { edit: 0, receive: 0 }
  for (let i = 0; i < 22; i++) {
    let delta = emptyDelta(Note)
    const edit = stepsOf(() => {
      ;[writer, delta] = change(Note, writer, edit => recipe(edit, i))
      if (read) view(Note, writer)
    })
    const [bytes, next] = encodeNext(Note, out, delta)
    out = next
    const receive = stepsOf(() => {
      const [decoded, after] = decodeNext(Note, into, bytes)
      into = after
      reader = merge(Note, reader, decoded)
      if (read) view(Note, reader)
    })
    if (i < 2) continue
    steps.edit += edit
    steps.receive += receive
  }
  expect(view(Note, reader)).toBe(view(Note, writer))
  return steps
}

const pasted = (start: Replica<Text>) => change(Note, start, edit => edit.insert(100, 'x'.repeat(100)))[0]
const jumping = (edit: TextEdit, i: number) => edit.insert(500 + 97 * i, 'a')

test.each<[string, (edit: TextEdit, i: number) => void]>([
  ['typing', (edit, i) => edit.insert(150 + i, 'a')],
  ['backspacing', (edit, i) => edit.delete(150 - i)],
  ['deleting forwards', edit => edit.delete(150)],
])('%s needs no search, for the writer or for a receiver', (_, recipe) => {
  const [few, many] = [stepsOfEdits(pasted(small), recipe), stepsOfEdits(pasted(large), recipe)]
  const elsewhere = stepsOfEdits(large, jumping)
  for (const side of ['edit', 'receive'] as const) {
    expect(many[side] / few[side]).toBeLessThan(1.1)
    expect(many[side] / elsewhere[side]).toBeLessThan(0.6)
  }
})

test('the value after an edit costs little more in a text of 20 times the size', () => {
  const [few, many] = [stepsOfEdits(small, jumping, true), stepsOfEdits(large, jumping, true)]
  expect(many.edit / few.edit).toBeLessThan(2.5)
  expect(many.receive / few.receive).toBeLessThan(2.5)
})

test('a stream encodes a deletion, or the change of a new writer, without visiting all known writers', () => {
  const [few, many] = [100, 1000].map(writers => {
    let now = replica(Note, 'first')
    for (let i = 0; i < writers; i++) now = change(Note, branch(Note, now, `w${i}`), edit => edit.insert(i, 'a'))[0]
    let stream = encodeNext(Note, deltaStream(), now)[1]
    return stepsOf(() => {
      for (let i = 0; i < 10; i++) {
        const [next, delta] = change(Note, i % 2 ? now : branch(Note, now, `late${i}`), edit => edit.delete(50))
        now = next
        stream = encodeNext(Note, stream, delta)[1]
      }
    })
  })
  expect(many! / few!).toBeLessThan(2.5)
})
