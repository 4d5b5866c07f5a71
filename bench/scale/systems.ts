/** The systems that are overloaded. Each measurement opens one again. */
import { randomUUID } from 'node:crypto'
import { type Outcome, register, strong } from 'meldkit'
import { postgresStrong } from 'meldkit/engine/postgres'
import { postgresBackend, quorumKv } from 'meldkit/quorum'
import { callsOf, open } from 'meldkit/store'
import pg from 'pg'
import { Queue } from '../../src/runtime/collections'
import { nowMs } from '../shared/clock'
import { meteredSocket } from '../shared/metered-socket'
import { type actions, schema } from '../tickets/shop'
import type { Call } from './open-loop'

export interface Addresses {
  /** Three servers. Only `quorumKv` uses more than the first. */
  readonly postgres: readonly string[]
  readonly shop: string
}

export interface System {
  readonly call: Call
  /** Returns how many calls have taken effect, if the data shows that. */
  readonly effects?: () => Promise<number>
  readonly close: () => Promise<unknown>
}

export const buyers = 10
export const connections = 32
export const keys = 1000
const patient = { deadline: '60s' } as const

export function resultOf<T>(outcome: Outcome<T>): T {
  if (outcome.kind !== 'ok') throw new Error(outcome.reason)
  return outcome.value
}

async function tickets({ shop }: Addresses): Promise<System> {
  const url = `${shop}/${randomUUID()}`
  const join = () => open(schema, { peers: [meteredSocket(url).transport] })
  const first = await join()
  const stores = [first, ...(await Promise.all(Array.from({ length: buyers - 1 }, join)))]
  for (const store of stores) resultOf(await store.synced(patient))
  let seat = 0
  return {
    call(deadline) {
      const calls = callsOf<typeof actions>(stores[++seat % buyers] as typeof first)
      return calls.buy({ seat: `seat ${seat}`, order: randomUUID() }, { deadline })
    },
    effects: async () => resultOf(await first.seats.read(patient)).size,
    close: () => Promise.all(stores.map(store => store.close())),
  }
}

async function strongRegister({ postgres }: Addresses): Promise<System> {
  const pool = new pg.Pool({ connectionString: postgres[0] })
  const engine = { strong: postgresStrong(pool) }
  const store = await open({ sold: strong(register(0)) }, { store: randomUUID(), engine })
  return {
    call: deadline => store.sold.update(sold => sold + 1, { deadline }),
    effects: async () => resultOf(await store.sold.read(patient)),
    close: () => store.close().then(() => pool.end()),
  }
}

async function keyValue({ postgres }: Addresses): Promise<System> {
  const pools = postgres.map(connectionString => new pg.Pool({ connectionString }))
  const backends = Object.fromEntries(pools.map((pool, i) => [`server${i}`, postgresBackend(pool)]))
  const kv = quorumKv<number>(backends, { read: 2, write: 2 })
  resultOf(await kv.put('first', 0, patient))
  let count = 0
  return {
    call: deadline => kv.put(`key ${++count % keys}`, count, { deadline }),
    close: () => Promise.all(pools.map(pool => pool.end())),
  }
}

/** The writes of a sale as one statement. A call that has waited half its deadline for a connection is dropped. */
async function plain({ postgres }: Addresses): Promise<System> {
  const pool = new pg.Pool({ connectionString: postgres[0], max: connections })
  await pool.query(`DROP TABLE IF EXISTS seats, orders, revenue;
    CREATE TABLE seats (id text PRIMARY KEY, buyer text, order_id text);
    CREATE TABLE orders (id text PRIMARY KEY, buyer text, seat text);
    CREATE TABLE revenue (amount int)`)
  const text = `WITH s AS (INSERT INTO seats VALUES ($1, $2, $3)), o AS (INSERT INTO orders VALUES ($3, $2, $1))
    INSERT INTO revenue VALUES (30)`
  // The pool's own timeout searches its whole queue for each call, which would be measured instead of PostgreSQL.
  const waiting = new Queue<{ readonly untilMs: number; readonly end: (outcome: Awaited<ReturnType<Call>>) => void }>()
  let running = 0
  let seat = 0
  async function work(): Promise<void> {
    running++
    for (let next = waiting.first(); next !== undefined; next = waiting.first()) {
      waiting.shift()
      const isInTime = nowMs() < next.untilMs
      if (isInTime) await pool.query({ name: 'buy', text, values: [`seat ${++seat}`, 'ann', randomUUID()] })
      next.end({ kind: isInTime ? 'ok' : 'failed' })
    }
    running--
  }
  return {
    call: deadline =>
      new Promise(end => {
        waiting.push({ untilMs: nowMs() + deadline / 2, end })
        if (running < connections) void work()
      }),
    effects: async () => Number((await pool.query('SELECT count(*) FROM seats')).rows[0].count),
    close: () => pool.end(),
  }
}

export const systems = {
  tickets: { title: 'ticket sales', open: tickets },
  register: { title: 'strong register', open: strongRegister },
  kv: { title: 'quorumKv', open: keyValue },
  plain: { title: 'plain PostgreSQL', open: plain },
}

export type SystemName = keyof typeof systems
