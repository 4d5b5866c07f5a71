// Clients of real servers for the tests of `buckets`. Each one closes when its test ends.

import { Redis } from 'ioredis'
import type { BucketBackend } from 'meldkit/quorum'
import pg from 'pg'
import { createClient } from 'redis'
import { onTestFinished } from 'vitest'

export type Named = Readonly<Record<string, BucketBackend>>

interface At {
  readonly address: string
}

interface IoredisOptions {
  readonly protocol?: 2 | 3
  readonly keyPrefix?: string
  readonly username?: string
  readonly password?: string
}

export const ignore = (): void => {}

/** No deadline passes on a busy machine, and a call at level one asks only the first server. */
export const patient = { deadline: '30s', patience: '30s' } as const

export const named = (backends: readonly BucketBackend[]): Named =>
  Object.fromEntries(backends.map((backend, at) => ['abc'[at], backend]))

/** Returns the same servers, as a client in the region of the one at this index lists them. */
export function nearest(backends: Named, index: number): Named {
  const entries = Object.entries(backends)
  return Object.fromEntries(entries.map((_, at) => entries[(index + at) % entries.length]!))
}

export function ioredis({ address }: At, options: IoredisOptions = {}): Redis {
  const client = new Redis(`redis://${address}`, { retryStrategy: () => 20, ...options }).on('error', ignore)
  onTestFinished(() => client.disconnect())
  return client
}

export async function nodeRedis({ address }: At, options: { RESP?: 2 | 3; keyPrefix?: string } = {}) {
  const client = createClient({ url: `redis://${address}`, socket: { reconnectStrategy: 20 }, ...options })
  onTestFinished(() => client.destroy())
  return client.on('error', ignore).connect()
}

export function pool({ address }: At, options: pg.PoolConfig & { user?: string } = {}): pg.Pool {
  const { user = 'postgres', ...rest } = options
  const connectionString = `postgres://${user}@${address}/postgres`
  const made = new pg.Pool({ connectionString, max: 4, ...rest }).on('error', ignore)
  onTestFinished(() => made.end())
  return made
}

/** Resolves to all keys with this prefix that a server holds. */
export async function storedKeys(backend: BucketBackend, prefix: string): Promise<string[]> {
  const keys = new Set<string>()
  let cursor: string | undefined
  do {
    const page = await backend.scanKeys(prefix, cursor)
    for (const key of page.keys) keys.add(key)
    cursor = page.cursor
  } while (cursor !== undefined)
  return [...keys].sort()
}
