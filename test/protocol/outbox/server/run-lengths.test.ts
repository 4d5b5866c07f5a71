import { addWinsSet, change, pnCounter, replica, struct } from 'meldkit'
import { expect, test } from 'vitest'
import { runLengths } from '../../../../src/protocol/outbox/server/run-lengths'

const Shop = struct({ count: pnCounter(), tags: addWinsSet<string>() })

/**
 * Returns the runs that an authority checks, if every entry counts and those at some positions also add a forbidden
 * tag.
 */
function runsFor(count: number, forbidden: readonly number[]): readonly (readonly number[])[] {
  let shop = replica(Shop, 'client')
  const entries = Array.from({ length: count }, (_, at) => {
    const [next, delta] = change(Shop, shop, ({ count, tags }) => {
      count.increment()
      if (forbidden.includes(at)) tags.add('forbidden')
    })
    shop = next
    return { delta, undoes: undefined, isVoid: false }
  })
  const lengths = runLengths(Shop, entries)
  const runs: number[][] = []
  for (let at = 0; at < count; ) {
    const run = Array.from({ length: lengths.endOf(at) - at }, (_, i) => at + i)
    const first = run.find(each => forbidden.includes(each))
    runs.push(run)
    lengths.accepted(at, first ?? at + run.length)
    if (first !== undefined) lengths.voided(first)
    at = first === undefined ? at + run.length : first + 1
  }
  return runs
}

test('after the first rejection, each entry with the same fields is checked alone', () => {
  const forbidden = [5, 17, 18, 40, 77, 99]
  const failed = runsFor(100, forbidden).filter(run => run.some(at => at > 7 && forbidden.includes(at)))
  expect(failed).toEqual([[17], [18], [40], [77], [99]])
})

test('runs double while nothing is rejected', () => {
  expect(runsFor(64, []).map(run => run.length)).toEqual([1, 1, 2, 4, 8, 16, 32])
})
