// Stores of any schema in virtual time.

import type { StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect } from 'vitest'
import { virtualGroup } from '../../store/virtual-group'
import { preload } from '../../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'

function versionsIn(time: VirtualTime) {
  const { hub, errors: problems, openStore, closeAll } = virtualGroup(time)
  const hubs = [hub, inProcessHub({ delayMs: 1 }), inProcessHub({ delayMs: 1 })]
  const traffic = { bytes: 0 }
  /** Stores reach each other if they share one of the networks in `on`. */
  const start = <const S>(
    schema: S,
    replica: string,
    { on = [0], ...options }: StoreOptions & { on?: number[] } = {},
  ) =>
    openStore(schema, {
      replica,
      peers: hubs.filter((_, i) => on.includes(i)).map(hub => hub.transport(replica)),
      onRefused: (...refusal) => void problems.push(refusal),
      observer: {
        transferred: (direction, bytes) => {
          if (direction === 'sent') traffic.bytes += bytes
        },
      },
      ...options,
    })
  const stop = (...stores: { close(): Promise<void> }[]) => time.wait(Promise.all(stores.map(store => store.close())))
  return { ...time, start, stop, closeAll, problems, traffic }
}

/** Wraps the body of a test, which must cause no error and no refused connection. */
export const withVersions = <Args extends unknown[]>(
  body: (tools: ReturnType<typeof versionsIn>, ...args: Args) => Promise<void>,
) =>
  inVirtualTime<Args>(async (time, ...args) => {
    await preload()
    const tools = versionsIn(time)
    await body(tools, ...args)
    await tools.closeAll()
    expect(tools.problems).toEqual([])
  })
