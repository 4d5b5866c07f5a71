// Stores of any schema in virtual time.

import { open, type Store, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect } from 'vitest'
import { features } from '../../src/open/features'
import { inVirtualTime, type VirtualTime } from '../support/virtual-time'

function versionsIn(time: VirtualTime) {
  const hubs = [0, 1, 2].map(() => inProcessHub({ delayMs: 1 }))
  const opened: { close(): Promise<void> }[] = []
  const problems: unknown[] = []
  const traffic = { bytes: 0 }
  let seed = 1
  const random = () => (seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0)
  /** Stores reach each other if they share one of the networks in `on`. */
  async function start<const S>(
    schema: S,
    replica: string,
    { on = [0], ...options }: StoreOptions & { on?: number[] } = {},
  ) {
    const store = await open(
      schema as never,
      {
        ...{ replica, clock: time.clock, random },
        peers: hubs.filter((_, i) => on.includes(i)).map(hub => hub.transport(replica)),
        onError: error => void problems.push(error),
        onRefused: (...refusal) => void problems.push(refusal),
        observer: {
          transferred: (direction, bytes) => {
            if (direction === 'sent') traffic.bytes += bytes
          },
        },
        ...options,
      } as StoreOptions,
    )
    opened.push(store)
    return store as unknown as Store<S>
  }
  const stop = (...stores: typeof opened) => time.wait(Promise.all(stores.map(store => store.close())))
  return { ...time, start, stop, opened, problems, traffic }
}

/** Wraps the body of a test, which must cause no error and no refused connection. */
export const withVersions = <Args extends unknown[]>(
  body: (tools: ReturnType<typeof versionsIn>, ...args: Args) => Promise<void>,
) =>
  inVirtualTime<Args>(async (time, ...args) => {
    await Promise.all(Object.values(features).map(({ load }) => load()))
    const tools = versionsIn(time)
    await body(tools, ...args)
    await tools.stop(...tools.opened)
    expect(tools.problems).toEqual([])
  })
