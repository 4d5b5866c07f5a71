// Nodes report the age of their data. A checker compares that with each node's true history.

import { type CausalContext, contextLeq, type Moment, subtractContexts } from 'meldkit'
import type { Scenario } from 'meldkit/simulate'
import { ageIn, othersIn } from '../../../../src/guarantees/bounded/age'
import type { DataClass } from '../../../../src/protocol/base/data-class'
import type { NodeMessage, NodeState } from '../../../protocol/support/full-node'
import { node } from './checked-node'
import type { Request } from './cluster-request'
import { type ClusterOptions, type ClusterState, nodeCluster } from './node-cluster'

/** The slowest clock counts 4 ms for every 5, and rounding can hide nearly one more. */
const trueUs = (ageMs: number) => ((ageMs + 1) * 1000 * 5) / 4

interface AgingState extends ClusterState {
  /** The node's last clock readings. */
  readonly now: Moment
}

export interface AgingOptions extends ClusterOptions {
  /** The staleness bound that nodes keep without faults. Default: 300. */
  readonly boundMs?: number
  /** True to check only safety, and not that nodes become fresh in the end. */
  readonly mayStall?: boolean
  /** A mutant's replacement for computing the age. */
  readonly ageIn?: typeof ageIn
}

/** The changes that a node had from some time on. */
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
 * Returns a node's changes at a time, minus those lost in later crashes. Those count again once another node has them.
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
  // Keyed by cluster, since each run has its own.
  const histories = new WeakMap<object, Map<string, Held[]>>()

  /** Finds changes that a node lacks although they are older than its reported age. */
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
    // A change on a removed node never gets its receipt.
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
