// A cluster of three etcd servers.

import { join } from 'node:path'
import { fetchJson, untilKnown } from './ask'
import { type ServerGroup, startGroup } from './group'
import { freePorts } from './ports'
import type { ServerNode } from './process'
import { program } from './programs'

export interface EtcdCluster extends ServerGroup {
  /** Resolves to the leader that a majority reports. */
  readonly leader: () => Promise<ServerNode>
}

export interface EtcdOptions {
  /** Default 3. */
  readonly size?: number
  /** Maps a server's peer port to the one that it advertises. Tests put a proxy there, to cut its inbound traffic. */
  readonly peerPort?: (listening: number) => Promise<number>
  /** More command-line options, without their dashes. */
  readonly flags?: Readonly<Record<string, string>>
}

export function startEtcd({ size = 3, peerPort, flags }: EtcdOptions = {}): Promise<EtcdCluster> {
  return startGroup<EtcdCluster>('etcd', async pen => {
    const ports = await freePorts(2 * size)
    const members = await Promise.all(
      Array.from({ length: size }, async (_, at) => {
        const [client, peer] = [ports[2 * at] as number, ports[2 * at + 1] as number]
        return { name: `etcd-${at + 1}`, client, peer, advertised: (await peerPort?.(peer)) ?? peer }
      }),
    )
    const url = (port: number) => `http://127.0.0.1:${port}`
    const cluster = members.map(({ name, advertised }) => `${name}=${url(advertised)}`).join()
    const nodes = members.map(({ name, client, peer, advertised }) => {
      const options = {
        name,
        'data-dir': join(pen.folder, name),
        'listen-client-urls': url(client),
        'advertise-client-urls': url(client),
        'listen-peer-urls': url(peer),
        'initial-advertise-peer-urls': url(advertised),
        'initial-cluster': cluster,
        'initial-cluster-token': pen.folder,
        // Short, since all are on one machine: a dead leader is replaced within a second.
        'heartbeat-interval': '50',
        'election-timeout': '500',
        'log-level': 'warn',
        ...flags,
      }
      return pen.add({
        name,
        address: `127.0.0.1:${client}`,
        command: [program('etcd'), ...Object.entries(options).map(([option, value]) => `--${option}=${value}`)],
        // The cluster token keeps foreign servers out. etcd is healthy only once it has a leader.
        isReady: async () => (await fetchJson(`${url(client)}/health`)).health === 'true',
      })
    })
    return { nodes, leader: () => untilKnown('The leader of etcd', () => leaderOf(nodes)) }
  })
}

async function leaderOf(nodes: readonly ServerNode[]): Promise<ServerNode | undefined> {
  const reported = await Promise.all(
    nodes.filter(node => node.isRunning()).map(node => statusOf(node).catch(() => undefined)),
  )
  const known = reported.filter(status => status !== undefined)
  const leaders = new Set(known.map(({ leader }) => leader))
  if (2 * known.length <= nodes.length || leaders.size !== 1) return undefined
  return known.find(({ id, leader }) => id === leader)?.node
}

async function statusOf(node: ServerNode) {
  const url = `http://${node.address}/v3/maintenance/status`
  const { header, leader } = await fetchJson(url, { method: 'POST', body: '{}' })
  return { node, id: (header as { readonly member_id: string }).member_id, leader }
}
