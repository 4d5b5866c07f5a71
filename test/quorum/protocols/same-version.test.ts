// Two writes that run at once can get the same version. The replicas must still agree.

import fc from 'fast-check'
import { operationId } from 'meldkit'
import {
  abdRead,
  abdReplica,
  configuration,
  currentValues,
  type DottedValues,
  emptyDottedValues,
  joinDottedValues,
  largerTag,
  majorities,
  quorumPlan,
  quorumRead,
  quorumReplica,
  quorumWrite,
  type ReplicaFunction,
  runOperation,
  writeDotted,
} from 'meldkit/quorum'
import { expect, test } from 'vitest'

const members = ['a', 'b', 'c']
const config = configuration(majorities(members))

/** Replicas that answer in the order of the requests, and timers that never fire. */
function network<State, Ask, Answer>(replicaOf: (id: string) => ReplicaFunction<State, Ask, Answer>) {
  const states = new Map(members.map(id => [id, replicaOf(id).initial]))
  return {
    states,
    now: () => 0,
    random: () => 0.5,
    sleep: () => new Promise<void>(() => undefined),
    async ask(to: string, request: Ask): Promise<Answer> {
      await Promise.resolve()
      const { state, answer } = replicaOf(to).answer(states.get(to) as State, request)
      states.set(to, state)
      return answer
    },
  }
}

test('concurrent puts through one server all become siblings', async () => {
  const join = joinDottedValues<string>
  const replicas = network(id => quorumReplica({ id, epoch: config.epoch, join }))
  const common = { key: 'cart', plan: quorumPlan({ configuration: config, deadlineMs: 500 }), join }
  const values = ['eggs', 'flour', 'milk']
  const puts = values.map((value, i) => {
    const write = (found: DottedValues<string> = emptyDottedValues()) => writeDotted(found, {}, value, 'api')
    return runOperation(quorumWrite({ ...common, id: operationId('api', i + 1), write }), replicas)
  })
  expect((await Promise.all(puts)).map(({ kind }) => kind)).toEqual(['ok', 'ok', 'ok'])
  const read = await runOperation(quorumRead({ ...common, id: operationId('api', 4) }), replicas)
  expect(read.kind === 'ok' && read.value && currentValues(read.value)).toEqual(values)
})

test('largerTag is a join, also for different values with one tag', () => {
  const tagged = fc.record({
    version: fc.record({ seq: fc.nat(1), writer: fc.constantFrom('api/1', 'api/2') }),
    value: fc.constantFrom<unknown>('open', 'shut', { n: 1 }, { n: 2 }, Uint8Array.of(1), Uint8Array.of(2)),
  })
  fc.assert(
    fc.property(tagged, tagged, tagged, (a, b, c) => {
      expect(largerTag(a, b)).toEqual(largerTag(b, a))
      expect(largerTag(largerTag(a, b), c)).toEqual(largerTag(a, largerTag(b, c)))
      expect(largerTag(a, structuredClone(a))).toBe(a)
    }),
  )
})

test.each([
  ['open', 'shut', 'shut'],
  ['shut', 'open', 'open'],
])('a register read repairs replicas that hold %s, %s and %s under one tag', async (...values) => {
  const door = network(() => abdReplica('new'))
  for (const [i, value] of values.entries()) {
    const stored = { version: { seq: 1, writer: 'api/1' }, value }
    await door.ask(members[i] as string, { kind: 'store', epoch: config.epoch, stored })
  }
  const read = await runOperation(abdRead<string>({ configuration: config, id: operationId('bob', 1) }), door)
  expect(read).toMatchObject({ kind: 'ok', value: 'shut' })
  expect([...door.states.values()].map(({ held }) => held.value)).toEqual(['shut', 'shut', 'shut'])
})
