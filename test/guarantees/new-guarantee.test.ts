// Follows "Adding a guarantee" of CONTRIBUTING.md: the folder highest/ and its table lines. Nothing in src/ knows of
// it.

import { runSchedule, type Scenario, scheduleOf, usualFaults } from 'meldkit/simulate'
import { open } from 'meldkit/store'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { memoryStorage } from '../../src/adapters/storage/memory'
import { inProcessHub } from '../../src/adapters/transport/in-process'
import { explain } from '../../src/guarantees/planner/explain'
import { runtimes } from '../../src/guarantees/runtimes'
import type { NodeReply } from '../../src/protocol/kernel/node-event'
import type { Part } from '../../src/protocol/kernel/part'
import type { NodeState } from '../../src/protocol/state/node-state'
import type { NodeMessage } from '../../src/protocol/wire/node-message'
import { decodeMessage, encodeMessage } from '../../src/protocol/wire/wire'
import { lazy, present, withCode } from '../../src/runtime/lazy'
import type { StoreOptions } from '../../src/runtime/options'
import { guarantees } from '../../src/schema/catalog'
import { eventual } from '../../src/schema/fields/eventual'
import { nodeMaker } from '../../src/store/make-node'
import { planOf } from '../../src/store/make-plan'
import type { Store } from '../../src/store/store'
import { pnCounter } from '../../src/types/pn-counter'
import { until } from '../store/support'
import { slow } from '../support/depth'
import { preload } from '../support/lazy-code'
import { highest, highestFacts } from './fixtures/highest/declaration'
import { runtime } from './fixtures/highest/handle'
import type { RaiseRequest, WithScores } from './fixtures/highest/part'

beforeEach(() => {
  Object.assign(guarantees, { highest: highestFacts })
  Object.assign(runtimes, {
    highest: { code: lazy('high scores', () => import('./fixtures/highest/handle')), part: 'highest' },
  })
})

afterEach(() => {
  for (const table of [guarantees, runtimes]) Reflect.deleteProperty(table, 'highest')
})

const schemaOf = () => ({ best: highest(), likes: eventual(pnCounter()) })

/** The nodes are assembled as `open` does it. The casts stand for the line in `Guaranteed`. */
async function scenarioOf(): Promise<
  Scenario<NodeState & WithScores, NodeMessage, RaiseRequest, NodeReply, Uint8Array>
> {
  // The simulator does not wait for code.
  await preload()
  const { node, codecs } = await withCode(() =>
    nodeMaker(planOf(schemaOf() as never), { sync: { isReliable: false } }, false, undefined),
  )
  const shownIn = new WeakMap<object, Map<string, number>>()
  return {
    name: 'highest',
    protocol: node as never,
    // Corruption is detected by frame checksums, which the simulator does not run.
    faults: usualFaults.filter(fault => fault !== 'corruption'),
    wire: { encode: message => encodeMessage(message, codecs), decode: bytes => decodeMessage(bytes, {}, codecs) },
    workload: {
      request: (random, number) => [{ kind: 'raise', key: 'best', score: 1 + ((number * 7) % 11) }, random],
      operation: ({ score }) => ({ name: 'raise', input: score }),
    },
    always(cluster, name) {
      const shown = shownIn.get(cluster) ?? new Map<string, number>()
      const [before = 0, now = 0] = [shown.get(name), cluster.get(name)?.scores.get('best')]
      shownIn.set(cluster, shown.set(name, now))
      return now < before ? `${name} went down from ${before} to ${now}` : undefined
    },
    settled: cluster =>
      new Set([...cluster.values()].map(({ scores }) => scores.get('best'))).size > 1 ? 'the scores differ' : undefined,
  }
}

async function firstProblem() {
  const scenario = await scenarioOf()
  for (let seed = 1; seed <= 60; seed++) {
    const { problem } = runSchedule(scenario, scheduleOf(scenario, seed))
    if (problem !== undefined) return problem.text
  }
  return undefined
}

test('it keeps its promise in the simulator, under crashes, partitions and lost writes', slow, async () => {
  expect(await firstProblem()).toBeUndefined()
})

test.each([
  [
    'forgets its records',
    /went down/,
    (part: Part): Partial<Part> => ({
      start: (context, event) => part.start!(context, { ...event, records: new Map() }),
    }),
  ],
  ['ignores its peers', /differ/, () => ({ message() {} })],
])('the simulator finds a part that %s', slow, async (_, found, mistake) => {
  const part: typeof runtime.part = (...args) => ({ ...runtime.part!(...args), ...mistake(runtime.part!(...args)) })
  Object.assign(runtimes, { highest: { code: present({ runtime: { ...runtime, part } }), part: 'highest' } })
  expect(await firstProblem()).toMatch(found)
})

async function opened(options: StoreOptions) {
  const store = (await open(schemaOf() as never, options)) as unknown as Store<ReturnType<typeof schemaOf>>
  onTestFinished(store.close)
  return store
}

test('stores sync it, save it, and apply permissions to it', async () => {
  const [hub, storage] = [inProcessHub(), memoryStorage()]
  const authorize: StoreOptions['authorize'] = (_, { name }) => name === 'ann' || { read: ['likes'] }
  hub.cut('ann', 'guest')
  const server = await opened({ replica: 'server', storage, authorize, peers: [hub.transport('server')] })
  const guest = await opened({ replica: 'guest', peers: [hub.transport('guest')] })
  const ann = await opened({ replica: 'ann', peers: [hub.transport('ann')] })
  await guest.synced()
  server.best.raise(7)
  await until(() => ann.best.value === 7)
  ann.best.raise(9)
  await until(() => server.best.value === 9)
  expect(guest.best.value).toBe(0)
  expect(() => guest.best.raise(10)).toThrow('this field is read-only')
  await server.close()
  expect((await opened({ storage })).best.value).toBe(9)
})

test('a program without it skips its messages', async () => {
  const bytes = (await scenarioOf()).wire!.encode({ to: 'highest', key: 'best', score: 1 } as NodeMessage)
  expect(() => decodeMessage(bytes, {}, () => undefined)).toThrow(expect.objectContaining({ code: 'upgrade' }))
})

test('the planner makes up no figures for it', () => {
  expect(() => explain(highest() as never, { members: ['a'], latency: 1 })).toThrow('has a model of, got "highest"')
})
