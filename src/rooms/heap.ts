/**
 * Measures the heap of this process. V8 ends a process whose *old space* is full, which holds all lasting data.
 */

import { totalmem } from 'node:os'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { resourceLimits } from 'node:worker_threads'
import { once } from '../core/base/memo'

const mebibyte = 1024 * 1024

/** The settings that decide the size of the old space. */
export interface HeapSettings {
  /** V8's limit, which includes the new space. */
  readonly limitBytes: number
  /** The options of Node. A later one wins. */
  readonly flags: string
  readonly machineBytes: number
  /** Set in a worker thread. */
  readonly youngMebibytes?: number | undefined
}

/** Deno needs permissions to read the environment and the memory size, which matter only for Node's options. */
const isDeno = (): boolean => 'Deno' in globalThis

const ownSettings = (): HeapSettings => ({
  limitBytes: getHeapStatistics().heap_size_limit,
  flags: [isDeno() ? '' : process.env.NODE_OPTIONS, ...process.execArgv].join(' '),
  machineBytes: isDeno() ? 0 : Math.min(totalmem(), process.constrainedMemory?.() || Infinity),
  youngMebibytes: resourceLimits?.maxYoungGenerationSizeMb,
})

/** Returns the limit of the old space, which V8 does not report. */
export function oldSpaceBytes(
  { limitBytes, flags, machineBytes, youngMebibytes }: HeapSettings = ownSettings(),
): number {
  const flag = (name: string): number =>
    Number([...flags.replaceAll('_', '-').matchAll(new RegExp(`-${name}[= ]"?([\\d.]+)`, 'g'))].at(-1)?.[1] ?? 0)
  const given = (flag('max-old-space-size-percentage') / 100) * machineBytes || flag('max-old-space-size') * mebibyte
  if (given > 0 && given < limitBytes) return Math.floor(given)
  // The new space has three semi-spaces, each a power of two. By default it has at most a tenth and 192 MiB.
  const semi = flag('max-semi-space-size') || (youngMebibytes ?? 0) / 3
  const young = 3 * 2 ** Math.ceil(Math.log2(semi)) * mebibyte
  return Math.floor(limitBytes - (young > 0 && young < limitBytes ? young : Math.min(limitBytes / 10, 192 * mebibyte)))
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

export const ownHeap = (): Heap => ({
  bytesMax: oldSpaceBytes(),
  used: () => getHeapStatistics().used_heap_size,
  nowMs: () => performance.now(),
  collect: generation => (generation === 'young' ? collector().gc?.({ type: 'minor' }) : collector().gc?.()),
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
