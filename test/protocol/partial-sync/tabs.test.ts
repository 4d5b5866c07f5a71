// The tabs of one browser hold each other's rows, while they reload, close and sleep.

import { causal, eventual, lwwMap, strong } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import type { Line, Peer } from '../../support/world/network'
import { inWorld, type OpenOptions, type World } from '../../support/world/world'
import { browserIn } from '../outbox/tabs/browser'

type Issue = { rank: number; owner: string }
const schema = { eventual: eventual(lwwMap<Issue>()), causal: causal(lwwMap<Issue>()), strong: strong(lwwMap<Issue>()) }
type Name = keyof typeof schema
type Tab = Store<typeof schema>
const owned = { read: ({ row, user }: { row: Issue; user: unknown }) => row.owner === (user as { id: string }).id }
const rules = rulesOf(schema, { eventual: owned, causal: owned, strong: owned })

/** Starts a server with nine issues of Ann in one map. */
async function trackerIn(world: World, name: Name, usual: OpenOptions = {}) {
  const browser = await browserIn(world, schema, { rules })
  const mapOf = (store: Pick<Tab, Name>) => store[name as 'eventual']
  const set = (store: Pick<Tab, Name>, key: string, rank: number, owner = 'ann') =>
    world.wait(Promise.resolve(mapOf(store).change(rows => rows.set(key, { rank, owner }))))
  for (let rank = 0; rank < 9; rank++) await set(browser.room, `i${rank}`, rank)
  const listOf = (store: Tab, limit = 2) => mapOf(store).rows({ sortBy: 'rank', limit })
  function shown(store: Tab, limit?: number): string {
    const { keys, total, isComplete } = listOf(store, limit).value
    return isComplete ? `${keys} of ${total}` : `loading ${keys}`.trim()
  }
  return {
    ...browser,
    mapOf,
    set,
    shown,
    tab: (options?: OpenOptions) => browser.tab({ onDemand: [name], ...usual, ...options }),
    /** Returns each different text that a subscriber is shown. */
    watch(store: Tab, limit?: number) {
      const seen = [shown(store, limit)]
      const stop = listOf(store, limit).subscribe(() => {
        if (seen.at(-1) !== shown(store, limit)) seen.push(shown(store, limit))
      })
      return { seen, stop }
    },
  }
}

/** A tab's end of a channel. It stays connected while it sleeps, and sends nothing until it wakes. */
function sleeper(channel: Peer) {
  let unsent: (() => void)[] | undefined
  const peer: Peer = {
    transport: process => ({
      ...channel.transport(process),
      start: host =>
        channel.transport(process).start({
          ...host,
          connected: end =>
            host.connected({ ...end, send: frame => void (unsent?.push(() => end.send(frame)) ?? end.send(frame)) }),
        }),
    }),
  }
  return {
    peer,
    sleep() {
      unsent = []
    },
    wake() {
      for (const send of unsent ?? []) send()
      unsent = undefined
    },
  }
}

const withLatency = (line: Line, latencyMs: number): Line => Object.assign(line, { latencyMs })

describe.each(['eventual', 'causal', 'strong'] as const)('a map that is %s', name => {
  test.each(['close', 'leave', 'crash'] as const)('keeps the rows of a second tab for 30 s after its %s', slow, how =>
    inWorld({}, async world => {
      const { tab, watch, shown, set, room } = await trackerIn(world, name)
      const [first, second] = [await tab(), await tab()]
      watch(second)
      await world.pass(20_000)
      await world[how](second)
      await world.pass(25_000)
      await set(room, 'i0', 0, 'bob')
      await world.pass(4000)
      expect(shown(first)).toBe('i1,i2 of 8')
      await world.pass(2000)
      expect(shown(first)).toBe('loading')
    }),
  )

  test.each(['online', 'offline'])('shows the rows of a reloaded second tab at once, %s', slow, state =>
    inWorld({}, async world => {
      const { tab, watch, line } = await trackerIn(world, name)
      await tab()
      const second = await tab()
      watch(second)
      await world.pass(1000)
      world.leave(second)
      await world.pass(500)
      if (state === 'offline') line.cut()
      const { seen } = watch(await tab())
      await world.pass(3000)
      expect(seen).toEqual(['i0,i1 of 9'])
    }),
  )

  test('drops the rows that no tab uses, although tabs have opened and closed meanwhile', slow, () =>
    inWorld({}, async world => {
      const { tab, watch, shown } = await trackerIn(world, name)
      const first = await tab()
      const { stop } = watch(first)
      await world.pass(1000)
      const [second, third] = [await tab(), await tab()]
      stop()
      await world.close(third)
      await world.pass(65_000)
      expect([shown(first), shown(second)]).toEqual(['loading', 'loading'])
    }),
  )

  test('does not grant the time of keepRows again when a tab closes', slow, () =>
    inWorld({}, async world => {
      const { tab, watch, shown } = await trackerIn(world, name, { keepRows: '2m' })
      const [first, second] = [await tab(), await tab()]
      const { stop } = watch(second)
      await world.pass(1000)
      stop()
      await world.pass(100_000)
      await world.close(second)
      await world.pass(35_000)
      expect(shown(first)).toBe('loading')
    }),
  )

  test('drops the rows of a suspended tab once it is disconnected', slow, () =>
    inWorld({}, async world => {
      const { tab, tabs, line, watch, shown } = await trackerIn(world, name)
      const { peer, sleep } = sleeper(tabs)
      const first = await tab()
      watch(await tab({ peers: [peer, line] }))
      await world.pass(1000)
      sleep()
      await world.pass(40_000)
      expect(shown(first)).toBe('i0,i1 of 9')
      await world.pass(60_000)
      expect(shown(first)).toBe('loading')
    }),
  )
})

describe.each(['eventual', 'causal'] as const)('a window on a map that is %s', name => {
  test.each([{ replica: 'ann:laptop', channelMs: 1 }, { replica: 'ann:laptop', channelMs: 200 }, { channelMs: 1 }])(
    'counts the changes of another tab once, with %j',
    slow,
    ({ channelMs, ...options }) =>
      inWorld({}, async world => {
        const { tab, at, watch, set } = await trackerIn(world, name, options)
        const channel = world.channel(channelMs)
        const peers = () => [channel, withLatency(at.line(), 30)]
        const [first, second] = [await tab({ peers: peers() }), await tab({ peers: peers() })]
        await world.pass(3000)
        const [, { seen }] = [watch(first), watch(second)]
        await world.pass(3000)
        await set(first, 'i0', 50)
        await world.pass(3000)
        await set(first, 'new', 60)
        await world.pass(3000)
        expect(seen.filter(text => !text.endsWith('of 9'))).toEqual(['loading', 'i1,i2 of 10'])
        expect(seen.at(-2)).toBe('i1,i2 of 9')
      }),
  )

  test('counts a pending change once that the server accepted while this tab was offline', slow, () =>
    inWorld({}, async world => {
      const { tab, tabs, at, room, watch, set } = await trackerIn(world, name)
      // While a client with the same rights stays connected, the server goes on skipping dots for all of them.
      await world.open(schema, { name: 'phone', credentials: 'ann', onDemand: [name], peers: [at.line()] })
      const [near, far] = [withLatency(at.line(), 30), withLatency(at.line(), 30)]
      const first = await tab({ peers: [tabs, near] })
      const second = await tab({ peers: [tabs, far] })
      const { seen } = watch(first)
      await world.pass(1000)
      near.cut()
      await set(second, 'i0', 50)
      while (room[name].value.get('i0')?.rank !== 50) await world.pass(1)
      world.crash(second)
      await world.pass(1000)
      await set(room, 'i8', 9)
      near.heal()
      await world.pass(5000)
      expect(seen).toEqual(['loading', 'i0,i1 of 9', 'i1 of 9', 'i1,i2 of 9'])
    }),
  )

  test('stays complete if its subscriber returns while the server is ending it', () =>
    inWorld({}, async world => {
      const { tab, line, watch } = await trackerIn(world, name)
      withLatency(line, 50)
      const store = await tab()
      const { stop } = watch(store)
      await world.pass(1000)
      stop()
      await world.pass(30_060)
      const { seen } = watch(store)
      await world.pass(1000)
      expect(seen).toEqual(['i0,i1 of 9'])
    }))

  test('in a tab without a socket never shows the hidden row of a rejected change', slow, () =>
    inWorld({}, async world => {
      const { tab, tabs, line, room, watch, set } = await trackerIn(world, name)
      const first = await tab()
      const { seen } = watch(await tab({ peers: [tabs] }))
      await world.pass(1000)
      withLatency(line, 50)
      await set(room, 'i0', 0, 'bob')
      await set(first, 'i0', 50)
      await world.pass(3000)
      expect(world.rejections).toHaveLength(1)
      expect(seen.slice(2).filter(text => text.includes('i0'))).toEqual([])
      expect(seen.at(-1)).toBe('i1,i2 of 8')
    }),
  )

  test('does not end at a hidden row that the tab with the socket only keeps', slow, () =>
    inWorld({}, async world => {
      const { tab, tabs, line, room, watch, set } = await trackerIn(world, name)
      const first = await tab()
      const { seen } = watch(await tab({ peers: [tabs] }), 8)
      await world.pass(1000)
      withLatency(line, 50)
      // The server's window now has no cut, so the first tab counts the rows itself.
      await set(room, 'i7', 7, 'bob')
      await set(first, 'i7', 6.5)
      await world.pass(3000)
      expect(world.rejections).toHaveLength(1)
      expect(seen.slice(1)).toEqual(['i0,i1,i2,i3,i4,i5,i6,i7 of 9', 'i0,i1,i2,i3,i4,i5,i6,i8 of 8'])
    }),
  )

  test('is loaded although the windows of another tab take the whole budget', slow, () =>
    inWorld({}, async world => {
      const { tab, watch, shown } = await trackerIn(world, name)
      const [first, second] = [await tab(), await tab()]
      watch(second, 50_000)
      await world.pass(1000)
      const list = first[name].rows({ sortBy: 'rank', descending: true, limit: 1 })
      list.subscribe(() => {})
      await world.pass(1000)
      expect([list.value.keys, list.value.reason, shown(second)]).toEqual([['i8'], undefined, 'i0,i1 of 9'])
    }),
  )

  test('loads no further rows for a tab that has asked just before the server answered', () =>
    inWorld({}, async world => {
      const { tab, tabs, at, counts, watch, mapOf } = await trackerIn(world, name)
      const line = withLatency(at.line(), 400)
      const first = await tab({ peers: [tabs, line] })
      watch(first)
      await world.pass(5000)
      line.cut()
      line.heal()
      while (counts.connections < 2) await world.pass(10)
      await world.pass(500)
      const { peer, sleep } = sleeper(tabs)
      await world.open(schema, { name: 'second', onDemand: [name], peers: [peer] })
      await world.pass(50)
      sleep()
      await world.pass(5000)
      expect(mapOf(first).value.size).toBe(2)
    }))

  test('reaches a new tab offline beside a suspended one, which catches up when it wakes', slow, () =>
    inWorld({}, async world => {
      const { tab, tabs, at, line, watch, shown, set, saved, mapOf } = await trackerIn(world, name)
      const { peer, sleep, wake } = sleeper(tabs)
      const first = await tab()
      const ownLine = at.line()
      const second = await tab({ peers: [peer, ownLine] })
      watch(first)
      await world.pass(1000)
      sleep()
      line.cut()
      const third = await tab()
      await world.pass(1000)
      expect([shown(third), first.status().server?.isConnected]).toEqual(['i0,i1 of 9', false])
      expect(await saved(mapOf(third).change(rows => rows.delete('i0')))).toBe('ok')
      wake()
      await world.pass(1000)
      await set(second, 'i1', 50)
      await world.pass(3000)
      expect([first, second, third].map(each => shown(each))).toEqual(Array(3).fill('i2,i3 of 8'))
    }),
  )
})

test("a longer strong window keeps the rows that it shows, although another tab's are fewer", slow, () =>
  inWorld({}, async world => {
    const { tab, tabs, at, watch } = await trackerIn(world, 'strong')
    const line = at.line()
    const [first, second] = [await tab(), await tab({ peers: [tabs, line] })]
    watch(first, 1)
    const { stop } = watch(second, 3)
    await world.pass(1000)
    line.capacity = { up: 1, down: 1, hiddenBytes: 0 }
    const { seen } = watch(second, 5)
    stop()
    await world.pass(35_000)
    expect(seen).toEqual(['loading i0,i1,i2'])
  }),
)
