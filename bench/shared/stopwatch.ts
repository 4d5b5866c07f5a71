/** The clock of jobs that run in one process. `--cpu` selects CPU time, which a busy machine distorts less. */
import { cpuMs } from './process-usage'

export const isCpuTime = (): boolean => process.env.MELDKIT_BENCH_CLOCK === 'cpu'

/** Starts a measurement. The returned function gives the milliseconds since then. */
export function stopwatch(): () => number {
  const read = isCpuTime() ? cpuMs : () => performance.now()
  const startMs = read()
  return () => read() - startMs
}
