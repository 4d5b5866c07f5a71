// Addresses of Redis and memcached: the label they get, and the error for those that cannot be used. Nobody listens at
// port 1.

import { Cluster, Redis } from 'ioredis'
import { memcached } from 'meldkit/engine/memcached'
import { type RedisAddress, redisCache, redisRelay, redisStrong } from 'meldkit/engine/redis'
import { expect, test } from 'vitest'
import { redisOptions } from '../../../src/adapters/engine/redis-link'

const node = { host: '127.0.0.1', port: 1 }

test.each<[string, RedisAddress]>([
  ['Redis shop (Sentinel)', { sentinels: [node], name: 'shop' }],
  ['Redis [::1]:1', 'redis://[::1]:1'],
  ['Redis /nowhere/redis.sock', { path: '/nowhere/redis.sock' }],
  ['Redis 127.0.0.1:1', new Redis({ ...node, lazyConnect: true })],
])('the label is %s', async (label, address) => {
  const engine = redisRelay(address)
  await engine.close()
  expect(engine.label).toBe(label)
})

test('an ioredis Cluster is rejected', () => {
  const cluster = new Cluster([node], { lazyConnect: true }) as never
  const member = () => redisStrong({ a: node, b: node, c: cluster })
  for (const make of [redisCache, redisRelay, redisStrong, member])
    expect(() => make(cluster)).toThrow('Redis Cluster is not supported')
})

test.each([['redis://ann:secret@127.0.0.1:port'], [{ sendCommand() {} }], [true]])('%j is rejected', address => {
  expect(() => redisOptions(address as never)).toThrow(/^Redis: expected a URL such as redis:\/\/127.0.0.1:6379, io/)
})

test('no option makes the client repeat a command, also not in a URL', () => {
  expect(redisOptions({ ...node, reconnectOnError: () => 2 }).reconnectOnError).toBeNull()
  expect(redisOptions('redis://127.0.0.1:1?autoResendUnfulfilledCommands=1').autoResendUnfulfilledCommands).toBe(false)
})

test.each(['', '::1:1', '[::1', '127.0.0.1:x', '127.0.0.1:0', '127.0.0.1:65536', 'memcached://a:b@127.0.0.1:1'])(
  'memcached rejects the address "%s"',
  address => expect(() => memcached({ servers: [address] })).toThrow('memcached: cannot read the address'),
)
