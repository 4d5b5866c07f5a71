import { backendLaws } from 'meldkit/laws'
import { type BucketBackend, memoryBackend } from 'meldkit/quorum'
import { expect, test } from 'vitest'
import { TestServer } from '../../buckets/support/test-servers'
import { errorNaming } from '../../support/naming'

test('memoryBackend keeps all laws, which leave no keys behind', async () => {
  const backend: BucketBackend = memoryBackend()
  for (const check of backendLaws({ backend: () => backend })) await check.run()
  expect((await backend.scanKeys('')).keys).toEqual([])
})

type Mutant = (backend: BucketBackend, server: TestServer) => Partial<BucketBackend>

const mutants: [law: string, fault: string, Mutant][] = [
  ['keys and texts', 'ignores the second key', backend => ({ inspect: key => backend.inspect(key) })],
  [
    'keys and texts',
    'ignores the case of keys',
    backend => ({ compareAndSet: (key, ...texts) => backend.compareAndSet(key.toLowerCase(), ...texts) }),
  ],
  [
    'compare and set',
    'removes a key whatever its text',
    (backend, { texts }) => ({
      replace: (key, expected, next, generation) =>
        backend.replace(key, next ? expected : texts.get(key), next, generation),
    }),
  ],
  [
    'one winner',
    'compares and sets in two steps',
    (backend, { texts }) => ({
      replace: async (key, expected, next) => (await backend.get(key)) === expected && Boolean(texts.set(key, next!)),
    }),
  ],
  [
    'generation',
    'ignores the generation',
    (_, server) => ({ replace: async (key, ...rest) => server.swap(key, rest[0], rest[1]) }),
  ],
  [
    'clock',
    'counts seconds',
    backend => ({ inspect: async key => ({ ...(await backend.inspect(key)), now: Math.floor(Date.now() / 1000) }) }),
  ],
  [
    'scan',
    'stops after one page',
    backend => ({ scanKeys: async prefix => ({ keys: (await backend.scanKeys(prefix)).keys }) }),
  ],
  [
    'generation after a flush',
    'keeps its generation',
    (backend, server) => ({
      inspect: async key => ({ ...(await backend.inspect(key)), generation: 'always' }),
      replace: async (key, expected, next) => server.swap(key, expected, next),
    }),
  ],
]

test.each(mutants)('the law "%s" catches a backend that %s', async (law, _, mutate) => {
  function run(mutant: Mutant): Promise<void> {
    const server = new TestServer()
    const backend = () => ({ ...server.backend, ...mutant(server.backend, server) })
    const checks = backendLaws({ backend, losses: { 'a flush': () => server.empty() } })
    return checks.find(({ name }) => name === law)!.run()
  }
  await run(() => ({}))
  await expect(run(mutate)).rejects.toEqual(errorNaming('law', law))
})

test('the laws name the functions that a backend of quorumKv lacks', async () => {
  const { get, compareAndSet } = memoryBackend()
  const [check] = backendLaws({ backend: () => ({ get, compareAndSet }) as BucketBackend })
  await expect(check!.run()).rejects.toEqual(errorNaming('law', 'scanKeys, inspect, replace'))
})
