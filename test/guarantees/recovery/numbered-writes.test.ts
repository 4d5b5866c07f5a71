// The numbered writes of a member, and their bytes.

import fc from 'fast-check'
import { DecodeError } from 'meldkit'
import { expect, test } from 'vitest'
import {
  decodeReport,
  encodeReport,
  includes,
  instancesMax,
  type Mark,
  noWrites,
  withWrite,
} from '../../../src/guarantees/recovery/report'
import { decodeMessage, encodeMessage } from '../../protocol/support/full-node'
import { slow } from '../../support/depth'

/** How many writes each start makes. */
const starts = (maxLength: number) => fc.array(fc.integer({ min: 1, max: 5 }), { minLength: 1, maxLength })

/** The history after each write. */
function historiesOf(writes: readonly number[], from = noWrites, firstInstance = 1) {
  let history = from
  return writes.flatMap((count, at) =>
    Array.from({ length: count }, () => (history = withWrite(history, firstInstance + at))),
  )
}
const lastOf = ({ lives }: typeof noWrites) => lives.at(-1) as Mark

test('a history includes exactly the writes up to its own, after any number of starts', slow, () => {
  fc.assert(
    fc.property(starts(20), writes => {
      const all = historiesOf(writes)
      all.forEach((history, at) =>
        expect(all.map(each => includes(history, lastOf(each)))).toEqual(all.map((_, i) => i <= at)),
      )
    }),
  )
})

test('a copy that goes on writing never includes a later write of its original', () => {
  fc.assert(
    fc.property(starts(20), starts(instancesMax), fc.nat(), (writes, later, pick) => {
      const all = [noWrites, ...historiesOf(writes)]
      const [copy, ...lost] = all.slice(pick % all.length)
      for (const history of historiesOf(later, copy, 100))
        expect(lost.filter(each => includes(history, lastOf(each)))).toEqual([])
    }),
  )
})

const mark = fc.record(
  { life: fc.maxSafeNat(), count: fc.maxSafeNat(), proof: fc.integer({ min: 1, max: 2 ** 52 }) },
  { noNullPrototype: true, requiredKeys: ['life', 'count'] },
)
const report = fc.record(
  {
    history: fc.record({ floor: fc.maxSafeNat(), lives: fc.array(mark, { maxLength: instancesMax }) }),
    marks: fc.array(fc.tuple(fc.string(), mark)).map(entries => new Map(entries)),
    loss: fc.constantFrom(undefined, 'older' as const, 'damaged' as const),
  },
  { noNullPrototype: true },
)

test('a report is read as it was written, and damaged bytes throw nothing but DecodeError', slow, () => {
  fc.assert(
    fc.property(report, fc.nat(), fc.integer({ min: 1, max: 255 }), (written, at, bits) => {
      const message = { to: 'recovery', kind: 'ask', ...written } as const
      const [record, bytes] = [encodeReport(written), encodeMessage(message)]
      expect([decodeReport(record), decodeMessage(bytes)]).toEqual([written, message])
      for (const each of [record, bytes]) each[at % each.length]! ^= bits
      expect(() => decodeReport(record)).toThrow(DecodeError)
      try {
        decodeMessage(bytes)
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError)
      }
    }),
    { numRuns: 300 },
  )
})
