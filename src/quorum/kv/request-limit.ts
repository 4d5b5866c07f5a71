/**
 * How many requests one backend may have in flight. The rule is `afterRound`, and this file takes its measurements.
 *
 * Single answers vary too much, so a round is one window of answers, with their mean time and mean load.
 */
import { afterRound, allowedMs, newPace, type Pace } from '../../core/base/admission'
import type { KeyMethod } from './backend'

export interface MeasuredRequest {
  readonly method: KeyMethod
  readonly tookMs: number
  /** The number of requests in flight when it was sent, including itself. */
  readonly load: number
}

export interface RequestLimit {
  readonly limit: () => number
  /** Returns the mean time of the last window of requests, or 0. */
  readonly usualMs: () => number
  /**
   * Takes an answer into account.
   *
   * @param deadlineMs The usual time for `requestsPerWrite` requests, by the deadlines of the calls.
   */
  readonly record: (request: MeasuredRequest, nowMs: number, deadlineMs: number) => void
  /** Called when calls are refused. */
  readonly onOverload: (nowMs: number) => void
}

/** The requests to one backend that write a new key. */
export const requestsPerWrite = 6
export const requestsPerRead = 2

const firstLimit = 128
/** A write starts with two requests. */
const limitMin = 2
const limitMax = 16_384
/** Up to this load, a request shows the base time. A window has at least as many answers. */
const lightLoad = 4
/** The growth for a backend that serves half of `firstLimit` in parallel. A distant one has no time to spare. */
const leap = 16
/** During overload, a request may take this share of the deadline. That of a distant backend may take more. */
const deadlineShare = 1 / 16
const distantShare = 1 / 10
/** A request that takes longer than this multiple of the base time has waited in the server's queue. */
const queuedRatio = 1.4
/** The lowest ceiling, as a multiple of the fastest answer. */
const distantRatio = 1.2
/** The number of slow windows in a row, at the smallest limit, before the first trial. */
const firstPatience = 4
const patienceMax = 256

const emptyWindow = () => ({ count: 0, totalMs: 0, totalLoad: 0, peak: 0, fastest: new Map<string, MeasuredRequest>() })

export function requestLimit(): RequestLimit {
  let pace = newPace(firstLimit)
  let answers = emptyWindow()
  let openedMs = 0
  /** The first light requests since `sinceMs`, whose mean is the base time. */
  let base = { sinceMs: -Infinity, count: 0, totalMs: 0 }
  let overloadedMs = -Infinity
  let slowWindows = 0
  let patience = firstPatience
  let fastestMs = Infinity
  /** The lowest mean time of a window. Unlike the base time, it never rises. */
  let quietMs = Infinity
  /** The time of a request when the current trial began. */
  let trialMs: number | undefined

  const isOverloaded = (nowMs: number, deadlineMs: number): boolean => nowMs - overloadedMs <= deadlineMs

  /**
   * The base time may include the queue of other clients, and each would then aim for twice the delay that the rest
   * cause. So overload puts a ceiling on the time of a request.
   */
  function ceilingMs(nowMs: number, deadlineMs: number): number {
    if (trialMs !== undefined || !isOverloaded(nowMs, deadlineMs)) return Infinity
    // A distant backend needs room for its jitter, and in any case more than its fastest answer.
    const withJitterMs = Math.min(2 * quietMs, 3 * fastestMs, distantShare * deadlineMs)
    // A client that started during a pause may never have seen the backend without a queue.
    const hasDrained = base.sinceMs > -Infinity
    const lowestMs = Math.min(distantRatio * fastestMs, hasDrained ? Infinity : deadlineMs / 8)
    return Math.max(deadlineShare * deadlineMs, withJitterMs, lowestMs)
  }

  /** A backend that stays slow may have moved away. A trial lifts the ceiling while more load adds no delay. */
  function updateTrial(tookMs: number): void {
    if (trialMs === undefined) {
      if (slowWindows >= patience) trialMs = tookMs
    } else if (tookMs > queuedRatio * trialMs || trialMs > queuedRatio * tookMs) {
      trialMs = undefined
      patience = Math.min(4 * patience, patienceMax)
    }
  }

  function closeWindow(nowMs: number, deadlineMs: number): void {
    const { count, totalMs, totalLoad, peak, fastest } = answers
    answers = emptyWindow()
    const tookMs = totalMs / count
    if (!isOverloaded(nowMs, deadlineMs)) patience = firstPatience
    quietMs = Math.min(quietMs, tookMs)
    updateTrial(tookMs)
    const targets = {
      allowedMs: allowedMs([{ sinceMs: 0, deadlineAtMs: deadlineMs }]) / requestsPerWrite,
      targetMsMax: ceilingMs(nowMs, deadlineMs),
    }
    const after = (from: Pace, ms: number, load: number): Pace =>
      afterRound(from, { ...targets, tookMs: ms, load: Math.max(limitMin, load) })
    const next = after(pace, tookMs, totalLoad / count)
    // A queue delays every request. If a read and a write were both answered in time, a slow mean is only jitter.
    const proven = Math.min(
      ...[...fastest.values()].map(best => after({ ...next, limit: 1 }, best.tookMs, best.load).limit),
    )
    const fitting = Math.max(next.limit, Math.min(proven, Math.ceil(1.25 * peak)))
    const isParallel =
      peak >= Math.max(firstLimit, pace.limit) / 2 &&
      tookMs <= queuedRatio * pace.baseMs &&
      !isOverloaded(nowMs, deadlineMs)
    // A client that hardly uses the backend has not caused its delay.
    const isLight = peak <= lightLoad && pace.limit >= firstLimit
    const limit = Math.max(fitting, isParallel ? leap * peak : 0, isLight ? firstLimit : limitMin)
    pace = { ...next, limit: Math.min(limit, limitMax), baseMs: isLight ? tookMs : next.baseMs }
    if (fitting >= limitMin || limit > limitMin) slowWindows = 0
    else {
      slowWindows++
      overloadedMs = nowMs
      base = { sinceMs: nowMs, count: 0, totalMs: 0 }
    }
  }

  return {
    limit: () => pace.limit,
    usualMs: () => pace.recentMs.at(-1) ?? 0,
    record(request, nowMs, deadlineMs) {
      const { method, tookMs, load } = request
      if (nowMs - tookMs < base.sinceMs) return
      fastestMs = Math.min(fastestMs, tookMs)
      if (base.count === 0 || (load <= lightLoad && base.count < lightLoad)) {
        base.totalMs += tookMs
        pace = { ...pace, baseMs: base.totalMs / ++base.count }
      }
      if (answers.count++ === 0) openedMs = nowMs
      answers.totalMs += tookMs
      answers.totalLoad += load
      answers.peak = Math.max(answers.peak, load)
      if (tookMs < (answers.fastest.get(method)?.tookMs ?? Infinity)) answers.fastest.set(method, request)
      const isComplete = answers.count >= pace.limit || nowMs - openedMs >= answers.totalMs / answers.count
      if (isComplete && answers.count >= lightLoad) closeWindow(nowMs, deadlineMs)
    },
    onOverload(nowMs) {
      overloadedMs = nowMs
    },
  }
}
