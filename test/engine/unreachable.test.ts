// Engines whose servers are not there: they say so in time, and can be closed.

import { etcd } from 'meldkit/engine/etcd'
import { natsRelay, natsStrong } from 'meldkit/engine/nats'
import { describe, expect, test } from 'vitest'

// Nobody listens at port 1.
const nowhere = ['127.0.0.1:1']
const deadline = { deadlineMs: 300 }

describe('without a server', () => {
  test.concurrent.each([
    // A refused connection ends a call of etcd's client, not the deadline; were that first, the outcome of a write
    // would be unknown.
    ['etcd', () => etcd({ hosts: nowhere }), { deadlineMs: 20_000 }],
    ['NATS', () => natsStrong({ servers: nowhere }), deadline],
  ])('%s fails reads and writes, and closes', async (_, make, deadline) => {
    const engine = make()
    expect(await engine.read(['x'], deadline)).toMatchObject({ kind: 'failed' })
    expect(await engine.compareAndSet([{ key: 'x', revision: '0', value: undefined }], deadline)).toMatchObject({
      kind: 'failed',
    })
    await engine.close()
    expect(await engine.read(['x'], deadline)).toEqual({ kind: 'failed', reason: 'The engine is closed.' })
  })

  // The client of NATS had been told to wait for its first connection, and closing waited with it.
  test.concurrent('a relay of NATS is followed in vain, and closes', async ({ expect }) => {
    const engine = natsRelay({ servers: nowhere })
    const told: boolean[] = []
    const connected = (isConnected: boolean) => void told.push(isConnected)
    const end = await engine.follow('x', undefined, { message() {}, gap() {}, connected })
    expect(await engine.publish('x', new Uint8Array(), deadline)).toMatchObject({ kind: 'failed' })
    await expect.poll(() => told).toEqual([false])
    end()
    await engine.close()
  })
})
