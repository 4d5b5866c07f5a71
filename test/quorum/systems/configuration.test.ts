// The rules of epochs, and a change of members step by step, with each rule broken once.

import {
  canSettle,
  configuration,
  counts,
  intersects,
  jointConfiguration,
  majorities,
  newerConfiguration,
  replacedConfiguration,
  settledConfiguration,
  standingOf,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { diceFrom, seed } from '../../lab/check/support/dice'
import { byDepth, isLong, slow } from '../../support/depth'
import { type MovingBug, moved, movingBugs } from '../support/moving'

const [old, next] = [majorities(['a', 'b', 'c']), majorities(['c', 'd', 'e'])]
const first = configuration(old, 7)
const moving = jointConfiguration(first, next)

test('a change goes through a joint epoch', () => {
  expect(moving.epoch).toBe(8)
  expect(moving.next).toBe(next)
  const last = settledConfiguration(moving, new Set(['d', 'e']))
  expect(last).toEqual({ epoch: 9, system: next })
  expect(last.system).toBe(next)
  // Consecutive epochs overlap, but the first and the last do not.
  expect(intersects({ reads: moving.system.reads, writes: old.writes })).toBe(true)
  expect(intersects({ reads: next.reads, writes: moving.system.writes })).toBe(true)
  expect(intersects({ reads: next.reads, writes: old.writes })).toBe(false)
})

test('answers from other epochs and from non-members do not count', () => {
  expect(standingOf(moving, 'a', 8)).toBe('counts')
  expect(standingOf(moving, 'a', 7)).toBe('earlier epoch')
  expect(standingOf(moving, 'a', 9)).toBe('later epoch')
  expect(standingOf(first, 'd', 7)).toBe('no member')
  // Answers from epochs 7 and 8 do not add up to a quorum.
  const answers = new Map([
    ['a', 7],
    ['d', 8],
  ])
  const counted = new Set(
    [...answers].filter(([from, epoch]) => standingOf(first, from, epoch) === 'counts').map(([from]) => from),
  )
  expect(old.writes.suffices(counted)).toBe(false)
})

test('a joint epoch ends when a write quorum of the next system has everything', () => {
  expect(canSettle(moving, new Set(['a', 'b', 'c']))).toBe(false)
  expect(canSettle(moving, new Set(['c', 'e']))).toBe(true)
  expect(canSettle(first, new Set(['a', 'b', 'c']))).toBe(false)
  expect(() => settledConfiguration(moving, new Set(['e']))).toThrow('Transfer it first')
  expect(() => settledConfiguration(first, new Set(['a']))).toThrow('epoch 7 is not joint')
  expect(() => jointConfiguration(moving, old)).toThrow('Call settledConfiguration first')
})

test('a replica that lost its state rejoins under a new name', () => {
  const weighted = counts(['a', 'b', 'c', 'd'], { read: 2, write: 3 })
  const replaced = replacedConfiguration(configuration(weighted), 'b', 'b2')
  expect(replaced.next?.members).toEqual(['a', 'b2', 'c', 'd'])
  expect(replaced.next?.reads.rule).toEqual({ needed: 2, of: ['a', 'b2', 'c', 'd'] })
  expect(replaced.system.members).toEqual(['a', 'b', 'c', 'd', 'b2'])
  expect(replaced.system.writes.suffices(new Set(['a', 'c', 'd']))).toBe(true)
  expect(() => replacedConfiguration(first, 'b', 'c')).toThrow('replace one of')
  expect(() => replacedConfiguration(first, 'x', 'y')).toThrow('replace one of')
})

test('the larger epoch wins, and an epoch cannot have two definitions', () => {
  expect(newerConfiguration(first, moving)).toBe(moving)
  expect(newerConfiguration(moving, first)).toBe(moving)
  expect(newerConfiguration(first, configuration(majorities(['a', 'b', 'c']), 7))).toBe(first)
  expect(() => newerConfiguration(first, configuration(next, 7))).toThrow('epoch 7 has two definitions')
  expect(() => configuration(old, 0)).toThrow('whole number from 1 to 9007199254740991, got 0')
})

describe('a write, a change of members and a read, step by step', slow, () => {
  const pairs = [
    [old, next],
    [old, majorities(['b', 'c', 'd'])],
    [counts(['a', 'b', 'c'], { read: 1, write: 3 }), counts(['b', 'c', 'd'], { read: 3, write: 1 })],
    [old, majorities(['a', 'b', 'c', 'd'])],
  ] as const

  /** Counts the runs with an acknowledged write, and those that lost it. */
  const seen = (runs: number, bug?: MovingBug) => {
    let [judged, lost] = [0, 0]
    for (let run = 0; run < runs; run++) {
      const [before, after] = pairs[run % pairs.length]!
      const saw = moved(diceFrom(seed + run), before, after, bug)
      if (saw !== undefined) judged++
      if (saw === false) lost++
    }
    return { judged, lost }
  }

  test('no acknowledged write is lost', () => {
    const runs = byDepth(600, 3000, 60_000)
    const { judged, lost } = seen(runs)
    expect(judged).toBeGreaterThan(runs / 10)
    expect(lost).toBe(0)
  })

  test.each(movingBugs)('catches the mutant: %s', bug => {
    const runs = byDepth(600, 3000, 60_000)
    const { lost } = seen(runs, bug)
    if (isLong) console.log(`${bug}: one in ${Math.round(runs / lost)}`)
    expect(lost).toBeGreaterThan(0)
  })
})
