// How far behind a peer is, according to the status.

import { eventual, pnCounter } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { systemClock } from '../../src/runtime/platform'

test.each([0, 3])(
  'a connected peer counts as lacking everything until its first message (%i ms per step)',
  async stepMs => {
    // With slow steps, the store yields between the connection and the peer's first message.
    let nowMs = 0
    const clock = { ...systemClock, monotonicMs: () => (nowMs += stepMs) }
    const schema = { count: eventual(pnCounter()) }
    const hub = inProcessHub()
    const first = await open(schema, { replica: 'first', peers: [hub.transport('first')] })
    const second = await open(schema, { replica: 'second' })
    second.count.change(count => count.increment(1))
    const file = second.export()
    await second.close()
    const third = await open(schema, { replica: 'third', clock, peers: [hub.transport('third')] })
    third.import(file)
    const seen: unknown[] = []
    // Checks the status whenever the store yields.
    while (third.status().peers.first?.heardMs === undefined) {
      const peer = third.status().peers.first
      if (peer?.isConnected) seen.push(peer.behind)
      await new Promise(resolve => (seen.length % 2 === 0 ? setImmediate(resolve) : queueMicrotask(() => resolve(0))))
    }
    expect(seen.length).toBeGreaterThan(0)
    expect(seen.every(behind => behind === 1)).toBe(true)
    await first.close()
    await third.close()
  },
)
