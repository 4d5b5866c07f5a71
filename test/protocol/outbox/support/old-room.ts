// A room with many past writers, and a record of the messages that name them. It does not import vitest, so that it
// can be bundled with mutants.

import { causal, change, encode, eventual, lwwMap, openStruct, replica, replicaId, text } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { contextOfDots, emptyContext, joinContexts } from '../../../../src/clocks/causal-context'
import { emptyLedger, withVoids } from '../../../../src/protocol/base/ledger'
import type { NodeEffect, NodeEvent } from '../../../../src/protocol/kernel/node-event'
import { markersOf } from '../../../../src/protocol/outbox/common/agreement'
import { encodeLedgerRecord, ledgerKey } from '../../../../src/protocol/storage/outbox-records'
import { outboxCodec } from '../../../../src/protocol/wire/outbox-codec'
import { encodeMessage } from '../../../../src/protocol/wire/wire'
import type { Disk } from '../../../support/world/disk'
import type { Address, Line } from '../../../support/world/network'
import { inWorld, type OpenOptions, type World } from '../../../support/world/world'
import { withWrappedNodes } from '../../../support/wrapped-nodes'

export const schema = {
  cells: eventual(lwwMap<number>()),
  secret: eventual(text()),
  steps: causal(lwwMap<number>()),
}

export type Room = Store<typeof schema>

export const dayMs = 86_400_000

export interface Age {
  readonly writers: number
  /** The time between two of them. */
  readonly everyMs: number
  /** The time since the last one. */
  readonly idleMs?: number
  /** The number of early writers whose eventual change was rejected, and of further ones that had a fast clock. */
  readonly rejected?: number
  readonly restamped?: number
  /** The handshake level that each store takes its peers to have. */
  readonly level?: number
}

export interface Traffic {
  /** The size of the longest message, without the connection's compression. */
  readonly longest: number
  /** The number of messages that a store has dropped because of their hash. */
  readonly refused: number
  readonly hashes: number
  /** The number of rounds of range comparisons. */
  readonly rounds: number
}

export interface Client {
  readonly store: Room
  readonly line: Line
  readonly disk: Disk
}

export interface OldRoom extends World {
  readonly at: Address
  /** Returns a disk with the data of the first `writers`, by default of all. */
  readonly oldDisk: (writers?: number) => Disk
  /** Opens the only member at `at`. */
  readonly serve: (options?: OpenOptions) => Promise<Room>
  /** Opens a client with a disk, and waits for its first sync. */
  readonly client: (replica: string, options?: OpenOptions, line?: Line) => Promise<Client>
  /** Runs `cause`, and reports the messages of all stores in the next seconds. */
  readonly trafficOf: (cause: () => unknown) => Promise<Traffic>
}

const writerAt = (at: number) =>
  replicaId(`device${(at * 37) % 60}`, 2 * (1e14 + (Math.imul(at + 1, 0x9e3779b1) >>> 0)))

/** Returns a version to which each writer has made one change. Ten keys hold the values. */
function history(field: string, nowMs: number, { writers, everyMs, idleMs = 0 }: Age, count: number): Uint8Array {
  const type = openStruct({ [field]: lwwMap<number>() })
  let all = replica(type, 'import')
  for (let at = 0; at < count; at++) {
    const now = nowMs - idleMs - (writers - at) * everyMs
    all = change(type, replica(type, writerAt(at), all), edit => edit[field]!.set(`old${at % 10}`, at), { now })[0]
  }
  return encode(type, all)
}

/** Returns the server's record of its voids. */
function ledgerRecord({ rejected = 0, restamped = 0 }: Age): Uint8Array {
  const dotsOf = (from: number, length: number) =>
    length === 0
      ? emptyContext()
      : contextOfDots(Array.from({ length }, (_, at) => ({ id: writerAt(from + at), counter: 1, to: 1 })))
  const voids = joinContexts(dotsOf(0, rejected), markersOf(replicaId('server'), dotsOf(rejected, restamped)))
  const eventual = {
    ledger: withVoids(emptyLedger, voids),
    repaired: emptyContext(),
    servers: { holds: emptyContext() },
  }
  return encodeLedgerRecord({ outbox: { eventual } } as never, 'eventual')
}

const rules = rulesOf(schema, { cells: ({ after }) => !after.has('bad') || 'Not allowed' })

/** The client `reader` has a read list, and `viewer` gets no history. */
const authorize: NonNullable<OpenOptions['authorize']> = (_, { name }) =>
  name === 'reader' ? { write: true, read: ['cells', 'steps'] } : { write: true, history: name !== 'viewer' }

/** Runs a story, and throws if a store has reported an error. */
export function inOldRoom<T>(age: Age, body: (room: OldRoom) => Promise<T>): Promise<T> {
  let effects: NodeEffect[] | undefined
  const atLevel = (event: NodeEvent): NodeEvent =>
    event.kind === 'connected' && age.level !== undefined ? { ...event, level: age.level } : event

  async function play(w: World): Promise<T> {
    const at = w.address()
    const startMs = w.process('calendar').clock.wallMs()
    const oldDisk = (count = age.writers): Disk => {
      const disk = w.disk()
      const records = disk.records as Map<string, Uint8Array>
      records.set('eventual/1', history('cells', startMs, age, count))
      records.set('causal/1', history('steps', startMs, age, count))
      if (age.rejected || age.restamped) records.set(ledgerKey('eventual'), ledgerRecord(age))
      return disk
    }
    const server = { replica: 'server', members: ['server'], peers: [at], authorize, rules }
    const result = await body({
      ...w,
      at,
      oldDisk,
      serve: options => w.open(schema, { ...server, ...options, disk: options?.disk ?? oldDisk() }),
      async client(replica, { disk = w.disk(), peers = [], ...options } = {}, line = at.line()) {
        const store = await w.open(schema, { replica, ...options, disk, peers: [line, ...peers] })
        await w.pass(2000)
        return { store, line, disk }
      },
      async trafficOf(cause) {
        const all: NodeEffect[] = []
        effects = all
        await cause()
        await w.pass(5000)
        effects = undefined
        return trafficIn(all)
      },
    })
    if (w.errors.length > 0) throw w.errors[0]
    return result
  }

  return withWrappedNodes(
    node => ({
      ...node,
      step(state, event) {
        const next = node.step(state, atLevel(event))
        effects?.push(...next.effects)
        return next
      },
    }),
    () => inWorld({}, play),
  )
}

function trafficIn(effects: readonly NodeEffect[]): Traffic {
  const messages = effects.flatMap(effect =>
    effect.kind === 'send' && ['eventual', 'causal', 'outbox'].includes(effect.message.to) ? effect.message : [],
  )
  return {
    longest: Math.max(0, ...messages.map(message => encodeMessage(message, () => outboxCodec as never).length)),
    refused: effects.filter(effect => effect.kind === 'note' && effect.note === 'hash refused').length,
    rounds: messages.filter(message => Object(message).sync?.kind === 'ask').length,
    hashes: messages.filter(message => 'omits' in message).length,
  }
}
