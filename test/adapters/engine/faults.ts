// Faults for the laws of engines: a proxy between a client and a real server.

import type { EngineFaults } from 'meldkit/laws'
import { cuttingProxy } from '../../system/processes/support/proxy'

/** A proxy to a local server that can be cut and stalled. */
export interface FaultyProxy extends EngineFaults {
  /** Where clients connect. */
  readonly port: number
  readonly close: () => Promise<void>
}

/** Listens on a free port, and forwards to `port`. */
export async function faultyProxy(port: number): Promise<FaultyProxy> {
  const proxy = await cuttingProxy()
  proxy.aim(port)
  return {
    port: proxy.port,
    cut: proxy.drop,
    stall: () => proxy.hold('back'),
    heal: proxy.heal,
    close: proxy.close,
  }
}
