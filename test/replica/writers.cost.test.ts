// @module-tag slow

import { describe, expect, test } from 'vitest'
import { versionOf } from '../../src/clocks/causal-context'
import { decodeState, encodeState } from '../../src/protocol/sync/fragments/fragment'
import { change } from '../../src/replica/change'
import { compact } from '../../src/replica/compact'
import { diff } from '../../src/replica/diff'
import { decode, encode } from '../../src/replica/encode'
import { merge } from '../../src/replica/merge'
import { type Replica, replica } from '../../src/replica/replica'
import type { AnyCrdt } from '../../src/types/contract'
import { lwwMap } from '../../src/types/lww-map'
import { pnCounter } from '../../src/types/pn-counter'
import { text } from '../../src/types/sequences/text/text'
import { growth, stepsOf } from '../support/steps'

/** A type, and an edit of the i-th of several writers. */
interface Kind {
  readonly type: AnyCrdt
  edit(edit: never, i: number): void
}

const kinds: Readonly<Record<string, Kind>> = {
  counter: { type: pnCounter(), edit: (count: { increment(): void }) => count.increment() },
  map: { type: lwwMap(), edit: (map: { set(key: string, value: number): void }, i) => map.set(`k${i}`, i) },
  text: {
    type: text(),
    edit: (letters: { insert(at: number, what: string): void; delete(at: number, count: number): void }, i) => {
      letters.insert((i * 7919) % (1 + (i >> 1)), 'ab')
      if (i % 3 === 0) letters.delete((i * 31) % (1 + (i >> 1)), 1)
    },
  },
}

/** Merges one change from each of many writers. Each writer had seen half of the earlier ones. */
function writtenBy({ type, edit }: Kind): Readonly<Record<number, Replica<AnyCrdt>>> {
  const states: Record<number, Replica<AnyCrdt>> = {}
  let state = replica(type, 'reader')
  let base = state
  for (let i = 0; i < 1000; ) {
    const page = replica(type, `page-${(i * 7919) % 100_003}`, base)
    state = merge(type, state, change(type, page, part => edit(part as never, i))[1])
    if (++i % 500 === 0) states[i] = state
    if (Math.log2(i) % 1 === 0) base = state
  }
  return states
}

describe.each(Object.entries(kinds))('a %s of many writers', (_, kind) => {
  const { type, edit } = kind
  const states = writtenBy(kind)
  const edited = (of: Replica<AnyCrdt>) => change(type, of, part => edit(part as never, 0))

  test('takes work in proportion to them when it is merged, written, read, compared and compacted', () => {
    const grows = (work: (state: Replica<AnyCrdt>) => unknown): number =>
      growth(writers => work(states[writers] as Replica<AnyCrdt>), 500)
    const mine = edited(replica(type, 'me'))[0]
    const empty = replica(type, 'empty')
    expect(grows(state => encode(type, state))).toBeLessThan(3)
    expect(grows(state => decode(type, encode(type, state)))).toBeLessThan(3)
    expect(grows(state => merge(type, mine, state))).toBeLessThan(3)
    expect(grows(state => diff(type, state, empty))).toBeLessThan(3)
    expect(grows(state => compact(type, state, versionOf(state.seen)))).toBeLessThan(3)
  })

  test('costs about the same to change, merge and diff with few and with many writers', () => {
    const steps = (writers: number): number => {
      const before = states[writers] as Replica<AnyCrdt>
      const other = replica(type, 'other', before)
      versionOf(before.seen)
      return stepsOf(() => {
        const [after, delta] = edited(before)
        merge(type, other, delta)
        diff(type, after, before)
        versionOf(after.seen)
      })
    }
    steps(500)
    expect(steps(1000) / steps(500)).toBeLessThan(1.3)
  })

  test('is read in parts at about the same cost for each, by few and by many', () => {
    const part = edited(replica(type, 'new'))[1].state
    const steps = (writers: number): number => {
      const { seen } = edited(replica(type, 'new', states[writers]))[0]
      const bytes = encodeState(type, part)
      return stepsOf(() => decodeState(type, bytes, seen))
    }
    steps(500)
    expect(steps(1000) / steps(500)).toBeLessThan(1.3)
  })
})
