// One open room and its handles, with a scripted server around them.

import { eventual, pnCounter, register, strong, weak } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { signal as signalOf } from '../../src/adapters/transport/signals'
import { acceptTunnel, openTunnel } from '../../src/rooms/cluster/datagram-tunnel'
import { openRoom } from '../../src/rooms/local-room'
import { roomHandle } from '../../src/rooms/room-handle'
import { lanes, signal } from '../../src/rooms/scheduling'
import { roomRecord } from '../../src/runtime/persistence/identity'
import { afterTurn } from '../../src/runtime/platform'
import { type Opened, openWithParts } from '../../src/store/open'
import type { AnyEdit } from '../protocol/outbox/stories'
import { fakeClock } from '../runtime/fake-clock'

const schema = { likes: eventual(pnCounter()), views: eventual(pnCounter()) }
const turn = () => new Promise<void>(afterTurn)

describe('a room', () => {
  function server(stored?: string, more: object = {}) {
    const clock = fakeClock()
    const records = new Map(stored === undefined ? [] : [['room', roomRecord(stored).value!]])
    const session = { records, damaged: [], isLive: true, write: vi.fn(async () => {}), close: vi.fn(async () => {}) }
    const spies = { onError: vi.fn(), refused: vi.fn(), revived: vi.fn(), watch: vi.fn((_: Opened) => {}) }
    const [uncount, evict] = [vi.fn(), vi.fn()]
    const kind = {
      ...spies,
      schema,
      clock,
      options: { clock, replica: 'server' },
      lanes: lanes(),
      budget: { isFull: vi.fn(() => false), follow: vi.fn((_: object, __: () => void) => uncount) },
      intake: { hasRoomFor: vi.fn((_: number) => true), of: () => 'intake' },
      closeMs: () => 5000,
      ...more,
    }
    async function open(opener: object = { isClient: true }) {
      const storage = { label: 'disk', open: async () => session }
      const room = await openRoom(kind as never, 'board', storage, opener as never, evict)
      onTestFinished(() => room.close())
      return room as AnyEdit
    }
    const like = (field = 'likes') =>
      kind.watch.mock.lastCall?.[0].context.change('eventual', (edit: AnyEdit) => edit[field].increment())
    return { kind, clock, session, uncount, evict, open, like }
  }
  const connection = (isServer: boolean) => ({
    isServer,
    isIncoming: true,
    close: vi.fn(),
    bufferedBytes: () => 9,
    send() {},
  })

  test.each([
    [undefined, 'board~~1', 'board~~1', 'opens'],
    [undefined, 'other~~1', 'board', 'opens'],
    ['board', 'board~~1', 'board', 'opens'],
    ['board~~2', undefined, 'board~~2', 'is created again'],
    ['board~~2', 'board~~2', 'board~~2', 'is created again'],
    ['board~~2', 'board~~1', 'board~~2', 'stays closed'],
  ])('that is stored as %s and wanted as %s is %s, and %s', async (stored, wanted, identity, result) => {
    const { open, kind, session } = server(stored)
    const room = await open({ isClient: true, identity: wanted })
    const isClosed = result === 'stays closed'
    expect([room.identity, room.isGone(), Boolean(room.lacksMemory)]).toEqual([identity, isClosed, false])
    expect(kind.revived).toHaveBeenCalledTimes(Number(result === 'is created again'))
    expect([session.close.mock.calls.length, await room.save()]).toEqual([Number(isClosed), true])
  })

  test.each([
    [true, true, true, true],
    [true, false, false, true],
    [false, true, false, false],
  ])('for a client (%s) with a full budget (%s) and a free intake (%s) lacks memory: %s', async (...row) => {
    const [isClient, isFull, hasRoom, lacksMemory] = row
    const { open, kind } = server('board')
    kind.budget.isFull.mockReturnValue(isFull)
    kind.intake.hasRoomFor.mockImplementation(bytes => hasRoom || bytes !== 'board'.length)
    expect(Boolean((await open({ isClient })).lacksMemory)).toBe(lacksMemory)
  })

  test('whose onOpen fails is closed and no longer counted', async () => {
    const { open, kind, uncount } = server(undefined, { onOpen: () => Promise.reject(new Error('no')) })
    await expect(open()).rejects.toThrow('no')
    expect([kind.watch.mock.lastCall?.[0].context.isClosed, uncount.mock.calls.length]).toEqual([true, 1])
  })

  test("limits and sheds its clients, but not the server's own stores", async () => {
    const { open, kind } = server()
    const [room, all] = [await open(), [connection(false), connection(true)]]
    for (const each of all) await room.connect(each as never)
    expect(room.holdings()).toMatchObject(all.map(each => ({ connection: each, input: 0, output: 9 })))
    kind.budget.follow.mock.lastCall?.[1]()
    expect(all.map(each => ['intake' in each, each.close.mock.calls[0]?.[1]])).toEqual([
      [true, 'refused'],
      [false, undefined],
    ])
    expect([kind.refused.mock.calls, room.awaitsClient()]).toEqual([[['board', expect.any(String), 'memory']], false])
    await room.close()
    expect([await room.connect(connection(true) as never), room.awaitsClient()]).toEqual([undefined, false])
  })

  test('that drains waits for its hooks, saves their changes, and sends new clients elsewhere', async () => {
    const hook = signal()
    const onChange = vi.fn(async ({ fields }: { fields: string[] }): Promise<void> => {
      await hook.promise
      if (fields.includes('likes')) like('views')
    })
    const { open, like, evict, session } = server(undefined, { onChange })
    const room = await open()
    like()
    await turn()
    const [drained, client] = [room.drain(), room.connect(connection(false) as never)]
    expect(await room.connect(connection(true) as never)).toBeDefined()
    await turn()
    expect([evict.mock.calls.length, room.drain() === drained]).toEqual([0, true])
    session.write.mockClear()
    hook.resolve()
    expect([await client, evict.mock.calls.length]).toEqual([undefined, 1])
    expect(session.write).toHaveBeenCalled()
    expect(onChange.mock.calls.map(([{ fields }]) => fields)).toEqual([['likes'], ['views']])
  })

  test('gives up saving after ten attempts', async () => {
    const { open, like, session, clock } = server()
    const [room, ended] = [await open(), vi.fn()]
    session.write.mockRejectedValue(new Error('full'))
    like()
    void room.save().then(ended)
    for (let pause = 0; pause < 9; pause++) {
      await turn()
      expect(ended).not.toHaveBeenCalled()
      clock.forward(100)
    }
    await turn()
    expect(ended.mock.calls).toEqual([[false]])
  })

  test('is read with its latest change, and reports an error of onClose', async () => {
    const storage = memoryStorage()
    const { kind, like, evict } = server(undefined, { onClose: () => Promise.reject(new Error('late')) })
    const room = await openRoom(kind as never, 'board', storage, { isClient: false }, evict)
    const before = await room.read?.()
    like()
    expect(await room.read?.()).not.toEqual(before)
    await room.close()
    await turn()
    expect(kind.onError.mock.calls).toEqual([[new Error('late'), 'board']])
  })
})

describe('a handle of a shared store', () => {
  async function handles(isCopy: boolean) {
    const opened = await openWithParts({ ...schema, mood: weak(register(0)), seats: strong(pnCounter()) }, {})
    onTestFinished(() => opened.store.close())
    const make = () => roomHandle(opened, { close: 'replaced' }, isCopy) as { store: AnyEdit; end: () => void }
    return [make(), make(), make()] as const
  }

  test('ends only its own subscriptions, and stays usable in the process of the room', async () => {
    const [[ended, other], listener] = [await handles(false), vi.fn()]
    ended.store.likes.subscribe(() => listener('early'))
    ended.store.subscribeStatus(() => listener('status'))
    other.store.likes.subscribe(() => listener('removed'))()
    other.store.likes.subscribe(() => listener('other'))
    ended.end()
    ended.store.subscribe(() => listener('late'))
    ended.store.likes.change((likes: AnyEdit) => likes.increment())
    await turn()
    expect([listener.mock.calls, ended.store.close]).toEqual([[['other']], 'replaced'])
  })

  test('of a copy withdraws the weak values that it has set last, and refuses further work', async () => {
    const [first, second, third] = await handles(true)
    first.store.mood.change((mood: AnyEdit) => mood.set(1))
    second.store.mood.change((mood: AnyEdit) => mood.set(2))
    const moods = [first, second].map(({ end }) => {
      end()
      return third.store.mood.value
    })
    expect([moods, first.store.export()]).toEqual([[2, 0], third.store.export()])
    const closed = expect.objectContaining({ code: 'closed' })
    expect(() => first.store.likes.change(() => {})).toThrow(closed)
    for (const call of [first.store.seats.change, first.store.seats.read]) await expect(call()).rejects.toThrow(closed)
  })
})

describe('a tunnel for datagrams', () => {
  const [frame, datagram] = [Uint8Array.of(33), Uint8Array.of(34)]
  const wrapped = signalOf('datagram', datagram)

  test('is announced by the owner before its first frame, and drops datagrams above 64 KiB of backlog', () => {
    const [send, bufferedBytes] = [vi.fn(), vi.fn().mockReturnValueOnce(65_536).mockReturnValueOnce(65_537)]
    const handlers = { frame: vi.fn(), closed: vi.fn(), datagram: vi.fn(), setDatagrams: vi.fn() }
    const connection: AnyEdit = { send, bufferedBytes }
    const outer = acceptTunnel(connection, () => handlers)
    connection.send(frame)
    for (let i = 0; i < 2; i++) connection.sendDatagram(datagram)
    for (const each of [frame, wrapped, signalOf('working', [1]), signalOf('working', [0])]) outer.frame(each)
    outer.closed('bye', 'final')
    expect(send.mock.calls.flat()).toEqual([signalOf('ready'), frame, wrapped])
    expect(Object.values(handlers).map(({ mock }) => mock.calls.flat())).toEqual([
      [frame],
      ['bye', 'final'],
      [datagram],
      [true, false],
    ])
  })

  test('carries nothing to an owner until it is ready, or while its backlog is above 64 KiB', () => {
    const client = { send: vi.fn(), sendDatagram: vi.fn() }
    const owner = { send: vi.fn(), bufferedAmount: 65_536 }
    const tunnel = openTunnel(client as never, owner as never)
    for (const message of [frame, wrapped, signalOf('ready')]) {
      tunnel.deliver(message)
      tunnel.datagram(datagram)
      tunnel.setDatagrams(true)
    }
    owner.bufferedAmount++
    tunnel.datagram(datagram)
    tunnel.setDatagrams(false)
    expect([client.send.mock.calls, client.sendDatagram.mock.calls]).toEqual([[[frame]], [[datagram]]])
    expect(owner.send.mock.calls.flat()).toEqual([wrapped, signalOf('working', [1]), signalOf('working', [0])])
  })
})
