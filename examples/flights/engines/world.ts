// Three processes that reach each other through servers alone.

import type { Batch, GateTask, MakeWorld, Requests, Snapshot, World } from '../messages'
import { processes } from '../processes'
import type { Region, RegionOf } from '../regions'
import { type Freshness, freshnessBy } from './freshness'
import type { Ledger } from './ledger'
import type { Servers } from './servers'
import type { Trouble } from './trouble'

export interface WorldParts {
  readonly servers: Servers
  readonly trouble: Trouble
  readonly ledger: Ledger
  readonly regionOf: RegionOf
}

/** The world of `npm start -- --engines`, and how old the delay figures were in it. */
export function worldOn({ servers, trouble, ledger, regionOf }: WorldParts) {
  let freshness: Freshness | undefined
  const makeWorld: MakeWorld = async ({ gates, begins }) => {
    const options: Parameters<MakeWorld>[0] = {
      gates,
      begins(region, report) {
        trouble.begun(report.batch)
        freshness?.begins(region, report)
        begins(region, report)
      },
    }
    const world = await processes(options, servers)
    const fresh = freshnessBy(world.ask)
    freshness = fresh
    const lookAt = sharedLooks(world)
    const paid = new Set<number>()
    /** A flight pays once, even if its booking is confirmed repeatedly. */
    function charge(region: Region, { gate, flight }: GateTask): void {
      if (paid.has(flight)) return
      paid.add(flight)
      ledger.charge(region, regionOf(gate.split(' ')[0] as string))
    }
    async function ask<Kind extends keyof Requests>(region: Region, kind: Kind, asked: Requests[Kind]['asked']) {
      if (kind === 'settle') return settled(lookAt, [region, ...(asked as Requests['settle']['asked'])])
      const answer = await world.ask(region, kind, asked)
      if (kind === 'batch' && answer !== undefined) {
        trouble.acknowledged('batches')
        fresh.written(region, asked as Batch, answer as Requests['batch']['answer'])
      }
      if (kind === 'gate') {
        const [task, { kind: came, value }] = [
          asked as GateTask,
          { value: 0, ...(answer as Requests['gate']['answer']) },
        ]
        if (came === 'ok') trouble.acknowledged('gates')
        if (came === 'ok' && !task.isLeaving && value === task.flight) charge(region, task)
      }
      return answer
    }
    return {
      ...world,
      ask: ask as World['ask'],
      start(region) {
        fresh.started(region)
        return world.start(region)
      },
      close() {
        fresh.end()
        return world.close()
      },
    }
  }
  return { makeWorld, figures: () => (freshness as Freshness).result() }
}

/** After a death NATS takes some seconds for an election, on a busy machine many. */
const patienceMs = 60_000

/** Replicas without peers do not know each other's versions, so their bytes are polled, with backoff, until equal. */
async function settled(lookAt: (region: Region) => Promise<Snapshot | undefined>, who: readonly Region[]) {
  const until = performance.now() + patienceMs
  for (let pauseMs = 50; performance.now() < until; pauseMs = Math.min(2 * pauseMs, 1000)) {
    const looks = who.length === 1 ? [] : await Promise.all(who.map(lookAt))
    if (new Set(looks.map(look => look?.sha256)).size <= 1) return true
    await new Promise(resolve => setTimeout(resolve, pauseMs))
  }
  return false
}

/** Concurrent requests for a replica's snapshot share one response. */
function sharedLooks({ ask }: World): (region: Region) => Promise<Snapshot | undefined> {
  const under = new Map<Region, Promise<Snapshot | undefined>>()
  return region => {
    const look = under.get(region) ?? ask(region, 'look', null).finally(() => under.delete(region))
    under.set(region, look)
    return look
  }
}
