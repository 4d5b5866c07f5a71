import { expect, test } from 'vitest'
import { byDepth, slow } from '../../support/depth'
import { canAlwaysSettle, explore } from './explore'
import { failureText } from './failure-text'
import { invariants, type Rule, rules } from './spec'
import type { Bounds } from './steps'

/** A run of named files allows a test only a minute, which a busy machine can exceed. */
const patient = { ...slow, timeout: 600_000 }

function expectNoFailure(bounds: Bounds): string[] {
  const { failure, steps } = explore(bounds)
  if (failure) expect.fail(`\n${failureText(failure)}`)
  return [...steps]
}

test('one client with one change keeps the invariants while nothing fails', () => {
  expect(expectNoFailure({ clients: 1, changes: 1, faults: 0, messages: 1 })).toContain('Ann removes A from the outbox')
})

const usual: Bounds[] = [
  { clients: 1, changes: 1, faults: Infinity, messages: 2 },
  { clients: 1, changes: 2, faults: 1, messages: 1 },
  { clients: 2, changes: 1, faults: 1, messages: 1 },
]
const larger: Bounds[] = [...usual, { clients: 1, changes: 2, faults: 2, messages: 1 }]

test.each(byDepth(usual, larger, larger))('all states of %o keep the invariants, and can settle', patient, bounds => {
  expect(expectNoFailure(bounds)).toEqual(
    expect.arrayContaining([
      'the server starts from a backup that has nothing',
      "the server takes Ann's repair",
      "the server takes Ann's repair, but refuses A",
      'the server sends Ann "reset"',
      'Ann finishes the reset',
      'Ann receives "drop A"',
    ]),
  )
})

/** Only the order of changes needs two of them. */
const boundsWithout = (rule: Rule): Bounds =>
  rule === 'causesComeFirst'
    ? { clients: 1, changes: 2, faults: 0, messages: 1 }
    : { clients: 1, changes: 1, faults: 2, messages: 1 }

const heading = `What goes wrong without each rule of spec.ts: a shortest failure, as spec.test.ts has found it.
Ann is a client, and A and B are her changes.
After a change, run "npm test -- specification/spec.test --update", and read the differences.
`

test('each rule prevents a failure, and each invariant can fail', patient, async () => {
  const texts = [heading]
  const broken = new Set<string>()
  for (const [rule, sentence] of Object.entries(rules) as [Rule, string][]) {
    const { failure } = explore(boundsWithout(rule), rule)
    if (!failure) expect.fail(`Nothing fails without the rule ${rule}.`)
    texts.push(`== Without ${rule}\n${sentence}\n\n${failureText(failure)}\n`)
    broken.add(failure.promise)
  }
  expect(broken).toEqual(new Set([...Object.keys(invariants), canAlwaysSettle]))
  await expect(texts.join('\n')).toMatchFileSnapshot('failures.txt')
})
