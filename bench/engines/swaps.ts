/** Times a compare-and-set from a known revision: with a system's own client, our engine, and a store's update. */

import { jetstream, jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { Etcd3 } from 'etcd3'
import { register, strong } from 'meldkit'
import { etcd } from 'meldkit/engine/etcd'
import { natsStrong } from 'meldkit/engine/nats'
import { postgresStrong } from 'meldkit/engine/postgres'
import { open, type StrongEngine } from 'meldkit/store'
import pg from 'pg'
import { inTurn, type Medians } from './pairs'

const value = Buffer.alloc(100, 7)
const deadline = { deadlineMs: 10_000 }

interface Bare {
  readonly swap: () => Promise<void>
  readonly end: () => unknown
}

/** The compare-and-set of each system's own client. Each swap starts from the revision of the previous one. */
const bareClients: Readonly<Record<string, (address: string) => Promise<Bare>>> = {
  async etcd(address) {
    const client = new Etcd3({ hosts: [address] })
    let revision = '0'
    return {
      async swap() {
        const done = await client
          .if('bare', 'Mod', '==', revision as never)
          .then(client.put('bare').value(value))
          .commit()
        if (!done.succeeded) throw new Error('etcd refused a swap that nobody disturbed.')
        revision = done.header.revision
      },
      end: () => client.close(),
    }
  },
  /** As `Kv.update` of @nats-io/kv does it: a message to the key's subject that expects the last one there. */
  async nats(address) {
    const connection = await connect({ servers: [address] })
    const manager = await jetstreamManager(connection)
    await manager.streams.add({
      name: 'KV_bench',
      subjects: ['$KV.bench.>'],
      max_msgs_per_subject: 1,
      allow_rollup_hdrs: true,
      allow_direct: true,
      num_replicas: 3,
    })
    const stream = jetstream(connection)
    let revision = 0
    return {
      async swap() {
        const expect = { lastSubjectSequence: revision }
        revision = (await stream.publish('$KV.bench.bare', value, { expect })).seq
      },
      end: () => connection.close(),
    }
  },
  async postgres(address) {
    const pool = poolOf(address)
    await pool.query('CREATE TABLE bare (key bytea PRIMARY KEY, revision bigint NOT NULL, value bytea)')
    await pool.query('INSERT INTO bare VALUES ($1, 0, $2)', [Buffer.from('bare'), value])
    const text =
      'UPDATE bare SET value = $2, revision = revision + 1 WHERE key = $1 AND revision = $3 RETURNING revision'
    let revision = '0'
    return {
      async swap() {
        const { rows } = await pool.query({ name: 'swap', text, values: [Buffer.from('bare'), value, revision] })
        revision = rows[0].revision
      },
      end: () => pool.end(),
    }
  },
}

const poolOf = (address: string) => new pg.Pool({ connectionString: `postgres://postgres@${address}/postgres` })

/** The engine uses the same server as the bare client. */
function engineOf(
  system: string,
  address: string,
): { readonly engine: () => StrongEngine; readonly end: () => unknown } {
  if (system === 'etcd') return { engine: () => etcd({ hosts: [address] }), end() {} }
  if (system === 'nats') return { engine: () => natsStrong({ servers: [address] }), end() {} }
  const pool = poolOf(address)
  return { engine: () => postgresStrong(pool), end: () => pool.end() }
}

/** Returns the median milliseconds of each variant. */
export async function swaps(system: string, address: string, forMs: number): Promise<Medians> {
  const bare = await (bareClients[system] as (address: string) => Promise<Bare>)(address)
  const { engine: make, end } = engineOf(system, address)
  const engine = make()
  const store = await open({ stock: strong(register(0)) }, { replica: 'one', engine: { strong: make() } })
  const first = await engine.read(['ours'], deadline)
  if (first.kind !== 'ok') throw new Error(first.reason)
  let revision = first.value[0]?.revision as string
  const ours = async () => {
    const swap = await engine.compareAndSet([{ key: 'ours', revision, value }], deadline)
    if (swap.kind !== 'ok' || swap.value.kind !== 'swapped') throw new Error(`${system}: ${JSON.stringify(swap)}`)
    revision = swap.value.entries[0]?.revision as string
  }
  const update = async () => {
    const outcome = await store.stock.update(n => n + 1)
    if (outcome.kind !== 'ok') throw new Error(`${system}: ${outcome.reason}`)
  }
  try {
    // In JetStream all keys share a stream, and a write right after the one that it replaces needs one round trip less.
    const alone = await inTurn({ bare: bare.swap, engine: ours }, forMs / 2)
    const among = await inTurn({ bare: bare.swap, among: ours, store: update }, forMs / 2)
    return { ...among, ...alone }
  } finally {
    await Promise.all([engine.close(), store.close(), bare.end()])
    await end()
  }
}
