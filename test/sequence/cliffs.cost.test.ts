// An operation that changes little must take about as many steps in a long text as in a short one.

import {
  type AnyCrdt,
  branch,
  change,
  type Delta,
  type Edit,
  emptyDelta,
  merge,
  type Replica,
  replica,
  text,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { stepsOf } from '../support/steps'
import { seeded, shuffled } from './shuffled'

const Text = text()

/** Prepares an operation at a size and at eight times that size, and compares their steps. */
function expectFlat(prepare: (size: number) => () => unknown, size = 100): void {
  const [small, large] = [size, 8 * size].map(n => {
    const work = prepare(n)
    work()
    return stepsOf(work)
  }) as [number, number]
  expect(large / small).toBeLessThan(2)
}

function made<T extends AnyCrdt>(type: T, recipe: (edit: Edit<T>) => void): Replica<T> {
  return change(type, replica(type, 'alice'), recipe)[0]
}

function deltasOf<T extends AnyCrdt>(
  type: T,
  start: Replica<T>,
  count: number,
  recipe: (edit: Edit<T>, i: number) => void,
): Delta<T>[] {
  let version = start
  return Array.from({ length: count }, (_, i) => {
    const [next, delta] = change(type, version, edit => void recipe(edit, i))
    version = next
    return delta
  })
}

/** Merges all deltas but the last 20, and returns the work of merging those. */
function receiving<T extends AnyCrdt>(type: T, start: Delta<T>, deltas: readonly Delta<T>[]): () => unknown {
  const mergeAll = (target: Delta<T>, some: readonly Delta<T>[]) =>
    some.reduce((sum, delta) => merge(type, sum, delta), target)
  const most = mergeAll(start, deltas.slice(0, -20))
  return () => mergeAll(most, deltas.slice(-20))
}

describe('changes that arrive out of order', () => {
  const start = made(Text, edit => edit.insert(0, 'x'.repeat(4000)))
  const bob = branch(Text, start, 'bob')
  const [base] = change(Text, start, edit => edit.insert(0, 'y'.repeat(4000)))
  const scattered = (count: number, recipe: (edit: Edit<typeof Text>, at: number) => void) => {
    const random = seeded(1)
    return deltasOf(Text, base, count, edit => recipe(edit, 1 + random(3000)))
  }
  const insertions = scattered(800, (edit, at) => edit.insert(at, 'a'))
  const deletions = scattered(800, (edit, at) => edit.delete(at))

  test.each([
    ['insertions that wait', bob, insertions],
    ['insertions that are joined into one delta', emptyDelta(Text), insertions],
    ['deletions', branch(Text, base, 'bob'), deletions],
    ['deletions that wait', bob, deletions],
    ['deletions that are joined into one delta', emptyDelta(Text), deletions],
  ])('%s, among many gaps', (_, target, deltas) => {
    expectFlat(n => receiving(Text, target, shuffled(deltas.slice(0, 2 * n)).slice(0, n)), 50)
  })

  test('keystrokes beside insertions that wait', () => {
    const typed = deltasOf(Text, branch(Text, start, 'carol'), 20, edit => edit.insert(0, 'c'))
    expectFlat(n => receiving(Text, bob, [...insertions.slice(0, n), ...typed]))
  })
})
