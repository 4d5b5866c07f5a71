/** Generates load: at a fixed rate whatever the answers are (an open loop), or with callers that wait for them. */
import { nowMs, pause, turn } from '../shared/clock'

export type Kind = 'ok' | 'failed' | 'unknown'
export type Call = (deadlineMs: number) => Promise<{ readonly kind: Kind }>

export const deadlineMs = 1000
export const callers = 200
/** A call that cannot start within this time is skipped. Otherwise the generator's own queue would be measured. */
export const lagMs = 100
/** The generator runs this long at a time, or as long as the rest of its process has just run. */
const sliceMsMin = 2

/** Calls `start` with each scheduled time, unless that is more than `lagMsMax` ago. */
export async function atRate(
  perSecond: number,
  durationMs: number,
  lagMsMax: number,
  start: (dueMs: number) => void,
): Promise<void> {
  const stepMs = 1000 / perSecond
  let dueMs = nowMs()
  const endMs = dueMs + durationMs
  let yieldedMs = dueMs
  while (dueMs < endMs) {
    const fromMs = nowMs()
    const sliceMs = Math.max(sliceMsMin, fromMs - yieldedMs)
    dueMs = Math.max(dueMs, fromMs - lagMsMax)
    for (; dueMs <= fromMs && dueMs < endMs && nowMs() - fromMs < sliceMs; dueMs += stepMs) start(dueMs)
    yieldedMs = nowMs()
    await (dueMs <= fromMs ? turn() : pause(1))
  }
}

/** Returns the successful calls per second of callers that each make one call after another. */
export async function closedLoop(call: Call, durationMs: number): Promise<number> {
  const startMs = nowMs()
  let count = 0
  async function repeat(): Promise<void> {
    while (nowMs() - startMs < durationMs) {
      const { kind } = await call(10 * deadlineMs)
      if (kind === 'ok') count++
      else await turn()
    }
  }
  await Promise.all(Array.from({ length: callers }, repeat))
  return Math.round((1000 * count) / (nowMs() - startMs))
}

/** Calls per second. A call is `late` if it is `ok` after its deadline. */
export interface Rates extends Readonly<Record<Kind | 'late' | 'offered', number>> {
  /** Of the calls that are `ok` in time. Undefined if there are none. */
  readonly p99Ms: number | undefined
}

/** Counts what happens in `countedMs`, after the queues have had `fillMs` to fill. */
export async function openLoop(call: Call, perSecond: number, fillMs: number, countedMs: number): Promise<Rates> {
  const counts = { offered: 0, ok: 0, late: 0, failed: 0, unknown: 0 }
  const times: number[] = []
  const fromMs = nowMs() + fillMs
  const isCounted = (ms: number): boolean => ms >= fromMs && ms < fromMs + countedMs
  let running = 0
  await atRate(perSecond, fillMs + countedMs, lagMs, async dueMs => {
    if (isCounted(dueMs)) counts.offered++
    running++
    const { kind } = await call(Math.max(0, Math.floor(dueMs + deadlineMs - nowMs())))
    running--
    const endMs = nowMs()
    if (!isCounted(endMs)) return
    const result = kind === 'ok' && endMs - dueMs > deadlineMs ? 'late' : kind
    counts[result]++
    if (result === 'ok') times.push(endMs - dueMs)
  })
  while (running > 0) await pause(10)
  const rates = Object.entries(counts).map(([name, count]) => [name, Math.round((1000 * count) / countedMs)])
  const p99Ms = times.sort((a, b) => a - b)[Math.floor(0.99 * times.length)]
  return { ...Object.fromEntries(rates), p99Ms: p99Ms && Number(p99Ms.toFixed(1)) }
}
