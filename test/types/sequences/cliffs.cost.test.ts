// An operation that changes little must take about as many steps in a long text as in a short one.
// @module-tag slow

import {
  type AnyCrdt,
  branch,
  change,
  changesSince,
  compact,
  type Delta,
  diff,
  type Edit,
  emptyDelta,
  list,
  merge,
  type Replica,
  record,
  redo,
  replica,
  richText,
  struct,
  text,
  undo,
  undoHistory,
  versionOf,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { stepsOf } from '../../support/steps'
import { seeded, shuffled } from './shuffled'

const Text = text()
const Rich = richText()

/** Prepares an operation at a size and at a multiple of it, and compares their steps. */
function expectFlat(prepare: (size: number) => () => unknown, { size = 50, times = 8, warmUps = 1 } = {}): void {
  const [small, large] = [size, times * size].map(n => {
    const work = prepare(n)
    for (let i = 0; i < warmUps; i++) work()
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
    expectFlat(n => receiving(Text, target, shuffled(deltas.slice(0, 2 * n)).slice(0, n)))
  })

  test('keystrokes beside insertions that wait', () => {
    const typed = deltasOf(Text, branch(Text, start, 'carol'), 20, edit => edit.insert(0, 'c'))
    expectFlat(n => receiving(Text, bob, [...insertions.slice(0, n), ...typed]))
  })

  test('a diff of a compacted text, beside insertions that wait', () => {
    const [shorter] = change(Text, bob, edit => edit.delete(5, 20))
    const [compacted] = compact(Text, shorter, versionOf(shorter.seen))
    expectFlat(n => {
      const older = insertions
        .slice(0, n)
        .reduce<Replica<typeof Text>>((sum, delta) => merge(Text, sum, delta), compacted)
      const [newer] = change(Text, older, edit => edit.insert(0, 'b'))
      return () => diff(Text, newer, older)
    })
  })

  test('the spans after a keystroke, beside marks that wait', () => {
    const short = made(Rich, edit => edit.insert(0, 'x'))
    const [long] = change(Rich, branch(Rich, short, 'bob'), edit => edit.insert(1, 'y'.repeat(400)))
    expectFlat(n => {
      const [, marks] = change(Rich, long, edit => {
        for (let i = 1; i < n; i++) edit.mark(i, i + 1, 'bold')
      })
      const page = merge(Rich, short, marks)
      view(Rich, page).spans
      return () => view(Rich, change(Rich, page, edit => edit.insert(0, 'a'))[0]).spans
    })
  })
})

test('the spans after a keystroke and a first mark, in one long span', () => {
  expectFlat(
    n => {
      const page = made(Rich, edit => {
        for (let i = 0; i < n; i++) edit.insert(0, 'word')
      })
      view(Rich, page).spans
      const recipe = (edit: Edit<typeof Rich>) => edit.insert(9, 'a', { bold: true })
      return () => view(Rich, change(Rich, page, recipe)[0]).spans
    },
    { size: 400 },
  )
})

describe('an undo and a redo of a replacement', () => {
  const takingBack = (before: Replica<typeof Text>) => {
    const [after] = change(Text, before, edit => edit.replace(0, 2, 'a'))
    const history = record(Text, undoHistory(Text), before, after)
    return () => {
      const undone = undo(Text, after, history)
      redo(Text, undone.replica, undone.history)
    }
  }
  const long = made(Text, edit => edit.insert(0, 'x'.repeat(8000)))

  test('after many deletions', () => {
    const deleted = (n: number) =>
      change(Text, long, edit => {
        for (let i = 0; i < n; i++) edit.delete(10 + i)
      })[0]
    expectFlat(n => takingBack(deleted(n)), { size: 200, warmUps: 4 })
  })

  test('after deletions by many writers', () => {
    const deleted = (n: number) => {
      let version = long
      for (let i = 0; i < n; i++) [version] = change(Text, branch(Text, version, `writer${i}`), edit => edit.delete(10))
      return version
    }
    expectFlat(n => takingBack(deleted(n)), { size: 260, times: 4, warmUps: 4 })
  })
})

test('the changes that a peer lacks are found by their dots, also after an undo', () => {
  const Page = struct({ body: text(), tags: list<number>() })
  expectFlat(size => {
    const old = made(Page, ({ body, tags }) => {
      for (let i = 0; i < 10 * size; i++) {
        body.insert((i * 7919) % (body.length + 1), 'xy')
        body.delete((i * 31) % body.length)
        tags.insert((i * 7919) % (tags.length + 1), i)
      }
    })
    const [next] = change(Page, old, ({ body, tags }) => void [body.replace(3, 2, 'new'), tags.delete(3)])
    const undone = undo(Page, next, record(Page, undoHistory(Page), old, next)).replica
    const { kind, delta } = changesSince(Page, undone, old.seen)
    expect([kind, view(Page, merge(Page, old, delta)).body]).toEqual(['delta', view(Page, undone).body])
    return () => changesSince(Page, undone, old.seen)
  })
})
