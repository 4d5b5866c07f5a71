/** The commands of a server process. */
import { nowMs, watchLoop } from '../shared/clock'
import { cpuMs, mainThreadMs, readCalls } from '../shared/process-usage'
import { type Wire, wire } from '../shared/wire'
import type { Content, LoadLibrary } from './peer'

/** All that a process has used since it began. */
export interface Usage {
  readonly atMs: number
  /** Processor time. */
  readonly cpuMs: number
  /** The main thread's part of it. */
  readonly mainMs: number
  /** System calls that read. */
  readonly reads: number
  /** In both directions. */
  readonly bytes: number
  readonly sentBytes: number
}

export function serverActions(library: LoadLibrary) {
  const net = wire()
  return {
    ...usageActions(net),
    async serve(names: readonly string[], content: Content) {
      await library.serve(net.server, names, content)
      return net.listen(0)
    },
  }
}

/** The commands that report a process's own resource use. */
export function usageActions(net: Wire) {
  let stopWatching = () => ({ ms: 0, wallMs: 0 })
  return {
    usage(): Usage {
      const { received, sent } = net.traffic()
      const times = { atMs: nowMs(), cpuMs: cpuMs(), mainMs: mainThreadMs() }
      return { ...times, reads: readCalls(), bytes: received + sent, sentBytes: sent }
    },
    /** The heap and the buffers beside it, after the garbage was collected. */
    heapBytes() {
      for (let i = 0; i < 2; i++) globalThis.gc?.()
      const { heapUsed, external } = process.memoryUsage()
      return heapUsed + external
    },
    /** Optional, because its timer takes a few percent of a core. */
    watch() {
      stopWatching = watchLoop()
    },
    blockMs: () => stopWatching().ms,
  }
}
