// Regression tests, each with the smallest history that showed the bug.

import {
  type AnyCrdt,
  at,
  change,
  compact,
  decode,
  diff,
  encode,
  list,
  lwwRegister,
  merge,
  orMap,
  reconcile,
  replica,
  struct,
  text,
  versionOf,
  versionVector,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'

const Text = text()
const Page = struct({ notes: text(), title: lwwRegister('') })
const Pages = orMap(text())

test('a text in a struct or a map takes several edits of one change, each once', () => {
  const [page] = change(Page, replica(Page, 'alice'), ({ notes }) => {
    for (const letter of 'edcba') notes.insert(0, letter)
  })
  expect(view(Page, page).notes).toBe('abcde')
  const [pages] = change(Pages, replica(Pages, 'alice'), edit => {
    for (const letter of 'edcba') edit.at('one').insert(0, letter)
    edit.at('one').delete(1, 2)
    edit.at('one').delete(1)
  })
  expect(view(Pages, pages).get('one')).toBe('ae')
})

test('a long text that grows in one change keeps the counts of its tree right', () => {
  const [base] = change(Text, replica(Text, 'alice'), edit => {
    for (let i = 0; i < 100; i++) edit.insert(0, 'x')
  })
  const [wide] = change(Text, base, edit => {
    for (let i = 0; i < 100; i++) edit.insert(2 * i, 'y')
  })
  expect(view(Text, wide)).toBe('yx'.repeat(100))
  expect(change(Text, wide, edit => edit.delete(150, 50))[0].state.root.visible).toBe(150)
})

test('a diff does not drop elements that are pending in the newer version', () => {
  const [one] = change(Text, replica(Text, 'bob'), edit => edit.insert(0, 'b'))
  const [two, second] = change(Text, one, edit => edit.insert(0, 'a'))
  const [other] = change(Text, replica(Text, 'alice'), edit => edit.insert(0, 'z'))
  const gapped = merge(Text, other, second)
  const whole = merge(Text, replica(Text, 'carol'), two)
  expect(view(Text, merge(Text, whole, diff(Text, gapped, whole)))).toBe('zab')
})

test('two compactions of the same version merge as one', () => {
  const [alice] = change(Text, replica(Text, 'alice'), edit => {
    edit.insert(0, 'a')
    edit.delete(0)
  })
  const bob = merge(Text, replica(Text, 'bob'), alice)
  const stable = versionOf(alice.seen)
  const [first] = compact(Text, alice, stable)
  const [second] = compact(Text, bob, stable)
  expect(merge(Text, first, merge(Text, second, first)).state).toBe(first.state)
})

test('two removals of one text merge as one, without redundant deltas or copies', () => {
  const [alice] = change(Pages, replica(Pages, 'alice'), edit => edit.at('one').insert(0, 'a'))
  const bob = merge(Pages, replica(Pages, 'bob'), alice)
  const [first, removal] = change(Pages, alice, edit => edit.remove('one'))
  const [second] = change(Pages, bob, edit => edit.remove('one'))
  expect(merge(Pages, first, merge(Pages, second, first)).state).toBe(first.state)
  expect(diff(Pages, removal, second).state).toBe(Pages.bottom)
})

test('a version in the middle of a change can be viewed, but not encoded', () => {
  const [alice] = change(Text, replica(Text, 'alice'), edit => edit.insert(0, 'abc'))
  const past = at(Text, alice, versionVector({ alice: 1 }))
  expect(view(Text, past)).toBe('a')
  expect(() => encode(Text, past)).toThrow(expect.objectContaining({ code: 'argument' }))
})

test('compaction keeps the tombstones that a pending letter will need once its neighbour arrives', () => {
  const [typed] = change(Text, replica(Text, 'alice'), edit => edit.insert(0, 'abc'))
  const [alice, neighbour] = change(Text, typed, edit => edit.insert(3, 'd'))
  const [, pending] = change(Text, alice, edit => edit.insert(4, 'e'))
  const [bob] = change(Text, merge(Text, replica(Text, 'bob'), typed), edit => edit.delete(1, 2))
  const [compacted] = compact(Text, merge(Text, bob, pending), versionOf(bob.seen))
  expect(view(Text, merge(Text, compacted, neighbour))).toBe('ade')
})

// Two writers named "alice" stand for a peer that forges an edit of characters that the real one has not typed yet.
test.each<[string, AnyCrdt, (letters: string) => unknown]>([
  ['text', text(), letters => letters],
  ['list', list(), letters => [...letters]],
])('%s: an edit that waits for future dots of the local writer is applied when it uses them', (_, type, of) => {
  const [start] = reconcile(type, replica(type, 'alice'), of('a'))
  const [forged] = reconcile(type, start, of('ab'))
  for (const result of ['abc', 'a']) {
    const [, early] = reconcile(type, replica(type, 'mallory', forged), of(result))
    const [typed] = reconcile(type, merge(type, start, early), of('ax'))
    expect(view(type, decode(type, encode(type, typed)))).toEqual(of(result.replace('b', 'x')))
  }
})
