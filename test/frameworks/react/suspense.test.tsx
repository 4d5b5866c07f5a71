// @vitest-environment dom
// `useSuspenseField` and `useSuspenseRoom` on the clients of a test server.

import { causal, eventual, lwwMap, lwwRegister, presence, quorum, register, strong, weak } from 'meldkit'
import { snapshotOf } from 'meldkit/inspect'
import { Hydration, type Live, useSuspenseField, useSuspenseRoom } from 'meldkit/react'
import { roomClient } from 'meldkit/rooms/client'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { open, type Store, type StoreOptions, type Transport } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { inProcessHub } from 'meldkit/transport/in-process'
import { type ReactNode, StrictMode, Suspense, startTransition, useLayoutEffect, useState } from 'react'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { rowsCode } from '../../../src/guarantees/eventual/handle'
import { rowsCode as strongRowsCode } from '../../../src/guarantees/strong/handles/lazy-code'
import { slow } from '../../support/depth'
import { doing, html, show, shows, takeOver } from './support'

const schema = {
  cards: eventual(lwwMap<{ rank: number }>()),
  title: causal(lwwRegister('none')),
  seats: strong(lwwMap<{ rank: number }>()),
  stock: strong(register(10)),
  motd: quorum(register('hello')),
  here: weak(presence<string>()),
}
type Board = Store<typeof schema>
const maps = ['cards', 'seats'] as const

/** A transport whose attempt to connect lasts until the test ends it. */
function delayed(real: Transport) {
  const attempt = { hasFailed: false, connect: async () => {} }
  const transport: Transport = {
    ...real,
    hasFailed: () => attempt.hasFailed,
    async start(host) {
      let stop = async () => {}
      attempt.connect = async () => {
        attempt.hasFailed = false
        stop = await real.start(host)
      }
      return () => stop()
    },
  }
  return { attempt, transport }
}

async function server({ isRefusing = false, hasTitle = true } = {}) {
  const app = await testRooms(schema, { authorize: () => !isRefusing && { write: true, strong: true } })
  onTestFinished(() => app.close())
  if (!isRefusing) {
    const writer = await app.client('board')
    if (hasTitle) writer.title.change(title => title.set('Plan'))
    for (const name of maps)
      await writer[name].change(edit => void [1, 2, 3].map(rank => edit.set(`k${rank}`, { rank })))
    await app.settle()
  }
  const pass = (ms: number) => doing(() => app.advance(ms))
  /** Opens a store that is still connecting. */
  async function device({ peers = [], ...options }: Partial<StoreOptions> = {}) {
    const { attempt, transport } = delayed(app.transport('board'))
    const defaults = { clock: app.clock, onDemand: maps, onError() {}, onRefused() {} }
    const store: Board = await open(schema, { ...defaults, peers: [...peers, transport], ...options })
    onTestFinished(() => store.close())
    const connect = async () => {
      await doing(attempt.connect)
      await pass(1000)
    }
    return { store, attempt, connect }
  }
  return { app, pass, device }
}

/** Mounts a component. `commits` lists each text that has been on the screen. */
async function mount(useText: () => string) {
  const commits: string[] = []
  const page = pageOf(useText, text => commits.at(-1) === text || commits.push(text))
  const logged = vi.spyOn(console, 'error')
  const screen = await show(page)
  onTestFinished(async () => {
    await screen.unmount()
    const { calls } = logged.mock
    logged.mockRestore()
    expect(calls.filter(([text]) => !`${text}`.includes('act('))).toEqual([])
  })
  return { ...screen, commits }
}

function pageOf(useText: () => string, onCommit: (text: string) => unknown = () => {}): ReactNode {
  function Text({ text }: { text: string }) {
    useLayoutEffect(() => void onCommit(text))
    return text
  }
  const Data = () => <Text text={useText()} />
  return (
    <StrictMode>
      <Suspense fallback={<Text text="loading" />}>
        <Data />
      </Suspense>
    </StrictMode>
  )
}

function useRows(handle: Live<{ value: ReadonlyMap<string, unknown>; isComplete: boolean; reason?: string }>): string {
  const { value, isComplete, reason } = useSuspenseField(handle)
  return `${value.size} ${isComplete ? 'complete' : reason ? 'reason' : 'incomplete'}`
}

const mapOf = (store: Board, name: (typeof maps)[number]) => store[name] as Board['cards']
const subscribersOf = (store: Board) => snapshotOf(store).filters.map(({ subscribers }) => subscribers)

const kinds: [kind: string, useText: (store: Board) => string, loaded: string][] = [
  ['eventual rows', store => useRows(store.cards.rows({ limit: 2 })), '2 complete'],
  ['strong rows', store => useRows(store.seats.rows({ limit: 2 })), '2 complete'],
  ['a causal field', store => useSuspenseField(store.title), 'Plan'],
  ['a store', store => useSuspenseField(store).title, 'Plan'],
  ['a strong field', store => `${useSuspenseField(store.stock).value}`, '10'],
  ['a quorum field', store => `${useSuspenseField(store.motd).value}`, 'hello'],
]

describe.each(kinds)('%s', (_, useText, loaded) => {
  test('suspends on a new device, but not after a reload', slow, async () => {
    const { device } = await server()
    const storage = memoryStorage()
    const { store, connect } = await device({ storage })
    const screen = await mount(() => useText(store))
    await connect()
    expect(screen.commits).toEqual(['loading', loaded])
    await screen.unmount()
    await store.close()
    const reloaded = await device({ storage })
    expect((await mount(() => useText(reloaded.store))).commits).toEqual([loaded])
  })

  test.each(['fails', 'stays silent'])('stops waiting if the connection %s, and renders later', slow, async how => {
    const { device, pass } = await server()
    const { store, attempt, connect } = await device()
    const screen = await mount(() => useText(store))
    attempt.hasFailed = how === 'fails'
    await pass(attempt.hasFailed ? 300 : 10_300)
    expect(screen.text()).not.toBe('loading')
    attempt.hasFailed = false
    expect((await mount(() => useText(store))).commits).not.toContain('loading')
    await connect()
    await pass(10_000)
    expect([screen.text(), screen.commits.lastIndexOf('loading')]).toEqual([loaded, 0])
  })

  test('stops waiting when the store closes', slow, async () => {
    const { store } = await (await server()).device()
    const screen = await mount(() => useText(store))
    await doing(() => store.close())
    expect(screen.commits).toEqual(['loading', expect.any(String)])
  })

  test('does not suspend without a server', async () => {
    const store = await open(schema)
    onTestFinished(() => store.close())
    expect((await mount(() => useText(store))).commits).not.toContain('loading')
  })
})

test('a refused or lost connection ends the wait', slow, async () => {
  const refused = await (await server({ isRefusing: true })).device()
  const first = await mount(() => useSuspenseField(refused.store.title))
  await refused.connect()
  expect(first.commits).toEqual(['loading', 'none'])

  const { app } = await server()
  const store = await app.client('board', { onDemand: maps })
  await app.throttle(store, { down: 1 })
  const second = await mount(() => useRows(store.cards.rows({})))
  await doing(() => app.offline(store))
  expect(second.commits).toEqual(['loading', '0 incomplete'])
})

test('a slow download may take longer than a silent connection', slow, async () => {
  const { app, pass } = await server()
  const writer = await app.client('board')
  writer.cards.change(edit => {
    for (let rank = 0; rank < 3000; rank++) edit.set(crypto.randomUUID(), { rank })
  })
  await app.settle()
  const store = await app.client('board', { onDemand: maps })
  await app.throttle(store, { down: 4000 })
  const screen = await mount(() => useRows(store.cards.rows({})))
  await pass(12_000)
  expect(screen.text()).toBe('loading')
  await pass(60_000)
  expect(screen.commits).toEqual(['loading', '3003 complete'])
})

test('own changes, weak fields and other live values do not suspend', async () => {
  const { store } = await (await server()).device()
  store.cards.change(cards => cards.set('own', { rank: 0 }))
  const other = { value: { kind: 'pending' }, subscribe: () => () => {} }
  const screen = await mount(() => {
    useSuspenseField(store)
    useSuspenseField(store.here)
    useSuspenseField(store.cards)
    useSuspenseField(other)
    return useRows(store.cards.rows({}))
  })
  expect(screen.commits).toEqual(['1 incomplete'])
})

test('a device with a copy does not wait for a field that nobody has written', async () => {
  const { device } = await server({ hasTitle: false })
  const storage = memoryStorage()
  const first = await device({ storage })
  await first.connect()
  await first.store.close()
  const { store } = await device({ storage })
  expect((await mount(() => useSuspenseField(store.title))).commits).toEqual(['none'])
})

test('data from another tab ends the wait, although the server is silent', slow, async () => {
  const { device, pass } = await server()
  const hub = inProcessHub()
  const storage = memoryStorage()
  const first = await device({ storage })
  await first.connect()
  await first.store.close()
  await device({ storage, peers: [hub.transport('first')] })
  const { store } = await device({ peers: [hub.transport('second')] })
  const screen = await mount(() => useSuspenseField(store).title)
  await pass(3000)
  expect(screen.text()).toBe('Plan')
  expect(screen.commits).not.toContain('none')
})

describe.each(maps)('the rows of %s', name => {
  async function connected(options?: Partial<StoreOptions>) {
    const { device, pass } = await server()
    const { store, connect } = await device(options)
    await connect()
    return { store, pass, map: mapOf(store, name) }
  }

  test('stay on the screen during a transition and while more load, with one subscription', slow, async () => {
    const { store, map, pass } = await connected()
    let setFilter = (_: { prefix: string; limit: number }) => {}
    const screen = await mount(() => {
      const [filter, set] = useState({ prefix: 'k', limit: 1 })
      setFilter = set
      return useRows(map.rows(filter))
    })
    await pass(1000)
    expect(subscribersOf(store)).toEqual([1])
    await doing(() => setFilter({ prefix: 'k', limit: 2 }))
    await pass(1000)
    await doing(() => startTransition(() => setFilter({ prefix: 'x', limit: 2 })))
    await pass(1000)
    expect(screen.commits).toEqual(['loading', '1 complete', '1 incomplete', '2 complete', '0 complete'])
    await screen.unmount()
    await pass(0)
    expect(subscribersOf(store).filter(Boolean)).toEqual([])
  })

  test('lose their subscription after a discarded render', slow, async () => {
    const { device, pass } = await server()
    const { store, connect } = await device()
    await (await mount(() => useRows(mapOf(store, name).rows({})))).unmount()
    await connect()
    expect(subscribersOf(store)).toEqual([1])
    await pass(10_000)
    expect(subscribersOf(store)).toEqual([0])
  })

  test('return the reason of a refused filter', slow, async () => {
    const { map, pass } = await connected()
    const screen = await mount(() => useRows(map.rows({ limit: 60_000 })))
    await pass(1000)
    expect([screen.text(), screen.commits.lastIndexOf('loading')]).toEqual(['0 reason', 0])
  })

  test('suspend for each filter of a sequence', slow, async () => {
    const { map, pass } = await connected()
    const screen = await mount(() => [...'abcdef'].map(prefix => useRows(map.rows({ prefix }))[2]).join(''))
    for (let round = 0; round < 6; round++) await pass(1000)
    expect(screen.commits).toEqual(['loading', 'cccccc'])
  })

  test('stop suspending if each attempt has another filter', slow, async () => {
    const { store, map, pass } = await connected()
    let count = 0
    const screen = await mount(() => useRows(map.rows({ prefix: useState(() => `${count++}.`)[0] })))
    for (let round = 0; round < 6; round++) await pass(1000)
    expect(screen.commits).toEqual(['loading', '0 incomplete', '0 complete'])
    await pass(10_000)
    expect(subscribersOf(store).filter(Boolean)).toEqual([1])
  })

  test('do not return to the fallback if each render has another filter', slow, async () => {
    const { map, pass } = await connected()
    let count = 0
    const screen = await mount(() => useRows(map.rows({ prefix: `${Math.min(count++, 100)}.` })))
    for (let round = 0; round < 6; round++) await pass(1000)
    expect(screen.commits.slice(0, 2)).toEqual(['loading', '0 incomplete'])
    expect(screen.commits.lastIndexOf('loading')).toBe(0)
  })

  test('wait for their code', async () => {
    const { map, pass } = await connected({ onDemand: [] })
    const isLoaded = vi.spyOn(name === 'cards' ? rowsCode : strongRowsCode, 'isLoaded').mockReturnValue(false)
    onTestFinished(() => isLoaded.mockRestore())
    const screen = await mount(() => {
      const handle = map.rows({})
      isLoaded.mockRestore()
      return useRows(handle)
    })
    await pass(1000)
    await shows(screen, '3 complete')
    expect(screen.commits).not.toContain('0 incomplete')
  })
})

test("hydration keeps the server's HTML until the store has its data", async () => {
  const { device, app } = await server()
  const source = await open(schema)
  onTestFinished(() => source.close())
  source.title.change(title => title.set('Draft'))
  const { store, connect } = await device()
  const Title = () => useSuspenseField(source.title)
  const commits = new Set<string>()
  const onError = vi.fn()
  const page = pageOf(
    () => useSuspenseField(store.title),
    text => commits.add(text),
  )
  const screen = await takeOver(
    html(
      <Suspense>
        <Title />
      </Suspense>,
    ),
    <Hydration store={store} server={source}>
      {page}
    </Hydration>,
    onError,
  )
  onTestFinished(screen.unmount)
  expect(screen.text()).toBe('Draft')
  await connect()
  await doing(app.settle)
  expect([[...commits], onError.mock.calls]).toEqual([['Draft', 'Plan'], []])
})

describe('useSuspenseRoom', () => {
  async function rooms() {
    const { app, pass } = await server()
    const disks = new Map<string, MemoryStorage>()
    return function visit() {
      const { attempt, transport } = delayed(app.transport('board'))
      const client = roomClient({
        url: 'ws://127.0.0.1',
        storage: name => disks.set(name, disks.get(name) ?? memoryStorage(name)).get(name)!,
        clock: app.clock,
        paths: { boards: { schema } },
        transport: () => transport,
      })
      onTestFinished(() => client.close())
      const useText = () => useSuspenseRoom(client.boards, 'board').title.value
      return { client, attempt, pass, useText }
    }
  }

  test('waits for the first data, but not for a room of which the device has a copy', async () => {
    const visit = await rooms()
    const { client, attempt, pass, useText } = visit()
    const screen = await mount(useText)
    await pass(2000)
    expect([client.boards.watch('board').value.kind, screen.text()]).toEqual(['open', 'loading'])
    await doing(attempt.connect)
    await pass(1000)
    expect(screen.commits).toEqual(['loading', 'Plan'])
    await screen.unmount()
    await client.close()
    const second = await mount(visit().useText)
    await pass(2000)
    expect(second.text()).toBe('Plan')
  })

  test('returns the empty store offline', async () => {
    const { attempt, pass, useText } = (await rooms())()
    const screen = await mount(useText)
    await pass(2000)
    attempt.hasFailed = true
    await pass(300)
    expect(screen.commits).toEqual(['loading', 'none'])
  })

  test('releases the room after a discarded render', slow, async () => {
    const { client, pass, useText } = (await rooms())()
    const screen = await mount(useText)
    await pass(2000)
    const { store } = client.boards.watch('board').value as { store: Board }
    await screen.unmount()
    await pass(60_000)
    expect(() => store.title.change(title => title.set('late'))).toThrow('closed')
  })
})
