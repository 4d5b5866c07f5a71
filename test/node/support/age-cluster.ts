// Whole nodes that say how old they are, judged by somebody who knows what each of them had at every true moment.

import { type CausalContext, contextLeq, type Moment, subtractContexts } from 'meldkit'
import type { Scenario } from 'meldkit/simulate'
import { ageIn, othersIn } from '../../../src/guarantees/bounded/age'
import type { DataClass } from '../../../src/node/node-message'
import type { Request } from './cluster-request'
import type { NodeMessage, NodeState } from './full-node'
import { node } from './full-node'
import { type ClusterOptions, type ClusterState, nodeCluster } from './node-cluster'

/** The slowest clock counts 4 where 5 ms pass. Two whole milliseconds may be nearly one more. */
const trueUs = (ageMs: number) => ((ageMs + 1) * 1000 * 5) / 4

interface AgingState extends ClusterState {
  /** What the node's clocks showed last. */
  readonly now: Moment
}

export interface AgingOptions extends ClusterOptions {
  /** The bound that nodes are to keep, when nothing keeps them from it; 300 if left out. */
  readonly boundMs?: number
  /** Whether nodes need not become young enough in the end, and only what is wrong at once counts. */
  readonly mayStall?: boolean
  /** What a mutant takes for the age. */
  readonly ageIn?: typeof ageIn
}

/** What a node had from a moment on. */
interface Held extends Record<DataClass, CausalContext> {
  readonly fromUs: number
  readonly life: number
  readonly epoch: number
}

const classes = ['eventual', 'causal'] as const

const heldBy = ({ life, members, eventual, causal }: NodeState, fromUs: number): Held => {
  return { fromUs, life, epoch: members.epoch, eventual: eventual.sync.replica.seen, causal: causal.sync.replica.seen }
}

/**
 * What a node had at a moment, less what its crashes since have taken from it: that counts again from when somebody
 * else has it.
 */
function hadAt(history: readonly Held[], atUs: number): Held | undefined {
  const at = history.findLastIndex(({ fromUs }) => fromUs <= atUs)
  let had = history[at]
  if (had === undefined) return undefined
  for (let i = at + 1; i < history.length; i++) {
    const next = history[i]!
    if (next.life === history[i - 1]!.life) continue
    const kept = (of: DataClass) => subtractContexts(had![of], subtractContexts(had![of], next[of]))
    had = { ...had, epoch: Math.min(had.epoch, next.epoch), eventual: kept('eventual'), causal: kept('causal') }
  }
  return had
}

export function agingCluster(
  name: string,
  about: AgingOptions = {},
): Scenario<AgingState, NodeMessage, Request, unknown, Uint8Array> {
  const { parts = {}, ageIn: age = ageIn, boundMs = 300 } = about
  const aging: typeof node = options => node({ ...options, bounds: { eventual: boundMs, causal: boundMs } })
  const inner = nodeCluster(name, { kinds: ['eventual', 'causal'], ...about, parts: { node: aging, ...parts } })
  // The simulator has one cluster a run.
  const histories = new WeakMap<object, Map<string, Held[]>>()

  /** What a node lacks that another had so long ago that its age says otherwise. */
  const missed = (reader: NodeState, now: Moment, held: ReadonlyMap<string, readonly Held[]>, atUs: number) => {
    for (const of of classes) {
      const ageMs = age(reader, of, now)
      if (ageMs === undefined) continue
      for (const other of othersIn(reader)) {
        const had = hadAt(held.get(other) ?? [], atUs - trueUs(ageMs))
        if (had === undefined) continue
        const who = `${reader.self}, whose ${of} data are ${ageMs} ms old by its own word,`
        if (!contextLeq(had[of], reader[of].sync.replica.seen)) return `${who} lacks what ${other} had before that`
        if (had.epoch > reader.members.epoch) return `${who} does not know the members whom ${other} knew before that`
      }
    }
    return undefined
  }

  return {
    ...inner,
    // What is asked of a node that was removed is never saved.
    mayBeUnknown: about.members !== undefined,
    protocol(self) {
      const machine = inner.protocol(self)
      return {
        initial: { ...machine.initial, now: { wallMs: 0, monotonicMs: 0, random: 0 } },
        step(state, event) {
          const next = machine.step(state, event)
          const { wallMs, monotonicMs, random } = event
          return { state: { ...next.state, now: { wallMs, monotonicMs, random } }, effects: next.effects }
        },
      }
    },
    always(cluster, stepped, atUs) {
      const state = cluster.get(stepped)
      if (state === undefined) return undefined
      const known = histories.get(cluster) ?? new Map<string, Held[]>()
      histories.set(cluster, known)
      const own = known.get(stepped) ?? []
      known.set(stepped, own)
      const [held, last] = [heldBy(state.node, atUs), own.at(-1)]
      const isSame = last !== undefined && last.life === held.life && last.epoch === held.epoch
      if (!isSame || classes.some(of => last[of] !== held[of])) own.push(held)
      return missed(state.node, state.now, known, atUs) ?? inner.always?.(cluster, stepped, atUs)
    },
    settled(cluster, history) {
      const wrong = inner.settled?.(cluster, history)
      if (wrong !== undefined || about.isRisky === true || about.mayStall === true) return wrong
      for (const { node: reader, now } of cluster.values()) {
        if (reader.isRemoved) continue
        for (const of of classes) {
          const ageMs = age(reader, of, now)
          if (ageMs === undefined || ageMs > boundMs) return `${of} data of ${reader.self} are ${ageMs} ms old`
        }
      }
      return undefined
    },
  }
}
