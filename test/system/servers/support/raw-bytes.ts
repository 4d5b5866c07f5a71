// Reads everything that a relay engine stores, with the server's own driver.

import { jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { Redis } from 'ioredis'
import { type EngineKind, poolAt } from './relays'

type Reader = (address: string) => AsyncGenerator<Uint8Array>

const readers: Record<EngineKind, Reader> = {
  async *postgres(address) {
    const pool = poolAt(address)
    const all = 'SELECT message FROM meldkit_message UNION ALL SELECT snapshot FROM meldkit_snapshot'
    const { rows } = await pool.query(all).finally(() => pool.end())
    yield* rows.map(({ message }) => message)
  },
  async *redis(address) {
    const redis = new Redis(`redis://${address}`)
    for (const key of await redis.keys('*')) {
      const isStream = (await redis.type(key)) === 'stream'
      yield* (await (isStream ? redis.xrangeBuffer(key, '-', '+') : redis.hvalsBuffer(key))).flat(2)
    }
    redis.disconnect()
  },
  async *nats(address) {
    const connection = await connect({ servers: address })
    const { streams } = await jetstreamManager(connection)
    for await (const { config, state } of streams.list())
      for (let seq = state.first_seq; seq <= state.last_seq && state.messages > 0; seq++)
        yield (await streams.getMessage(config.name, { seq }).catch(() => undefined))?.data ?? new Uint8Array()
    await connection.close()
  },
}

export async function rawBytes(kind: EngineKind, address: string): Promise<Uint8Array> {
  const parts: Uint8Array[] = []
  for await (const part of readers[kind](address)) parts.push(part)
  return Buffer.concat(parts)
}
