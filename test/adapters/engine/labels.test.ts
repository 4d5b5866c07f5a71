// Labels and messages of engines reach the status, logs and metrics. They name servers, but never passwords.

import { etcd } from 'meldkit/engine/etcd'
import { memcached } from 'meldkit/engine/memcached'
import { natsRelay, natsStrong } from 'meldkit/engine/nats'
import { postgresStrong } from 'meldkit/engine/postgres'
import { redisCache, redisRelay, redisStrong } from 'meldkit/engine/redis'
import { expect, test } from 'vitest'

// Nobody listens at port 1.
const redis = 'redis://ann:secret@127.0.0.1:1/0'
const pool = { connect: () => Promise.reject(new Error('nobody is there')), on() {}, removeListener() {} } as never

test.each([
  ['memcached', () => memcached({ servers: ['ann:secret@127.0.0.1:1'] }), 'memcached 127.0.0.1:1'],
  ['a NATS relay', () => natsRelay({ servers: ['nats://ann:secret@127.0.0.1:1'] }), 'nats nats://127.0.0.1:1'],
  ['NATS', () => natsStrong({ servers: ['secret@127.0.0.1:1', '127.0.0.1:2'] }), 'nats 127.0.0.1:1 127.0.0.1:2'],
  ['a Redis cache', () => redisCache(redis), 'Redis 127.0.0.1:1'],
  ['a Redis relay', () => redisRelay(redis), 'Redis 127.0.0.1:1'],
  ['Redis', () => redisStrong({ a: redis, b: redis, c: redis }), 'Redis a 127.0.0.1:1, b 127.0.0.1:1, c 127.0.0.1:1'],
  [
    'PostgreSQL',
    () => postgresStrong(pool, { label: 'postgres://ann:secret@127.0.0.1:1/db' }),
    'postgres://127.0.0.1:1/db',
  ],
])('%s', async (_, make, label) => {
  const engine = make()
  expect(engine.label).toBe(label)
  await engine.close()
})

test.each([
  ['memcached', () => memcached({ servers: ['ann:secret@127.0.0.1:1', 'ann:secret@127.0.0.1:1'] })],
  ['Redis', () => redisStrong({ a: redis })],
  ['etcd', () => etcd({ hosts: ['http://ann:secret@127.0.0.1:1'] })],
])('%s rejects an invalid address without showing its password', (_, make) => {
  const error = (() => {
    try {
      return make()
    } catch (thrown) {
      return thrown as Error
    }
  })()
  expect(error).toBeInstanceOf(Error)
  expect(`${(error as Error).stack} ${JSON.stringify(error)}`).not.toContain('secret')
})
