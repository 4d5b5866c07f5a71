/** Searches for the highest rate of changes at which the p99 latency stays under a limit. */
import { cpus } from 'node:os'
import { during, restMs } from '../load/processes'
import { attempt } from '../shared/attempts'
import { pause } from '../shared/clock'
import type { Busy } from './processes'

export const limitMs = 250
export const stepMs = 4000
const firstRate = 250
/** The search ends when the highest rate that held is this close to the lowest that did not. */
export const precision = 0.15
/** It gives up below this rate. */
const leastRate = 30

/** The result of one rate. Shares are percentages of one core. */
export type Step = {
  readonly rate: number
  readonly p99: number | undefined
  readonly receiptP99: number | undefined
  /** The main thread. */
  readonly server: number
  /** All threads. */
  readonly serverAll: number
  /** The main thread. */
  readonly generator: number
  /** All programs, as a percentage of all cores. */
  readonly machine: number
}

export const holds = ({ p99 }: Step): boolean => p99 !== undefined && p99 < limitMs

/** Returns the highest rate that held, and the lowest that did not. */
export function boundsOf(steps: readonly Step[]): { held: Step | undefined; failed: Step | undefined } {
  const sorted = steps.toSorted((a, b) => a.rate - b.rate)
  return { held: sorted.findLast(holds), failed: sorted.find(step => !holds(step)) }
}

/** Doubles the rate until one fails, and then bisects. Returns undefined at the end. */
function nextRate(steps: readonly Step[]): number | undefined {
  const { held, failed } = boundsOf(steps)
  if (failed === undefined) return held === undefined ? firstRate : 2 * held.rate
  if (held === undefined) return failed.rate < 2 * leastRate ? undefined : Math.round(failed.rate / 2)
  return failed.rate - held.rate <= precision * held.rate ? undefined : Math.round((held.rate + failed.rate) / 2)
}

function machineTimes() {
  const all = cpus().map(({ times }) => times)
  const sum = (values: readonly number[]) => values.reduce((sum, ms) => sum + ms, 0)
  return { idle: sum(all.map(({ idle }) => idle)), total: sum(all.flatMap(times => Object.values(times))) }
}

async function offer({ server, clients }: Busy, rate: number, durationMs: number): Promise<Step> {
  const before = machineTimes()
  let generator = 0
  const used = await during(server, async () => {
    generator = await clients.call('offer', rate, durationMs)
  })
  const after = machineTimes()
  return {
    rate,
    ...(await clients.call('latencies')),
    server: (100 * used.mainMs) / used.ms,
    serverAll: (100 * used.cpuMs) / used.ms,
    generator: 100 * generator,
    machine: 100 - (100 * (after.idle - before.idle)) / (after.total - before.total),
  }
}

/** Returns all steps of the search. `title` marks its progress in the terminal. */
export async function search(busy: Busy, scale: number, title: string): Promise<readonly Step[]> {
  await busy.clients.call('observe')
  // This compiles the code of the observers and receipts.
  await offer(busy, firstRate, 1000)
  const steps: Step[] = []
  for (let rate = nextRate(steps); rate !== undefined; rate = nextRate(steps)) {
    const step = await attempt(title, () => offer(busy, rate, Math.max(1000, stepMs * scale)))
    if (step === undefined) throw new Error(`The clients have not recovered from ${rate} changes a second.`)
    steps.push(step as Step)
    // Retries and acknowledgements outlast an overload, and must not count against the next rate.
    if (!holds(step as Step)) await pause(restMs)
  }
  return steps
}
