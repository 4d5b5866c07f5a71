import { cpus, loadavg } from 'node:os'

/**
 * Most benchmarks run at most three processes. A much higher load comes from other programs, and distorts the figures.
 *
 * @param before the load average at the start, for a benchmark whose own processes raise it.
 */
export function machineLoad(before?: number): string {
  const load = before ?? loadavg()[0] ?? 0
  const cores = cpus().length
  const warning = load > 2 * cores ? ' **The machine was busy, so only bytes and round trips are reliable.**' : ''
  return `${before === undefined ? 'Final' : 'Initial'} load average: ${load.toFixed(1)}.${warning}`
}
