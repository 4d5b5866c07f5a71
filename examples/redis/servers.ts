// Redis servers as members of a register: each has a name, which changes when it restarts empty.

import { startRedis } from '../../scripts/servers/redis'
import { type ConnectionOf, introduce } from './replica'
import { type Connection, openConnection } from './resp'

export interface Cluster {
  readonly connectionOf: ConnectionOf
  /** Kills a server with SIGKILL, which loses its data. */
  crash(member: string): Promise<void>
  /** Restarts a member's server, empty and on its old port, under a new name. */
  comeBack(member: string, as: string): Promise<void>
  stop(): Promise<void>
}

/** One server for each name. */
export async function startCluster(names: readonly string[]): Promise<Cluster> {
  const { nodes, stop } = await startRedis(names)
  const nodeOf = new Map(names.map((name, at) => [name, nodes[at]!]))
  const connections = new Map<string, Connection>()

  async function connect(name: string): Promise<void> {
    const connection = openConnection(nodeOf.get(name)!.port)
    connections.set(name, connection)
    await introduce(connection, name)
  }

  for (const name of names) await connect(name)
  return {
    connectionOf(member) {
      const node = nodeOf.get(member)
      if (node?.isRunning() !== true) return undefined
      const connection = connections.get(member)
      if (connection?.isOpen()) return connection
      const next = openConnection(node.port)
      connections.set(member, next)
      return next
    },
    crash: member => nodeOf.get(member)!.kill(),
    async comeBack(member, as) {
      const node = nodeOf.get(member)!
      nodeOf.delete(member)
      nodeOf.set(as, node)
      await node.start()
      await connect(as)
    },
    async stop() {
      for (const connection of connections.values()) connection.close()
      await stop()
    },
  }
}
