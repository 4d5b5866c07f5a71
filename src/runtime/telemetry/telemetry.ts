/**
 * A store observer that writes counters, histograms and spans to OpenTelemetry.
 *
 * The application's SDK collects them. Without an SDK, OpenTelemetry drops everything at little cost.
 */

import type {
  Attributes,
  BatchObservableResult,
  Histogram,
  Meter,
  MeterProvider,
  Observable,
  Span,
  Tracer,
  TracerProvider,
} from '@opentelemetry/api'
import * as api from '@opentelemetry/api'
import type { AdmissionObserver, CallKind } from '../../core/base/admission'
import { memoByIdentity } from '../../core/base/memo'
import { checkPeer } from '../../core/base/peer-version'
import { isError } from '../../core/base/realms'
import type { DetailedRoomsStatus, ObservedData, RoomsStatus, StoreObserver } from '../observer'
import type { StoreStatus } from '../status'
import { counterOf, gaugeOf, histogramOf, totalOf } from './instruments'

/** The OpenTelemetry providers to write to. Default: the globally registered ones. */
export interface TelemetryOptions {
  /** Receives the metrics. Default: OpenTelemetry's global provider. */
  readonly meterProvider?: MeterProvider
  /** Receives the spans. Default: OpenTelemetry's global provider. */
  readonly tracerProvider?: TracerProvider
}

/**
 * Creates an observer that reports metrics and traces to OpenTelemetry. Several stores can share it.
 *
 * It counts each read and change, and records a duration and a span for each operation and engine call. It never
 * reports field values.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { telemetry } from 'meldkit/telemetry'
 *
 * const shop = await open({ visits: eventual(pnCounter()) }, { observer: telemetry() })
 * await shop.close()
 * ```
 *
 * @remarks
 * - `meldkit.outcome` is `ok`, `failed` or `unknown`. Unless it is `ok`, `error.type` is set; it names the error if
 *   your function threw.
 * - Rounds per operation measure contention. An uncontended update takes one or two, or three if another member made
 *   the previous one.
 * - Engine calls do not write `db.client.operation.duration`, so database instrumentation does not count them twice.
 * - Gauges are read at collection time, for all open stores and servers that share a meter provider. The SDK's resource
 *   identifies the process.
 * - A gauge is 0 once the last of them has closed, and so is `meldkit.rooms.ready`. Counters keep the share of closed
 *   servers.
 *
 * @see docs/telemetry.md
 */
export function telemetry(options: TelemetryOptions = {}): StoreObserver {
  checkPeer('@opentelemetry/api', '1.3', api.metrics !== undefined)
  const { meterProvider = api.metrics.getMeterProvider(), tracerProvider = api.trace.getTracerProvider() } = options
  const meter = meterProvider.getMeter('meldkit')
  const tracer = tracerProvider.getTracer('meldkit')
  const reads = counterOf(meter, 'meldkit.data.reads')
  const changes = counterOf(meter, 'meldkit.data.changes')
  const rounds = counterOf(meter, 'meldkit.member.rounds')
  const io = counterOf(meter, 'meldkit.sync.io')
  const operations = histogramOf(meter, 'meldkit.operation.duration')
  const calls = histogramOf(meter, 'meldkit.engine.call.duration')
  return {
    read: on => reads.add(1, attributesOf(on)),
    changed: on => changes.add(1, attributesOf(on)),
    round: guarantee => rounds.add(1, { 'meldkit.guarantee': guarantee }),
    transferred: (direction, bytes) =>
      io.add(bytes, { 'network.io.direction': direction === 'sent' ? 'transmit' : 'receive' }),
    operation({ name, on }, run) {
      const attributes = { 'meldkit.operation.name': name, ...(on && attributesOf(on)) }
      const title = on === undefined ? name : `${name} ${on.data}`
      return measured(tracer, operations, title, { kind: api.SpanKind.INTERNAL, attributes }, run)
    },
    call({ name, label }, run) {
      const system = systemOf(label)
      const attributes = { 'db.system.name': system, 'db.operation.name': name }
      return measured(tracer, calls, `${name} ${system}`, { kind: api.SpanKind.CLIENT, attributes }, run)
    },
    ...gaugesOf(meter),
  }
}

/** The observers of one meter share their gauges. Otherwise only the last one to report would count. */
const gaugesOf = /* @__PURE__ */ memoByIdentity((meter: Meter) => ({
  ...admissionMetrics(meter),
  opened: peerMetrics(meter),
  served: roomMetrics(meter),
}))

/** Sums over all queues. */
function admissionMetrics(meter: Meter): AdmissionObserver {
  const refused = counterOf(meter, 'meldkit.calls.refused')
  const waiting = new Map<CallKind, number>()
  gaugeOf(meter, 'meldkit.calls.waiting').addCallback(result => {
    for (const [kind, count] of waiting) result.observe(count, { 'meldkit.call.kind': kind })
  })
  return {
    waiting: (change, kind) => void waiting.set(kind, (waiting.get(kind) ?? 0) + change),
    overloaded: kind => refused.add(1, { 'meldkit.call.kind': kind }),
  }
}

/**
 * Returns a function that registers a source of statuses. From the first one on, `observe` runs at each collection. It
 * also runs after the last one has ended, because the SDK repeats the last value of a gauge that nothing reports.
 */
function collector<Status>(
  meter: Meter,
  observables: Observable[],
  observe: (result: BatchObservableResult, all: readonly Status[]) => void,
): (status: () => Status) => () => void {
  const sources = new Set<() => Status>()
  const collect = (result: BatchObservableResult) =>
    observe(
      result,
      [...sources].map(status => status()),
    )
  let isStarted = false
  return status => {
    if (!isStarted) meter.addBatchObservableCallback(collect, observables)
    isStarted = true
    sources.add(status)
    return () => void sources.delete(status)
  }
}

const sumOf = <Key extends string>(all: readonly Record<NoInfer<Key>, number>[], key: Key): number =>
  all.reduce((sum, each) => sum + each[key], 0)

/** Aggregates over all stores. Each tab has its own name, so a series per store would have unbounded cardinality. */
function peerMetrics(meter: Meter) {
  const count = gaugeOf(meter, 'meldkit.peer.count')
  const behind = gaugeOf(meter, 'meldkit.peer.behind')
  const ahead = gaugeOf(meter, 'meldkit.peer.ahead')
  return collector<StoreStatus>(meter, [count, behind, ahead], (result, stores) => {
    const peers = stores.flatMap(store => Object.values(store.peers)).filter(peer => peer.isConnected)
    const aheadMax = peers.reduce((most, peer) => Math.max(most, peer.ahead), 0)
    result.observe(count, peers.length)
    result.observe(behind, sumOf(peers, 'behind'))
    result.observe(ahead, aheadMax)
  })
}

/** Sums over all room servers. Counters include the closed ones, so that they never fall. */
function roomMetrics(meter: Meter) {
  const ready = gaugeOf(meter, 'meldkit.rooms.ready')
  const refusals = totalOf(meter, 'meldkit.rooms.refusals')
  const rejections = totalOf(meter, 'meldkit.rooms.rejections')
  const stopped = gaugeOf(meter, 'meldkit.rooms.stopped')
  const sums = {
    rooms: gaugeOf(meter, 'meldkit.rooms.open'),
    clients: gaugeOf(meter, 'meldkit.rooms.clients'),
    unsavedWrites: gaugeOf(meter, 'meldkit.rooms.unsaved'),
    feedsBehind: gaugeOf(meter, 'meldkit.rooms.feeds.behind'),
    memoryBytes: gaugeOf(meter, 'meldkit.rooms.memory.usage'),
    memoryBytesMax: gaugeOf(meter, 'meldkit.rooms.memory.limit'),
  }
  const takeovers = totalOf(meter, 'meldkit.rooms.takeovers')
  const throttled = totalOf(meter, 'meldkit.rooms.throttled')
  const observables = [ready, stopped, refusals, rejections, takeovers, throttled, ...Object.values(sums)]
  let closed: Totals = { takeovers: 0, throttled: 0, refusals: {}, rejections: {} }
  const register = collector<ServerStatus>(meter, observables, (result, servers) => {
    result.observe(ready, Number(servers.length > 0 && servers.every(server => server.isReady)))
    for (const key of Object.keys(sums) as (keyof typeof sums)[]) result.observe(sums[key], sumOf(servers, key))
    result.observe(stopped, servers.flatMap(server => server.stoppedRooms ?? []).length)
    const totals = servers.reduce(addTotals, closed)
    result.observe(takeovers, totals.takeovers)
    result.observe(throttled, totals.throttled)
    for (const [cause, count] of Object.entries(totals.refusals))
      result.observe(refusals, count, { 'meldkit.refusal.cause': cause })
    for (const [name, count] of Object.entries(totals.rejections))
      result.observe(rejections, count, { 'meldkit.data.name': name })
  })
  return (status: () => RoomsStatus) => {
    const unregister = register(status)
    return () => {
      unregister()
      closed = addTotals(closed, status())
    }
  }
}

/** An application may call `served` itself, with only a `RoomsStatus`. */
type ServerStatus = RoomsStatus & Partial<Pick<DetailedRoomsStatus, 'rejections' | 'stoppedRooms'>>

type Counts = Readonly<Record<string, number>>

interface Totals extends Pick<RoomsStatus, 'takeovers' | 'throttled'> {
  readonly refusals: Counts
  readonly rejections: Counts
}

function addCounts(before: Counts, added: Counts = {}): Counts {
  const sums = new Map(Object.entries(before))
  for (const [name, count] of Object.entries(added)) sums.set(name, (sums.get(name) ?? 0) + count)
  return Object.fromEntries(sums)
}

const addTotals = (totals: Totals, server: ServerStatus): Totals => ({
  takeovers: totals.takeovers + server.takeovers,
  throttled: totals.throttled + server.throttled,
  refusals: addCounts(totals.refusals, server.refusals),
  rejections: addCounts(totals.rejections, server.rejections),
})

const attributesOf = ({ data, guarantee }: ObservedData): Attributes => ({
  'meldkit.data.name': data,
  'meldkit.guarantee': guarantee,
})

/** An engine's label starts with its system. The semantic conventions spell PostgreSQL differently. */
function systemOf(label: string): string {
  const [name = ''] = label.toLowerCase().split(' ')
  return name === 'postgres' ? 'postgresql' : name
}

/** Calls `run` in a new span, and records its duration and outcome. */
function measured<T>(
  tracer: Tracer,
  histogram: Histogram,
  title: string,
  options: api.SpanOptions,
  run: () => Promise<T>,
): Promise<T> {
  return tracer.startActiveSpan(title, options, async span => {
    // The clock of stores counts whole milliseconds, and most calls take less.
    const begunMs = performance.now()
    let ending: Attributes = {}
    try {
      const result = await run()
      ending = endingOf(result, span)
      return result
    } catch (error) {
      // The error message may contain user data.
      ending = markFailed(span, isError(error) ? error.name : 'unknown')
      throw error
    } finally {
      histogram.record((performance.now() - begunMs) / 1000, { ...options.attributes, ...ending })
      span.setAttributes(ending).end()
    }
  })
}

/** Returns the attributes of an outcome. Its reason is omitted, because it may contain user data. */
function endingOf(result: unknown, span: Span): Attributes {
  const kind = (result as { readonly kind?: unknown } | undefined)?.kind
  if (kind !== 'ok' && kind !== 'failed' && kind !== 'unknown') return {}
  return { 'meldkit.outcome': kind, ...(kind !== 'ok' && markFailed(span, kind)) }
}

function markFailed(span: Span, type: string): Attributes {
  span.setStatus({ code: api.SpanStatusCode.ERROR, message: type })
  return { 'error.type': type }
}
