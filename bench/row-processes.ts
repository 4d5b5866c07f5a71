/** The processes of the benchmarks for rows and windows. Each forks its own file, with a role as the first argument. */

import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { monitorEventLoopDelay, performance } from 'node:perf_hooks'
import type { RowsHandle } from 'meldkit/store'

export const scale = Number(process.env.MELDKIT_BENCH_SCALE ?? 1)
export const guarantee = process.env.MELDKIT_BENCH_GUARANTEE
export const cpuMs = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1000

export function heapBytes(): number {
  globalThis.gc?.()
  return process.memoryUsage().heapUsed
}

/** Subscribes for good, and resolves when the rows are complete. */
export const completed = (rows: RowsHandle<{ readonly isComplete: boolean }>): Promise<void> =>
  new Promise(resolve => {
    rows.subscribe(({ isComplete }) => isComplete && resolve())
    if (rows.value.isComplete) resolve()
  })

type Outcome = { readonly kind: string; readonly reason?: string }

/** Resolves once the server has saved an eventual or a strong change. */
export async function saved(
  result: PromiseLike<Outcome> | { readonly reached: (level: 'majority') => PromiseLike<Outcome> },
): Promise<void> {
  const outcome = await ('reached' in result ? result.reached('majority') : result)
  if (outcome.kind !== 'ok') throw new Error(outcome.reason)
}

const file = process.argv[1] as string
export const [role, ...args] = process.argv.slice(2)
export const start = (...all: unknown[]): ChildProcess =>
  fork(file, all.map(String), { execArgv: ['--expose-gc', '--max-old-space-size=8192'] })
export const answerOf = async <Answer>(child: ChildProcess): Promise<Answer> => (await once(child, 'message'))[0]

export interface Usage {
  /** The CPU time of all threads, which includes V8's compiler. */
  readonly cpuMs: number
  /** The time that the event loop was busy. */
  readonly busyMs: number
  /** Its longest pause since the last report. */
  readonly pauseMs: number
  readonly heapBytes: number
}

/** Sends a server's port to the parent process, and its usage on request. */
export function reportToParent(port: number | undefined): void {
  const delays = monitorEventLoopDelay({ resolution: 5 })
  process.on('message', (collects: boolean) => {
    const pauseMs = delays.max / 1e6
    delays.disable()
    const heap = collects ? heapBytes() : 0
    const usage: Usage = { cpuMs: cpuMs(), busyMs: performance.eventLoopUtilization().active, pauseMs, heapBytes: heap }
    delays.reset()
    delays.enable()
    process.send?.(usage)
  })
  process.once('disconnect', () => process.exit())
  process.send?.(port)
}

export async function withServer(
  rows: number,
  run: (port: number, usage: (collectsGarbage?: boolean) => Promise<Usage>) => Promise<void>,
): Promise<void> {
  const server = start('serve', rows)
  await run(await answerOf(server), (collectsGarbage = false) => {
    server.send(collectsGarbage)
    return answerOf(server)
  })
  server.disconnect()
}

export async function runForEachGuarantee(): Promise<void> {
  for (const each of ['eventual', 'strong']) {
    console.log(`\n${each}`)
    const [status] = await once(fork(file, { env: { ...process.env, MELDKIT_BENCH_GUARANTEE: each } }), 'exit')
    if (status !== 0) process.exitCode = 1
  }
}
