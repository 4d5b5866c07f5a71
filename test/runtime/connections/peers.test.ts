// The peers of a node and the gate of `authorize`, between fake links and a fake shell.

import { describe, expect, test, vi } from 'vitest'
import { DecodeError } from '../../../src/codec/format'
import type { TransportHost } from '../../../src/runtime/adapter'
import { gateOf, permit } from '../../../src/runtime/connections/gate'
import { everything } from '../../../src/runtime/connections/handshake'
import { internalError, type LinkedPeer } from '../../../src/runtime/connections/link-options'
import { Peers } from '../../../src/runtime/connections/peers'
import { NotLoadedError } from '../../../src/runtime/lazy'
import { fakeClock } from '../fake-clock'
import { microtasks } from '../microtasks'

const bug = new Error('bug')
const throwing = (error: unknown) => (): never => {
  throw error
}
const bytes = Uint8Array.of(1, 2, 3)
const limits = { messageBytesMax: 3, frameBytesMax: 100, keepAliveMs: 15_000 }
const fields = [{ name: 'notes' }, { name: 'likes' }]

const fakeLink = (name: string, more: object = {}) => ({
  ...{ name, stage: 'open', heardMs: 0, framing: {}, outbound: { isSlow: false }, connection: {}, life: 1 },
  ...{ send: vi.fn(), close: vi.fn(), flush: vi.fn() },
  codec: { encode: (message: { size: number }) => new Uint8Array(message.size), changes: () => bytes },
  setup: { limits, self: { life: 2 } },
  ...more,
})

function peersWith(options: object = {}, members: readonly string[] = []) {
  const host = {
    ...{ options, clock: fakeClock(), onError: vi.fn(), rejected: vi.fn(), plan: { fields, written: fields } },
    observer: { transferred: vi.fn(), sending: vi.fn() },
    refusals: { report: vi.fn(), opened: vi.fn(), ended: vi.fn() },
    ...{
      rights: { follow: vi.fn() },
      waiters: { limit: vi.fn() },
      page: { subscribe: vi.fn((_: (event: string) => void) => () => {}) },
    },
  }
  const events: unknown[] = []
  const inbound = { push: (event: unknown) => events.push(event) }
  const shell = { state: { self: 'me', members: { members } }, inbound, reset: vi.fn() }
  const peers = new Peers(host as never, shell as never)
  const open = new Map<string, ReturnType<typeof fakeLink>[]>()
  const all = new Set<object>()
  const links = {
    open,
    all,
    to: (name: string) => open.get(name)?.at(-1),
    setup: { limits },
    close: vi.fn(),
    disconnect: vi.fn(),
  }
  peers.links = links as never
  function connect(name: string, more: object = {}, peer: Partial<LinkedPeer> = {}) {
    const link = fakeLink(name, more)
    open.set(name, [...(open.get(name) ?? []), link])
    all.add(link)
    peers.connected({ name, life: 1, label: 'socket', ...peer })
    return link
  }
  function meet(...args: Parameters<typeof connect>) {
    const link = connect(...args)
    peers.met(link.name)
    return link
  }
  return { peers, host, shell, links, events, connect, meet }
}

describe('transports', () => {
  test('if one fails to start, the rest are stopped, and only once', async () => {
    const stop = vi.fn(async () => {})
    const { peers } = peersWith({ peers: [{ start: () => stop }, { start: throwing(bug) }] })
    await expect(peers.start()).rejects.toBe(bug)
    expect(stop).toHaveBeenCalledOnce()
    await peers.pause()
    expect(stop).toHaveBeenCalledOnce()
  })

  test.each([undefined, () => true])('they learn of authorize and of network events: %s', async authorize => {
    const start = vi.fn((_: TransportHost) => async () => {})
    const { peers, host, links, meet } = peersWith({ peers: [{ start }], authorize })
    await peers.start()
    const [given] = start.mock.lastCall!
    const listener = vi.fn()
    given.subscribeNetwork?.(listener)
    for (const event of ['hide', 'online', 'focus', 'offline', 'visible']) host.page.subscribe.mock.lastCall![0](event)
    expect([given.isGuarded, listener.mock.calls.flat()]).toEqual([
      !!authorize,
      ['online', 'visible', 'offline', 'visible'],
    ])
    const link = meet('ann')
    await peers.stop('closing')
    expect([links.close.mock.calls, link.flush.mock.calls]).toEqual([[['closing']], [[]]])
  })

  test.each([
    [{ label: 'disk' }, ['socket', 'broadcast-channel a'], true],
    [{ label: 'disk' }, ['socket'], false],
    [undefined, ['broadcast-channel a'], undefined],
  ])('a store with the storage %j and %j shares it with tabs: %s', (storage, labels, hasTabs) => {
    const { peers } = peersWith({ storage, peers: labels.map(label => ({ label })) })
    expect(peers.local()).toMatchObject({ storage: storage?.label, hasTabs })
  })
})

describe('sending', () => {
  const broadcast = (...to: string[]) => ({ of: 'causal', to, lives: [], message: 'edit' }) as never

  test('a peer receives nothing until the node has processed each of its connections, or after mute', () => {
    const { peers, connect } = peersWith()
    const counts: number[] = []
    connect('ann')
    const link = connect('ann')
    const meet = () => peers.met('ann')
    for (const step of [meet, meet, meet, () => peers.mute()]) {
      step()
      peers.send('ann', { size: 1 } as never)
      peers.broadcast(broadcast('ann'))
      counts.push(link.send.mock.calls.splice(0).length)
    }
    expect(counts).toEqual([0, 2, 2, 0])
  })

  test('a broadcast uses the current connection of each receiver', () => {
    const { peers, host, meet } = peersWith()
    const [ann, bob] = [meet('ann'), meet('bob')]
    peers.broadcast(broadcast('nobody', 'ann'))
    peers.broadcast(broadcast('ann', 'bob'))
    peers.broadcast(broadcast('bob'))
    peers.disconnected('bob', 'left', 0)
    peers.broadcast(broadcast('bob', 'ann'))
    const newer = meet('ann')
    peers.broadcast(broadcast('bob', 'ann'))
    expect([ann, bob].map(link => link.send.mock.calls.length)).toEqual([3, 2])
    expect(newer.send.mock.calls).toEqual([[bytes, { to: 'causal', sync: 'edit' }]])
    expect(host.observer.transferred.mock.calls).toEqual(Array(6).fill(['sent', 3]))
  })

  test('messages above the limit are dropped and reported once, and datagrams bypass the stream', () => {
    const { peers, host, meet } = peersWith()
    const sendDatagram = vi.fn()
    const link = meet('ann', { connection: { sendDatagram } })
    const fitting = [{ size: 3 }, { size: 2, isDatagram: true }]
    for (const message of [{ size: 4, to: 'causal' }, { size: 5 }, ...fitting]) peers.send('ann', message as never)
    expect(host.onError.mock.calls.join('|')).toMatch(/^[^|]*causal.* 4 bytes.* 3[^|]*$/)
    expect([link.send.mock.calls, sendDatagram.mock.calls.length]).toEqual([[[new Uint8Array(3), fitting[0]]], 1])
    expect(host.observer.sending.mock.calls.flat()).toEqual(fitting)
    expect(host.observer.transferred.mock.calls.flat()).toEqual(['sent', 3, 'sent', 2])
  })

  test.each([
    ['votes', ['me', 'ann'], 10_000, true],
    ['votes', ['me', 'ann'], 10_001, false],
    ['votes', ['ann'], 60_000, true],
    ['causal', ['me', 'ann'], 60_000, true],
  ])('a transfer of %s among %j counts as busy after a silence of %i ms: %s', (lane, members, ms, isBusy) => {
    const { peers, host, meet } = peersWith({}, members)
    meet('ann', { heardMs: 500, framing: { transfers: { isBusy: () => true } } })
    host.clock.forward(500 + ms)
    expect(peers.isBusy('ann', lane as never)).toBe(isBusy)
  })

  test.each([
    [undefined, [false, false, false]],
    [{ level: 6 }, [false, false, false]],
    [{ level: 5, outbound: { isSlow: true }, framing: { hasDatagrams: true } }, [true, true, false]],
    [
      { level: 6, framing: { hasDatagrams: true, transfers: { isBusy: () => false, lanes: { isFull: () => true } } } },
      [false, true, true],
    ],
  ])('the link %j is busy, is full and has datagrams: %j', (link, expected) => {
    const { peers, meet } = peersWith()
    if (link) meet('ann', link)
    expect([peers.isBusy('ann', 'votes'), peers.isFull('ann', 'votes'), peers.hasDatagrams('ann')]).toEqual(expected)
  })
})

describe('connections', () => {
  test('new permissions restart the sync only if they change what is synced', () => {
    const { peers, host, events, meet } = peersWith()
    const peer = { name: 'hub', life: 1, label: 'socket', role: 'server', received: everything } as const
    const follow = vi.fn()
    peers.access = { follow, rowsOf() {} } as never
    meet('hub', {}, peer)
    peers.permitted({ ...peer, received: { ...everything, write: [] } })
    peers.permitted({ ...peer, received: { ...everything, read: ['notes'], write: ['notes'] } })
    peers.pressed('hub', true)
    const hidden = expect.arrayContaining(['likes'])
    expect(events).toMatchObject([
      { kind: 'connected', peer: 'hub', hidden: undefined, denied: [], writable: 2, isTab: false },
      { kind: 'disconnected', peer: 'hub', isRenewed: true },
      { kind: 'connected', hidden, denied: hidden, writable: 1 },
      { kind: 'pressed', peer: 'hub', isSlow: true },
    ])
    expect([follow.mock.calls.map(([, isNew]) => isNew), host.rights.follow.mock.calls.length]).toEqual([
      [true, false, false],
      3,
    ])
  })

  test('1000 disconnected peers are remembered, besides those that the node has not met yet', () => {
    const { peers, links } = peersWith()
    links.to = () => undefined
    for (const name of ['stays', 'unmet', ...Array.from({ length: 1001 }, (_, i) => `p${i}`)]) {
      peers.connected({ name, life: 1, label: 'socket' })
      if (name !== 'unmet') peers.met(name)
      if (name !== 'stays') peers.disconnected(name, 'left', 7)
    }
    expect([...peers.known.keys()].slice(0, 3)).toEqual(['stays', 'unmet', 'p2'])
    expect([peers.known.get('p2')?.ended, [...peers.names]]).toEqual([{ reason: 'left', lastMs: 7 }, ['stays']])
  })

  test('the rejections of a client are ignored', () => {
    const { peers, host, meet } = peersWith()
    for (const role of ['client', 'server'] as const) {
      meet(role, {}, { role })
      peers.rejected({ peer: role } as never)
    }
    expect(host.rejected.mock.calls).toEqual([[{ peer: 'server' }]])
  })

  test('a reset closes all connections of a peer, and limits the calls that wait for it', () => {
    const { peers, host, meet } = peersWith()
    const links = [meet('hub', { connection: { isIncoming: false } }), meet('hub'), meet('bob')]
    peers.reset(['hub', 'nobody'], bug)
    expect(links.map(link => link.close.mock.calls)).toEqual([[[internalError]], [[internalError]], []])
    expect([host.onError.mock.calls, host.waiters.limit.mock.calls]).toEqual([
      [[bug]],
      [[expect.stringMatching('bug')]],
    ])
  })

  test.each([
    [
      ['ann', 'me'],
      [1, 1, 1, 0],
    ],
    [['ann'], [1, 1, 0, 0]],
  ])('with the members %j, a stuck node closes incoming, equal, dialed and opening links: %j', (members, closed) => {
    const { peers, meet } = peersWith({}, members)
    const links = [true, undefined, false].map(isIncoming => meet('ann', { connection: { isIncoming } }))
    links.push(meet('bob', { stage: 'greeting' }))
    peers.resetDependents()
    expect(links.map(link => link.close.mock.calls.length)).toEqual(closed)
  })

  test.each([
    ['a dialed server', false, 1, [], 'ann'],
    ['a server in its handshake', false, undefined, [], 'server'],
    ['an incoming member', true, 1, ['me', 'ann'], 'ann'],
    ['a tab', undefined, 1, [], 'ann'],
    ['a client', true, 1, [], undefined],
    ['an equal of a member', undefined, 1, ['me'], undefined],
    ["a stranger with a member's name", true, undefined, ['me', 'ann'], undefined],
  ])(
    'an internal error of %s limits calls only if they may wait for it',
    (_, isIncoming, roundTripMs, members, named) => {
      const { peers, host } = peersWith({}, members)
      peers.broke({ name: 'ann', connection: { isIncoming } as never, roundTripMs })
      expect(host.waiters.limit.mock.calls).toEqual(named ? [[expect.stringContaining(named)]] : [])
    },
  )
})

describe('receiving', () => {
  const missing = new NotLoadedError('maps', async () => {})
  const upgrade = new DecodeError('upgrade', 0, 'a known message', 9)
  const malformed = new DecodeError('malformed', 0, 'a number', 'text')
  const event = { kind: 'message', from: 'ann', message: { to: 'causal' } }

  function receiving(intake?: object, options?: object) {
    const all = peersWith(options)
    const decode = vi.fn((_: Uint8Array, __: unknown): object => ({ to: 'causal' }))
    all.meet('ann')
    const { codec } = all.meet('ann', { codec: { decode }, connection: { intake } })
    all.events.length = 0
    const take = () => all.events.map(each => (typeof each === 'function' ? each() : each))
    return { ...all, decode, take, receive: (given = bytes) => all.peers.message('ann', given, codec as never) }
  }

  test('a message of a newer program is skipped, and a malformed one is thrown', () => {
    const { decode, receive, events, host } = receiving()
    decode.mockImplementationOnce(throwing(upgrade)).mockImplementationOnce(throwing(malformed))
    receive()
    expect(receive).toThrow(malformed)
    receive()
    expect([events, host.observer.transferred.mock.lastCall]).toEqual([[event], ['received', 3]])
  })

  test('a message with a deadline learns the delay of the disk, and the size limit allows for an envelope', () => {
    const { decode, receive, events } = receiving(undefined, { storage: { queueMs: () => 7 }, limits: { sizeMax: 10 } })
    decode.mockReturnValueOnce({ leftMs: 50 })
    receive()
    receive()
    expect(events).toEqual([
      { ...event, message: { leftMs: 50, queueMs: 7, arrival: { readMs: 0, sinceMs: 0, stallMs: 0 } } },
      event,
    ])
    expect(decode.mock.lastCall?.[1]).toMatchObject({ sizeMax: 10 + 2 ** 20 })
  })

  test.each([
    [true, true, [event]],
    [true, false, [undefined]],
    [false, true, []],
  ])('an intake that admits on arrival (%s) and in turn (%s) passes %j', (onArrival, inTurn, expected) => {
    const { receive, take } = receiving({ admit: () => onArrival, admitNow: () => inTurn })
    receive()
    expect(take()).toEqual(expected)
  })

  test('a message whose code is missing keeps its position and its bytes', () => {
    const { decode, receive, take } = receiving()
    decode.mockImplementationOnce(throwing(missing)).mockImplementationOnce(throwing(missing))
    const buffer = bytes.slice()
    receive(buffer)
    buffer.fill(0)
    expect(take).toThrow(missing)
    expect([take(), decode.mock.lastCall?.[0]]).toEqual([[event], bytes])
  })

  test('a message that fails once its code has loaded ends the connection', () => {
    const stop = vi.fn()
    const { decode, receive, take, peers, links, shell, host } = receiving({ stop })
    for (const error of [missing, missing, malformed, bug]) decode.mockImplementationOnce(throwing(error))
    receive()
    receive()
    expect(take()).toEqual([undefined, undefined])
    expect(peers.lastRefusal).toContain(malformed.message)
    const refusal = [['ann', peers.lastRefusal]]
    expect([links.disconnect.mock.calls, host.refusals.report.mock.calls]).toEqual([refusal, refusal])
    expect([stop.mock.calls, shell.reset.mock.calls]).toEqual([[[]], [['ann', bug]]])
  })
})

describe('the gate', () => {
  /** A link that lists what is done to it. */
  function gated(more: object = {}) {
    const log: unknown[][] = []
    const logged =
      (name: string) =>
      (...args: unknown[]) =>
        void log.push([name, ...args])
    const link = {
      ...Object.fromEntries(['accept', 'stop', 'close', 'refuseUser'].map(name => [name, logged(name)])),
      ...{ name: 'ann:phone', stage: 'open', knowsPermissions: true, level: 9, isAccepted: () => true },
      write: (kind: string) => log.push([kind]),
      setup: { events: { failed: logged('failed') } },
      ...more,
    }
    return { link: link as never, log }
  }
  const refused = ['stop', 'not authorized', 'refused']

  test.each<[unknown, unknown[][]]>([
    [true, [['accept', everything]]],
    [{ user: 'ann' }, [['accept', expect.objectContaining({ user: 'ann', members: false })]]],
    [false, [refused]],
    [null, [refused]],
    [1, [refused]],
    ['', [refused]],
    ['banned', [['stop', 'banned', 'refused']]],
    [{ refuse: 'busy' }, [['stop', 'busy', 'refused']]],
    [{ refuse: 'gone', retry: false }, [['stop', 'gone', 'final']]],
    [bug, [refused, ['failed', bug]]],
  ])('applies the answer %j of authorize, at once or from a promise', async (answer, expected) => {
    const authorize = () => (answer === bug ? throwing(bug)() : (answer as boolean))
    const [now, later] = [gated(), gated()]
    gateOf(authorize).admit(now.link, {} as never)
    expect(now.log).toEqual(expected)
    gateOf(async () => authorize()).admit(later.link, {} as never)
    await microtasks()
    expect([now.log, later.log]).toEqual([expected, expected])
  })

  test('accepts every peer without authorize', () => {
    const { link, log } = gated()
    gateOf().admit(link, {} as never)
    expect(log).toEqual([['accept']])
  })

  const as = (user: string) => ({ ...everything, user })
  const changed = [['close', 'permissions have changed']]

  test.each<[string, object, Parameters<typeof permit>[2], unknown[][]]>([
    ['sends new permissions once', {}, as('ann'), [['permissions']]],
    ['disconnects without permissions', {}, undefined, [['close', 'no longer authorized', 'refused']]],
    ['restarts a pending authorization', { isAccepted: () => false }, as('ann'), changed],
    ['reconnects a device whose user changes', {}, as('bob'), changed],
    ['assigns another user to a plain name', { name: 'ann' }, as('bob'), [['permissions']]],
    ['assigns another user to a name of nobody', { name: 'shop:till' }, as('bob'), [['permissions']]],
    ['sends nothing during a handshake', { stage: 'greeting' }, as('ann'), []],
    ['sends nothing to a release without permissions', { knowsPermissions: false }, as('ann'), []],
    ['refuses the store of another user', { theirOwner: { source: 'option', id: 'bob' } }, as('ann'), [['refuseUser']]],
    ['accepts the store of that user', { theirOwner: { source: 'option', id: 'ann' } }, as('ann'), [['permissions']]],
    ['ignores a presumed owner', { theirOwner: { source: 'replica', id: 'bob' } }, as('ann'), [['permissions']]],
    [
      'refuses a release that cannot hide fields',
      { knowsPermissions: false },
      { ...as('ann'), read: ['notes'] },
      [['stop', expect.stringMatching('update'), 'refused']],
    ],
  ])('permit %s', (_, more, grant, expected) => {
    const { link, log } = gated({ given: as('ann'), ...more })
    const name = 'name' in more ? `${more.name}` : 'ann:phone'
    const permitted = vi.fn()
    const links = { all: [link], open: new Set([name]), peerOf: String, setup: { events: { permitted } } } as never
    expect([permit(links, 'nobody', grant), permit(links, name, grant)]).toEqual([false, true])
    if (log[0]?.[0] === 'permissions') gateOf().sync(link)
    expect([log, permitted.mock.calls]).toEqual([expected, grant ? [[name]] : []])
  })
})
