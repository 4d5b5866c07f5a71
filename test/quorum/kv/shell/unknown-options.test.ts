// Options that `quorumKv` ignores log one warning each.

import { memoryBackend, planQuorum, quorumKv } from 'meldkit/quorum'
import { expect, onTestFinished, test, vi } from 'vitest'
import { naming } from '../../../support/naming'
import { inMemory, okValue } from '../../support/kv'

function warnings(): () => unknown[] {
  const spy = vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => spy.mockRestore())
  return () => spy.mock.calls.flat()
}

test('an unknown option logs one warning, and the calls work as without it', async () => {
  const logged = warnings()
  const kv = quorumKv<number>({ a: memoryBackend() }, { ttl: '1h' } as never)
  for (const value of [1, 2]) expect(okValue(await kv.put('k', value, { ttl: 1 } as never))).toBe(value)
  expect(logged()).toEqual([expect.stringMatching(naming('"ttl"', 'no effect', 'purge'))])
})

test('every call that ignores options warns', async () => {
  const logged = warnings()
  const kv = quorumKv<number>({ a: memoryBackend() })
  okValue(await kv.put('k', 1, { one: 1 } as never))
  okValue(await kv.get('k', { two: 1 } as never))
  okValue(await kv.update('k', () => 2, { three: 1 } as never))
  okValue(await kv.delete('k', { four: 1 } as never))
  okValue(await kv.repair(['k'], { five: 1 } as never))
  expect(logged()).toEqual(['one', 'two', 'three', 'four', 'five'].map(name => expect.stringContaining(`"${name}"`)))
})

test('known options and a plan log nothing', async () => {
  const logged = warnings()
  const plan = planQuorum({ latencies: { kind: 'exponential', meanMs: 2 }, survive: 1, p99: '1s', trials: 100 })
  if (plan.kind !== 'found') throw new Error(plan.reason)
  const kv = quorumKv(inMemory(), { ...plan, deadline: '5s', formerNames: [] })
  okValue(await kv.put('k', 1, { deadline: '5s', signal: new AbortController().signal, operation: undefined }))
  expect(logged()).toEqual([])
})
