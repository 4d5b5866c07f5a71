/**
 * The OpenTelemetry instruments of stores, with their names and units. The documentation is generated from this table.
 *
 * Names follow the semantic conventions where those exist (`db.*`, `network.io.direction`, `error.type`), and otherwise
 * start with `meldkit.`. Engine calls do not use `db.client.operation.duration`, which database clients already record.
 */
import type { Meter } from '@opentelemetry/api'

export interface InstrumentFacts {
  readonly kind: 'counter' | 'histogram' | 'gauge'
  readonly unit: string
  readonly description: string
  readonly attributes: readonly string[]
}

const ofKind =
  <Kind extends InstrumentFacts['kind']>(kind: Kind) =>
  (unit: string, description: string, ...attributes: string[]) => ({ kind, unit, description, attributes })

const counter = /* @__PURE__ */ ofKind('counter')
const histogram = /* @__PURE__ */ ofKind('histogram')
const gauge = /* @__PURE__ */ ofKind('gauge')

const field = ['meldkit.data.name', 'meldkit.guarantee']
const outcome = ['meldkit.outcome', 'error.type']

/** All instruments by name. */
export const instruments = {
  'meldkit.data.reads': counter('{read}', 'Reads of local values.', ...field),
  'meldkit.data.changes': counter('{change}', 'Local changes.', ...field),
  'meldkit.operation.duration': histogram(
    's',
    'Duration of asynchronous operations.',
    'meldkit.operation.name',
    ...field,
    ...outcome,
  ),
  'meldkit.calls.waiting': gauge('{call}', 'Calls that wait for earlier ones.', 'meldkit.call.kind'),
  'meldkit.calls.refused': counter('{call}', 'Calls refused as overloaded.', 'meldkit.call.kind'),
  'meldkit.member.rounds': counter('{round}', 'Message rounds for strong and quorum fields.', 'meldkit.guarantee'),
  'meldkit.engine.call.duration': histogram(
    's',
    'Duration of engine calls, including timeouts.',
    'db.system.name',
    'db.operation.name',
    ...outcome,
  ),
  'meldkit.sync.io': counter('By', 'Bytes exchanged with peers, without framing.', 'network.io.direction'),
  'meldkit.peer.count': gauge('{peer}', 'Connected peers of all observed stores.'),
  'meldkit.peer.behind': gauge('{write}', 'Writes not yet confirmed, summed over connected peers.'),
  'meldkit.peer.ahead': gauge('{write}', 'Writes not yet received, maximum over connected peers.'),
  'meldkit.rooms.ready': gauge('1', '1 if all observed room servers are ready, otherwise 0.'),
  'meldkit.rooms.open': gauge('{room}', 'Open rooms.'),
  'meldkit.rooms.stopped': gauge('{room}', 'Open rooms that have stopped until an operator acts.'),
  'meldkit.rooms.clients': gauge('{client}', 'Connected clients of rooms.'),
  'meldkit.rooms.unsaved': gauge('{write}', 'Accepted writes that are not saved yet.'),
  'meldkit.rooms.feeds.behind': gauge('{room}', 'Rooms whose feeds lack changes.'),
  'meldkit.rooms.memory.usage': gauge('By', 'Estimated memory of rooms.'),
  'meldkit.rooms.memory.limit': gauge('By', 'Budget for the memory of rooms.'),
  'meldkit.rooms.refusals': counter('{client}', 'Refused clients.', 'meldkit.refusal.cause'),
  'meldkit.rooms.rejections': counter('{write}', 'Rejected writes and failed calls of clients.', 'meldkit.data.name'),
  'meldkit.rooms.takeovers': counter('{room}', 'Rooms taken over from another process.'),
  'meldkit.rooms.throttled': counter('{message}', 'Messages delayed by rate limits.'),
} as const satisfies { readonly [name: string]: InstrumentFacts }

type Named<Kind extends InstrumentFacts['kind']> = {
  [Name in keyof typeof instruments]: (typeof instruments)[Name]['kind'] extends Kind ? Name : never
}[keyof typeof instruments]

/** From a tenth of a millisecond, which a server on the same machine takes, to half a minute. */
const boundaries = [0.0001, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30]

export const counterOf = (meter: Meter, name: Named<'counter'>) => meter.createCounter(name, about(name))
export const totalOf = (meter: Meter, name: Named<'counter'>) => meter.createObservableCounter(name, about(name))
export const gaugeOf = (meter: Meter, name: Named<'gauge'>) => meter.createObservableGauge(name, about(name))
export const histogramOf = (meter: Meter, name: Named<'histogram'>) =>
  meter.createHistogram(name, { ...about(name), advice: { explicitBucketBoundaries: boundaries } })

function about(name: keyof typeof instruments): { readonly unit: string; readonly description: string } {
  const { unit, description } = instruments[name]
  return { unit, description }
}
