/** Raw commands and key scans through ioredis and node-redis, on one server or a Redis Cluster. */

import type { KvPage } from '../backend'

/** The part of an ioredis or node-redis client that `redisBackend` uses. */
export type RedisBackendClient =
  | { call(command: string, ...args: string[]): Promise<unknown> }
  | { sendCommand(args: string[]): Promise<unknown> }

/** The part of a node-redis cluster client that `redisBackend` uses. */
export interface RedisBackendCluster {
  /** The primary nodes. */
  readonly masters: readonly unknown[]
  /** Returns the client of one node. */
  nodeClient(node: never): RedisBackendClient | Promise<RedisBackendClient>
  /** Sends a command to the node that has the key. */
  sendCommand(firstKey: string, isReadonly: boolean, args: string[]): Promise<unknown>
}

export type AnyRedisClient = RedisBackendClient | RedisBackendCluster

const slotCount = 16_384

export const isCluster = (client: AnyRedisClient): boolean =>
  'masters' in client || typeof (client as { nodes?: unknown }).nodes === 'function'

/** Sends a command to the primary that has the key. Raw commands bypass the client-side cache of node-redis. */
export function send(client: AnyRedisClient, key: string, command: string, ...args: string[]): Promise<unknown> {
  // ioredis also has a `sendCommand`, with other arguments.
  if ('call' in client) return client.call(command, ...args)
  if ('masters' in client) return client.sendCommand(key, false, [command, ...args])
  return client.sendCommand([command, ...args])
}

export async function getText(client: AnyRedisClient, key: string): Promise<string | undefined> {
  const reply = await send(client, key, 'get', key)
  return reply === null ? undefined : String(reply)
}

interface Shard {
  readonly node: AnyRedisClient
  /** Changes when the node gains or loses keys. */
  readonly layout: string
}

function primariesOf(client: AnyRedisClient): Promise<RedisBackendClient[]> | RedisBackendClient[] | undefined {
  if ('masters' in client) return Promise.all(client.masters.map(node => client.nodeClient(node as never)))
  return (client as { nodes?: (role: string) => RedisBackendClient[] }).nodes?.('master')
}

const movingError = (): Error =>
  new Error('The Redis Cluster is moving slots, or the client does not know all its nodes yet. Try again later.')

/** Asks each node for its own slots, because the client's map of the cluster may be outdated. */
async function shardsOf(client: AnyRedisClient): Promise<readonly Shard[]> {
  const nodes = await primariesOf(client)
  if (nodes === undefined) return [{ node: client, layout: '' }]
  const tables = await Promise.all(nodes.map(node => send(node, '', 'cluster', 'nodes')))
  const shards = new Map<string, AnyRedisClient>()
  let slots = 0
  for (const [at, table] of tables.entries()) {
    const fields = /^\S+ \S+ myself.*/m.exec(String(table))?.[0].split(' ') ?? []
    const ranges = fields.slice(8)
    // The node's id, and an epoch that grows when it receives a slot.
    const layout = [fields[0], fields[6], ...ranges].join(' ')
    if (ranges.length === 0 || shards.has(layout)) continue
    shards.set(layout, nodes[at] as RedisBackendClient)
    for (const range of ranges) {
      const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? []
      if (from === undefined) throw movingError()
      slots += Number(to) - Number(from) + 1
    }
  }
  if (slots !== slotCount) throw movingError()
  return [...shards].map(([layout, node]) => ({ layout, node })).sort((a, b) => (a.layout < b.layout ? -1 : 1))
}

const layoutOf = (shards: readonly Shard[]): string => shards.map(shard => shard.layout).join()

interface ScanState {
  readonly layout: string
  /** The start of all keys as the server has them. */
  readonly start: string
  /** The cursor of each shard, or `null` after its last page. */
  readonly cursors: readonly (string | null)[]
}

/** Resolves to a page of the keys that start with `base + prefix`, without `base`. */
export async function scanPage(client: AnyRedisClient, base: string, prefix: string, cursor?: string): Promise<KvPage> {
  const before = cursor === undefined ? undefined : (JSON.parse(cursor) as ScanState)
  // ioredis adds its `keyPrefix` to keys, but not to patterns.
  const start = before?.start ?? String(await send(client, base, 'eval', 'return KEYS[1]', '1', base))
  const shards = await shardsOf(client)
  const layout = layoutOf(shards)
  if (before !== undefined && before.layout !== layout) throw movingError()
  const pattern = `${(start + prefix).replace(/[\\*?[\]]/g, '\\$&')}*`
  const replies = shards.map(({ node }, at) => {
    const from = before === undefined ? '0' : before.cursors[at]
    return from ? send(node, '', 'scan', from, 'MATCH', pattern, 'COUNT', '1000') : ['0', []]
  })
  const pages = (await Promise.all(replies)) as readonly (readonly [unknown, readonly unknown[]])[]
  const keys = pages.flatMap(([, found]) => found.map(key => String(key).slice(start.length)))
  const cursors = pages.map(([next]) => (String(next) === '0' ? null : String(next)))
  if (cursors.some(next => next !== null)) return { keys, cursor: JSON.stringify({ layout, start, cursors }) }
  if (layoutOf(await shardsOf(client)) !== layout) throw movingError()
  return { keys }
}
