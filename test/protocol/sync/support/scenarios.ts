// The sync scenarios: both delivery orders, with all faults or with reliable disks.

import { addWinsSet, randomInt, randomPick, type SyncOptions } from 'meldkit'
import { allFaults, type FaultKind, type Scenario } from 'meldkit/simulate'
import { causesFirst, savedIsSaved, settled } from './checks'
import { type Answer, type ClusterOptions, clusterProtocol, type Disk, type NodeState, type Request } from './cluster'
import { wire } from './wire'

export const Tags = addWinsSet<string>()
export type Op = { readonly add: string } | { readonly remove: string }
type State = NodeState<typeof Tags>

const edits: readonly Op[] = [{ add: 'a' }, { add: 'b' }, { remove: 'a' }, { add: 'c' }]
/** The faults that may lose acknowledged changes. */
const losing: readonly FaultKind[] = ['rollback', 'amnesia-new-id', 'amnesia-same-id', 'leave', 'replace']
const honest = allFaults.filter(kind => !losing.includes(kind))

export interface SyncScenarioOptions
  extends Partial<Pick<ClusterOptions<typeof Tags, Op>, 'tamper'>>,
    Partial<SyncOptions<typeof Tags>> {
  /** `honest` excludes the faults that lose saved data. */
  readonly faults?: 'all' | 'honest' | readonly FaultKind[]
  readonly operations?: number
  readonly nodes?: number
  readonly stable?: Parameters<typeof savedIsSaved<typeof Tags>>[0]
}

export function syncScenario(
  name: string,
  options: SyncScenarioOptions = {},
): Scenario<State, import('meldkit').SyncMessage, Request<Op>, Answer, Disk> {
  const { faults = 'all', nodes = 3, operations = 16, stable, delivery = 'causal', ...rest } = options
  const kinds = faults === 'all' ? allFaults : faults === 'honest' ? honest : faults
  const isCausal = causesFirst<typeof Tags>()
  const isSaved = savedIsSaved<typeof Tags>(stable)
  const isHonest = !kinds.some(kind => losing.includes(kind))
  return {
    name,
    nodes,
    coreNodes: 1,
    settleSteps: 4000,
    protocol: clusterProtocol<typeof Tags, Op>({
      type: Tags,
      apply: (edit, op) => ('add' in op ? edit.add(op.add) : edit.remove(op.remove)),
      heartbeatMs: 300,
      retryMs: 100,
      outboxMax: 4,
      delivery,
      ...rest,
    }),
    faults: kinds,
    workload: {
      operations,
      request(random) {
        const [isRead, next] = randomInt(random, 8)
        if (isRead === 0) return [{ kind: 'read' }, next]
        const [op, last] = randomPick(next, edits)
        return [{ kind: 'edit', op }, last]
      },
      operation: request => (request.kind === 'read' ? { name: 'read' } : { name: 'edit', input: request.op }),
      answer: ({ dot, seen }) => (dot === undefined ? { seen } : { seen, dot }),
    },
    wire,
    always(cluster, stepped) {
      return (
        (delivery === 'causal' ? isCausal(cluster, stepped) : undefined) ??
        (isHonest ? isSaved(cluster, stepped) : undefined)
      )
    },
    settled: settled(Tags, { keeps: isHonest }),
  }
}
