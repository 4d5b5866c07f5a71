/**
 * A store observer that writes counters, histograms and spans to OpenTelemetry.
 *
 * The application's SDK collects them. Without an SDK, OpenTelemetry drops everything at little cost.
 */
import type {
  Attributes,
  BatchObservableResult,
  Histogram,
  MeterProvider,
  Span,
  Tracer,
  TracerProvider,
} from '@opentelemetry/api'
import * as api from '@opentelemetry/api'
import { checkPeer } from '../../core/base/peer-version'
import type { ObservedData, StoreObserver } from '../observer'
import type { StoreStatus } from '../status/status'
import { counterOf, gaugeOf, histogramOf } from './instruments'
import { roomMetrics } from './room-metrics'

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
  const peers = gaugeOf(meter, 'meldkit.peer.count')
  const behind = gaugeOf(meter, 'meldkit.peer.behind')
  const ahead = gaugeOf(meter, 'meldkit.peer.ahead')
  const gauges = [peers, behind, ahead]

  const stores = new Set<() => StoreStatus>()

  /**
   * Aggregates over all stores. Each tab has its own store name, so a series per store would have unbounded
   * cardinality.
   */
  function observe(result: BatchObservableResult): void {
    const all = [...stores].flatMap(status => Object.values(status().peers))
    const connected = all.filter(({ isConnected }) => isConnected)
    result.observe(peers, connected.length)
    result.observe(
      behind,
      connected.reduce((sum, peer) => sum + peer.behind, 0),
    )
    result.observe(
      ahead,
      connected.reduce((most, peer) => Math.max(most, peer.ahead), 0),
    )
  }

  return {
    read: on => reads.add(1, attributesOf(on)),
    changed: on => changes.add(1, attributesOf(on)),
    round: guarantee => rounds.add(1, { 'meldkit.guarantee': guarantee }),
    transferred: (direction, bytes) =>
      io.add(bytes, { 'network.io.direction': direction === 'sent' ? 'transmit' : 'receive' }),
    operation({ name, on }, run) {
      const attributes = { 'meldkit.operation.name': name, ...(on && attributesOf(on)) }
      const title = on === undefined ? name : `${name} ${on.data}`
      return measured({ tracer, histogram: operations, title, kind: api.SpanKind.INTERNAL, attributes }, run)
    },
    call({ name, label }, run) {
      const system = systemOf(label)
      const attributes = { 'db.system.name': system, 'db.operation.name': name }
      return measured(
        { tracer, histogram: calls, title: `${name} ${system}`, kind: api.SpanKind.CLIENT, attributes },
        run,
      )
    },
    served: roomMetrics(meter),
    opened(status) {
      if (stores.size === 0) meter.addBatchObservableCallback(observe, gauges)
      stores.add(status)
      return () => {
        stores.delete(status)
        if (stores.size === 0) meter.removeBatchObservableCallback(observe, gauges)
      }
    },
  }
}

const attributesOf = ({ data, guarantee }: ObservedData): Attributes => ({
  'meldkit.data.name': data,
  'meldkit.guarantee': guarantee,
})

/** An engine's label starts with its system. The semantic conventions spell PostgreSQL differently. */
function systemOf(label: string): string {
  const [name = ''] = label.toLowerCase().split(' ')
  return name === 'postgres' ? 'postgresql' : name
}

interface Measure {
  readonly tracer: Tracer
  readonly histogram: Histogram
  readonly title: string
  readonly kind: api.SpanKind
  readonly attributes: Attributes
}

/** Calls `run` in a new span, and records its duration and outcome. */
function measured<T>({ tracer, histogram, title, kind, attributes }: Measure, run: () => Promise<T>): Promise<T> {
  return tracer.startActiveSpan(title, { kind, attributes }, async span => {
    // The clock of stores counts whole milliseconds, and most calls take less.
    const begunMs = performance.now()
    let ending: Attributes = {}
    try {
      const result = await run()
      ending = endingOf(result, span)
      return result
    } catch (error) {
      const name = error instanceof Error ? error.name : 'unknown'
      ending = { 'error.type': name }
      // The error message may contain user data.
      span.setStatus({ code: api.SpanStatusCode.ERROR, message: name })
      throw error
    } finally {
      histogram.record((performance.now() - begunMs) / 1000, { ...attributes, ...ending })
      span.setAttributes(ending).end()
    }
  })
}

/** Returns the attributes of an outcome. Its reason is omitted, because it may contain user data. */
function endingOf(result: unknown, span: Span): Attributes {
  const { kind } = (typeof result === 'object' && result !== null ? result : {}) as { readonly kind?: unknown }
  if (kind !== 'failed' && kind !== 'unknown') return kind === 'ok' ? { 'meldkit.outcome': 'ok' } : {}
  span.setStatus({ code: api.SpanStatusCode.ERROR, message: kind })
  return { 'meldkit.outcome': kind, 'error.type': kind }
}
