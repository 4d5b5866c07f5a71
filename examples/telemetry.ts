// The code of docs/telemetry.md: a store that reports to an in-memory OpenTelemetry SDK.

import { metrics, trace } from '@opentelemetry/api'
import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics'
import { BasicTracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-base'

const spans = new InMemorySpanExporter() // instead of an exporter for a collector
const measures = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE)
const reader = new PeriodicExportingMetricReader({ exporter: measures })
trace.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(spans)] }))
metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }))

// #region store
import { eventual, pnCounter } from 'meldkit'
import { open } from 'meldkit/store'
import { telemetry } from 'meldkit/telemetry'

const store = await open({ visits: eventual(pnCounter()) }, { observer: telemetry() })
// #endregion
store.visits.change(visits => visits.increment())

import { register, strong } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'

const schema = { stock: strong(register(10)) }
const shop = await open(schema, { engine: { strong: memoryEngine().strong() }, observer: telemetry() })
const sellOne = (left: number) => {
  if (left === 0) throw new Error('sold out')
  return left - 1
}
await shop.stock.update(sellOne)
spans.getFinishedSpans().map(({ name }) => name) // => ['read memory', 'compareAndSet memory', 'update stock']

await reader.forceFlush()
const all = measures.getMetrics().flatMap(({ scopeMetrics }) => scopeMetrics.flatMap(scope => scope.metrics))
const changes = all.find(({ descriptor }) => descriptor.name === 'meldkit.data.changes')
changes?.dataPoints[0]?.value // => 1
changes?.dataPoints[0]?.attributes // => { 'meldkit.data.name': 'visits', 'meldkit.guarantee': 'eventual' }

await Promise.all([store.close(), shop.close()])

const slowOperations: string[] = []
const watched = await open(schema, {
  replica: 'till-2',
  engine: { strong: memoryEngine({ delayMs: 30 }).strong() },
  observer: {
    async operation({ name, on }, run) {
      const start = performance.now()
      const outcome = await run()
      if (performance.now() - start > 20) slowOperations.push(`${name} ${on?.data}`)
      return outcome
    },
  },
})
await watched.stock.read()
slowOperations // => ['read stock']
await watched.close()
await reader.shutdown()
trace.disable()
metrics.disable()
