// A single server of each kind, for checks that need no cluster.

import { startEtcd } from './etcd'
import type { ServerGroup } from './group'
import { startMemcached } from './memcached'
import { startNats } from './nats'
import { startPostgres } from './postgres'
import { haveServers, type Kind, kinds } from './programs'
import { startRedis } from './redis'

const starts: Readonly<Record<Kind, () => Promise<ServerGroup>>> = {
  etcd: () => startEtcd({ size: 1 }),
  nats: () => startNats({ size: 1 }),
  redis: () => startRedis(['a']),
  memcached: startMemcached,
  postgres: startPostgres,
}

/**
 * Starts the servers that are installed. Returns their addresses, the kinds that are missing, and a function that stops
 * them.
 */
export async function startOneOfEach(except: readonly Kind[]) {
  const missing = kinds.filter(kind => except.includes(kind) || !haveServers(kind))
  const groups = new Map<Kind, ServerGroup>()
  const stop = () => Promise.all([...groups.values()].map(group => group.stop()))
  try {
    for (const kind of kinds) if (!missing.includes(kind)) groups.set(kind, await starts[kind]())
  } catch (error) {
    await stop()
    throw error
  }
  const addresses = Object.fromEntries([...groups].map(([kind, { nodes }]) => [kind, nodes[0]?.address]))
  return { addresses, missing, stop }
}
