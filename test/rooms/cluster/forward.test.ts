// A process proxies its clients to the owner of their room. The sockets are fakes.

import { createECDH } from 'node:crypto'
import { EventEmitter } from 'node:events'
import { expect, onTestFinished, test, vi } from 'vitest'
import * as ws from '../../../src/adapters/transport/ws'
import { forwardedIn, remoteRoom } from '../../../src/rooms/cluster/forward'
import { processes } from '../../../src/rooms/cluster/processes'
import { fakeClock, finish, pass } from '../fake-time'

class FakeSocket extends EventEmitter {
  readonly CONNECTING = 0
  readonly OPEN = 1
  readyState = 0
  bufferedAmount = 0
  isPaused = false
  send = vi.fn()
  close = vi.fn()
  ping = vi.fn()
  pause = () => (this.isPaused = true)
  resume = () => (this.isPaused = false)
  terminate = vi.fn(() => {
    this.readyState = 3
    this.emit('close', 1006, '')
  })
}

/** Starts to connect a client. @param isAlive true if the owner answers through the engine. */
function dialing(isAlive = true) {
  const [clock, socket, keys, onLost] = [fakeClock(), new FakeSocket(), createECDH('prime256v1'), vi.fn()]
  const dial = vi.spyOn(ws, 'webSocketTo').mockReturnValue(socket as never)
  onTestFinished(() => dial.mockRestore())
  const profile = { startedMs: 0, guard: 0, code: '', publicKey: keys.generateKeys('base64url') }
  const answer = () => peers.receive({ kind: 'alive', profile, address: 'ws://127.0.0.1:1' }, 'owner')
  const ask = vi.fn(async () => void (isAlive && queueMicrotask(answer)))
  const peers = processes(() => ({ send: ask, problem() {} }) as never, clock, keys)
  answer()
  const client = {
    ...{ permissions: { write: true }, isServer: false },
    ...{ send: vi.fn(), close: vi.fn(), setReading: vi.fn(), bufferedBytes: vi.fn(() => 0) },
  }
  const pipes = new Map()
  const room = remoteRoom({ self: 'proxy', clock, processes: peers, pipes }, 'a', peers.get('owner'), onLost)
  return { clock, socket, dial, peers, ask, client, pipes, room, onLost, connecting: room.connect(client as never) }
}

async function connected(isAlive?: boolean) {
  const all = dialing(isAlive)
  all.socket.readyState = all.socket.OPEN
  all.socket.emit('open')
  return { ...all, handlers: (await all.connecting)! }
}

const frame = Uint8Array.of(1)

test('the request carries the permissions, with a signature that holds only for its room', () => {
  const { dial, peers } = dialing()
  const [url, , headers] = dial.mock.calls[0]!
  const [request, moved] = [forwardedIn(headers!, 'a')!, forwardedIn(headers!, 'b')!]
  expect([url, request.from, request.to]).toEqual(['ws://127.0.0.1:1/a', 'proxy', 'owner'])
  expect(request.ticket()).toMatchObject({ permissions: { write: true }, isServer: false })
  expect([request, moved].map(each => peers.verify('owner', each.signed, each.signature))).toEqual([true, false])
})

test('frames pass in both directions, and the close of the owner reaches the client and leaves nothing', async () => {
  const { socket, client, handlers, room, pipes } = await connected()
  handlers.frame(frame)
  socket.emit('message', Uint8Array.of(2))
  expect([socket.send.mock.calls, client.send.mock.calls]).toEqual([[[frame]], [[Uint8Array.of(2)]]])
  expect([room.holdings().length, pipes.size, room.isGone(), await room.save()]).toEqual([1, 1, false, true])
  socket.emit('close', 4002, 'deleted')
  expect(client.close.mock.calls).toEqual([['deleted', 'final']])
  await pass(500)
  expect([room.holdings().length, pipes.size, vi.getTimerCount()]).toEqual([0, 0, 0])
})

test('the close of a client reaches the owner, whose socket is terminated a second later', async () => {
  const { socket, handlers } = await connected()
  handlers.closed('bye', undefined)
  await pass(999)
  expect([socket.close.mock.calls, socket.terminate.mock.calls]).toEqual([[[4000, 'bye']], []])
  await pass(1)
  expect(socket.terminate).toHaveBeenCalledOnce()
})

test('each side is paused while the other one has more than 1 MiB to send', async () => {
  const { socket, client, handlers } = await connected()
  for (const extra of [0, 1, 2, 0]) {
    socket.bufferedAmount = 2 ** 20 + extra
    client.bufferedBytes.mockReturnValue(2 ** 20 + extra)
    handlers.frame(frame)
    socket.emit('message', frame)
    await pass(20)
    expect(socket.isPaused).toBe(extra > 0)
  }
  expect(client.setReading.mock.calls).toEqual([[false], [true]])
})

test.each([
  ['Unexpected server response: 409', [false]],
  ['Unexpected server response: 503', []],
  ['connect ECONNREFUSED', [true]],
  ['connect EMFILE', []],
])('after the error "%s", the owner is reported as lost with %j', async (message, lost) => {
  const { socket, connecting, room, onLost, ask } = dialing()
  socket.emit('error', new Error(message))
  expect(await finish(connecting)).toBeUndefined()
  expect([onLost.mock.calls.flat(), room.isGone(), Date.now()]).toEqual([lost, lost.length > 0, lost.length ? 0 : 100])
  expect(ask).not.toHaveBeenCalled()
})

test.each([true, false])(
  'if another process answers on its port, the owner is asked to move (alive: %s)',
  async isAlive => {
    const { socket, connecting, room, ask } = dialing(isAlive)
    socket.readyState = 3
    socket.emit('error', new Error('Unexpected server response: 421'))
    await finish(connecting)
    expect(ask.mock.calls).toEqual([[{ kind: 'ask', to: 'owner', shared: 'ws://127.0.0.1:1' }]])
    expect(room.isGone()).toBe(!isAlive)
  },
)

test('a connection attempt waits 20 s for a live owner, which keeps its room', async () => {
  const { socket, connecting, room } = dialing()
  await expect(finish(connecting)).rejects.toThrow(/is alive, but does not accept/)
  expect([Date.now(), room.isGone(), socket.terminate.mock.calls.length]).toEqual([20_000, false, 1])
})

test('a connection attempt waits 5 s for a silent owner, which is then not dialed again', async () => {
  const { connecting, room, client, dial, onLost } = dialing(false)
  await finish(connecting)
  expect([Date.now(), onLost.mock.calls]).toEqual([5000, [[false]]])
  expect(await room.connect(client as never)).toBeUndefined()
  expect(dial).toHaveBeenCalledOnce()
})

test.each([
  [5000, false],
  [20_000, true],
])('a silent connection ends after %i ms (the owner is alive: %s)', async (ms, isAlive) => {
  const { client } = await connected(isAlive)
  await pass(ms - 1)
  expect(client.close).not.toHaveBeenCalled()
  await pass(1)
  expect(client.close).toHaveBeenCalledWith('the connection was lost', undefined)
})

test.each(['pong', 'message'])('a connection that answers pings with a %s stays until the room closes', async event => {
  const { socket, client, room, ask } = await connected(false)
  socket.ping.mockImplementation(() => socket.emit(event, frame))
  await pass(6000)
  expect([socket.ping.mock.calls.length, ask.mock.calls, client.close.mock.calls]).toEqual([6, [], []])
  await room.close()
  expect(client.close).toHaveBeenCalledOnce()
})

test('a request without the header comes from a client, and a client without datagrams is forwarded so', () => {
  const [, , headers] = dialing().dial.mock.calls[0]!
  expect([forwardedIn({}, 'a'), forwardedIn(headers!, 'a')!.ticket().hasDatagrams]).toEqual([undefined, false])
})

test('a connection and each message prove that the owner is alive, and no timer holds the process', async () => {
  const { socket, peers, connecting, client, clock } = dialing()
  const owner = peers.get('owner')
  socket.readyState = socket.OPEN
  client.bufferedBytes.mockReturnValue(2 ** 21)
  for (const event of ['open', 'message']) {
    owner.isDead = true
    socket.emit(event, frame)
    await connecting
    expect([owner.isDead, clock.holding()]).toEqual([false, 0])
  }
  await pass(500)
  ;(await connecting)!.closed('bye', undefined)
  expect(clock.holding()).toBe(0)
})
