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

const outcome = ['meldkit.outcome', 'error.type']

/** All instruments by name. */
export const instruments = {
  'meldkit.data.reads': {
    kind: 'counter',
    unit: '{read}',
    description: 'Reads of local values.',
    attributes: ['meldkit.data.name', 'meldkit.guarantee'],
  },
  'meldkit.data.changes': {
    kind: 'counter',
    unit: '{change}',
    description: 'Local changes.',
    attributes: ['meldkit.data.name', 'meldkit.guarantee'],
  },
  'meldkit.operation.duration': {
    kind: 'histogram',
    unit: 's',
    description: 'Duration of asynchronous operations.',
    attributes: ['meldkit.operation.name', 'meldkit.data.name', 'meldkit.guarantee', ...outcome],
  },
  'meldkit.member.rounds': {
    kind: 'counter',
    unit: '{round}',
    description: 'Message rounds for strong and quorum fields.',
    attributes: ['meldkit.guarantee'],
  },
  'meldkit.engine.call.duration': {
    kind: 'histogram',
    unit: 's',
    description: 'Duration of engine calls, including timeouts.',
    attributes: ['db.system.name', 'db.operation.name', ...outcome],
  },
  'meldkit.sync.io': {
    kind: 'counter',
    unit: 'By',
    description: 'Bytes exchanged with peers, without framing.',
    attributes: ['network.io.direction'],
  },
  'meldkit.peer.count': {
    kind: 'gauge',
    unit: '{peer}',
    description: 'Connected peers of all observed stores.',
    attributes: [],
  },
  'meldkit.peer.behind': {
    kind: 'gauge',
    unit: '{write}',
    description: 'Writes not yet confirmed, summed over connected peers.',
    attributes: [],
  },
  'meldkit.peer.ahead': {
    kind: 'gauge',
    unit: '{write}',
    description: 'Writes not yet received, maximum over connected peers.',
    attributes: [],
  },
  'meldkit.rooms.ready': {
    kind: 'gauge',
    unit: '1',
    description: '1 if all observed room servers are ready, otherwise 0.',
    attributes: [],
  },
  'meldkit.rooms.open': {
    kind: 'gauge',
    unit: '{room}',
    description: 'Open rooms.',
    attributes: [],
  },
  'meldkit.rooms.clients': {
    kind: 'gauge',
    unit: '{client}',
    description: 'Connected clients of rooms.',
    attributes: [],
  },
  'meldkit.rooms.unsaved': {
    kind: 'gauge',
    unit: '{write}',
    description: 'Accepted writes that are not saved yet.',
    attributes: [],
  },
  'meldkit.rooms.feeds.behind': {
    kind: 'gauge',
    unit: '{room}',
    description: 'Rooms whose feeds lack changes.',
    attributes: [],
  },
  'meldkit.rooms.memory.usage': {
    kind: 'gauge',
    unit: 'By',
    description: 'Estimated memory of rooms.',
    attributes: [],
  },
  'meldkit.rooms.memory.limit': {
    kind: 'gauge',
    unit: 'By',
    description: 'Budget for the memory of rooms.',
    attributes: [],
  },
  'meldkit.rooms.refusals': {
    kind: 'counter',
    unit: '{client}',
    description: 'Refused clients.',
    attributes: ['meldkit.refusal.cause'],
  },
  'meldkit.rooms.takeovers': {
    kind: 'counter',
    unit: '{room}',
    description: 'Rooms taken over from another process.',
    attributes: [],
  },
  'meldkit.rooms.throttled': {
    kind: 'counter',
    unit: '{message}',
    description: 'Messages delayed by rate limits.',
    attributes: [],
  },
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
