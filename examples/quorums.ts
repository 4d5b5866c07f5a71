// The code of docs/quorums.md after `quorumKv`: planning, the protocols, levels, staleness and placement.

import assert from 'node:assert/strict'
import { operationId } from 'meldkit'
import {
  abdRead,
  abdReplica,
  abdWrite,
  acceptor,
  acceptors,
  type CasState,
  casChange,
  casDelete,
  casPut,
  casRead,
  casRemove,
  configuration,
  failuresTolerated,
  freshProbability,
  keyedOperation,
  levelOf,
  majorities,
  placement,
  planQuorum,
  preferenceList,
  quorumPlan,
  type ReplicaFunction,
  replicasOf,
  runOperation,
  staleness,
} from 'meldkit/quorum'

const members = ['a', 'b', 'c', 'd', 'e']
const system = majorities(members)
const platform = {
  now: Date.now,
  random: Math.random,
  sleep: (ms: number, over: Promise<void>) =>
    new Promise(resolve => {
      const timer = setTimeout(resolve, ms)
      over.then(() => clearTimeout(timer))
    }),
}

function inMemory<State, Ask, Answer>(replica: ReplicaFunction<State, Ask, Answer>) {
  const states = new Map<string, State>()
  const ask = async (to: string, request: Ask) => {
    const { state, answer } = replica.answer(states.get(to) ?? replica.initial, request)
    states.set(to, state) // A real replica persists this before it answers.
    return answer
  }
  return { ...platform, ask }
}

// #region register
const door = inMemory(abdReplica('shut'))
const options = { configuration: configuration(system) }
await runOperation(abdWrite({ ...options, id: operationId('ann', 1), value: 'open' }), door)
const seen = await runOperation(abdRead<string>({ ...options, id: operationId('bob', 1) }), door)
seen.kind === 'ok' && seen.value // => 'open'
// #endregion

// #region change
const stock = inMemory(acceptor<CasState<number>>())
const sellOne = (left = 1) => (left > 0 ? { value: left - 1, result: true } : { value: left, result: false })
// Every run needs a unique proposer name.
const sale = await runOperation(casChange(operationId('till', 1), sellOne, { system, proposer: 'run-1' }), stock)
sale.kind === 'ok' && sale.value.result // => true
// #endregion

// A retry with the same id returns the first result. Another operation finds the stock empty.
const retry = casChange(operationId('till', 1), sellOne, { system, proposer: 'run-2', isResumed: true })
const retried = await runOperation(retry, stock)
retried.kind === 'ok' && retried.value.result // => true
const late = await runOperation(casChange(operationId('till', 2), sellOne, { system, proposer: 'run-3' }), stock)
late.kind === 'ok' && late.value.result // => false

// #region plan
const roundTrip = { kind: 'samples', samplesMs: [1, 1, 2, 2, 3, 8] } as const
const planned = planQuorum({ latencies: roundTrip, survive: 1, p99: '25ms' })
planned.kind === 'found' && [planned.n, planned.read, planned.write] // => [3, 2, 2]
// #endregion

const result = levelOf({ system, versioning: 'client stamp', repair: 'awaited' })
result.level // => 'monotonic'
result.missing // => 'A slow clock can order a write before an earlier one. Use versioning `query phase`.'
assert.equal(levelOf({ system, versioning: 'query phase', repair: 'awaited' }).level, 'linearizable')
assert.equal(levelOf({ system, versioning: 'query phase', repair: 'background' }).level, 'regular')
assert.equal(levelOf({ system, versioning: 'query phase', repair: 'awaited', counting: 'sloppy' }).level, 'stale')
assert.equal(failuresTolerated(system.writes), 2)

// #region staleness
const ms = (meanMs: number) => ({ kind: 'exponential', meanMs }) as const
const latencies = { write: ms(10), ack: ms(1), request: ms(1), response: ms(1) }
const estimate = staleness({ n: 3, r: 1, w: 1, latencies, seed: 1 })
freshProbability(estimate, { afterMs: 20 }) > 0.9 // => true
// #endregion
assert.ok(freshProbability(estimate, { afterMs: 0 }) < 0.6)
assert.equal(freshProbability(staleness({ n: 3, r: 2, w: 2, latencies, seed: 1 }), { afterMs: 0 }), 1)

// `acceptors` holds many keys, and can remove them.
const shelf = inMemory(acceptors<number>())
let runs = 0
const run = () => ({ system, proposer: `shelf#${++runs}` })
const put = casChange<number, null>(operationId('till 1', 2), casPut(3), run())
await runOperation(keyedOperation(put, 'pears'), shelf)
const taken = casChange<number, boolean>(operationId('till 1', 3), casDelete(), run())
await runOperation(keyedOperation(taken, 'pears'), shelf)
// Removal needs all five replicas. `false` and `failed` remove nothing. Repeat it after `unknown`.
const removed = await runOperation(keyedOperation(casRemove<number>(operationId('till 1', 4), run()), 'pears'), shelf)
assert.equal(removed.kind === 'ok' && removed.value, true)
// The key has no value, and keeps its version.
const erased = await runOperation(keyedOperation(casRead<number>(operationId('till 1', 5), run()), 'pears'), shelf)
assert.deepEqual(erased.kind === 'ok' && [erased.value.result, erased.value.version], [undefined, 2])

const cluster = placement({
  members: [
    { id: 'n1', zone: 'north' },
    { id: 'n2', zone: 'north' },
    { id: 'n3', zone: 'south' },
    { id: 'n4', zone: 'south' },
    { id: 'n5', zone: 'west', weight: 2 },
  ],
  replicas: 3,
})
// Each zone gets one replica. The rest of the preference list are the stand-ins, best first.
const three = replicasOf(cluster, 'cart/7')
assert.ok(three.includes('n5'))
assert.deepEqual(preferenceList(cluster, 'cart/7').slice(0, 3), three)
const cartPlan = quorumPlan({ configuration: configuration(majorities(three)), deadlineMs: 200 })
assert.equal(cartPlan.neededRead, 2)
