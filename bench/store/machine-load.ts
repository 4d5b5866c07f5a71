import { cpus, loadavg } from 'node:os'

/** Three processes measure at most: much more than that is work of others, which the figures then have in them. */
export function machineLoad(): string {
  const [load = 0] = loadavg()
  const cores = cpus().length
  return `Final load average: ${load.toFixed(1)}.${load > 2 * cores ? ' **The machine was busy, so only bytes and round trips are reliable.**' : ''}`
}
