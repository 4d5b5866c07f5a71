/** Measures several kinds of calls in alternating rounds, each with a fixed number of concurrent callers. */
import { setTimeout } from 'node:timers/promises'
import { median } from '../shared/figures'
import { quantiles } from '../shared/latency'

/** The outcome of a call of `buckets`. Calls of the bare clients resolve to nothing. */
export interface Ended {
  readonly kind: 'ok' | 'failed' | 'unknown'
  readonly done: Promise<void>
}

export interface Job {
  readonly title: string
  /** The title of the job that this one is compared with. */
  readonly baseline?: string
  readonly call: (caller: number, step: number) => Promise<Ended | undefined>
}

export interface Measured {
  readonly title: string
  /** Successful calls per second. */
  readonly rate: number | undefined
  /** The rate as a share of the baseline's in the same round. */
  readonly share: number | undefined
  readonly p99Ms: number | undefined
  /** Requests and processor time for each successful call. */
  readonly requests: number
  readonly cpuMicros: number | undefined
  readonly unknownPercent: number
  readonly failedPercent: number
}

export interface Plan {
  readonly rounds: number
  readonly roundMs: number
  readonly requests: () => number
}

export const callers = 32

export const atOnce = <Result>(work: (caller: number) => Promise<Result>): Promise<Result[]> =>
  Promise.all(Array.from({ length: callers }, (_, caller) => work(caller)))

async function runRound({ call }: Job, { roundMs, requests }: Plan) {
  const counts = { ok: 0, unknown: 0, failed: 0 }
  const latencies: number[] = []
  const [sentBefore, cpuBefore, startMs] = [requests(), process.cpuUsage(), performance.now()]
  await atOnce(async caller => {
    for (let step = 0, sinceMs = startMs; sinceMs < startMs + roundMs; step++, sinceMs = performance.now()) {
      const outcome = await call(caller, step)
      latencies.push(performance.now() - sinceMs)
      counts[outcome?.kind ?? 'ok']++
      if (outcome !== undefined) await outcome.done
    }
  })
  const rate = (1000 * counts.ok) / (performance.now() - startMs)
  // A strong call needs only a majority. Its requests to the last server must not count for the next job.
  for (let sent = -1; sent !== requests(); await setTimeout(25)) sent = requests()
  const { user, system } = process.cpuUsage(cpuBefore)
  return { ...counts, latencies, rate, cpuMicros: (user + system) / counts.ok, sent: requests() - sentBefore }
}

type Round = Awaited<ReturnType<typeof runRound>>

/** Runs one more round first, as a warm-up. */
export async function measure(jobs: readonly Job[], plan: Plan): Promise<readonly Measured[]> {
  const results = new Map(jobs.map(({ title }) => [title, [] as Round[]]))
  for (let round = 0; round <= plan.rounds; round++)
    for (const job of round % 2 === 0 ? jobs : jobs.toReversed()) {
      const result = await runRound(job, plan)
      if (round > 0) results.get(job.title)?.push(result)
    }
  return jobs.map(({ title, baseline = '' }) => {
    const rounds = results.get(title) as Round[]
    const sum = (name: 'ok' | 'unknown' | 'failed' | 'sent'): number => rounds.reduce((all, it) => all + it[name], 0)
    const latencies = Float64Array.from(rounds.flatMap(round => round.latencies))
    return {
      title,
      rate: median(rounds.map(({ rate }) => rate)),
      share: median(results.get(baseline)?.map(({ rate }, at) => (rounds[at] as Round).rate / rate) ?? []),
      p99Ms: quantiles(latencies, [0.99])[0],
      requests: sum('sent') / sum('ok'),
      cpuMicros: median(rounds.map(({ cpuMicros }) => cpuMicros)),
      unknownPercent: (100 * sum('unknown')) / latencies.length,
      failedPercent: (100 * sum('failed')) / latencies.length,
    }
  })
}
