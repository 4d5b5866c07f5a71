/**
 * What was seen, as a part of a message.
 */
import type { CausalContext, Runs } from '../clock/causal-context'
import { counterMax } from '../clock/dot'
import type { ByteReader } from '../codec/byte-reader'
import type { ByteWriter } from '../codec/byte-writer'
import { readReplicaMap, writeReplicaMap } from '../codec/replica-map'

/** Writes a context. */
export function writeContext(to: ByteWriter, context: CausalContext): void {
  writeReplicaMap(to, context, runs => to.list(runs, (end, i) => to.after(runs[i - 1] ?? 0, end)))
}

/** Reads a context, or refuses what is none. */
export function readContext(from: ByteReader): CausalContext {
  return readReplicaMap(from, () => readRuns(from))
}

function readRuns(from: ByteReader): Runs {
  let end = 0
  const runs = from.list(i => {
    const next = from.after(end)
    // A run starts at 1 or leaves a gap, and holds at least one dot.
    const least = end + (i % 2 === 1 ? 0 : i === 0 ? 1 : 2)
    if (next < least || next > counterMax) from.refuse('runs of dots that ascend and do not touch', next)
    end = next
    return next
  })
  if (runs.length === 0 || runs.length % 2 === 1) from.refuse('at least one run, each with two ends', runs.length)
  return runs
}
