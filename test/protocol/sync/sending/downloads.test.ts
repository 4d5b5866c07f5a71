// A long catch-up is cut into stages, which stay pinned for a peer that loses its connection.

import { type AnyCrdt, change, type Delta, decode, lwwMap, type Replica, replica, view } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { logDropFirst } from '../../../../src/core/collections/log'
import { bufferPush, emptyBuffer, heldBytesMax } from '../../../../src/protocol/sync/core/delta-buffer'
import type { Receiver, Step } from '../../../../src/protocol/sync/core/extensions'
import { copyStream, flightOf, type OutStream } from '../../../../src/protocol/sync/core/stream'
import { copyPeer, copyState, type Peer } from '../../../../src/protocol/sync/core/sync-state'
import { keepProgress, resumeProgress } from '../../../../src/protocol/sync/sending/absent-peers'
import { bytesAfterStage, pin, trimDownload } from '../../../../src/protocol/sync/sending/download'
import { lackedChanges, planBeforeDrop, planChanges, sendStage } from '../../../../src/protocol/sync/sending/stages'

const type: AnyCrdt = lwwMap<string>()

/** Returns the versions and changes of a writer that sets each key to 10 KB. Three such changes fill a stage. */
function historyOf(keys: string, writer = 'server') {
  const versions: Replica<AnyCrdt>[] = [replica(type, writer)]
  const deltas = Array.from(keys, key => {
    const [next, delta] = change(type, versions.at(-1)!, map => void map.set(key, key.repeat(10_000)))
    versions.push(next)
    return delta
  })
  return { versions, deltas }
}
const history = historyOf('abcdefgh')
const seenUpTo = (count: number) => history.versions[count]!.seen
const keysOf = (delta: Delta<AnyCrdt>) => [...view(type, delta).keys()].sort().join('')
const stagesOf = ({ download }: Peer) => download?.stages.map(({ delta }) => keysOf(delta))

/** A step of a machine with the first `count` changes. Change 1 lies between the positions 1 and 2. */
function stepWith(count = 7, options = {}, { versions, deltas } = history) {
  const bufferOf = (from: number, to: number) => {
    let buffer = emptyBuffer<AnyCrdt>(versions[0]!.seen, 1024)
    for (const [at, delta] of deltas.slice(0, to).entries())
      buffer = bufferPush(type, buffer, { delta, bytes: undefined, from: undefined, life: 0 }, versions[at]!.seen)
    return from === 0
      ? buffer
      : { ...emptyBuffer<AnyCrdt>(versions[to]!.seen, 1024), entries: logDropFirst(buffer.entries, from) }
  }
  const state = copyState({ session: 5, replica: versions[count]!, buffer: bufferOf(0, count) })
  const begin = vi.fn()
  const step = {
    ...{ state, before: { ...state }, nowMs: 1000, effects: [], event: {} },
    options: { type, isReliable: true, windowBytes: 1e6, messageBytes: 1e6, ...options },
    extensions: { isLoaded: () => true, fragments: () => ({ begin }) },
  } as unknown as Step
  /** Adds the remaining changes, and drops all from the delta buffer. */
  const moveOn = () =>
    Object.assign(state, { replica: versions.at(-1), buffer: bufferOf(deltas.length, deltas.length) })
  return { step, state, begin, moveOn }
}

/** A peer that has acknowledged the first `has` changes. */
const peerWith = (has: number, out: Partial<OutStream> = {}, more: Partial<Peer> = {}, name = 'ann') =>
  copyPeer(name, {
    role: 'client',
    seen: seenUpTo(has),
    out: copyStream({ life: 1, base: has + 1, next: has + 1, ...out }),
    ...more,
  }) as Receiver
/** A peer after a handshake, to which the delta buffer does not reach back. */
const returning = (has: number, session = 1, name = 'ann') =>
  peerWith(has, { life: session, base: 0, next: 0 }, {}, name)

function downloading(step: Step, has = 0, name = 'ann') {
  const peer = peerWith(has, {}, {}, name)
  planChanges(step, peer, has + 1)
  return peer
}

describe('the stages of a download', () => {
  test.each<[string, Receiver, object, string[] | undefined]>([
    ['hold whole changes', peerWith(0), {}, ['abc', 'def', 'g']],
    ['fit into the window', peerWith(0), { windowBytes: 21_000 }, ['ab', 'cd', 'ef', 'g']],
    ['omit what the peer has', peerWith(2, { base: 1, next: 1 }), {}, ['cde', 'fg']],
    ['keep sent and unsent changes apart', peerWith(0, { next: 3 }), {}, ['ab', 'cde', 'fg']],
    ['are not made for less than 16 KiB', peerWith(6), {}, undefined],
    ['are not made on an unreliable network', peerWith(0), { isReliable: false }, undefined],
    ['are not made while rejected changes go one by one', peerWith(0, { singlyUpTo: 2 }), {}, undefined],
  ])('%s', (_, peer, options, expected) => {
    expect(planChanges(stepWith(7, options).step, peer, peer.out.base)).toBe(expected !== undefined)
    expect(stagesOf(peer)).toEqual(expected)
  })

  test('are one if rows must match them, or if the changes overwrite each other', () => {
    const { step, state } = stepWith()
    state.isUnsplit = true
    expect(stagesOf(downloading(step))).toEqual(['abcdefg'])
    expect(stagesOf(downloading(stepWith(5, {}, historyOf('aaaaa')).step))).toEqual(['a'])
  })

  test('are shared only by peers that lack the same changes', () => {
    const { step, state } = stepWith()
    const ann = downloading(step)
    state.peers = state.peers.with('ann', ann)
    expect(downloading(step, 0, 'bob').download?.stages).toBe(ann.download?.stages)
    expect(stagesOf(downloading(step, 4, 'bob'))).toEqual(['efg'])
    const cy = peerWith(4, { base: 1, next: 1 })
    planChanges(step, cy, 1)
    expect(stagesOf(cy)).toEqual(['efg'])
    const later = stepWith(8)
    later.state.peers = state.peers
    expect(stagesOf(downloading(later.step))).toEqual(['abc', 'def', 'gh'])
  })

  test('omit the changes that the same session of the peer has sent', () => {
    const sources = [
      ['ann', 1],
      ['ann', 2],
      ['bob', 1],
    ] as const
    const entries = sources.map(([from, life], at) => ({ delta: history.deltas[at]!, bytes: undefined, from, life }))
    expect(lackedChanges(stepWith().step, peerWith(0), entries, 1).map(({ upTo }) => upTo)).toEqual([3, 4])
  })

  test.each([
    ['client', ['axy']],
    ['server', ['a', 'xy']],
  ] as const)('keep writers apart only for a peer that may reject one: a %s gets %j', (role, expected) => {
    const other = historyOf('xy', 'other')
    const { step } = stepWith(3, {}, { ...history, deltas: [history.deltas[0]!, ...other.deltas] })
    const peer = peerWith(0, {}, { role })
    planChanges(step, peer, 1)
    expect(stagesOf(peer)).toEqual(expected)
  })

  test('include even a short change that a resumed download has missed', () => {
    const peer = downloading(stepWith(3).step)
    const isPlanned = [4, 5].map(goal => {
      peer.download = { ...peer.download!, goal }
      return planChanges(stepWith(4).step, peer, 4)
    })
    expect([isPlanned, stagesOf(peer)]).toEqual([
      [false, true],
      ['abc', 'd'],
    ])
  })

  test('end at the position of the download, even if the peer has its last changes', () => {
    const { step } = stepWith(3)
    const peer = downloading(step)
    peer.download = { ...peer.download!, stages: [] }
    expect([sendStage(step, peer), peer.out.next, step.effects]).toEqual([false, 4, []])
  })

  test('leave in order, each with an estimate of the rest', () => {
    const { step } = stepWith()
    const peer = downloading(step)
    expect([1, 2, 3, 4].map(() => sendStage(step, peer))).toEqual([true, true, true, false])
    const sent = step.effects.flatMap(each =>
      each.kind === 'send' && each.message.kind === 'changes' ? each.message : [],
    )
    expect(sent.map(({ from, upTo, bytes }) => [from, upTo, keysOf(decode(type, bytes))])).toEqual([
      [0, 4, 'abc'],
      [4, 7, 'def'],
      [7, 8, 'g'],
    ])
    expect(sent.map(message => Reflect.get(message, 'bytesAfter') > 0)).toEqual([true, true, false])
    expect([0, 4, 8].map(upTo => Math.round(bytesAfterStage(step, peer, upTo, 0.5) / 5000))).toEqual([7, 4, 0])
  })

  test('go in fragments if they exceed a message, once nothing else is in flight', () => {
    const { step, begin } = stepWith(7, { messageBytes: 10 })
    const peer = downloading(step)
    peer.out.flights = [flightOf(1, 5)]
    sendStage(step, peer)
    expect([begin.mock.calls, peer.out.flights]).toEqual([[], [flightOf(1, step.options.windowBytes)]])
    peer.out.flights = []
    sendStage(step, peer)
    expect(begin.mock.calls.map(call => call[2])).toEqual([peer.download?.stages[0]])
    peer.transfer = { kind: 'fragments' } as never
    expect([sendStage(step, peer), step.effects]).toEqual([false, []])
  })

  test.each<[string, Partial<OutStream>, boolean]>([
    ['long changes in flight that are dropped', {}, true],
    ['short ones', { flights: [flightOf(8, 100)] }, false],
    ['long ones that stay', { base: 3 }, false],
    ['long ones that were dropped before', { base: 0 }, false],
    ['broadcasts', { isInStep: true }, false],
  ])('are made or not before the delta buffer shrinks, for a peer with %s', (_, out, isPlanned) => {
    const { step, state } = stepWith()
    state.peers = state.peers.with('ann', peerWith(0, { next: 8, flights: [flightOf(8, 20_000)], ...out }))
    planBeforeDrop(step, 3)
    expect(state.peers.get('ann')?.download !== undefined).toBe(isPlanned)
  })

  test('stay until the peer has all, and later ones until it has those', () => {
    const { step } = stepWith(3)
    const peer = downloading(step)
    const later = stepWith(8).step
    planChanges(later, peer, 4)
    const after = (base: number) => {
      Object.assign(peer.out, { base, next: 9, flights: base < 9 ? [flightOf(9, 1)] : [] })
      trimDownload(later, peer)
      return stagesOf(peer)
    }
    expect([3, 4, 7, 9].map(after)).toEqual([['abc', 'def', 'gh'], ['def', 'gh'], ['gh'], undefined])
  })

  test('include a snapshot once, and only on a reliable connection', () => {
    const version = history.versions[2]!
    const pinned = (isReliable: boolean, lacking: object = { version }) => {
      const peer = peerWith(0)
      for (const _ of [1, 2]) pin(stepWith(2, { isReliable }).step, peer, { upTo: 3, delta: version, ...lacking })
      return stagesOf(peer)
    }
    expect([pinned(true), pinned(false), pinned(true, {})]).toEqual([['ab'], undefined, undefined])
  })
})

describe('a peer that returns', () => {
  test.each([
    ['gets the stages that it lacks', 4, ['efg']],
    ['gets all stages if it has gained nothing', 1, ['bcd', 'efg']],
    ['starts over if it has lost their causes', 0, undefined],
  ])('%s', (_, has, expected) => {
    const { step, state, moveOn } = stepWith()
    const gone = downloading(step, 1)
    keepProgress(step, gone)
    moveOn()
    const [other, peer] = [returning(has, 2, 'bob'), returning(has, 2)]
    for (const each of [other, peer]) resumeProgress(step, each)
    expect([stagesOf(other), stagesOf(peer), state.absent]).toEqual([undefined, expected, []])
    expect(peer.download?.stages.at(-1)).toBe(expected && gone.download?.stages.at(-1))
    // The change that followed the break is still to come.
    expect(bytesAfterStage(step, peer, 8)).toBe(expected ? 1 : 0)
  })

  test('gets nothing again that it has acknowledged', () => {
    const { step } = stepWith()
    keepProgress(step, downloading(step))
    const peer = peerWith(7)
    resumeProgress(step, peer)
    expect(peer.download).toBeUndefined()
  })

  test.each([
    [1, 0, ['bcd', 'efg']],
    [2, 4, ['efg']],
    [2, 0, undefined],
  ])('without a disconnect, in session %i and with %i changes, has the stages %j', (session, has, expected) => {
    const { step } = stepWith()
    const peer = { ...returning(has, session), download: downloading(step, 1).download }
    resumeProgress(step, peer)
    expect(stagesOf(peer)).toEqual(expected)
  })

  test.each([
    ['the changes that were in flight', 3, true, ['def', 'g']],
    ['nothing that would leave a gap', 1, true, undefined],
    ['no stages while the delta buffer has its changes', 3, false, undefined],
  ])('gets %s', (_, has, isDropped, expected) => {
    const { step, moveOn } = stepWith()
    keepProgress(step, peerWith(2, { next: 8, flights: [flightOf(8, 1)] }))
    if (isDropped) moveOn()
    const peer = isDropped ? returning(has) : peerWith(has, { base: 1, next: 1 })
    resumeProgress(step, peer)
    expect(stagesOf(peer)).toEqual(expected)
  })

  test.each<[string, Receiver, object?, object?]>([
    ['lacked nothing', peerWith(7, { base: 1, next: 1 })],
    ['lacked little', peerWith(0, { next: 8 })],
    ['was behind the delta buffer', returning(0)],
    ['had rejected a change', peerWith(0, { isStopped: true })],
    ['was on an unreliable network', peerWith(0), { isReliable: false }],
    ['gets rows separately', peerWith(0), {}, { isUnsplit: true }],
  ])('has no kept progress if it %s', (_, peer, options, more) => {
    const { step, state } = stepWith(7, options)
    Object.assign(state, more)
    keepProgress(step, peer)
    expect(state.absent).toEqual([])
  })

  const version = history.versions[7]!
  const transfer = {
    kind: 'ranges',
    begun: 1,
    asker: { state: version.state, own: version },
  } as unknown as Peer['transfer']
  const query = { life: 1, begun: 1, version, untilMs: 1000, ask: {} as never }

  test.each([
    [1, 2, true],
    [2, 1, true],
    [2, 2, false],
  ])('in session %i with %i changes continues a comparison: %s', (session, has, continues) => {
    const { step } = stepWith()
    keepProgress(step, peerWith(1, { base: 0, next: 0 }, { transfer, query }))
    const peer = returning(has, session)
    resumeProgress(step, peer)
    expect(peer.transfer).toBe(continues ? transfer : undefined)
    expect(peer.query).toEqual(session === 1 ? { ...query, ask: undefined, untilMs: -Infinity } : undefined)
  })

  test('is awaited for five minutes, and its query for as long after the last one', () => {
    const { step, state } = stepWith()
    for (const [name, ageMs] of Object.entries({ ann: 299_999, bob: 300_000 }))
      keepProgress(step, peerWith(7, {}, { query: { ...query, untilMs: step.nowMs - ageMs } }, name))
    expect(state.absent).toMatchObject([{ name: 'ann', untilMs: step.nowMs + 300_000 }])
  })

  test('is kept once, within a bound on memory that prefers transfers and counts shared data once', () => {
    const { step, state } = stepWith()
    keepProgress(step, downloading(step))
    const [kept] = state.absent
    const big = (name: string, part: string) => ({ ...kept!, name, held: new Map([[part, 0.6 * heldBytesMax]]) })
    state.absent = [big('bob', 'x'), kept!, big('cy', 'y'), big('dan', 'x')]
    keepProgress(step, peerWith(0))
    expect(state.absent.map(({ name }) => name)).toEqual(['bob', 'dan', 'ann'])
    state.absent = Array.from({ length: 512 }, (_, at) => ({ ...kept!, name: `${at}` }))
    keepProgress(step, downloading(step))
    expect([state.absent.length, state.absent[0]?.name]).toEqual([512, 'ann'])
  })
})
