// Runs real nodes in the simulator, with constant latencies and no faults, for comparison with predictions.

import { view } from 'meldkit'
import { type Action, type Run, runSchedule } from 'meldkit/simulate'
import { ageIn } from '../../../src/guarantees/bounded/age'
import { node } from '../../protocol/support/full-node'
import { Eventual, type Request } from '../../system/nodes/support/cluster-request'
import { type ClusterMachine, nodeCluster } from '../../system/nodes/support/node-cluster'

export interface TimedRequest {
  readonly atMs: number
  readonly to: string
  readonly request: Request
}

export interface Calm {
  readonly nodes: number
  readonly networkMs: number
  readonly diskMs: number
  readonly seed?: number
  /** The bound on the age of eventual data. Then nodes note their age when they are asked something. */
  readonly boundMs?: number
}

const bounded =
  (eventual: number): typeof node =>
  options =>
    node({ ...options, bounds: { eventual } })

/** Records the maximum age of a node's eventual data at each request. */
const aging = (machine: ClusterMachine): ClusterMachine => ({
  initial: machine.initial,
  step(state, event) {
    const next = machine.step(state, event)
    if (event.kind !== 'request') return next
    return { ...next, effects: [...next.effects, { kind: 'note', note: `age ${ageIn(state, 'eventual', event)}` }] }
  },
})

/** Notes each element of eventual data when a node sees it for the first time. */
const notingArrivals = (machine: ClusterMachine): ClusterMachine => ({
  initial: machine.initial,
  step(state, event) {
    const next = machine.step(state, event)
    if (next.state.eventual.sync.replica === state.eventual.sync.replica) return next
    const before = view(Eventual, state.eventual.sync.replica).items
    const seen = [...view(Eventual, next.state.eventual.sync.replica).items].filter(item => !before.has(item))
    return {
      state: next.state,
      effects: [...next.effects, ...seen.map(item => ({ kind: 'note', note: `sees ${item}` }) as const)],
    }
  },
})

/** Runs requests where nothing fails, with the trace. */
export function calmRun(requests: readonly TimedRequest[], { nodes, networkMs, diskMs, boundMs, seed = 1 }: Calm): Run {
  const endMs = Math.max(...requests.map(({ atMs }) => atMs)) + 1000
  const parts = boundMs === undefined ? { machine: notingArrivals } : { node: bounded(boundMs), machine: aging }
  const scenario = nodeCluster('calm', { nodes, durationMs: endMs, timeoutMs: 60_000, parts })
  const actions = requests.map(({ atMs, to, request }, client): Action => {
    // Each request has its own client, because a client sends one request at a time.
    const asked = { client, retries: 0, patienceUs: 50_000_000 }
    return { kind: 'request', atUs: Math.round(atMs * 1000), to, request, ...asked }
  })
  const rates = { loss: 0, duplication: 0, reordering: 0, delay: 0, corruption: 0, replay: 0 }
  const [network, disk] = [networkMs * 1000, diskMs * 1000]
  const run = runSchedule(
    scenario,
    {
      seed,
      nodes,
      durationUs: endMs * 1000,
      actions,
      rates: { ...rates, networkUs: [network, network], diskUs: [disk, disk] },
    },
    { trace: true },
  )
  if (run.problem !== undefined) throw new Error(run.problem.text)
  return run
}
