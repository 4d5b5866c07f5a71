// Scripted tests of weak data: delivery, message counts, expiry and misbehaving peers.

import { type Json, struct } from 'meldkit'
import { describe, expect, test } from 'vitest'
import type { WeakMessage } from '../../../src/guarantees/weak/codec'
import { decodeNews, encodeNews } from '../../../src/guarantees/weak/codec'
import { liveNews } from '../../../src/guarantees/weak/send'
import type { FieldState, WeakTimes } from '../../../src/guarantees/weak/state'
import { latestOf, shownOf } from '../../../src/guarantees/weak/state'
import { randomBits } from '../../../src/lab/simulate/keyed-random'
import { type Network, network, pairOf } from '../../protocol/support/pair'
import { byDepth, slow } from '../../support/depth'

const Nothing = struct({})
const times = { expireMs: 12_000, gatherMs: 0, writersMax: 50 }
const data: readonly WeakTimes[] = [
  { ...times, name: 'here', isRepeated: true },
  { ...times, name: 'spot', isRepeated: false, gatherMs: 100 },
]

/** These values are refreshed only every few minutes. */
const lasting = { weak: data.map(field => ({ ...field, expireMs: 600_000 })) }

function room(more: Partial<Parameters<typeof network>[0]> = {}): Network {
  return network({ eventual: Nothing, causal: Nothing, strong: [], weak: data, compactMs: 1e9, ...more })
}

/** A day in 2030. */
const todayMs = 1_900_000_000_000
const yearMs = 31_536_000_000

/** Connects every node to every other. */
function mesh(names: readonly string[], more?: Parameters<typeof room>[0]): Network {
  const net = room(more)
  for (const name of names) net.skewMs.set(name, todayMs)
  for (const name of names) net.start(name, names)
  net.run(1000)
  return net
}

/** Connects each node only to the hub. */
function star(names: readonly string[]): Network {
  const net = room()
  for (const name of ['hub', ...names]) net.skewMs.set(name, todayMs)
  net.start('hub', ['hub'])
  for (const name of names) net.start(name, ['hub'])
  net.run(1000)
  return net
}

/** Ends a connection, and notifies both nodes. */
function lose(net: Network, a: string, b: string): void {
  net.cutPairs.add(pairOf(a, b))
  net.dispatch(a, { kind: 'disconnected', peer: b })
  net.dispatch(b, { kind: 'disconnected', peer: a })
}

/** Reconnects two nodes. */
function find(net: Network, a: string, b: string): void {
  net.cutPairs.delete(pairOf(a, b))
  net.dispatch(a, { kind: 'connected', peer: b })
  net.dispatch(b, { kind: 'connected', peer: a })
}

const publish = (net: Network, name: string, content: Json | undefined, field = 'here') =>
  net.dispatch(name, { kind: 'request', operation: 'test/1' as never, request: { kind: 'say', datum: field, content } })

function shown(net: Network, name: string, field = 'here'): { readonly [writer: string]: Json } {
  const { weak } = net.state(name)
  const slots = shownOf(weak.data[data.findIndex(each => each.name === field)] as FieldState, net.nowMs()).slots
  return Object.fromEntries(slots.map(({ writer, content }) => [writer, content]))
}

const weakSent = (net: Network) => net.sent.filter(({ message }) => message.to === 'weak')
const countSent = (net: Network, run: () => void): number => {
  const before = weakSent(net).length
  run()
  return weakSent(net).length - before
}

describe('a weak value', () => {
  test('reaches all nodes, also indirectly, and is not echoed to its writer or sender', () => {
    const net = star(['ann', 'bob', 'cy'])
    const count = countSent(net, () => {
      publish(net, 'ann', 'hi')
      net.run(50)
    })
    for (const name of ['hub', 'ann', 'bob', 'cy']) expect(shown(net, name)).toEqual({ ann: 'hi' })
    expect(count).toBe(3)
    publish(net, 'ann', undefined)
    net.run(50)
    for (const name of ['hub', 'ann', 'bob', 'cy']) expect(shown(net, name)).toEqual({})
  })

  test('is forwarded only the first time in a full mesh', slow, () => {
    const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']
    const net = mesh(names)
    for (const name of names) publish(net, name, 0)
    net.run(50)
    for (let i = 1; i <= 20; i++) {
      const count = countSent(net, () => {
        publish(net, 'c', i)
        net.run(1)
      })
      expect(count).toBe(names.length - 1)
    }
    for (const name of names) expect(shown(net, name).c).toBe(20)
  })

  test('is forwarded again when the direct connection to its writer is lost', () => {
    const net = mesh(['ann', 'bob', 'cy'])
    for (const name of ['ann', 'bob', 'cy']) publish(net, name, 0)
    net.run(50)
    lose(net, 'ann', 'bob')
    publish(net, 'ann', 1)
    net.run(50)
    expect(shown(net, 'bob').ann).toBe(1)
  })

  test('is batched with simultaneous writes, of which the last one wins', () => {
    const net = mesh(['ann', 'bob'])
    const count = countSent(net, () => {
      for (let i = 0; i < 10; i++) {
        publish(net, 'ann', i, 'spot')
        net.run(10)
      }
      publish(net, 'ann', 'x')
      net.run(100)
    })
    expect(count).toBeLessThanOrEqual(3)
    expect([shown(net, 'bob'), shown(net, 'bob', 'spot')]).toEqual([{ ann: 'x' }, { ann: 9 }])
  })

  test('is forwarded with those of many writers in one shared message', slow, () => {
    const names = Array.from({ length: 30 }, (_, i) => `user ${i}`)
    const net = star(names)
    for (const name of names) publish(net, name, 0)
    net.run(500)
    const before = weakSent(net).length
    for (const name of names) publish(net, name, { at: name })
    net.run(500)
    const sent = weakSent(net).slice(before)
    // The first is sent immediately, and the rest as a batch.
    expect(sent.length).toBeLessThanOrEqual(3 * names.length)
    const passedOn = sent.flatMap(({ from, message }) => (from === 'hub' ? [(message as WeakMessage).news] : []))
    expect(new Set(passedOn.slice(-names.length).map(news => JSON.stringify(news))).size).toBe(1)
    expect(shown(net, 'user 7')).toEqual(Object.fromEntries(names.map(name => [name, { at: name }])))
  })

  test('lasts while its writer refreshes it, with three or four messages per peer and expiry period', slow, () => {
    const net = mesh(['ann', 'bob'])
    publish(net, 'ann', 'hi')
    net.run(50)
    const count = countSent(net, () => net.run(120_000))
    expect(count).toBeGreaterThanOrEqual(24)
    expect(count).toBeLessThanOrEqual(40)
    expect(shown(net, 'bob')).toEqual({ ann: 'hi' })
    net.stop('ann')
    net.run(7000)
    expect(shown(net, 'bob')).toEqual({ ann: 'hi' })
    net.run(5000)
    expect(shown(net, 'bob')).toEqual({})
  })

  test('is sent with its age to a peer that connects later', () => {
    const net = star(['ann'])
    publish(net, 'ann', 'here', 'spot')
    net.run(10_000)
    net.start('bob', ['hub'])
    net.run(500)
    expect(shown(net, 'bob', 'spot')).toEqual({ ann: 'here' })
    net.run(1500)
    expect(shown(net, 'bob', 'spot')).toEqual({})
  })
})

test('after sleep, a node neither shows nor sends expired values, although its monotonic clock stopped', () => {
  const net = star(['ann', 'bob', 'laptop'])
  publish(net, 'ann', 'hi')
  publish(net, 'laptop', 'mine')
  net.run(50)
  const sleepMs = 8 * 3_600_000
  // Meanwhile ann has left, and nobody remembers her.
  net.stop('ann')
  net.start('hub', ['hub'])
  net.start('bob', ['hub'])
  net.skewMs.set('laptop', todayMs + sleepMs)
  net.dispatch('laptop', { kind: 'disconnected', peer: 'hub' })
  expect(shown(net, 'laptop')).toEqual({ laptop: 'mine' })
  net.dispatch('laptop', { kind: 'connected', peer: 'hub' })
  net.run(1000)
  for (const name of ['laptop', 'hub', 'bob']) expect(shown(net, name)).toEqual({ laptop: 'mine' })
})

test('the live values of a field can be exported as bytes, and imported by an unconnected node', () => {
  const net = star(['ann', 'bob'])
  publish(net, 'ann', 'hi')
  publish(net, 'bob', 'there')
  publish(net, 'bob', 'not this', 'spot')
  net.run(200)
  const kept = encodeNews(liveNews(net.state('hub'), net.nowMs(), field => field === 'here'))
  const other = star(['cy'])
  other.dispatch('hub', {
    kind: 'request',
    operation: 'test/2' as never,
    request: { kind: 'hear', news: decodeNews(kept) },
  })
  other.run(50)
  expect(shown(other, 'cy')).toEqual({ ann: 'hi', bob: 'there' })
  expect(shown(other, 'cy', 'spot')).toEqual({})
  other.run(12_000)
  expect(shown(other, 'cy')).toEqual({})
})

describe('a writer that disconnects without notice', () => {
  /** Samples the visibility of a writer over some time. */
  const watch = (net: Network, name: string, writer: string, ms: number) => {
    const seen: boolean[] = []
    for (let i = 0; i < ms; i += 50) {
      net.run(50)
      seen.push(shown(net, name)[writer] !== undefined)
    }
    return seen
  }

  test('is shown for five seconds, then nowhere, long before it expires', () => {
    const net = star(['ann', 'bob', 'cy'])
    publish(net, 'ann', 'hi')
    publish(net, 'ann', 'there', 'spot')
    net.run(200)
    net.stop('ann')
    net.dispatch('hub', { kind: 'disconnected', peer: 'ann' })
    net.run(4900)
    for (const name of ['hub', 'bob', 'cy']) expect(shown(net, name)).toEqual({ ann: 'hi' })
    net.run(200)
    for (const name of ['hub', 'bob', 'cy']) expect(shown(net, name)).toEqual({})
    // A value that is not refreshed does not depend on its writer's connection.
    expect(shown(net, 'bob', 'spot')).toEqual({ ann: 'there' })
  })

  test('does not flicker when it reconnects in time', slow, () => {
    const net = star(['ann', 'bob'])
    publish(net, 'ann', 'hi')
    net.run(50)
    for (let i = 0; i < 5; i++) {
      lose(net, 'hub', 'ann')
      const seen = watch(net, 'bob', 'ann', 3000)
      find(net, 'hub', 'ann')
      expect([...seen, ...watch(net, 'bob', 'ann', 8000)]).not.toContain(false)
    }
  })

  test('reappears immediately with its current value when it reconnects later', () => {
    const net = star(['ann', 'bob'])
    publish(net, 'ann', 'hi')
    net.run(50)
    lose(net, 'hub', 'ann')
    net.run(9000)
    expect([shown(net, 'bob'), shown(net, 'ann')]).toEqual([{}, { ann: 'hi' }])
    find(net, 'hub', 'ann')
    net.run(500)
    for (const name of ['hub', 'ann', 'bob']) expect(shown(net, name)).toEqual({ ann: 'hi' })
  })

  test('stays while another peer is connected to it, and then disappears everywhere', slow, () => {
    const net = mesh(['ann', 'bob', 'cy'])
    for (const name of ['ann', 'bob', 'cy']) publish(net, name, 0)
    net.run(50)
    lose(net, 'ann', 'bob')
    expect(watch(net, 'bob', 'ann', 20_000)).not.toContain(false)
    expect(watch(net, 'cy', 'ann', 20_000)).not.toContain(false)
    net.stop('ann')
    net.dispatch('cy', { kind: 'disconnected', peer: 'ann' })
    net.run(5100)
    for (const name of ['bob', 'cy']) expect(shown(net, name)).toEqual({ bob: 0, cy: 0 })
  })

  test('does not flicker even if it rarely refreshes its value', () => {
    const net = mesh(['ann', 'bob', 'cy'], lasting)
    publish(net, 'ann', 0)
    net.run(50)
    lose(net, 'ann', 'bob')
    expect(watch(net, 'bob', 'ann', 20_000)).not.toContain(false)
  })

  test('does not flicker when it goes to another server', slow, () => {
    const net = mesh(['one', 'two'], lasting)
    for (const name of ['ann', 'bob']) {
      net.skewMs.set(name, todayMs)
      net.start(name, ['one'])
      net.connect(name, 'one')
    }
    publish(net, 'ann', 'hi')
    net.run(50)
    lose(net, 'one', 'ann')
    net.run(300)
    net.connect('ann', 'two')
    expect(watch(net, 'bob', 'ann', 20_000)).not.toContain(false)
  })

  test('disappears after five seconds, even if its value was forwarded before it connected', () => {
    const net = star(['bob', 'cy'])
    net.skewMs.set('ann', todayMs)
    net.start('ann', ['bob'])
    net.connect('ann', 'bob')
    publish(net, 'ann', 'hi')
    net.run(50)
    expect(shown(net, 'cy')).toEqual({ ann: 'hi' })
    net.connect('ann', 'hub')
    net.run(50)
    for (const name of ['ann', 'bob']) {
      net.stop(name)
      net.dispatch('hub', { kind: 'disconnected', peer: name })
    }
    net.run(5100)
    for (const name of ['hub', 'cy']) expect(shown(net, name)).toEqual({})
  })

  test('disappears after five seconds, even if two peers lose it at once', () => {
    const net = mesh(['ann', 'bob', 'cy'])
    for (const name of ['ann', 'bob', 'cy']) publish(net, name, 0)
    net.run(50)
    net.stop('ann')
    for (const name of ['bob', 'cy']) net.dispatch(name, { kind: 'disconnected', peer: 'ann' })
    net.run(5100)
    for (const name of ['bob', 'cy']) expect(shown(net, name)).toEqual({ bob: 0, cy: 0 })
  })
})

test('a stopped writer soon disappears everywhere, despite messages still in flight', slow, () => {
  for (let seed = 1; seed <= byDepth(100, 1000, 10_000); seed++) {
    let salt = 0
    const draw = (below: number) => randomBits(seed, 0, ++salt) % below
    const names = ['ann', 'bob', 'cy', 'dee']
    const net = mesh(names)
    for (const a of names) for (const b of names) if (a < b) net.latencyMs.set(`${a} ${b}`, 1 + draw(40))
    for (let i = draw(6); i > 0; i--) {
      const [a, b] = [names[draw(4)]!, names[draw(4)]!]
      publish(net, a, i)
      if (a !== b) lose(net, a, b)
      net.run(draw(100))
      if (a !== b) find(net, a, b)
      net.run(draw(100))
    }
    for (const name of names) publish(net, name, 'last')
    net.run(draw(60))
    net.stop('ann')
    for (const peer of names.slice(1)) {
      net.cutPairs.add(`ann ${peer}`)
      net.dispatch(peer, { kind: 'disconnected', peer: 'ann' })
      net.run(draw(60))
    }
    net.run(5500)
    for (const name of names.slice(1))
      expect(shown(net, name), `seed ${seed}, ${name}`).toEqual({ bob: 'last', cy: 'last', dee: 'last' })
  }
})

describe('a restarted writer', () => {
  test('is shown immediately, even if its clock was set back by a year', () => {
    const net = star(['ann', 'bob', 'cy'])
    publish(net, 'ann', 'old')
    net.run(50)
    net.stop('ann')
    net.skewMs.set('ann', todayMs - yearMs)
    net.start('ann', ['hub'])
    // It writes before it has received anything.
    net.cut.add('ann')
    publish(net, 'ann', 'new')
    net.cut.delete('ann')
    net.run(2000)
    for (const name of ['ann', 'hub', 'bob', 'cy']) expect(shown(net, name)).toEqual({ ann: 'new' })
  })

  test('that writes nothing is not shown with its old value', () => {
    const net = star(['ann', 'bob'])
    publish(net, 'ann', 'hi')
    net.run(50)
    net.stop('ann')
    net.start('ann', ['hub'])
    net.run(5100)
    for (const name of ['hub', 'bob']) expect(shown(net, name)).toEqual({})
  })

  test('reaches a peer that remembers its old value, through one that does not', () => {
    const net = star(['ann', 'bob'])
    publish(net, 'ann', 'old')
    net.run(50)
    for (const name of ['ann', 'hub']) net.stop(name)
    net.run(13_000)
    expect(shown(net, 'bob')).toEqual({})
    net.skewMs.set('ann', todayMs - yearMs)
    net.start('hub', ['hub'])
    net.start('ann', ['hub'])
    publish(net, 'ann', 'new')
    net.run(3000)
    expect(shown(net, 'bob')).toEqual({ ann: 'new' })
  })

  test('does not refresh the value of its previous instance, although it sees it', () => {
    const net = star(['ann', 'bob'])
    publish(net, 'ann', 'old')
    net.run(50)
    net.stop('ann')
    net.start('ann', ['hub'])
    net.run(1000)
    expect(shown(net, 'ann')).toEqual({ ann: 'old' })
    net.run(12_000)
    for (const name of ['ann', 'hub', 'bob']) expect(shown(net, name)).toEqual({})
  })
})

describe('a hostile peer', () => {
  /** Delivers a message from the peer, with valid sessions. */
  const hostile = (
    net: Network,
    from: string,
    to: string,
    slots: WeakMessage['news'][number]['slots'],
    field = 'here',
  ) => {
    const sessions = [net.state(from), net.state(to)].map(({ eventual }) => eventual.sync.session)
    const message: WeakMessage = {
      to: 'weak',
      session: sessions[0]!,
      by: sessions[1]!,
      number: ++number,
      spare: [],
      need: [],
      news: [{ datum: field, slots }],
    }
    net.dispatch(to, { kind: 'message', from, message })
  }
  let number = 1_000_000
  const slot = { stamp: 1, beat: 0, ageMs: 0, content: 'forged' }

  test('cannot write in the name of a connected writer', () => {
    const net = star(['ann', 'eve', 'bob'])
    publish(net, 'ann', 'hi')
    net.run(50)
    hostile(net, 'eve', 'hub', [{ ...slot, writer: 'ann', stamp: 1024 * (todayMs + yearMs) }])
    net.run(50)
    for (const name of ['hub', 'ann', 'bob']) expect(shown(net, name)).toEqual({ ann: 'hi' })
    publish(net, 'ann', 'still here')
    net.run(50)
    for (const name of ['hub', 'ann', 'bob']) expect(shown(net, name)).toEqual({ ann: 'still here' })
  })

  test('cannot keep a value alive by forging a later write', () => {
    const net = star(['ann', 'eve', 'bob'])
    publish(net, 'ann', 'here', 'spot')
    net.run(10_000)
    hostile(net, 'eve', 'hub', [{ ...slot, writer: 'ann', stamp: 1024 * (todayMs + yearMs) }], 'spot')
    net.run(1000)
    for (const name of ['hub', 'ann', 'bob']) expect(shown(net, name, 'spot')).toEqual({ ann: 'here' })
    net.run(1500)
    for (const name of ['hub', 'ann', 'bob']) expect(shown(net, name, 'spot')).toEqual({})
  })

  test('is ignored with a far-future timestamp, and is overwritten if it is a few years ahead', () => {
    const net = star(['ann', 'eve'])
    hostile(net, 'eve', 'hub', [{ ...slot, writer: 'ghost', stamp: 0xbffffffffffff }])
    expect(net.notes).toContain('weak stamp too far ahead')
    expect(shown(net, 'hub')).toEqual({})
    const stamp = 1024 * (todayMs + 9 * yearMs)
    hostile(net, 'eve', 'hub', [{ ...slot, writer: 'ghost', stamp }])
    net.run(50)
    publish(net, 'ann', 'later')
    net.run(50)
    const slots = shownOf(net.state('hub').weak.data[0] as FieldState, net.nowMs()).slots
    expect(latestOf(slots, undefined)).toBe('later')
    // After that value has expired, timestamps follow the clock again.
    publish(net, 'ann', undefined)
    net.run(30_000)
    publish(net, 'ann', 'now')
    expect(shownOf(net.state('ann').weak.data[0] as FieldState, net.nowMs()).slots[0]?.stamp).toBeLessThan(stamp)
  })

  test('cannot exceed the limit on writers, and departed writers make room', () => {
    const net = star(['ann', 'eve'])
    hostile(
      net,
      'eve',
      'hub',
      Array.from({ length: 500 }, (_, i) => ({ ...slot, writer: `ghost ${i}` })),
    )
    expect(net.state('hub').weak.data[0]?.slots.size).toBe(50)
    expect(net.notes).toContain('weak field full')
    hostile(net, 'eve', 'hub', [{ ...slot, writer: 'ghost 7', stamp: 2, content: undefined as never }])
    publish(net, 'ann', 'hi')
    net.run(50)
    expect(shown(net, 'hub').ann).toBe('hi')
    expect(net.state('hub').weak.data[0]?.slots.size).toBe(50)
  })

  test('is ignored if the application forbids its write, or the field is unknown', () => {
    const net = room({ changeFilter: ({ writers: [writer], from }) => (writer === from ? undefined : 'not yours') })
    net.start('hub', ['hub'])
    net.start('eve', ['hub'])
    net.run(1000)
    hostile(net, 'eve', 'hub', [
      { ...slot, writer: 'ghost' },
      { ...slot, writer: 'eve' },
    ])
    hostile(net, 'eve', 'hub', [{ ...slot, writer: 'eve' }], 'of a newer schema')
    expect(shown(net, 'hub')).toEqual({ eve: 'forged' })
    expect(net.notes).toContain('weak slot forbidden')
  })

  test('that has exhausted its refresh counter expires like any writer', () => {
    const net = star(['eve', 'bob'])
    hostile(net, 'eve', 'hub', [{ ...slot, writer: 'eve', beat: Number.MAX_SAFE_INTEGER }])
    net.run(50)
    expect(shown(net, 'bob')).toEqual({ eve: 'forged' })
    net.stop('eve')
    net.dispatch('hub', { kind: 'disconnected', peer: 'eve' })
    net.run(5100)
    expect(shown(net, 'hub')).toEqual({})
    net.run(7000)
    expect(shown(net, 'bob')).toEqual({})
  })

  test('cannot replay a message, or use another session', () => {
    const net = star(['ann', 'eve'])
    hostile(net, 'eve', 'hub', [{ ...slot, writer: 'ghost' }])
    number -= 2
    hostile(net, 'eve', 'hub', [{ ...slot, writer: 'other' }])
    number += 2
    expect(shown(net, 'hub')).toEqual({ ghost: 'forged' })
  })
})

test('memory and messages do not grow with the number of changes and restarts', { ...slow, timeout: 60_000 }, () => {
  const net = star(['bob'])
  const sizes = () => {
    const { data, peers } = net.state('hub').weak
    return { slots: data[0]?.slots.size ?? 0, news: data[0]?.news.size ?? 0, peers: peers.size }
  }
  let most = 0
  for (let instance = 0; instance < byDepth(200, 1000, 1000); instance++) {
    const name = `tab ${instance}`
    net.start(name, ['hub'])
    net.run(100)
    const count = countSent(net, () => {
      for (let i = 0; i < 100; i++) publish(net, name, i)
      net.run(1)
    })
    // One message to the hub, and one to each connected peer.
    expect(count).toBeLessThanOrEqual(4)
    net.stop(name)
    net.dispatch('hub', { kind: 'disconnected', peer: name })
    net.run(900)
    most = Math.max(most, sizes().slots)
    net.sent.length = 0
  }
  // One writer per second, each kept for twice its expiry time.
  expect(most).toBeLessThanOrEqual(26)
  net.run(30_000)
  expect(sizes()).toEqual({ slots: 0, news: 0, peers: 1 })
})

test('unknown fields are limited in number, slots and time, and leave room for declared ones', slow, () => {
  const net = star(['ann'])
  publish(net, 'ann', 1, 'spot')
  net.run(200)
  const sent = weakSent(net).findLast(({ to }) => to === 'hub')?.message as WeakMessage
  let { number } = sent
  const flood = (names: readonly string[], writers: number) => {
    const slots = Array.from({ length: writers }, (_, i) => ({
      writer: `w${i}`,
      stamp: 1,
      beat: 0,
      ageMs: 0,
      content: i,
    }))
    const timings = names.map(name => ({ name, expireMs: yearMs, gatherMs: 0, repeatDelayMs: 0, isRepeated: false }))
    const news = names.map(field => ({ datum: field, slots }))
    net.dispatch('hub', { kind: 'message', from: 'ann', message: { ...sent, number: ++number, news, timings } })
  }
  const carried = () =>
    net
      .state('hub')
      .weak.data.slice(data.length)
      .map(({ slots }) => slots.size)
  const names = Array.from({ length: 100 }, (_, i) => `field ${i}`)
  flood(names, 0)
  expect(carried()).toEqual([])
  flood(names, 1)
  expect(carried()).toHaveLength(64)
  flood(names, 100)
  expect(carried().reduce((sum, size) => sum + size)).toBe(4096)
  flood(['here'], 1)
  expect(shown(net, 'hub')).toEqual({ w0: 0 })
  net.run(2 * 3_600_000 + 1)
  expect(carried()).toEqual([])
})
