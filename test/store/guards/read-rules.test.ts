// Read rules that are bound to one user, without a server.

import { eventual, lwwMap, presence, weak } from 'meldkit'
import { open } from 'meldkit/store'
import { expect, test, vi } from 'vitest'
import { everything } from '../../../src/runtime/connections/handshake'
import { contextBehind } from '../../../src/runtime/context'
import { fieldByLabel } from '../../../src/runtime/plan'
import { readRulesOf, reporterOf } from '../../../src/store/guards/read-rules'
import { weakRulesOf } from '../../../src/store/guards/weak-rules'
import { naming } from '../../support/naming'

const schema = { issues: eventual(lwwMap()), comments: eventual(lwwMap()), here: weak(presence<number>()) }
const parent = { map: 'issues', by: 'issue' }

async function bound(readers: object, withheld: object[] = [], read: true | string[] = true) {
  const store = await open(schema)
  const { plan } = contextBehind(store)!
  await store.close()
  const report = vi.fn()
  const source = { plan, readers: new Map(Object.entries(readers)), withheld, report } as never
  const rule = readRulesOf(source, { ...everything, read, user: 'ann' })(fieldByLabel(plan, 'comments')!)
  return { rule, source, errors: () => report.mock.calls.map(([error]) => error.message) }
}
const whole = () => ({ value: new Map() })
const errorWith = (...facts: [string, ...string[]]) => [expect.stringMatching(naming(...facts))]

test('each cause of an error is reported once, and at most ten are', () => {
  const onError = vi.fn()
  const report = reporterOf(onError)
  for (const cause of 'aabcdefghijk') report(new Error(cause))
  expect(onError.mock.calls.map(([error]) => error.message).join('')).toBe('abcdefghij')
})

test.each([
  [{ prefix: 'a' }, 1, []],
  [[{ prefix: 'a' }, { keys: ['b'] }], 2, []],
  [{ limit: 1 }, 0, errorWith('comments', 'limit')],
  [Promise.resolve({}), 0, errorWith('comments', 'promise')],
])('a readRows that returns %j has %i filters', async (answer, count, expected) => {
  const { rule, errors } = await bound({ comments: { readRows: () => answer, parent } })
  expect([rule.filters?.(whole)?.length, errors()]).toEqual([count, expected])
})

test('a read rule that returns a promise hides the row', async () => {
  const { rule, errors } = await bound({ comments: { read: async () => true } })
  expect([rule.read?.('a', {}, undefined), errors()]).toEqual([false, errorWith('comments', 'synchronous')])
})

test.each<[string, Parameters<typeof bound>[1], true | string[], string]>([
  ['the permissions hide', [], ['comments'], 'may not read'],
  ['is withheld', [{ name: 'issues' }], true, 'may not read'],
  ['the server lacks', [{ name: 'other' }], true, 'whole'],
])('a parent map that %s hides all its children', async (_, withheld, read, problem) => {
  const { rule, errors } = await bound({ comments: { parent } }, withheld, read)
  const isHidden = problem !== 'whole'
  expect(rule.filters?.(isHidden ? whole : () => undefined)).toEqual([])
  expect([errors(), rule.parent?.rule.filters?.(whole)]).toEqual([
    errorWith('issues', problem),
    isHidden ? [] : undefined,
  ])
})

test('a withheld weak field is readable by nobody', async () => {
  const [plain, withheld] = [
    await bound({}, [{ of: 'eventual', name: 'issues' }]),
    await bound({}, [{ of: 'weak', name: 'here' }]),
  ]
  expect([
    weakRulesOf(plain.source, 'ann'),
    weakRulesOf(withheld.source, 'ann')?.get('here')?.(1, 2, 'bob', {}),
  ]).toEqual([undefined, false])
})
