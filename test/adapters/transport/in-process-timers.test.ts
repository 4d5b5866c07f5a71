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
