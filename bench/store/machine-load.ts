import { cpus, loadavg } from 'node:os'

/** A benchmark runs at most three processes. A much higher load comes from other programs, and distorts the figures. */
export function machineLoad(): string {
  const [load = 0] = loadavg()
  const cores = cpus().length
  const warning = load > 2 * cores ? ' **The machine was busy, so only bytes and round trips are reliable.**' : ''
  return `Final load average: ${load.toFixed(1)}.${warning}`
}
