/** The resources that this process has used since it started. */
import { existsSync, readFileSync } from 'node:fs'

/** Only Linux has these files. */
const readOwn = (name: string): string | undefined =>
  existsSync(`/proc/self/${name}`) ? readFileSync(`/proc/self/${name}`, 'utf8') : undefined

/** Returns the processor time of all threads. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

/** Returns the processor time of the main thread, or NaN if the system does not report it. */
export function mainThreadMs(): number {
  // The file starts with nanoseconds.
  return Number.parseFloat(readOwn('schedstat') ?? '') / 1e6
}

/** Returns the number of system calls that read, or NaN if the system does not report it. */
export const readCalls = (): number => Number(readOwn('io')?.match(/syscr: (\d+)/)?.[1])
