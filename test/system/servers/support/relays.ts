// The relay of each engine that can hold rooms, for a server on loopback.

import { natsRelay } from 'meldkit/engine/nats'
import { postgresRelay } from 'meldkit/engine/postgres'
import { redisRelay } from 'meldkit/engine/redis'
import type { RelayEngine } from 'meldkit/store'
import pg from 'pg'

export const engineKinds = ['redis', 'nats', 'postgres'] as const
export type EngineKind = (typeof engineKinds)[number]

/** Its pool does not keep a process alive. */
export const poolAt = (address: string, database = 'postgres'): pg.Pool =>
  new pg.Pool({ connectionString: `postgres://postgres@${address}/${database}`, allowExitOnIdle: true }).on(
    'error',
    () => {},
  )

export function requestIdOf(kind: EngineKind, address: string): RelayEngine {
  if (kind === 'redis') return redisRelay(`redis://${address}`)
  return kind === 'nats' ? natsRelay({ servers: [address], replicas: 1 }) : postgresRelay(poolAt(address))
}
