// The servers and clients of an in-process hub.

import { addWinsSet, eventual } from 'meldkit'
import { open, type StoreOptions, type Transport, type TransportHost } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, onTestFinished, test } from 'vitest'
import { pause, until } from '../../store/support'

const schema = { cart: eventual(addWinsSet<string>()) }

async function start(replica: string, peers: readonly Transport[], options: StoreOptions = {}) {
  const store = await open(schema, { replica, peers, ...options })
  onTestFinished(() => store.close())
  return store
}

/** Starts a transport without a store. `open` has the peer and `isIncoming` of each open connection. */
async function bare(transport: Transport) {
  const open = new Set<string>()
  const connected: TransportHost['connected'] = ({ info, isIncoming }) => {
    const entry = `${info.name} ${isIncoming}`
    open.add(entry)
    return { frame() {}, closed: () => open.delete(entry) }
  }
  const stop = await transport.start({ frameBytesMax: 1024, random: () => 0, connected })
  onTestFinished(stop)
  return { open: () => [...open].sort(), stop }
}

test('clients connect only to their server, with the roles of a WebSocket', async () => {
  const hub = inProcessHub()
  const early = await bare(hub.client('ann', 'server'))
  const others = [hub.server('server'), hub.client('zoe', 'server'), hub.server('other'), hub.transport('equal')]
  const all = [early, ...(await Promise.all(others.map(bare)))]
  expect(all.map(each => each.open())).toEqual([['server false'], ['ann true', 'zoe true'], ['server false'], [], []])
  expect(others.map(({ role }) => role)).toEqual(['server', 'client', 'server', undefined])
})

test('one name can be a server, a client of two servers and a peer, and each role stops independently', async () => {
  const hub = inProcessHub()
  const transports = [hub.server('edge'), hub.client('edge', 'a'), hub.client('edge', 'b'), hub.transport('edge')]
  const edge = await Promise.all(transports.map(bare))
  await Promise.all([hub.client('page', 'edge'), hub.server('a'), hub.server('b'), hub.transport('a')].map(bare))
  expect(edge.flatMap(each => each.open())).toEqual(['page true', 'a false', 'b false', 'a undefined'])
  await edge[3]?.stop()
  await edge[2]?.stop()
  expect(edge.flatMap(each => each.open())).toEqual(['page true', 'a false'])
})

test.each(['cut', 'stall'] as const)('after %s, a client is offline until heal', async how => {
  const hub = inProcessHub()
  await start('server', [hub.server('server')])
  hub[how]('ann', 'server')
  const ann = await start('ann', [hub.client('ann', 'server')])
  const ben = await start('ben', [hub.client('ben', 'server')])
  ann.cart.change(cart => cart.add('milk'))
  await ben.cart.change(cart => cart.add('salt')).reached('accepted', { deadline: '30s' })
  expect([[...ann.cart.value], [...ben.cart.value]]).toEqual([['milk'], ['salt']])
  // The handshake was lost in the stall.
  hub.cut('server', 'ann')
  hub.heal('server', 'ann')
  await until(() => ann.cart.value.size === 2 && ben.cart.value.size === 2)
})

test.each(['closed', 'crashed'])('clients reconnect to the successor of a server that has %s', async how => {
  const hub = inProcessHub()
  const first = await start('server', [hub.server('server')])
  const ann = await start('ann', [hub.client('ann', 'server')])
  await ann.synced({ deadline: '30s' })
  if (how === 'closed') await first.close()
  const second = await start('server', [hub.server('server')])
  await first.close()
  ann.cart.change(cart => cart.add('milk'))
  await until(() => second.cart.value.has('milk'))
})

test('a client that is refused for good waits for heal', async () => {
  const hub = inProcessHub({ reconnectMs: 1 })
  let attempts = 0
  const authorize = () => attempts++ > 0 || { refuse: 'Signed out', retry: false }
  await start('server', [hub.server('server')], { authorize, onRefused() {} })
  const ann = await start('ann', [hub.client('ann', 'server')], { onRefused() {} })
  await until(() => ann.status().isRefusedForGood)
  await pause(20)
  expect(attempts).toBe(1)
  hub.heal('ann', 'server')
  await until(() => ann.status().peers.server?.isConnected === true)
})
