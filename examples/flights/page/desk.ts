// The work of each replica: writes tasks, positions and briefings, and polls the quorum and strong fields.

import type { Outcome } from 'meldkit'
import type { Batch } from '../messages'
import { type Region, type RegionOf, regions } from '../regions'
import type { Aircraft, Flights } from '../schema'
import type { Task } from '../tasks'
import { writeBatch } from '../write'

/** The latest result of a poll, and its time. */
export interface Asked<Value> {
  readonly outcome: Outcome<Value>
  readonly atMs: number
}

/** One replica's work. */
export interface Desk {
  /** Writes tasks; while the replica is dead they wait. */
  readonly write: (tasks: readonly Task[]) => void
  /** How many batches wait for it. */
  readonly waiting: () => number
  readonly publish: (aircraft: readonly Aircraft[]) => void
  readonly brief: (text: string) => Promise<Outcome<string>>
  /** Reads the briefing and the gates, unless the previous reads are still open. */
  readonly ask: () => void
  readonly briefing: () => Asked<string> | undefined
  readonly gate: (name: string) => Asked<number> | undefined
  /** Forgets what was read, and writes what was not written: the replica was started again. */
  readonly restarted: () => void
}

/** How long an answer is awaited. */
const deadline = '2s'
/** The delay from which an arrival is logged. It is low, so that visitors see some lines. */
const lateMinutes = 45

/** The desk of a replica. Numbers of batches are unique among all. */
export function deskOf(
  region: Region,
  store: () => Flights | undefined,
  gates: readonly string[],
  regionOf: RegionOf,
  now: () => number,
): Desk {
  const open = new Map<number, Batch>()
  const answers = new Map<string, Asked<unknown>>()
  const pending = new Set<string>()
  let count = regions.indexOf(region)

  function put(batch: Batch): void {
    const at = store()
    if (at === undefined) return
    void writeBatch(at, batch, regionOf, lateMinutes).then(() => {
      if (store() === at) open.delete(batch.number)
    })
  }
  async function read(name: string, asking: (at: Flights) => Promise<Outcome<unknown>> | undefined): Promise<void> {
    const at = store()
    if (at === undefined || pending.has(name)) return
    pending.add(name)
    const outcome = await asking(at)
    pending.delete(name)
    if (outcome !== undefined && store() === at) answers.set(name, { outcome, atMs: now() })
  }

  return {
    write(tasks) {
      if (tasks.length === 0) return
      const batch: Batch = { number: count, region, at: tasks.at(-1)?.at ?? 0, tasks }
      count += regions.length
      open.set(batch.number, batch)
      put(batch)
    },
    waiting: () => open.size,
    publish(aircraft) {
      store()?.positions.change(edit => edit.set({ atMs: now(), aircraft }))
    },
    async brief(text) {
      const outcome = await store()?.briefing.write(text, { deadline })
      return outcome ?? { kind: 'failed', reason: 'The replica is not running.' }
    },
    ask() {
      void read('briefing', at => at.briefing.read({ deadline }))
      for (const gate of gates) void read(gate, at => at[`gate ${gate}`]?.read({ deadline }))
    },
    briefing: () => answers.get('briefing') as Asked<string> | undefined,
    gate: name => answers.get(name) as Asked<number> | undefined,
    restarted() {
      answers.clear()
      pending.clear()
      for (const batch of open.values()) put(batch)
    },
  }
}
