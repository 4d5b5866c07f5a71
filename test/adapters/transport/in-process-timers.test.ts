// The reconnect timers of an in-process hub.

import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { inVirtualTime } from '../../support/virtual-time'
import { recordingHost } from './support'

test.each(['a client restart', 'a server restart', 'heal'] as const)(
  '%s reconnects at once, cancels the retry and resets the backoff',
  inVirtualTime(async ({ pass, pending }, event) => {
    const hub = inProcessHub({ reconnectMs: 100 })
    const [server, client] = [recordingHost('s', { random: () => 0xffffffff }), recordingHost('c')]
    const events = {
      'a server restart': () => hub.server('s').start(server.host),
      'a client restart': () => hub.client('c', 's').start(client.host),
      heal: () => hub.heal('c', 's'),
    }
    for (const start of Object.values(events)) await start()
    for (const _ of [1, 2]) {
      client.open()[0]?.connection.close('lost')
      await pass(1)
      expect(pending()).toEqual([100])
      await events[event]()
      expect([client.open().length, pending()]).toEqual([1, []])
    }
  }),
)

test(
  'a client has failed while its server is absent or cut off, and a stopped predecessor does not end it',
  inVirtualTime(async ({ pass }) => {
    const hub = inProcessHub()
    const [client, old, current] = [hub.client('c', 's'), recordingHost('c'), recordingHost('c')]
    const stopOld = await client.start(old.host)
    let stopServer = async () => {}
    const states: unknown[] = []
    for (const action of [
      () => client.start(current.host),
      async () => (stopServer = await hub.server('s').start(recordingHost('s').host)),
      stopOld,
      () => hub.cut('s', 'c'),
      () => hub.heal('s', 'c'),
      () => stopServer(),
    ]) {
      await action()
      await pass(1000)
      states.push(`${client.hasFailed?.()} ${current.open().length}`)
    }
    expect(states).toEqual(['true 0', 'false 1', 'false 1', 'true 0', 'false 1', 'true 0'])
  }),
)

test(
  'a final close ends the retries of a client until it restarts, but not those of peers',
  inVirtualTime(async ({ pass }) => {
    const hub = inProcessHub()
    const [client, peer] = [recordingHost('c'), recordingHost('p')]
    for (const other of [hub.server('s'), hub.transport('s')]) await other.start(recordingHost('s').host)
    await hub.transport('p').start(peer.host)
    await hub.client('c', 's').start(client.host)
    for (const { open } of [client, peer]) open()[0]?.connection.close('no', 'final')
    await pass(1000)
    expect([client.open().length, peer.open().length]).toEqual([0, 1])
    const stop = await hub.client('c', 's').start(client.host)
    expect(client.open()).toHaveLength(1)
    await stop()
    await pass(1000)
    expect(client.open()).toEqual([])
  }),
)

test(
  'frames keep their order when the delay changes, and those in flight are lost with their connection',
  inVirtualTime(async ({ pass }) => {
    const hub = inProcessHub({ delayMs: 20 })
    const [a, b] = [recordingHost('a'), recordingHost('b')]
    await hub.transport('a').start(a.host)
    await hub.transport('b').start(b.host)
    const { connection } = a.seen[0]!
    connection.send(Uint8Array.of(1))
    hub.setDelay(0)
    connection.send(Uint8Array.of(2))
    await pass(0)
    expect(b.seen[0]?.frames).toEqual([Uint8Array.of(1)])
    connection.close('done')
    connection.send(Uint8Array.of(3))
    await pass(100)
    expect(b.seen[0]).toMatchObject({ frames: [Uint8Array.of(1)], closed: 'done' })
  }),
)
