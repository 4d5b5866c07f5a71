/** Loads the state of a node from records, without running that node. */

import type { NodeEffect } from '../protocol/kernel/node-event'
import type { NodeMachine } from '../protocol/node'
import type { NodeState } from '../protocol/state/node-state'
import type { StorageSession } from '../runtime/adapter'
import type { StoreHost } from '../runtime/host'
import { recordsOf } from '../runtime/persistence/disk'
import { momentOf } from '../runtime/platform'
import { nodeMaker } from './make-node'

interface Loaded {
  readonly node: NodeMachine
  readonly state: NodeState
  readonly effects: readonly NodeEffect[]
}

/** Returns the state that a node with this name would start with, and the effects of that start. */
export function loadState(host: StoreHost, name: string, session: StorageSession, previous?: NodeState): Loaded {
  const { plan, options, clock } = host
  const node = nodeMaker(plan, options, false, undefined).node({ id: name })
  const start = { kind: 'start', members: options.members ?? [], epoch: 0, previous, random: 0 } as const
  return { node, ...node.step(node.initial, { ...start, ...recordsOf(session), ...momentOf(clock) }) }
}
