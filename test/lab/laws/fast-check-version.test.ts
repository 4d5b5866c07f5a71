// A fast-check that is newer than the tested ones. `node scripts/check/peers.mjs` runs the real versions.

import fc from 'fast-check'
import { afterEach, expect, test, vi } from 'vitest'
import { slow } from '../../support/depth'

/** Loads the modules again with a changed fast-check. Data types must come from the same load as the laws. */
async function loadWith(changes: object) {
  vi.resetModules()
  vi.doMock('fast-check', () => ({ ...fc, __version: '6.0.0', ...changes }))
  const { eventual, pnCounter } = await import('../../../src/index')
  const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply() {} }
  return { laws: await import('../../../src/lab/laws/index'), counter, likes: { likes: eventual(pnCounter()) } }
}

// Test files share their modules, so later ones must not find those that have the changed fast-check.
afterEach(() => {
  vi.doUnmock('fast-check')
  vi.resetModules()
})

const explanation = /^meldkit\/laws failed with fast-check 6\.0\.0, and is tested with fast-check 3, 4 and 5\. [^\n]*$/

test('a later version that works is accepted, and a broken law is reported as such', async () => {
  const { laws, counter } = await loadWith({})
  laws.assertLaws(counter, { histories: 2 })
  expect(() => laws.assertReplicas({ ...counter, oracle: () => 7 })).toThrow(/^counter: /)
})

test.each([
  ['has no class Random', { Random: undefined }],
  ['generates asynchronously', { nat: () => ({ generate: async () => new fc.Value(50, undefined) }) }],
])('each function names the tested versions if a later one %s', slow, async (_, changes) => {
  const { laws, counter, likes } = await loadWith(changes)
  for (const use of [
    () => laws.checkLaws(counter),
    () => laws.histories(counter.edits),
    () => laws.replicaCommands(counter),
    () => laws.assertReplicas(counter),
    () => laws.checkInvariant(likes, { operations: { like: { run() {} } }, invariant: () => true }),
  ])
    expect(use).toThrow(explanation)
})

test('the explanation keeps the original error', slow, async () => {
  const { laws, counter } = await loadWith({ oneof: undefined })
  expect(() => laws.checkLaws(counter)).toThrow(/fast-check@5`\. The error was: .*oneof/)
})

test('a type from another copy of Meldkit is refused, and does not pass untested', slow, async () => {
  const { counter } = await loadWith({ __version: '5.0.0' })
  const { laws } = await loadWith({ __version: '5.0.0' })
  expect(() => laws.assertLaws(counter)).toThrow(/^The type comes from/)
})
