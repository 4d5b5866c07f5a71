// Worst-case edit patterns, which add a tree level, a sibling or a run each time, must take linear time overall. Twice
// the edits may take twice the steps, not four times.
// @module-tag slow

import { change, type Delta, merge, type Replica, replica, text, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { growth } from '../../support/steps'

const Text = text()
type Text = typeof Text

const limit = 2.5

/** All merged, in pairs, so that what is measured is the sequence and not one long context copied n times. */
function mergeInPairs(deltas: readonly Delta<Text>[]): Delta<Text> {
  let left = deltas
  while (left.length > 1)
    left = Array.from({ length: Math.ceil(left.length / 2) }, (_, i) => {
      const [a, b] = [left[2 * i]!, left[2 * i + 1]]
      return b === undefined ? a : merge(Text, a, b)
    })
  return left[0]!
}

describe('one writer', () => {
  test('prepends single characters: each is the left child of the previous one', () => {
    const prepend = (n: number) => {
      const [version, delta] = change(Text, replica(Text, 'alice'), edit => {
        for (let i = 0; i < n; i++) edit.insert(0, 'x')
      })
      expect(view(Text, merge(Text, replica(Text, 'bob'), delta)).length).toBe(view(Text, version).length)
    }
    expect(growth(prepend, 300)).toBeLessThan(limit)
  })

  test('prepends in separate changes, each sent to a peer', () => {
    const prepend = (n: number) => {
      let [alice, bob] = ['alice', 'bob'].map(id => replica(Text, id)) as [Replica<Text>, Replica<Text>]
      for (let i = 0; i < n; i++) {
        const [next, delta] = change(Text, alice, edit => edit.insert(0, 'x'))
        alice = next
        bob = merge(Text, bob, delta)
      }
      expect(view(Text, bob)).toBe('x'.repeat(n))
    }
    expect(growth(prepend, 300)).toBeLessThan(limit)
  })

  test('inserts in the middle of the middle: each run splits the one before', () => {
    const nest = (n: number) => {
      const [version, delta] = change(Text, replica(Text, 'alice'), edit => {
        for (let i = 0; i < n; i++) edit.insert(i, '()')
      })
      const shown = view(Text, merge(Text, replica(Text, 'bob'), delta))
      expect(shown).toBe('('.repeat(n) + ')'.repeat(n))
      expect(view(Text, version)).toBe(shown)
    }
    expect(growth(nest, 300)).toBeLessThan(limit)
  })

  test('inserts and deletes at one position: tombstones pile up', () => {
    const pile = (n: number) => {
      const [version, delta] = change(Text, replica(Text, 'alice'), edit => {
        edit.insert(0, 'ab')
        for (let i = 0; i < n; i++) {
          edit.insert(1, 'x')
          edit.delete(1)
        }
      })
      expect(view(Text, merge(Text, replica(Text, 'bob'), delta))).toBe('ab')
      expect(view(Text, version)).toBe('ab')
    }
    expect(growth(pile, 300)).toBeLessThan(limit)
  })

  test('deletes every other character: one span for each character', () => {
    const thin = (n: number) => {
      const [full] = change(Text, replica(Text, 'alice'), edit => edit.insert(0, 'xy'.repeat(n)))
      const [version, delta] = change(Text, full, edit => {
        for (let i = 0; i < n; i++) edit.delete(i)
      })
      expect(view(Text, version)).toBe('y'.repeat(n))
      expect(view(Text, merge(Text, replica(Text, 'bob', full), delta))).toBe('y'.repeat(n))
    }
    expect(growth(thin, 300)).toBeLessThan(limit)
  })

  test('deletes every other character in separate changes, each sent to a peer', () => {
    const thin = (n: number) => {
      let [alice] = change(Text, replica(Text, 'alice'), edit => edit.insert(0, 'xy'.repeat(n)))
      let bob = replica(Text, 'bob', alice)
      for (let i = 0; i < n; i++) {
        const [next, delta] = change(Text, alice, edit => edit.delete(i))
        alice = next
        bob = merge(Text, bob, delta)
      }
      expect(view(Text, bob)).toBe('y'.repeat(n))
    }
    expect(growth(thin, 300)).toBeLessThan(limit)
  })
})

describe('several writers', () => {
  test.each([
    ['at the end', (length: number) => length],
    ['at the start', () => 0],
  ])('two alternate after each character %s', (_, placeOf) => {
    const alternate = (n: number) => {
      const users = ['alice', 'bob'].map(id => replica(Text, id))
      for (let i = 0; i < n; i++) {
        const [next, delta] = change(Text, users[i % 2]!, edit => edit.insert(placeOf(edit.length), 'ab'[i % 2]!))
        users[i % 2] = next
        users[(i + 1) % 2] = merge(Text, users[(i + 1) % 2]!, delta)
      }
      expect(view(Text, users[0]!)).toBe(view(Text, users[1]!))
      expect(view(Text, users[0]!).length).toBe(n)
    }
    expect(growth(alternate, 300)).toBeLessThan(limit)
  })

  test('many insert one character at the same position: all are siblings', () => {
    const siblings = (n: number) => {
      const [base] = change(Text, replica(Text, 'base'), edit => edit.insert(0, '[]'))
      const deltas = Array.from({ length: n }, (_, i) => {
        const [, delta] = change(Text, replica(Text, `writer ${(i * 7919) % n}`, base), edit => edit.insert(1, 'x'))
        return delta
      })
      expect(view(Text, merge(Text, base, mergeInPairs(deltas)))).toBe(`[${'x'.repeat(n)}]`)
    }
    expect(growth(siblings, 300)).toBeLessThan(limit)
  })

  test('a few prepend many characters concurrently: deep trees side by side', () => {
    const forest = (n: number) => {
      const deltas = ['alice', 'bob', 'carol', 'dave'].map(
        id =>
          change(Text, replica(Text, id), edit => {
            for (let i = 0; i < n; i++) edit.insert(0, id[0]!)
          })[1],
      )
      const expected = ['a', 'b', 'c', 'd'].map(letter => letter.repeat(n)).join('')
      expect(view(Text, mergeInPairs(deltas))).toBe(expected)
    }
    expect(growth(forest, 300)).toBeLessThan(limit)
  })
})
