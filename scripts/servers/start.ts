// All kinds of servers behind one function.

import { startEtcd } from './etcd'
import type { ServerGroup } from './group'
import { startMemcached } from './memcached'
import { startNats } from './nats'
import { startPostgres } from './postgres'
import type { Kind } from './programs'
import { startRedis } from './redis'

const starts: Readonly<Record<Kind, () => Promise<ServerGroup>>> = {
  etcd: startEtcd,
  nats: startNats,
  redis: startRedis,
  memcached: startMemcached,
  postgres: startPostgres,
}

/** Starts the default number of servers of one kind. */
export const startServers = (kind: Kind): Promise<ServerGroup> => starts[kind]()
