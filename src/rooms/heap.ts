/**
 * Measures the memory of this process against the limit that would end it.
 *
 * On Node and Deno, V8 ends a process whose *old space* is full, which holds all lasting data. Bun has no such limit:
 * the system ends it when the machine or container is full. So there, the process's resident memory counts as the heap,
 * and the memory of the machine or container as the old space.
 */

import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { resourceLimits } from 'node:worker_threads'
import { once } from '../core/base/memo'

const mebibyte = 1024 * 1024

interface Runtimes {
  readonly Bun?: { readonly gc: (isSynchronous: boolean) => unknown }
  readonly Deno?: { readonly permissions: { readonly querySync: (wanted: object) => { readonly state: string } } }
}

const runtimes = (): Runtimes => globalThis as Runtimes

/** The settings that decide the size of the old space. */
export interface HeapSettings {
  /** V8's limit, which includes the new space. */
  readonly limitBytes: number
  /** The options of V8, as far as the runtime shows them. A later one wins. */
  readonly flags: string
  /** The memory of the machine or container, or Infinity if it is unknown. */
  readonly machineBytes: number
  /** Set in a worker thread. */
  readonly youngMebibytes?: number | undefined
}

const machineBytes = (): number => Math.min(totalmem(), process.constrainedMemory?.() || Infinity)

const nodeSettings = (): HeapSettings => ({
  limitBytes: getHeapStatistics().heap_size_limit,
  flags: [process.env.NODE_OPTIONS, ...process.execArgv].join(' '),
  machineBytes: machineBytes(),
  youngMebibytes: resourceLimits?.maxYoungGenerationSizeMb,
})

/** Reads only what is permitted already, so that Deno never prompts. */
function ifPermitted<Value>(permission: object, read: () => Value): Value | undefined {
  try {
    return runtimes().Deno?.permissions.querySync(permission).state === 'granted' ? read() : undefined
  } catch {
    return undefined
  }
}

/** Deno leaves `--v8-flags` out of `execArgv`. It shows its command line only on Linux, and with all permissions. */
const denoSettings = (): HeapSettings => ({
  limitBytes: getHeapStatistics().heap_size_limit,
  flags: [
    ifPermitted({ name: 'env', variable: 'DENO_V8_FLAGS' }, () => process.env.DENO_V8_FLAGS),
    ifPermitted({ name: 'sys' }, () => ifPermitted({ name: 'read' }, () => readFileSync('/proc/self/cmdline', 'utf8'))),
  ].join(' '),
  machineBytes: ifPermitted({ name: 'sys', kind: 'systemMemoryInfo' }, machineBytes) ?? Infinity,
})

const flagIn = (flags: string, name: string): number =>
  Number([...flags.replaceAll('_', '-').matchAll(new RegExp(`-${name}[= ]"?([\\d.]+)`, 'g'))].at(-1)?.[1] ?? 0)

/** The new space has three semi-spaces, each a power of two. */
const youngBytes = (semiMebibytes: number): number => 3 * 2 ** Math.ceil(Math.log2(semiMebibytes)) * mebibyte

export function nodeOldSpaceBytes({ limitBytes, flags, machineBytes, youngMebibytes }: HeapSettings): number {
  const given =
    (flagIn(flags, 'max-old-space-size-percentage') / 100) * machineBytes ||
    flagIn(flags, 'max-old-space-size') * mebibyte
  if (given > 0 && given < limitBytes) return Math.floor(given)
  // By default, the new space has at most a tenth and 192 MiB.
  const young = youngBytes(flagIn(flags, 'max-semi-space-size') || (youngMebibytes ?? 0) / 3)
  return Math.floor(limitBytes - (young > 0 && young < limitBytes ? young : Math.min(limitBytes / 10, 192 * mebibyte)))
}

/**
 * Any flag may be hidden, or overridden by a hidden one. So this subtracts the new space, which follows the machine: a
 * semi-space has 1/128 of its memory, from 2 to 32 MiB. An unknown machine counts as a large one.
 */
export function denoOldSpaceBytes({ limitBytes, flags, machineBytes }: HeapSettings): number {
  const given = flagIn(flags, 'max-old-space-size') * mebibyte
  const rest = limitBytes - given
  if (given > 0 && rest > 0 && rest === youngBytes(rest / 3 / mebibyte)) return given
  const semi = flagIn(flags, 'max-semi-space-size') || Math.min(Math.max(machineBytes / 128 / mebibyte, 2), 32)
  return Math.floor(Math.max(limitBytes - youngBytes(semi), limitBytes / 8))
}

/** Returns the limit of the old space, which V8 does not report. */
export function oldSpaceBytes(): number {
  const { Bun, Deno } = runtimes()
  return Bun ? machineBytes() : Deno ? denoOldSpaceBytes(denoSettings()) : nodeOldSpaceBytes(nodeSettings())
}

/** Returns an operator's instructions for getting more memory. */
export function heapAdvice(): string {
  const { Bun, Deno } = runtimes()
  if (Bun) return 'Give the machine or container more memory, or add one.'
  return `Raise ${Deno ? '--v8-flags=' : ''}--max-old-space-size, or add a process.`
}

/**
 * Returns the bytes in use, including garbage: those in the heap, and those of buffers outside of it.
 *
 * On Bun, `getHeapStatistics` visits every object, and `heapUsed` is only as recent as the last collection.
 */
export function heapUsage(): { readonly inside: number; readonly outside: number } {
  if (runtimes().Bun) return { inside: process.memoryUsage.rss(), outside: 0 }
  const { used_heap_size: inside, external_memory: outside = 0 } = getHeapStatistics()
  return { inside, outside }
}

/** A heap and its garbage collector. */
export interface Heap {
  readonly bytesMax: number
  /** Returns the bytes in use, including garbage. */
  readonly used: () => number
  readonly collect: (generation: 'young' | 'all') => void
  /** Returns real monotonic time. */
  readonly nowMs: () => number
}

type Collector = (options?: { type: 'minor' }) => void

/** Undefined in a runtime that offers none. Garbage then counts as used, until the runtime collects it by itself. */
const collector = /* @__PURE__ */ once((): { readonly gc?: Collector } => {
  const { gc } = globalThis as { gc?: Collector }
  if (gc !== undefined) return { gc }
  try {
    setFlagsFromString('--expose-gc')
    const exposed: Collector = runInNewContext('gc')
    setFlagsFromString('--no-expose-gc')
    return { gc: exposed }
  } catch {
    return {}
  }
})

function collectOwn(generation: 'young' | 'all'): void {
  const { Bun } = runtimes()
  if (generation === 'all') Bun ? Bun.gc(true) : collector().gc?.()
  // Bun's own `gc` would collect everything here too.
  else if (!Bun) collector().gc?.({ type: 'minor' })
}

export const ownHeap = (): Heap => ({
  bytesMax: oldSpaceBytes(),
  used: () => heapUsage().inside,
  nowMs: () => performance.now(),
  collect: collectOwn,
})

export interface HeapGauge {
  /** Returns true if the live data and `bytes` more stay within a share of the old space. It may collect garbage. */
  readonly fits: (bytes: number, share: number) => boolean
  /** Like `fits`, but counts garbage as live, and so never collects. */
  readonly fitsEasily: (bytes: number, share: number) => boolean
}

/** A full collection blocks the process. So data fits without another one until the heap has grown by this share. */
const stepShare = 0.03
/** Collections that keep freeing little take at most one part in so many of the time. V8 would give up otherwise. */
const restFactor = 10

export function heapGauge({ bytesMax, used, collect, nowMs }: Heap = ownHeap()): HeapGauge {
  let live = 0
  let wasFutile = false
  let restUntilMs = -Infinity
  const fitsEasily = (bytes: number, share: number): boolean => used() + bytes <= share * bytesMax
  const stillFits = (bytes: number, share: number): boolean =>
    fitsEasily(bytes, share) || (live + bytes <= share * bytesMax && used() < live + stepShare * bytesMax)
  return {
    fitsEasily,
    fits(bytes, share) {
      if (stillFits(bytes, share)) return true
      if (bytes > share * bytesMax) return false
      collect('young')
      if (stillFits(bytes, share)) return true
      const startMs = nowMs()
      if (startMs < restUntilMs && live + bytes > share * bytesMax) return false
      const before = used()
      collect('all')
      live = used()
      const isFutile = before - live < stepShare * bytesMax
      restUntilMs = isFutile && wasFutile ? startMs + restFactor * (nowMs() - startMs) : -Infinity
      wasFutile = isFutile
      return live + bytes <= share * bytesMax
    },
  }
}
