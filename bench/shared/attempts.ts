/** Runs jobs for one product after the other. */

import { type Figures, medians } from './figures'
import { type Random, shuffled } from './random'

/** Runs rounds in changing order. Returns the medians of each product that did not fail. */
export async function inRounds<P extends { readonly name: string }>(
  rounds: number,
  peers: readonly P[],
  order: Random,
  job: (peer: P) => Promise<Figures | undefined>,
): Promise<ReadonlyMap<string, Figures>> {
  const found = new Map<string, Figures[]>()
  for (let round = 0; round < rounds; round++)
    for (const peer of shuffled(peers, order)) {
      const figures = await job(peer)
      if (figures !== undefined) found.set(peer.name, [...(found.get(peer.name) ?? []), figures])
    }
  return new Map([...found].map(([name, all]) => [name, medians(all)]))
}

export type Meet = () => Promise<void>

/**
 * Runs jobs that end with a long wait. Each has the machine to itself until it calls `meet` or ends. Then all wait at
 * the same time.
 *
 * Only bytes and the CPU time of a process can be measured after `meet`. The jobs must not reject.
 */
export async function waitingTogether<J, R>(jobs: readonly J[], run: (job: J, meet: Meet) => Promise<R>): Promise<R[]> {
  let release = (): void => {}
  const released = new Promise<void>(resolve => {
    release = resolve
  })
  const running: Promise<R>[] = []
  for (const job of jobs)
    await new Promise<void>(startNext => {
      const meet: Meet = () => {
        startNext()
        return released
      }
      running.push(run(job, meet).finally(startNext))
    })
  release()
  return Promise.all(running)
}

/** Like one round of `inRounds`, for a job that calls `meet`. */
export async function idleTogether<P extends { readonly name: string }>(
  peers: readonly P[],
  order: Random,
  job: (peer: P, meet: Meet) => Promise<Figures | undefined>,
): Promise<ReadonlyMap<string, Figures>> {
  const all = await waitingTogether(
    shuffled(peers, order),
    async (peer, meet) => [peer.name, await job(peer, meet)] as const,
  )
  return new Map(all.flatMap(([name, figures]) => (figures === undefined ? [] : [[name, figures] as const])))
}

/** Runs one job, and prints its figures as progress. Returns undefined if it failed. */
export async function attempt(what: string, job: () => Promise<Figures>): Promise<Figures | undefined> {
  const startMs = performance.now()
  const seconds = () => `${((performance.now() - startMs) / 1000).toFixed(1)} s`
  try {
    const figures = await job()
    process.stderr.write(`${what} ${JSON.stringify(figures)} ${seconds()}\n`)
    return figures
  } catch (error) {
    process.stderr.write(`${what} failed after ${seconds()}: ${error instanceof Error ? error.stack : error}\n`)
    process.exitCode = 1
    return undefined
  }
}

/** One run of one store. */
export interface Run {
  readonly file: string
  readonly peer: string
  readonly scale: number
  /** Resolves when the other runs are ready to wait too, see `waitingTogether`. */
  readonly meet?: Meet | undefined
}
