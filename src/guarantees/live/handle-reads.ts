/**
 * Reads a field with subscribers again after each sign that its value may be outdated.
 *
 * Members or an engine send a notice when the data may have changed. Silence proves nothing, so a quiet source is
 * pinged (`handle-sources.ts`). If it does not answer, the value becomes stale within ten seconds.
 */

import { failed, type Outcome } from '../../core/base/outcome'
import type { StoreContext } from '../../runtime/context'
import type { Field } from '../../runtime/plan'
import type { AskOptions } from '../../runtime/receipt'
import { repeating } from '../../runtime/timers'
import { timedOut } from '../../runtime/waiters'
import { type Source, sourceOf } from './handle-sources'
import type { WithLive } from './part'
import { expectsValue } from './tab-values'

const firstNoticeMs = 1000
/** The pause between two reads while changes keep coming. It doubles with each failure. */
const pauseMs = 50
const pauseMsMax = 5000
/** How many pauses a read waits for another tab's value. With that, the server sends only the difference. */
const tabPausesMax = 40
/** How often the deadline of a read doubles after failures. */
const doublingsMax = 4

export type Read<V> = (options: AskOptions) => Promise<Outcome<V>>

/** The reads of one field, from its first subscriber until its last one leaves. */
export interface Reads<V> {
  readonly context: StoreContext
  readonly field: Field
  readonly source: Source
  readonly read: Read<V>
  readonly isPaused: () => boolean
  /** The last known value. */
  last: { readonly value: V } | undefined
  /** The mark when the last read began. */
  triedAt: string | undefined
  /** The same, if that read succeeded. */
  readAt: string | undefined
  /** Why the last read failed, and how many have failed in a row. */
  failure: string | undefined
  failures: number
  /** When the last read ended. */
  endedMs: number
  isReading: boolean
  pageEvents: number
  tabPauses: number
  cancelTimer: () => void
  /** The functions that `stopReads` has yet to call. */
  readonly cleanups: (() => unknown)[]
}

export function newReads<V>(
  context: StoreContext,
  field: Field,
  read: Read<V>,
  last: Reads<V>['last'],
  isPaused: () => boolean,
): Reads<V> {
  return {
    context,
    field,
    source: sourceOf(context, field),
    read,
    isPaused,
    last,
    triedAt: undefined,
    readAt: undefined,
    failure: undefined,
    failures: 0,
    endedMs: -Infinity,
    isReading: false,
    pageEvents: 0,
    tabPauses: 0,
    cancelTimer: () => {},
    cleanups: [],
  }
}

/** Schedules the first read, and another one whenever the mark changes. Closing the store stops them. */
export function startReads<V>(reads: Reads<V>, onStop: () => unknown): void {
  const { context, source } = reads
  const { clock, watchers } = context
  const stopWatchingMark = watchers
    .watch(() => markOf(reads))
    .subscribe(() => {
      if (context.isClosed) stopReads(reads)
      else if (!reads.isReading) readAfter(reads, reads.endedMs + pauseMs - clock.monotonicMs())
    })
  const stopWatchingPage = context.page.subscribe(() => {
    reads.pageEvents++
    watchers.notify()
  })
  reads.cleanups.push(source.stop, onStop, stopWatchingMark, stopWatchingPage)
  // A read before the first notice would have to be repeated.
  readAfter(reads, source.problem() === undefined ? 0 : firstNoticeMs)
}

export function stopReads<V>(reads: Reads<V>): void {
  reads.cancelTimer()
  for (const cleanup of reads.cleanups.splice(0)) cleanup()
}

export const isStopped = <V>({ cleanups }: Reads<V>): boolean => cleanups.length === 0

/** Returns the mark: a string that changes with each sign that the value may be outdated. */
export const markOf = <V>({ context, isPaused, pageEvents, source }: Reads<V>): string =>
  `${context.isClosed} ${isPaused()} ${pageEvents} ${source.mark()}`

/** Returns why a known value cannot be brought up to date. */
export const problemOf = <V>({ context, source, failure }: Reads<V>): string | undefined =>
  context.isClosed ? 'The store is closed.' : (source.problem() ?? failure)

function readAfter<V>(reads: Reads<V>, ms: number): void {
  reads.cancelTimer()
  // The first attempt keeps the process alive, but retries do not.
  reads.cancelTimer = reads.context.clock.after(Math.max(0, ms), () => void refresh(reads), reads.failures === 0)
}

async function refresh<V>(reads: Reads<V>): Promise<void> {
  const { context, field, source, read } = reads
  if (reads.isPaused()) return
  if (expectsValue(context.state<WithLive>(), field.name) && reads.tabPauses++ < tabPausesMax)
    return readAfter(reads, pauseMs)
  const at = markOf(reads)
  reads.isReading = true
  // The deadline grows after failures, because a connected source may be slower than measured, as with a slow disk.
  const deadline = source.readMs() * 2 ** (source.problem() === undefined ? Math.min(reads.failures, doublingsMax) : 0)
  const outcome = await readPatiently(context, source, read, deadline).catch((error: Error) => failed(error.message))
  reads.isReading = false
  if (isStopped(reads)) return
  endRead(reads, at, outcome)
  context.watchers.notify()
}

/** Records the outcome of a read that began at the mark `at`, and schedules the next one if it is needed. */
export function endRead<V>(reads: Reads<V>, at: string, outcome: Outcome<V>): void {
  reads.cancelTimer()
  reads.triedAt = at
  reads.endedMs = reads.context.clock.monotonicMs()
  if (outcome.kind === 'ok') {
    reads.last = outcome
    reads.readAt = at
    reads.failure = undefined
    reads.failures = 0
  } else {
    reads.readAt = undefined
    reads.failure = outcome.reason
    reads.failures++
  }
  if (reads.isReading) return
  if (markOf(reads) !== at) readAfter(reads, pauseMs)
  else if (reads.failures > 0) readAfter(reads, Math.min(pauseMs * 2 ** reads.failures, pauseMsMax))
}

/** The limit of a read whose data keeps arriving. */
const transferMsMax = 24 * 60 * 60 * 1000

/** Reads, and gives up after `idleMs` without a transfer. */
async function readPatiently<V>(
  { clock }: StoreContext,
  { isBusy }: Source,
  read: Read<V>,
  idleMs: number,
): Promise<Outcome<V>> {
  if (isBusy === undefined) return read({ deadline: idleMs })
  const control = new AbortController()
  let idleChecks = 0
  const stop = repeating(clock, idleMs / 4, () => {
    idleChecks = isBusy() ? 0 : idleChecks + 1
    if (idleChecks === 4) control.abort()
  })
  const outcome = await read({ deadline: transferMsMax, signal: control.signal }).finally(stop)
  if (outcome.kind === 'ok') return outcome
  return { ...outcome, reason: outcome.reason.replace(/The signal was aborted[^.]*\./, timedOut(idleMs)) }
}
