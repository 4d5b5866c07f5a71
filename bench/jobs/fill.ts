/** Jobs that write a map: in one transaction, in one each, and over the same keys again and again. */
import type { MapShape } from '../peers/peer'
import { atMost, ratio } from './goal'
import { entries, expectEqual, type Job, scaled, steps, timed } from './job'

const n = 100_000
const overwritten = 1_000

export const fill: Job = {
  name: 'fill',
  title: '100,000 map writes in one transaction',
  about: 'A new map gets the keys `key0` to `key99999`, with numbers as values.',
  shape: 'map',
  columns: [{ id: 'ms', title: '', unit: 'ms' }],
  goals: [ratio('ms', 'yjs', 1, '≤1× Yjs'), ratio('ms', 'yjs', 0.7, '≤0.7× Yjs (stretch)')],
  run({ map }, plan) {
    if (map === undefined) return
    const rows = entries(scaled(plan, n))
    const ms = timed({
      prepare: () => map.create(0),
      work: doc => map.setAll(doc, rows),
      check: doc => expectLast(map, doc, rows.keys.length),
    })
    return { values: { ms } }
  },
}

export const singles: Job = {
  name: 'singles',
  title: '100,000 single map writes',
  about:
    'The same entries, one transaction each. Only Meldkit and Immutable.js produce an immutable version each ' +
    'time. Bytes are the final document size.',
  shape: 'map',
  columns: [
    { id: 'ms', title: '', unit: 'ms' },
    { id: 'bytes', title: '', unit: 'bytes' },
  ],
  goals: [ratio('ms', 'yjs', 1, '≤1× Yjs')],
  run({ map }, plan) {
    if (map === undefined) return
    // Automerge takes some 70 s for all, and its later transactions take longer: so the figure flatters it.
    const { steps: count, note } = steps(plan, n, plan.peer === 'automerge' ? 5_000 : n)
    return writeEach(map, count, count, scaled(plan, n) / count, note)
  },
}

export const overwrites: Job = {
  name: 'overwrites',
  title: '100,000 overwrites over 1,000 keys',
  about: 'Like `singles`, but write `i` uses key `i mod 1,000`.',
  shape: 'map',
  columns: [
    { id: 'ms', title: '', unit: 'ms' },
    { id: 'bytes', title: '', unit: 'bytes' },
  ],
  goals: [ratio('ms', 'yjs', 0.8, 'time ≤0.8× Yjs'), atMost('bytes', 8_000, '≤8,000 bytes')],
  run({ map }, plan) {
    if (map === undefined) return
    const { steps: count, note } = steps(plan, n, plan.peer === 'automerge' ? 20_000 : n)
    return writeEach(map, count, scaled(plan, overwritten), scaled(plan, n) / count, note)
  },
}

function writeEach(map: MapShape<unknown>, count: number, keyCount: number, factor: number, note?: string) {
  const { keys } = entries(keyCount)
  let last: unknown
  const ms = timed({
    prepare: () => map.create(0),
    work: doc => {
      let now = doc
      for (let i = 0; i < count; i++) now = map.set(now, keys[i % keyCount] as string, i)
      return now
    },
    check: doc => {
      expectEqual(map.get(doc, keys[(count - 1) % keyCount] as string), count - 1, 'the last value')
      last = doc
    },
  })
  // The size of a shortened run cannot be extrapolated.
  const bytes = factor === 1 ? map.encode?.(last).length : undefined
  return { values: { ms: ms * factor, ...(bytes && { bytes }) }, ...(note && { note }) }
}

function expectLast(map: MapShape<unknown>, doc: unknown, count: number): void {
  expectEqual(map.get(doc, `key${count - 1}`), count - 1, 'the last value')
  expectEqual(map.get(doc, `key${count >> 1}`), count >> 1, 'a value in the middle')
  expectEqual(map.get(doc, `key${count}`), undefined, 'a value that was never set')
}
