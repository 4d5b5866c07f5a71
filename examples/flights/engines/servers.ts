// The servers of `npm start -- --engines`, and how the replicas reach them: west and central directly, east through
// links that can be cut.

import { introduceRedis } from 'meldkit/engine/redis'
import { type EtcdCluster, startEtcd } from '../../../scripts/servers/etcd'
import type { ServerGroup } from '../../../scripts/servers/group'
import { startMemcached } from '../../../scripts/servers/memcached'
import { type NatsCluster, startNats } from '../../../scripts/servers/nats'
import { type PostgresServer, startPostgres } from '../../../scripts/servers/postgres'
import { type Kind, packages } from '../../../scripts/servers/programs'
import { startRedis } from '../../../scripts/servers/redis'
import { type Link, linkTo } from '../link'
import type { Region } from '../regions'

/** Where a replica finds each engine. */
export interface Addresses {
  readonly etcd: readonly string[]
  readonly nats: readonly string[]
  readonly memcached: readonly string[]
  /** By the names under which they were introduced to each other. */
  readonly redis: Readonly<Record<string, string>>
}

/** Servers that run. */
export interface Servers {
  readonly etcd: EtcdCluster
  readonly nats: NatsCluster
  readonly postgres: PostgresServer
  readonly addressesFor: (region: Region) => Addresses
  /** Cuts east off from all that the replicas use. */
  readonly cut: () => void
  readonly heal: () => void
  readonly stop: () => Promise<void>
}

/** Returns a message that names the servers to install; undefined if none is missing. */
export function missingText(lacking: readonly Kind[]): string | undefined {
  if (lacking.length === 0) return undefined
  const from = lacking.map(kind => packages[kind].from)
  return `--engines: cannot find ${lacking.join(', ')}. On Debian, run: apt-get install ${from.join(' ')}`
}

/**
 * Starts three etcd, three NATS, three Redis, a memcached and a PostgreSQL. They end with this process, however it
 * ends.
 */
export async function startServers(): Promise<Servers> {
  const groups: ServerGroup[] = []
  const links: Link[] = []
  const started = async <Group extends ServerGroup>(starting: Promise<Group>): Promise<Group> => {
    const group = await starting
    groups.push(group)
    return group
  }
  const stop = async (): Promise<void> => {
    for (const link of links) link.close()
    await Promise.all(groups.map(group => group.stop()))
  }
  const starting = [
    started(startEtcd()),
    started(startNats()),
    started(startPostgres()),
    started(startMemcached()),
    started(startRedis(redisNames)),
  ] as const
  try {
    const [etcd, nats, postgres, memcached, redis] = await Promise.all(starting)
    const direct = await addressesOf({ etcd, nats, memcached, redis }, async ({ port }) => port)
    const linked = await addressesOf({ etcd, nats, memcached, redis }, async ({ port }) => {
      const link = await linkTo(() => port)
      links.push(link)
      return link.port
    })
    await introduceRedis(direct.redis)
    return {
      ...{ etcd, nats, postgres, stop },
      addressesFor: region => (region === 'east' ? linked : direct),
      cut: () => links.forEach(link => link.cut()),
      heal: () => links.forEach(link => link.heal()),
    }
  } catch (error) {
    await Promise.allSettled(starting)
    await stop()
    throw error
  }
}

const redisNames = ['a', 'b', 'c']

async function addressesOf(
  groups: Readonly<Record<keyof Addresses, ServerGroup>>,
  portFor: (node: ServerGroup['nodes'][number]) => Promise<number>,
): Promise<Addresses> {
  const of = (group: ServerGroup): Promise<readonly string[]> =>
    Promise.all(group.nodes.map(async node => `127.0.0.1:${await portFor(node)}`))
  const redis = await of(groups.redis)
  return {
    etcd: await of(groups.etcd),
    nats: await of(groups.nats),
    memcached: await of(groups.memcached),
    redis: Object.fromEntries(redis.map((address, at) => [redisNames[at], `redis://${address}`])),
  }
}
