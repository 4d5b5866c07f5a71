/** Redis as a cache, a relay and a strong engine, through the package ioredis. */

export { redisCache } from './redis-cache'
export type { RedisAddress } from './redis-link'
export { introduceRedis, type RedisReplacement, replaceRedis } from './redis-members'
export { redisRelay } from './redis-relay'
export { type RedisInstances, redisStrong } from './redis-strong'
