// Engines with unreachable servers fail by the deadline, and can be closed.
// @module-tag slow

import { etcd } from 'meldkit/engine/etcd'
import { natsRelay, natsStrong } from 'meldkit/engine/nats'
import { describe, expect, test } from 'vitest'

// Nobody listens at port 1.
const nowhere = ['127.0.0.1:1']
const deadline = { deadlineMs: 300 }

describe('without a server', () => {
  test.concurrent.each([
    // etcd's deadline is long, so that the refused connection ends the call. After a timeout, a write would be unknown.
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

  // Closing must not wait for the first connection.
  test.concurrent('a NATS follower reports that it is disconnected, and closes', async ({ expect }) => {
    const engine = natsRelay({ servers: nowhere })
    const events: boolean[] = []
    const connected = (isConnected: boolean) => void events.push(isConnected)
    const end = await engine.follow('x', undefined, { message() {}, gap() {}, connected })
    expect(await engine.publish('x', new Uint8Array(), deadline)).toMatchObject({ kind: 'failed' })
    await expect.poll(() => events).toEqual([false])
    end()
    await engine.close()
  })
})
