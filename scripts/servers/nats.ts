// A cluster of three NATS servers with JetStream.

import { writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { fetchJson, untilKnown } from './ask'
import { type ServerGroup, startGroup } from './group'
import { freePorts } from './ports'
import type { ServerNode } from './process'
import { program } from './programs'

export interface NatsCluster extends ServerGroup {
  /** The leader of a stream (`KV_name` for a bucket), or of the cluster itself. */
  readonly leader: (stream?: string) => Promise<ServerNode>
}

export interface NatsOptions {
  /** Default 3. */
  readonly size?: number
  /** The largest message that it takes. Default 1 MiB, as that of NATS. */
  readonly messageBytesMax?: number
  /** The space that each server has for streams. Default 1 GB. */
  readonly storeBytesMax?: number
  /** The streams that clients may have. Default: no limit. */
  readonly streamsMax?: number
  /** The subjects that clients may not publish to. */
  readonly denied?: readonly string[]
}

interface Member {
  readonly name: string
  readonly client: number
  readonly monitor: number
  readonly route: number
}

export function startNats({ size = 3, ...limits }: NatsOptions = {}): Promise<NatsCluster> {
  return startGroup<NatsCluster>('nats', async pen => {
    const ports = await freePorts(3 * size)
    const token = basename(pen.folder)
    const members = Array.from({ length: size }, (_, at): Member => {
      const [client, monitor, route] = ports.slice(3 * at) as [number, number, number]
      return { name: `nats-${at + 1}-${token}`, client, monitor, route }
    })
    const monitors = new Map<ServerNode, Member>()
    const nodes = members.map(member => {
      const { name, client, monitor } = member
      const file = join(pen.folder, `${name}.conf`)
      writeFileSync(file, configuration(member, members, pen.folder, limits))
      const node = pen.add({
        name: name.slice(0, -token.length - 1),
        address: `127.0.0.1:${client}`,
        command: [program('nats-server'), '--config', file],
        async isReady() {
          const { server_name } = await fetchJson(`http://127.0.0.1:${monitor}/varz`)
          return server_name === name && (size === 1 || (await leaderOf(monitor, undefined)) !== undefined)
        },
      })
      monitors.set(node, member)
      return node
    })
    async function leader(stream: string | undefined): Promise<ServerNode | undefined> {
      const running = [...monitors].filter(([node]) => node.isRunning())
      for (const [, { monitor }] of running) {
        const name = await leaderOf(monitor, stream).catch(() => undefined)
        const found = running.find(([, member]) => member.name === name)
        if (found !== undefined) return found[0]
      }
      return undefined
    }
    return { nodes, leader: stream => untilKnown(`The leader of ${stream ?? 'NATS'}`, () => leader(stream)) }
  })
}

function configuration(member: Member, members: readonly Member[], folder: string, limits: NatsOptions): string {
  const { messageBytesMax = 1024 * 1024, storeBytesMax = 1e9, streamsMax, denied } = limits
  const { name, client, monitor, route } = member
  const routes = members.filter(other => other !== member).map(other => `"nats://127.0.0.1:${other.route}"`)
  // Servers do not advertise each other, or clients could bypass the proxy of a test.
  const cluster = `cluster {
    name: "${basename(folder)}", listen: "127.0.0.1:${route}", routes: [${routes.join()}], no_advertise: true
  }`
  const account = `accounts { app {
    jetstream { max_streams: ${streamsMax ?? -1} }
    users: [{ user: app, password: app, permissions { publish { deny: ${JSON.stringify(denied ?? [])} } } }]
  } }
  no_auth_user: app`
  return `
    server_name: "${name}"
    listen: "127.0.0.1:${client}"
    http: "127.0.0.1:${monitor}"
    max_payload: ${messageBytesMax}
    jetstream { store_dir: "${join(folder, name)}", max_file_store: ${storeBytesMax}, max_memory_store: 256M }
    ${members.length === 1 ? '' : cluster}
    ${streamsMax || denied ? account : ''}
  `
}

/** The name of the server that leads; undefined while there is none. */
async function leaderOf(monitor: number, stream: string | undefined): Promise<string | undefined> {
  const url = `http://127.0.0.1:${monitor}/jsz`
  if (stream === undefined) {
    const { meta_cluster } = (await fetchJson(url)) as { readonly meta_cluster?: { readonly leader?: string } }
    return meta_cluster?.leader || undefined
  }
  const { account_details = [] } = (await fetchJson(`${url}?accounts=true&streams=true`)) as {
    readonly account_details?: readonly { readonly stream_detail?: readonly StreamDetail[] }[]
  }
  return account_details.flatMap(account => account.stream_detail ?? []).find(({ name }) => name === stream)?.cluster
    ?.leader
}

interface StreamDetail {
  readonly name: string
  readonly cluster?: { readonly leader?: string }
}
