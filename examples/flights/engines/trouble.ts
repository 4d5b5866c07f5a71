// Kills servers during the run, and restarts them from their disks.

import type { ServerNode } from '../../../scripts/servers/process'
import type { Servers } from './servers'

/** The outage of one server. */
export interface Outage {
  readonly server: string
  readonly deadMs: number
  /** The number of batches that the replicas acknowledged during the outage. */
  readonly batches: number
  readonly gates: number
}

/** Kills servers as the run progresses. */
export interface Trouble {
  /** A batch of this number is begun. */
  readonly begun: (batch: number) => void
  readonly acknowledged: (what: 'batches' | 'gates') => void
  /** Resolves when all servers run again. */
  readonly over: () => Promise<readonly Outage[]>
}

/** The server to kill, and the times as fractions of the run. */
interface Plan {
  readonly from: number
  readonly to: number
  readonly who: () => Promise<ServerNode>
}

interface Dead {
  readonly node: ServerNode
  readonly sinceMs: number
  readonly counts: { batches: number; gates: number }
}

/** The leader of etcd before the links are cut, PostgreSQL during it, the leader of NATS after it. */
export function troubleFor({ etcd, postgres, nats }: Servers, batches: number): Trouble {
  const plans: readonly Plan[] = [
    { from: 0.1, to: 0.2, who: etcd.leader },
    { from: 0.4, to: 0.45, who: async () => postgres.nodes[0] as ServerNode },
    { from: 0.75, to: 0.85, who: () => nats.leader() },
  ]
  const outages: Outage[] = []
  const dead = new Set<Dead>()
  /** The kill and the restart of each plan, once they have begun. */
  const killed = new Map<Plan, Promise<Dead>>()
  const back = new Map<Plan, Promise<void>>()

  async function kill(who: Plan['who']): Promise<Dead> {
    const node = await who()
    await node.kill()
    const one: Dead = { node, sinceMs: performance.now(), counts: { batches: 0, gates: 0 } }
    dead.add(one)
    return one
  }
  async function revive(killing: Promise<Dead>): Promise<void> {
    const one = await killing
    await one.node.start()
    dead.delete(one)
    outages.push({ server: one.node.name, deadMs: performance.now() - one.sinceMs, ...one.counts })
  }
  const reached = (share: number): void => {
    for (const plan of plans) {
      if (share >= plan.from && !killed.has(plan)) killed.set(plan, kill(plan.who))
      const killing = killed.get(plan)
      if (share >= plan.to && killing !== undefined && !back.has(plan)) back.set(plan, revive(killing))
    }
  }
  return {
    begun: batch => reached(batch / batches),
    acknowledged(what) {
      for (const { counts } of dead) counts[what]++
    },
    async over() {
      reached(1)
      await Promise.all(back.values())
      return outages
    },
  }
}
