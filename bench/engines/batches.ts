/** Edits per second through a JetStream stream on three servers: batched by a store, and with one message per edit. */
import { jetstream, jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { change, encode, eventual, lwwMap, pnCounter, replica } from 'meldkit'
import { natsRelay } from 'meldkit/engine/nats'
import { open } from 'meldkit/store'
import { median } from '../shared/figures'

const keys = 10_000
/** The limit on unacknowledged messages without batching. */
const inFlight = 256
const turn = () => new Promise<void>(resolve => setImmediate(resolve))

const schema = { count: eventual(pnCounter()), map: eventual(lwwMap<number>()) }
/** The edited field: a counter, or a map of many keys. */
export type What = keyof typeof schema

/** Acknowledged edits per second. */
export interface Edits {
  readonly gathered: number
  readonly single: number
}

/** Returns the median of the rounds, after a warm-up. */
export async function batches(servers: readonly string[], what: What, rounds: number, forMs: number): Promise<Edits> {
  const found: Edits[] = []
  for (let round = 0; round <= rounds; round++) {
    const run = { servers, what, name: `${what}-${round}`, forMs }
    // Alternate which one runs first.
    const first = round % 2 === 0 ? await gather(run) : undefined
    const single = await send(run)
    found.push({ gathered: first ?? (await gather(run)), single })
  }
  const middle = (of: keyof Edits) => median(found.slice(1).map(edits => edits[of])) ?? Number.NaN
  return { gathered: middle('gathered'), single: middle('single') }
}

interface Run {
  readonly servers: readonly string[]
  readonly what: What
  readonly name: string
  readonly forMs: number
}

async function gather({ servers, what, name, forMs }: Run): Promise<number> {
  const store = await open(schema, { replica: 'one', store: name, engine: { relay: natsRelay({ servers }) } })
  const edit = (number: number) =>
    what === 'count'
      ? store.count.change(count => count.increment())
      : store.map.change(map => map.set(`${number % keys}`, number))
  try {
    let last = edit(0)
    await last.reached('engine')
    const begunMs = performance.now()
    let edits = 0
    while (performance.now() - begunMs < forMs) {
      for (let at = 0; at < 100; at++) last = edit(++edits)
      await turn()
    }
    const reached = await last.reached('engine', { deadline: '30s' })
    if (reached.kind !== 'ok') throw new Error(reached.reason)
    return (1000 * edits) / (performance.now() - begunMs)
  } finally {
    await store.close()
  }
}

async function send({ servers, what, name, forMs }: Run): Promise<number> {
  const connection = await connect({ servers: [...servers] })
  const subject = `single.${name}`
  const manager = await jetstreamManager(connection)
  await manager.streams.add({ name: `single-${name}`, subjects: [subject], num_replicas: 3 })
  const stream = jetstream(connection)
  const next = what === 'count' ? increments() : writes()
  try {
    const begunMs = performance.now()
    let edits = 0
    const sender = async () => {
      while (performance.now() - begunMs < forMs) {
        edits++
        await stream.publish(subject, next(), { timeout: 30_000 })
      }
    }
    await Promise.all(Array.from({ length: inFlight }, sender))
    return (1000 * edits) / (performance.now() - begunMs)
  } finally {
    await manager.streams.delete(`single-${name}`)
    await connection.close()
  }
}

/** Returns a function that makes the delta of the next edit. */
function increments(): () => Uint8Array {
  const type = pnCounter()
  let state = replica(type, 'one')
  return () => {
    const [next, delta] = change(type, state, count => count.increment())
    state = next
    return encode(type, delta)
  }
}

function writes(): () => Uint8Array {
  const type = lwwMap<number>()
  let state = replica(type, 'one')
  let number = 0
  return () => {
    number++
    const [next, delta] = change(type, state, map => map.set(`${number % keys}`, number))
    state = next
    return encode(type, delta)
  }
}
