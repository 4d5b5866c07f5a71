// Any replica under many keys: each key is a register of its own, and costs nothing until it is changed.

import {
  type AbdAnswer,
  type AbdAsk,
  type AbdReplicaState,
  abdRead,
  abdReplica,
  abdWrite,
  acceptor,
  type CasState,
  casChange,
  casRead,
  configuration,
  fencedOperation,
  fencedReplica,
  keyedOperation,
  keyedReplica,
  majorities,
  type OperationId,
  operationId,
  type Random,
  randomInt,
  serve,
} from 'meldkit'
import { checkRegister } from 'meldkit/check'
import { type AnyScenario, simulate } from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { play, table } from '../support/by-hand'

const three = ['a', 'b', 'c']

describe('a replica of many keys', () => {
  const replica = keyedReplica(abdReplica('shut'))
  const now = configuration(majorities(three))

  test('returns the initial value for an unwritten key, and stores nothing', () => {
    const { state, answer } = replica.answer(replica.initial, { key: 'door', ask: { kind: 'query', epoch: 0 } })
    expect(answer).toMatchObject({ kind: 'found', held: { value: 'shut' } })
    expect(state).toBe(replica.initial)
  })

  test('keeps the same state when a request changes nothing', () => {
    const ask = { key: 'door', ask: { kind: 'query', epoch: 1 } } as const
    const { state } = replica.answer(replica.initial, ask)
    expect(state.size).toBe(1)
    expect(replica.answer(state, ask).state).toBe(state)
  })

  test('a write of one key is read under that key only, whatever the key is called', () => {
    const on = table(replica, three)
    const write = play(
      keyedOperation(abdWrite({ id: operationId('ann', 1), configuration: now, value: 'open' }), '__proto__'),
    )
    write.reach(on, 'a', 'b')
    write.reach(on, 'a', 'b')
    expect(write.outcome()).toMatchObject({ kind: 'ok' })
    const readOf = (key: string) => {
      const read = play(keyedOperation(abdRead<string>({ id: operationId('bob', 1), configuration: now }), key))
      for (let i = 0; i < 2; i++) read.reach(on, 'b', 'c')
      return read.outcome()
    }
    expect(readOf('__proto__')).toMatchObject({ kind: 'ok', value: 'open' })
    expect(readOf('door')).toMatchObject({ kind: 'ok', value: 'shut' })
  })

  test('serves CASPaxos as well, with one fence around all keys', () => {
    const on = table(fencedReplica(keyedReplica(acceptor<CasState<number>>())), three)
    const system = majorities(three)
    const add = (key: string, number: number) =>
      play(
        fencedOperation(
          keyedOperation(
            casChange<number, number>(
              operationId('till', number),
              (count = 0) => ({ value: count + 1, result: count + 1 }),
              { system, proposer: `till#${number}` },
            ),
            key,
          ),
          1,
        ),
      )
    const results = ['apples', 'pears', 'apples'].map((key, i) => {
      const played = add(key, i + 1)
      for (let round = 0; round < 4; round++) played.reach(on, 'a', 'b')
      return played.outcome()
    })
    expect(results.map(outcome => outcome?.kind === 'ok' && outcome.value.result)).toEqual([1, 1, 2])
    const later = play(
      fencedOperation(keyedOperation(casRead<number>(operationId('till', 9), { system, proposer: 'x' }), 'pears'), 2),
    )
    later.reach(on, 'a', 'b')
    expect([...on.states.values()].map(({ epoch }) => epoch)).toEqual([2, 2, 0])
  })
})

type Request = { readonly key: string; readonly write?: number }

test('two registers on the same nodes are linearizable under faults, each by itself', () => {
  const scenario: AnyScenario = {
    name: 'two registers',
    protocol: serve({
      replica: keyedReplica<AbdReplicaState<number | null>, AbdAsk<number | null>, AbdAnswer<number | null>>(
        abdReplica<number | null>(null),
      ),
      operation: ({ key, write }: Request, id: OperationId, { members, isRetry }) => {
        const about = { id, configuration: configuration(majorities(members)), againMs: 40, deadlineMs: 400 }
        const resume = isRetry ? ({ resume: 'find' } as const) : {}
        const made =
          write === undefined
            ? abdRead<number | null>(about)
            : abdWrite<number | null>({ ...about, value: write, ...resume })
        return keyedOperation(made, key)
      },
    }),
    workload: {
      operations: 12,
      request: (random: Random, number: number) => {
        const [bits, next] = randomInt(random, 4)
        const key = bits < 2 ? 'x' : 'y'
        return [bits % 2 === 0 ? { key } : { key, write: number + 1 }, next]
      },
      operation: ({ key, write }: Request) =>
        write === undefined ? { name: 'read', key } : { name: 'write', key, input: write },
      answer: (value: number | null, { write }: Request) => (write === undefined ? { output: value } : {}),
    },
    check: history => checkRegister(history),
  }
  const report = simulate(scenario, { seeds: byDepth(12, 60, 4000) })
  expect(report.failure?.run.problem?.text).toBeUndefined()
})
