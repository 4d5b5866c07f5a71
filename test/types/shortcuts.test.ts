// The shortcuts for long lists and many writers give the results of the plain computations.
// @module-tag slow

import { boundedCounter, branch, change, type Delta, list, merge, presence, replica, view } from 'meldkit'
import { expect, test } from 'vitest'
import { rightsOf } from '../../src/types/bounded-counter'
import { joinDotFuns } from '../../src/types/dot-fun'
import { showsSame } from '../../src/types/shows-same'
import { seeded } from './sequences/shuffled'

test('two versions of a long list show the same exactly if their values are equal', () => {
  const Bits = list<number>()
  const random = seeded(1)
  let [version] = change(Bits, replica(Bits, 'a'), bits => bits.push(...Array.from({ length: 2500 }, (_, i) => i >> 9)))
  const answers = new Set<boolean>()
  for (let step = 0; step < 100; step++) {
    const before = version
    const from = random(2400)
    // Shifts what lies between the two indices, which only shows where the values change.
    version = change(Bits, before, bits => {
      bits.delete(from)
      bits.insert(Math.min(from + random(400), 2499), view(Bits, before)[from]!)
    })[0]
    const isSame = view(Bits, before).join() === view(Bits, version).join()
    expect(showsSame(Bits, before.state, version.state)).toBe(isSame)
    answers.add(isSame)
  }
  expect(answers.size).toBe(2)
})

test('presence joins deltas in any order like any other dot store', () => {
  const Slots = presence<number>()
  const Plain = { ...Slots, join: joinDotFuns }
  const random = seeded(1)
  const peers = ['a', 'b', 'c', 'd', 'e'].map(id => replica(Slots, id))
  const deltas: Delta<typeof Slots>[] = []
  for (let now = 1; now < 400; now++) {
    const who = random(peers.length)
    const before = peers[who]!
    if (now > 1 && random(3) > 0) {
      const [one, other] = [0, 1].map(() => deltas.at(-1 - random(Math.min(deltas.length, 12)))!)
      const delta = random(2) === 0 ? one! : merge(Slots, one!, other!)
      peers[who] = merge(Slots, before, delta)
      expect(peers[who]!.state).toEqual(merge(Plain, before, delta).state)
      continue
    }
    const kind = random(6)
    const [after, delta] = change(
      Slots,
      before,
      slot => (kind === 0 ? slot.evict(Math.max(0, now - 20)) : slot.set(now)),
      { now },
    )
    peers[who] = after
    deltas.push(delta)
  }
})

test('a bounded counter with hundreds of writers shows its value and all rights', () => {
  const Seats = boundedCounter(7)
  let version = replica(Seats, 'w0')
  for (let i = 1; i <= 300; i++)
    version = change(Seats, branch(Seats, version, `w${i}`), seats => {
      seats.increment(2)
      // Every other writer spends what the one before has given.
      expect(i % 2 === 1 ? seats.transfer(`w${i + 1}`, 1) : seats.decrement(3)).toEqual({ kind: 'ok' })
    })[0]
  const rights = Object.fromEntries([...rightsOf(version.state)].filter(([, amount]) => amount > 0))
  expect(structuredClone(view(Seats, version))).toEqual({ value: 157, rights })
})
