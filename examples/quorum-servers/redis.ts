// The code of docs/quorums.md for Redis. REDIS_A, REDIS_B and REDIS_C are the URLs of three servers.

// #region five
import { Redis } from 'ioredis'
import { quorumKv, redisBackend } from 'meldkit/quorum'

const [a, b, c] = [new Redis(process.env.REDIS_A!), new Redis(process.env.REDIS_B!), new Redis(process.env.REDIS_C!)]
const kv = quorumKv({ a: redisBackend(a), b: redisBackend(b), c: redisBackend(c) }, { read: 2, write: 2 })
await kv.put('door', 'open')
// #endregion

export const door = await kv.get('door')
for (const redis of [a, b, c]) redis.disconnect()
