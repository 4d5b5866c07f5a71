// The bounds and positions of sync. A mistake in them costs memory or traffic, but replicas still converge.

import { addWinsSet, change, lwwRegister, replica, type SyncOptions, struct, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import {
  bufferEnd,
  bufferFirst,
  bufferPosition,
  bufferPush,
  emptyBuffer,
  entriesFrom,
} from '../../../../src/protocol/sync/core/delta-buffer'
import {
  acknowledge,
  addFlight,
  advanceInbox,
  copyStream,
  emptyInbox,
  flightOf,
  hold,
} from '../../../../src/protocol/sync/core/stream'
import type { Fragment } from '../../../../src/protocol/sync/core/transfer-state'
import { chunkOf, withChunk } from '../../../../src/protocol/sync/fragments/fragment'
import { network } from '../support/by-hand'

const Board = struct({ tags: addWinsSet<string>(), title: lwwRegister('') })
type Net = ReturnType<typeof network<typeof Board>>

function connect(net: Net, client: string, server: string): void {
  net.step(client, { kind: 'connected', peer: server, role: 'server' })
  net.step(server, { kind: 'connected', peer: client, role: 'client' })
  net.run()
}

describe('an inbox', () => {
  const early = (from: number, upTo: number, size = 1) => ({ from, upTo, bytes: new Uint8Array(size) })

  test('holds early intervals in order, and the longest one for each start', () => {
    const inbox = [early(5, 6), early(2, 4), early(2, 3), early(5, 8)].reduce(
      (all, each) => hold(all, each, 9),
      emptyInbox(1),
    )
    expect(inbox.early).toEqual([early(2, 4), early(5, 8)])
  })

  test('limits their bytes and their number', () => {
    let inbox = hold(emptyInbox(1), early(1, 2, 6), 10)
    expect(hold(inbox, early(2, 3, 4), 10).early).toHaveLength(2)
    expect(hold(inbox, early(2, 3, 5), 10)).toBe(inbox)
    for (let from = 2; from < 300; from++) inbox = hold(inbox, early(from, from + 1, 0), 10)
    expect(inbox.early).toHaveLength(256)
  })

  test('never moves backwards', () => {
    const peer = { inbox: emptyInbox(1) }
    for (const upTo of [5, 3]) advanceInbox(peer, upTo)
    expect(peer.inbox.position).toBe(5)
  })
})

test('only progress restarts the wait for an acknowledgement', () => {
  const out = copyStream({ life: 1, retries: 3 })
  addFlight(out, flightOf(2, 10), 100)
  addFlight(out, flightOf(4, 10), 200)
  expect(out).toMatchObject({ next: 4, at: 4, sinceMs: 100, sentMs: 200 })
  expect([acknowledge(out, 2, 300), acknowledge(out, 2, 400)]).toEqual([true, false])
  expect(out).toMatchObject({ base: 2, next: 4, flights: [{ upTo: 4 }], retries: 0, sinceMs: 300 })
})

test('a full delta buffer drops its oldest eighth, and keeps its positions', () => {
  const versions = [replica(Board, 'ann')]
  let buffer = emptyBuffer<typeof Board>(versions[0]!.seen, 16)
  for (let i = 0; i < 17; i++) {
    const [next, delta] = change(Board, versions[i]!, ({ tags }) => tags.add(`${i}`))
    buffer = bufferPush(Board, buffer, { delta, bytes: undefined, from: undefined, life: 0 }, versions[i]!.seen)
    versions.push(next)
  }
  expect([bufferFirst(buffer), bufferEnd(buffer)]).toEqual([3, 18])
  expect([0, 3, 4, 18].map(position => [...entriesFrom(buffer, position)].length)).toEqual([15, 15, 14, 0])
  expect([1, 2, 9, 17].map(count => bufferPosition(buffer, 0, versions[count]!.seen))).toEqual([0, 3, 10, 18])
})

describe('the chunks of a fragment', () => {
  const bytes = Uint8Array.of(1, 2, 3, 4, 5)
  const fragment: Fragment = {
    kind: 'fragment',
    session: 1,
    to: 2,
    upTo: 3,
    number: 0,
    isLast: true,
    head: bytes,
    bytes,
  }
  const chunk = (from: number) => chunkOf(fragment, from, 2)

  test('are appended only in order, and within the announced size', () => {
    const first = withChunk(undefined, chunk(0), {})
    for (const wrong of [chunk(0), chunk(4), { ...chunk(2), bytes }]) expect(withChunk(first, wrong, {})).toBe(first)
    expect(withChunk(first, { ...chunk(2), number: 1 }, {}).had).toBe(0)
    expect(withChunk(withChunk(first, chunk(2), {}), chunk(4), {})).toMatchObject({ had: 5, bytes })
  })

  test('are refused if the whole fragment exceeds the size limit', () => {
    expect(withChunk(undefined, chunk(0), { sizeMax: 5 }).had).toBe(2)
    expect(() => withChunk(undefined, chunk(0), { sizeMax: 4 })).toThrow(expect.objectContaining({ code: 'limit' }))
  })

  test('start with one, and then keep four in flight', () => {
    const net = network(Board, ['ann', 'hub'], 'arrival', { isReliable: true, messageBytes: 100 })
    connect(net, 'ann', 'hub')
    const long = Array.from({ length: 600 }, (_, i) => (i * 7919) % 10_007).join()
    net.change('ann', ({ title }) => title.set(long))
    const offsets = () => net.inFlight.flatMap(({ message }) => (message.kind === 'part' ? message.from : []))
    for (const expected of [[0], [], [100, 200, 300, 400], [], [500, 600, 700, 800]]) {
      expect(offsets()).toEqual(expected)
      net.inFlight.splice(0).forEach(net.deliver)
    }
    net.run()
    expect(view(Board, net.replica('hub')).title).toBe(long)
  })
})

describe('a rejection', () => {
  /** Bob is a client of the hub, which rejects his tags without naming a field. */
  function rejections(play: (net: Net, tag: (name: string) => void) => void) {
    const rule: SyncOptions<typeof Board>['judge'] = (from, { after }) =>
      from === 'bob' && view(Board, after).tags.size > 0 ? { reason: 'no tags', data: [] } : undefined
    const net = network(Board, ['hub', 'bob', 'cy'], 'arrival', { isReliable: true, judge: rule })
    play(net, name => net.change(name, ({ tags }) => tags.add('a')))
    connect(net, 'bob', 'hub')
    net.pass(100)
    return net.effects('bob').filter(({ kind }) => kind === 'rejected')
  }

  test('of a local change names the fields of that change', () => {
    expect(rejections((_, tag) => tag('bob'))).toMatchObject([{ origin: 'made', data: ['tags'] }])
  })

  test.each([
    ['is reported for a change of a client', 'cy', 'bob', [{ origin: 'passed', data: ['tags'] }]],
    ['is not reported for a change of another server', 'bob', 'cy', []],
  ])('%s', (_, client, server, expected) => {
    const found = rejections((net, tag) => {
      tag('cy')
      connect(net, client, server)
    })
    expect(found).toMatchObject(expected)
  })

  test('of a change from before a restart names no field', () => {
    const found = rejections((net, tag) => {
      tag('bob')
      net.start('bob', net.replica('bob'))
    })
    expect(found).toMatchObject([{ origin: 'mixed', data: [] }])
  })
})

test('a peer that falls behind the delta buffer with a message in flight catches up in fragments', () => {
  const net = network(Board, ['ann', 'hub'], 'arrival', { isReliable: true, outboxMax: 2, messageBytes: 100 })
  connect(net, 'ann', 'hub')
  net.change('ann', ({ tags }) => tags.add('in flight'))
  net.step('ann', { kind: 'pressed', peer: 'hub', isSlow: true })
  for (let i = 0; i < 20; i++) net.change('ann', ({ tags }) => tags.add(`tag ${(i * 7919) % 10_007}`))
  net.advance(10)
  const effects = net.step('ann', { kind: 'pressed', peer: 'hub', isSlow: false })
  // The catch-up waits for the acknowledgement, or it would repeat that message.
  expect(effects).toEqual([])
  net.run()
  net.advance(5)
  net.deliver(net.inFlight.shift()!)
  expect(net.inFlight).toHaveLength(1)
  expect(net.notes('ann')).toContain('state in fragments')
  const inFlight = net.inFlight.length
  for (let i = 0; i < 5; i++) net.advance(5)
  expect(net.inFlight).toHaveLength(inFlight)
  net.pass(100)
  expect(view(Board, net.replica('hub')).tags.size).toBe(21)
})
