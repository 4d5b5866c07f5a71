// The exact messages and timers of sync machines. Retries would hide a mistake in them from tests of convergence.

import { addWinsSet, change, encode, lwwRegister, replica, type SyncOptions, struct, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import {
  changesFrom,
  hasIn,
  isReachable,
  withoutBuffer,
  withoutOldSnapshot,
} from '../../../../src/protocol/sync/core/queries'
import { network } from '../support/by-hand'
import { inner } from '../support/checks'

const Board = struct({ tags: addWinsSet<number>(), title: lwwRegister('') })
type Options = Partial<SyncOptions<typeof Board>>

function scripted(members: readonly string[], options: Options, delivery: 'arrival' | 'causal' = 'arrival') {
  const net = network(Board, members, delivery, options)
  let tags = 0
  return {
    ...net,
    add(name: string, count = 1) {
      for (let i = 0; i < count; i++) net.change(name, edit => edit.tags.add(tags++))
    },
    size: (name: string) => view(Board, net.replica(name)).tags.size,
    /** The messages in flight, such as `ack to ann`. */
    sent: () => net.inFlight.map(({ to, message }) => `${message.kind} to ${to}`),
    /** Runs the network, and returns the delivered messages. */
    traffic(ms: number) {
      const all: string[] = []
      net.pass(ms, ({ to, message }) => all.push(`${message.kind} to ${to}`) < 0)
      return all
    },
    join(client: string) {
      net.start(client)
      net.step(client, { kind: 'connected', peer: 'hub', role: 'server' })
      net.step('hub', { kind: 'connected', peer: client, role: 'client' })
    },
  }
}
type Net = ReturnType<typeof scripted>

/** A member `hub` with idle clients on reliable connections. */
function star(clients: readonly string[], options: Options = {}): Net {
  const net = scripted(['hub'], { isReliable: true, ...options })
  clients.forEach(net.join)
  net.pass(0)
  net.add('hub')
  net.pass(10_000)
  return net
}

/** Two members on a network that may lose messages. */
function pair(options: Options = {}, delivery?: 'causal'): Net {
  const net = scripted(['ann', 'bob'], options, delivery)
  net.run()
  return net
}

/** Loses all messages for some milliseconds, and returns the times at which one of them was sent. */
function timesOf(net: Net, message: string, ms: number): number[] {
  const times: number[] = []
  for (let now = 0; now <= ms; now++) {
    for (const each of net.sent()) if (each === message) times.push(now)
    net.inFlight.length = 0
    net.advance(1)
  }
  return times
}

describe('on a lossy network', () => {
  test('the time between retries doubles five times', () => {
    const net = pair({ retryMs: 10 })
    net.add('ann')
    expect(timesOf(net, 'changes to bob', 960)).toEqual([0, 10, 30, 70, 150, 310, 630, 950])
  })

  test('new changes wait for the next retry', () => {
    const net = pair({ retryMs: 10 })
    net.add('ann')
    timesOf(net, '', 10)
    net.add('ann')
    expect(timesOf(net, 'changes to bob', 30)).toEqual([19])
  })

  test('an unanswered handshake is repeated with backoff', () => {
    expect(timesOf(scripted(['ann', 'bob'], { retryMs: 10 }), 'hello to bob', 150)).toEqual([0, 20, 60, 140])
  })

  test('handshakes that cross are not answered', () => {
    expect(scripted(['ann', 'bob'], {}).traffic(0)).toEqual(['hello to bob', 'hello to ann'])
  })

  test('the handshake of a restarted peer is answered once', () => {
    const net = pair()
    expect(net.notes('ann')).toEqual([])
    net.start('bob')
    expect(net.traffic(0)).toEqual(['hello to ann', 'hello to bob'])
    expect(net.notes('ann')).toEqual(['peer restarted'])
  })

  test('a reconnect resends the messages in flight at once', () => {
    const net = pair()
    net.add('ann')
    net.inFlight.length = 0
    net.step('ann', { kind: 'connected', peer: 'bob' })
    expect(net.sent()).toEqual(['hello to bob', 'changes to bob'])
  })

  test('a node ignores itself as a peer, and backpressure from an unknown one', () => {
    const net = scripted(['ann', 'bob'], {})
    const before = net.state('ann')
    expect(net.deliver({ ...net.inFlight[0]!, to: 'ann' })).toEqual([])
    expect(net.state('ann')).toBe(before)
    expect(net.step('ann', { kind: 'connected', peer: 'ann' })).toEqual([])
    net.step('ann', { kind: 'pressed', peer: 'cy', isSlow: true })
    expect([...net.state('ann').peers.keys()]).toEqual(['bob'])
  })

  test('backpressure stops both changes and retries', () => {
    const net = pair({ retryMs: 10 })
    net.add('ann')
    net.step('ann', { kind: 'pressed', peer: 'bob', isSlow: true })
    net.add('ann')
    expect(timesOf(net, 'changes to bob', 50)).toEqual([0])
    expect(net.notes('ann')).toEqual([])
  })

  test('a change that can wait leaves with the next batch', () => {
    const net = pair()
    const [next, delta] = change(Board, net.replica('ann'), ({ tags }) => tags.add(1))
    net.step('ann', { kind: 'made', replica: next, delta, canWait: true })
    expect(timesOf(net, 'changes to bob', 20)).toEqual([5])
  })

  test('a batch leaves early when it fills half the delta buffer', () => {
    const net = pair({ outboxMax: 8 })
    net.add('ann', 8)
    expect(net.inFlight).toMatchObject([2, 4, 8].map(upTo => ({ message: { upTo } })))
    expect(net.effects('ann').filter(effect => 'timer' in effect && effect.timer === 'batch')).toHaveLength(1)
  })

  test('an acknowledgement lists only the writers with new saved changes', () => {
    const net = pair()
    for (const name of ['ann', 'bob']) {
      net.add(name)
      net.run()
      net.saved('ann')
      net.advance(5)
      expect(net.inFlight.splice(0)).toMatchObject([{ message: { saved: { ids: [net.replica(name).id] } } }])
    }
    expect(net.saved('ann')).toEqual([])
  })

  test('a change from an unknown session is applied, and starts a handshake', () => {
    const net = pair()
    net.add('ann')
    net.deliver({ ...net.inFlight.shift()!, from: 'cy' })
    expect([net.size('bob'), net.sent().slice(0, 2)]).toEqual([1, ['ack to cy', 'hello to cy']])
  })

  test.each([
    [19, ['early interval dropped']],
    [20, []],
  ])('all peers share %i bytes for early intervals', (heldBytesMax, notes) => {
    const net = pair({ heldBytesMax }, 'causal')
    const to = net.state('ann').session
    const message = { kind: 'changes', session: 1, to, from: 5, upTo: 6, bytes: new Uint8Array(10) } as const
    for (const from of ['bob', 'cy']) net.deliver({ from, to: 'ann', message })
    expect(net.notes('ann').slice(2)).toEqual(notes)
  })
})

describe('a server', () => {
  /** Makes a change, and returns the clients that share its message. */
  function nextBroadcast(net: Net): readonly string[] {
    net.advance(10)
    net.effects('hub').length = 0
    net.add('hub')
    return net.effects('hub').flatMap(effect => (effect.kind === 'broadcast' ? effect.to : []))
  }

  test('broadcasts a lone change at once, and batches those of the same millisecond', () => {
    const net = star(['ann', 'bob'])
    net.add('hub', 3)
    expect(timesOf(net, 'changes to ann', 20)).toEqual([0, 5])
  })

  test('waits a millisecond between broadcasts for every 20 clients', () => {
    const net = star(Array.from({ length: 40 }, (_, i) => `client${i}`))
    const counts = [0, 2, 1].map(ms => {
      net.advance(ms)
      net.add('hub')
      return net.inFlight.splice(0).length
    })
    expect(counts).toEqual([40, 40, 0])
  })

  test('learns from an acknowledged broadcast what a client has, and then stays quiet', () => {
    const net = star(['ann'])
    expect(nextBroadcast(net)).toEqual(['ann'])
    expect(net.traffic(60_000)).toEqual(['changes to ann', 'ack to hub'])
    expect(net.state('hub').peers.get('ann')?.seen).toEqual(net.replica('hub').seen)
  })

  test('forwards a change to all but its author, who rejoins the broadcasts later', () => {
    const net = star(['ann', 'bob'])
    net.add('ann')
    expect(net.traffic(5)).toEqual(['changes to hub', 'changes to bob', 'ack to ann'])
    expect([nextBroadcast(net), nextBroadcast(net)]).toEqual([['bob'], ['ann', 'bob']])
    net.run()
    expect([net.size('ann'), net.notes('ann')]).toEqual([4, []])
  })

  test('leaves a slow client out of broadcasts, and then sends it one merged delta', () => {
    const net = star(['ann', 'bob'])
    net.step('hub', { kind: 'pressed', peer: 'ann', isSlow: true })
    expect([nextBroadcast(net), nextBroadcast(net)]).toEqual([['bob'], ['bob']])
    net.run()
    net.step('hub', { kind: 'pressed', peer: 'ann', isSlow: false })
    expect([net.traffic(0), net.size('ann')]).toEqual([['changes to ann'], 3])
  })

  test('stops sending to a client that has not acknowledged a full window', () => {
    const net = star(['ann'], { windowBytes: 1 })
    for (let i = 0; i < 5; i++) nextBroadcast(net)
    expect(net.sent()).toEqual(['changes to ann', 'changes to ann'])
    net.pass(2000)
    expect([net.size('ann'), net.notes('hub')]).toEqual([6, []])
  })

  test('resends a lost broadcast in its full encoding', () => {
    const net = star(['ann'], { retryMs: 2000 })
    net.add('hub')
    expect(net.inFlight).toMatchObject([{ message: { brief: { writer: net.replica('hub').id } } }])
    expect(timesOf(net, 'changes to ann', 1999)).toEqual([0])
    expect(net.inFlight).toMatchObject([{ message: { from: 0, brief: undefined } }])
  })

  test('reports a save only to the author of the change', () => {
    const net = star(['ann', 'bob'])
    net.saved('hub')
    for (const name of ['ann', 'bob']) {
      net.add(name)
      net.pass(2000)
      net.saved('hub')
      expect(net.traffic(5)).toEqual([`ack to ${name}`])
    }
    expect(net.saved('ann')).toEqual([])
  })

  test('reports the next save too if a write started without the change', () => {
    const net = star(['ann'])
    const { seen } = net.replica('hub')
    net.add('ann')
    net.pass(10)
    net.saved('hub', seen)
    net.pass(10)
    net.saved('hub')
    expect(net.traffic(5)).toEqual(['ack to ann'])
  })

  test('sends a handshake in a new epoch, and its client does not', () => {
    const net = star(['ann'])
    for (const name of ['hub', 'ann']) net.step(name, { kind: 'members', members: ['hub', 'away'], epoch: 2 })
    expect(net.sent()).toEqual(['hello to ann'])
  })

  test.each([
    [8, []],
    [9, ['full-state fallback']],
  ])('sends a snapshot only for more than 8 changes (%i)', (count, notes) => {
    const net = star([])
    net.add('hub', count - 1)
    net.join('ann')
    net.run()
    expect([net.size('ann'), net.notes('hub')]).toEqual([count, notes])
  })

  test.each([
    [64, 11],
    [65, 76],
  ])('reuses a snapshot for 64 more changes (%i), until its last recipient leaves', (count, upTo) => {
    const net = star([])
    net.add('hub', 9)
    net.join('ann')
    net.run()
    expect(withoutOldSnapshot(net.state('hub'))).toBe(net.state('hub'))
    net.add('hub', count)
    expect(inner(withoutOldSnapshot(net.state('hub'))).snapshot).toBeUndefined()
    net.join('bob')
    net.run(({ message }) => message.kind !== 'hello')
    const kept = ['ann', 'bob'].map(peer => {
      net.step('hub', { kind: 'disconnected', peer })
      return inner(net.state('hub')).snapshot?.upTo
    })
    expect(kept).toEqual([upTo, undefined])
  })
})

describe('a client', () => {
  test('keeps its server as a paused peer after a disconnect, and drops the pending acknowledgement', () => {
    const net = star(['ann'])
    net.add('hub')
    net.run()
    expect(isReachable(net.state('ann'), 'hub')).toBe(true)
    net.step('ann', { kind: 'disconnected', peer: 'hub' })
    expect(isReachable(net.state('ann'), 'hub')).toBe(false)
    expect(net.traffic(4000)).toEqual([])
    const { session, replica } = net.state('hub')
    expect(hasIn(net.state('ann'), 'hub', session)).toEqual(replica.seen)
    expect(hasIn(net.state('ann'), 'hub', session + 1).ids).toEqual([])
  })

  test('applies a compact change only after the previous one, and only once', () => {
    const net = star(['ann'])
    const [first, second] = [0, 1].map(() => {
      net.advance(10)
      net.add('hub')
      const { message, ...route } = net.inFlight.shift()!
      return { ...route, message: { ...message, from: 0, bytes: new Uint8Array() } }
    })
    const sizes = [second, first, first, second].map(envelope => net.deliver(envelope!) && net.size('ann'))
    expect([sizes, net.notes('ann')]).toEqual([[1, 2, 2, 3], ['change before it is missing']])
  })
})

test('positions stay valid when the delta buffer is dropped', () => {
  const net = star([])
  net.add('hub', 2)
  const trimmed = withoutBuffer(net.state('hub'))
  expect([...changesFrom(net.state('hub'), 2).changes]).toHaveLength(2)
  expect(changesFrom(trimmed, 3)).toMatchObject({ isWhole: false, next: 4 })
  expect(changesFrom(trimmed, 4)).toMatchObject({ isWhole: true, next: 4 })
  expect(withoutBuffer(trimmed)).toBe(trimmed)
})

describe('an incoming change', () => {
  const yearMs = 365 * 86_400_000
  const written = (now: number) => change(Board, replica(Board, 'cy'), ({ title }) => title.set('a'), { now })[1]
  type Role = 'client' | 'server' | undefined

  /** Returns what a replica with some data does with a change that was made at `now`. Its own clock shows 0. */
  function outcome(role: Role, options: Options, now = 0, more: { start?: object; message?: object } = {}) {
    const net = scripted(['ann'], options)
    const [held] = change(Board, net.replica('ann'), ({ tags }) => tags.add(1))
    net.step('ann', { kind: 'start', replica: held, members: [], epoch: 1, ...more.start })
    net.step('ann', { kind: 'connected', peer: 'bob', role })
    const to = net.state('ann').session
    const message = { kind: 'changes', session: 1, to, from: 0, upTo: 2, bytes: encode(Board, written(now)) } as const
    const [first, second] = net.step('ann', { kind: 'message', from: 'bob', message, ...more.message })
    expect(view(Board, net.replica('ann')).title).toBe(first?.kind === 'joined' ? 'a' : '')
    return second?.kind === 'send' && second.message.kind === 'rejected' ? second.message : first
  }

  test.each<[Role, number, string]>([
    ['client', 5000, 'joined'],
    ['client', 5001, 'rejected'],
    [undefined, yearMs, 'joined'],
    [undefined, yearMs + 1, 'rejected'],
    ['server', yearMs + 1, 'joined'],
  ])('from the role %s, %i ms ahead, is %s', (role, now, kind) => {
    expect(outcome(role, { clockAheadMs: 5000, canApply: () => true }, now)).toMatchObject({ kind })
  })

  test('from the future is accepted by an empty replica, unless a client sends it', () => {
    const empty = { start: { replica: replica(Board, 'ann') } }
    expect(outcome(undefined, { clockAheadMs: 0 }, 2 * yearMs, empty)?.kind).toBe('joined')
    expect(outcome('client', { clockAheadMs: 0 }, 2 * yearMs, empty)?.kind).toBe('rejected')
  })

  test('is neither applied nor rejected while a clock jump leaves its time in doubt', () => {
    const jumped = { message: { time: { fromMs: 0, toMs: 9000 } } }
    expect(outcome('client', { clockAheadMs: 0 }, 9000, jumped)).toEqual({ kind: 'note', note: 'clock in doubt' })
    expect(outcome('client', { clockAheadMs: 0 }, 9001, jumped)).toMatchObject({ kind: 'rejected', wallMs: 9000 })
  })

  test.each<[Role, string]>([
    ['client', 'rejected'],
    ['server', 'rejected'],
    [undefined, 'refused'],
  ])('from the role %s that does not fit in memory is %s', (role, kind) => {
    expect(outcome(role, { fits: () => 'full' })).toMatchObject({ kind, reason: 'full' })
  })

  test('from a server is checked by the rules of the application', () => {
    expect(outcome('server', { canApply: () => 'no' })).toMatchObject({ kind: 'refused', reason: 'no' })
    expect(outcome('server', { judge: () => ({ reason: 'no', data: [] }) })?.kind).toBe('rejected')
  })

  test('that was discarded earlier is accepted only from a server, or from the peer that rejected it', () => {
    const dots = written(0).seen
    const barred = (role: Role, entry: object = {}) =>
      outcome(role, { clockAheadMs: 0, canApply: () => true }, 0, {
        start: { barred: [{ dots, peer: 'hub', reason: 'no', data: [], ...entry }] },
      })
    expect(barred('client')).toMatchObject({ reason: 'no', word: 'hub', again: { ids: [] }, wallMs: undefined })
    expect(barred('client', { isFast: true })).toMatchObject({ kind: 'rejected', wallMs: 0 })
    expect(barred('client', { peer: 'bob' })?.kind).toBe('joined')
    expect(barred('server')?.kind).toBe('joined')
    // An empty reason marks replayed changes, of which any overlap counts.
    const more = { ...dots, values: [[1, 5]] }
    expect(barred('client', { dots: more })?.kind).toBe('joined')
    expect(barred('client', { dots: more, reason: '' })).toMatchObject({ kind: 'rejected', again: more })
  })
})
