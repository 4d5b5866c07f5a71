/** Checks the settings of a Redis server, and lists its streams. */
import { ok } from '../../core/base/outcome'
import type { EngineDeadline, RelayInspector } from '../../store/engine-adapter'
import type { RedisLink } from './redis-link'
import { mapOk, uncertain, valueIfOk } from './requests'

/** Wrong credentials, a wrong database number, or a kind of server that `redis-link.ts` rejects. */
const refusals = /NOAUTH|NOPERM|WRONGPASS|\bAUTH\b|Cannot select database|not supported|This is a (sentinel|replica)/

/** @param keyPrefix starts the key of each stream. */
export function redisInspector(link: RedisLink, keyPrefix: string): RelayInspector {
  return {
    async check(deadline) {
      const outcome = await link.read(['EXISTS', keyPrefix], deadline)
      if (outcome.kind === 'ok') return ok(await warningsOf(link, deadline))
      return refusals.test(outcome.reason) ? outcome : uncertain(outcome.reason)
    },
    async streams(prefix, deadline) {
      // ioredis adds its own prefix to keys, but not to patterns.
      const start = link.prefix + keyPrefix
      const pattern = `${(start + prefix).replace(/[*?[\]\\]/g, '\\$&')}*`
      const names = new Set<string>()
      let cursor = '0'
      do {
        const page = await link.read(['SCAN', cursor, 'MATCH', pattern, 'COUNT', 1000], deadline)
        if (page.kind !== 'ok') return page
        const [next, keys] = page.value as readonly [Buffer, readonly Buffer[]]
        for (const key of keys) names.add(key.toString().slice(start.length))
        cursor = next.toString()
      } while (cursor !== '0')
      return ok([...names])
    },
    async end(stream, deadline) {
      const found = await link.read(['XREVRANGE', keyPrefix + stream, '+', '-', 'COUNT', 1], deadline)
      return mapOk(found, entries => (entries as readonly Buffer[][])[0]?.[0]?.toString())
    },
  }
}

/** Hosted services often forbid `CONFIG`, so `INFO` comes first. A setting that cannot be read causes no warning. */
async function warningsOf(link: RedisLink, deadline: EngineDeadline): Promise<readonly string[]> {
  const answers = await Promise.all([['INFO'], ['CONFIG', 'GET', 'appendfsync']].map(ask => link.read(ask, deadline)))
  const text = answers.map(valueIfOk).join()
  const warnings: string[] = []
  if (/aof_enabled:0|appendfsync,(everysec|no)/.test(text))
    warnings.push('A crash can lose acknowledged writes. Set appendonly yes and appendfsync always.')
  if (text.includes('maxmemory_policy:allkeys'))
    warnings.push('It deletes keys when its memory is full. Set maxmemory-policy noeviction.')
  return warnings
}
