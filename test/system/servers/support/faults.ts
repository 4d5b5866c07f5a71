// The network between clients and the servers of a cluster: one proxy before each server.

import type { EngineFaults } from 'meldkit/laws'
import type { ServerNode } from '../../../../scripts/servers/process'
import { type CuttingProxy, cuttingProxy } from '../../processes/support/proxy'

export interface Network {
  /** Where clients reach the servers, in their order. */
  readonly addresses: readonly string[]
  readonly links: readonly CuttingProxy[]
  /** Faults that affect all links at once. */
  readonly faults: EngineFaults
  readonly close: () => Promise<void>
}

export async function networkTo(nodes: readonly ServerNode[]): Promise<Network> {
  const links = await Promise.all(
    nodes.map(async ({ port }) => {
      const link = await cuttingProxy()
      link.aim(port)
      return link
    }),
  )
  const all = (act: (link: CuttingProxy) => void) => () => links.forEach(act)
  return {
    addresses: links.map(({ port }) => `127.0.0.1:${port}`),
    links,
    faults: { cut: all(link => link.drop()), stall: all(link => link.hold('back')), heal: all(link => link.heal()) },
    async close() {
      await Promise.all(links.map(link => link.close()))
    },
  }
}
