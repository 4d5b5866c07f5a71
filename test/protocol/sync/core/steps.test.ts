// Single steps of a sync machine: handshakes, acknowledgements, received changes, fragments and comparisons.

import { type AnyCrdt, change, encode, lwwMap, lwwRegister, merge, openStruct, replica, struct, text } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { emptyContext, versionOf } from '../../../../src/clocks/causal-context'
import { heapSize } from '../../../../src/core/base/heap-size'
import {
  receiveAck,
  receiveHandshake,
  scheduleAck,
  scheduleAckAt,
  sendAck,
  sendDueAcks,
} from '../../../../src/protocol/sync/core/handshake'
import {
  applyDelta,
  catchInvalid,
  markNeedsUpgrade,
  receiveChanges,
} from '../../../../src/protocol/sync/core/receive-changes'
import { flightOf } from '../../../../src/protocol/sync/core/stream'
import { syncMachine } from '../../../../src/protocol/sync/core/sync-machine'
import { type FragmentTransfer, sessionUnit } from '../../../../src/protocol/sync/core/sync-state'
import { shareMeter } from '../../../../src/protocol/sync/fragments/estimate'
import { fragmentsOf } from '../../../../src/protocol/sync/fragments/fragment'
import { fragments, transferLimits } from '../../../../src/protocol/sync/fragments/fragments'
import {
  beginFragments,
  moreChunks,
  moreFragments,
  resendFragment,
} from '../../../../src/protocol/sync/fragments/send-fragments'
import { allExtensions } from '../../../../src/protocol/sync/full-sync'
import { askRanges, rangeAsker } from '../../../../src/protocol/sync/ranges/range-comparison'
import { ranges } from '../../../../src/protocol/sync/ranges/ranges'
import { deltaOf } from '../../../../src/replica/replica'
import {
  at,
  changeOf,
  handled,
  hubAt,
  openStep,
  type PeerSetup,
  reliable,
  type Setup,
  type,
} from '../support/open-step'

const version = (count: number) => versionOf(hubAt(count).seen)
const kinds = (messages: readonly { kind: string }[]) => messages.map(({ kind }) => kind)
const ofAnn = changeOf('ann')

describe('an acknowledgement', () => {
  const client = { members: [], session: 1 }

  // The client has the least jitter, so it waits half of 1,500 ms. It takes at most three quarters of `ackMs`, less a
  // 192nd for each message.
  test.each<[string, Setup, number | undefined, number, number]>([
    ['of a client waits for further changes', {}, 1, 1750, 3860],
    ['has jitter from the session', { state: { members: [], session: 512 * sessionUnit } }, 1, 2125, 4340],
    ['may come four times as late for a source', { ann: { isOnlySource: true } }, 1, 1750, 12_440],
    ['comes sooner after a large message', {}, 50_000, 1320, 1320],
    ['is due at once after a window', {}, 100_000, 1000, -1240],
    ['is not postponed past its limit', { ann: { ackLatestMs: 1500 } }, 1, 1480, 1480],
    ['does not wait if the sender cannot', {}, undefined, 1005, 1005],
    ['does not wait for a client', { ann: { role: 'client' } }, 1, 1005, 1005],
    ['of a member does not wait', { state: {} }, 1, 1005, 1005],
    ['that is due earlier stays', { ann: { ackDueMs: 1002 } }, undefined, 1002, 1002],
  ])('%s', (_, setup, bytes, ackDueMs, ackLatestMs) => {
    const options = { ...reliable, ackMs: 3840 }
    const { step, peer, timers } = openStep({ state: client, options, ...setup, ann: { role: 'server', ...setup.ann } })
    scheduleAck(step, peer, bytes === undefined ? undefined : ({ from: 1, bytes: new Uint8Array(bytes) } as never))
    expect([peer.ackDueMs, peer.ackLatestMs, timers()]).toEqual([ackDueMs, ackLatestMs, [`saved ${ackDueMs - 1000}`]])
  })

  test.each([
    [['ann'], 1020, ['saved 20']],
    [['ann'], 1010, []],
    [['ann', 'bob'], 1020, []],
    [['ann', 'bob'], 1009, ['saved 9']],
  ])('postpones the timer only if no other one is pending (%j, %i)', (pendingAcks, dueMs, expected) => {
    const { step, peer, state, timers } = openStep({
      ann: { ackDueMs: 1010 },
      state: { pendingAcks, ackTimerMs: 1010 },
    })
    scheduleAckAt(step, peer, dueMs)
    expect([timers(), state.pendingAcks]).toEqual([expected, pendingAcks])
  })

  test('leaves when it is due, and is dropped for an unreachable peer', () => {
    const due = { ackDueMs: 1000 }
    const peers = {
      ...{ late: { ackDueMs: 1003 }, later: { ackDueMs: 1009 }, done: {} },
      ...{ lost: { ...due, isLost: true }, silent: { ...due, unanswered: 3 }, unknown: { ...due, out: null } },
    }
    const pendingAcks = ['ann', 'gone', ...Object.keys(peers)]
    const { step, state, effects } = openStep({
      ann: { ...due, unanswered: 2 },
      peers,
      state: { pendingAcks, ackTimerMs: 1000 },
    })
    sendDueAcks(step)
    expect(effects).toMatchObject([{ to: 'ann' }, { timer: 'saved', afterMs: 3 }])
    expect(state.pendingAcks).toEqual(['late', 'later'])
    expect([...state.peers.values()].flatMap(({ name, ackDueMs }) => (ackDueMs < Infinity ? name : []))).toEqual([
      'late',
      'later',
    ])
  })

  test.each([
    [['hub'], [version(3), version(0)]],
    [[], [version(0), version(0)]],
  ])('reports a save once, and only for a member (%j)', (members, expected) => {
    const ann = { inbox: { life: 8, position: 7, early: [] } }
    const { step, peer, sent } = openStep({ ann, state: { members, saved: version(3) } })
    for (const _ of expected) sendAck(step, peer)
    expect(sent()).toEqual(expected.map(saved => ({ kind: 'ack', session: 8, by: 5, upTo: 7, saved, epoch: 0 })))
  })

  test.each<[object, string[], number]>([
    [{}, [], 2],
    [{ session: 6 }, ['note'], 0],
    [{ by: 6 }, ['note', 'send'], 0],
    [{ upTo: 5 }, ['refused'], 0],
  ])('with %j counts only for the current sessions and for sent changes', (more, effects, count) => {
    const opened = openStep()
    receiveAck(opened.step, 'ann', { kind: 'ack', session: 5, by: 9, upTo: 4, saved: version(2), epoch: 0, ...more })
    expect([kinds(opened.effects), opened.peer.saved]).toEqual([effects, version(count)])
  })
})

describe('a handshake', () => {
  const hello = { kind: 'hello', session: 9, heard: 5, seen: hubAt(1).seen, saved: version(1), epoch: 0 } as const
  function received(setup: Setup, more: object) {
    const opened = openStep({ count: 0, ...setup })
    receiveHandshake(opened.step, 'ann', { ...hello, ...more })
    return opened
  }
  const asked = { unanswered: 1, helloMs: 501 }
  const unheard = { heard: undefined }
  const saved = version(2)

  test.each<[string, PeerSetup, object, object, string, number]>([
    ['crosses ours', { ...asked, out: null }, {}, unheard, '', 1],
    ['comes when ours may be lost', { ...asked, helloMs: 500, out: null }, {}, unheard, 'hello', 1],
    ['comes after ours was answered', { out: null }, {}, unheard, 'hello', 1],
    ['crosses a heartbeat', asked, {}, unheard, '', 1],
    ['crosses one on a reliable connection', asked, reliable, unheard, 'hello', 1],
    ['crosses ours with a new session', asked, {}, { ...unheard, session: 8 }, 'hello', 1],
    ['answers ours', { ...asked, out: null, announcedSaved: saved }, reliable, {}, '', 0],
    ['answers ours after a save', { ...asked, out: null }, reliable, {}, 'ack', 0],
    ['is a heartbeat', {}, {}, {}, '', 0],
    ['is a heartbeat on a reliable connection', { announcedSaved: saved }, reliable, {}, 'ack', 0],
  ])('that %s gets the answer that its sender needs', (_, ann, options, more, answer, unanswered) => {
    const { sent, state, peer } = received({ ann, options, state: { saved } }, more)
    expect([`${[...kinds(sent()), ...state.pendingAcks.map(() => 'ack')]}`, peer.unanswered]).toEqual([
      answer,
      unanswered,
    ])
  })

  test('that answers a non-member needs no report of saves', () => {
    expect(received({ ann: { out: null }, options: reliable, state: { members: [] } }, {}).effects).toEqual([])
  })

  const known = { seen: hubAt(2).seen, saved, needsUpgrade: true, query: { life: 9 }, transfer: { kind: 'found' } }
  const incoming = (session: number) => ({ inbox: { life: session }, incoming: { life: session } })

  test('of the same session never takes back what the peer has reported', () => {
    const ann = { ...known, ...incoming(9) }
    const { peer } = received({ ann, event: { readsNames: true } }, {})
    expect(peer).toMatchObject({ ...ann, readsNames: true })
  })

  test.each([8, 9])('of a new session 8 keeps only the data that this session has sent (from %i)', session => {
    const { step, peer } = openStep({ ann: { ...known, ...incoming(session), readsNames: true } })
    receiveHandshake({ ...step, sending: undefined }, 'ann', { ...hello, session: 8 })
    expect(peer).toMatchObject({
      ...{ seen: hello.seen, saved: hello.saved, needsUpgrade: false, readsNames: false, query: undefined },
      ...{ transfer: undefined, out: { life: 8, base: 0 } },
      ...(session === 8 ? incoming(8) : { inbox: undefined, incoming: undefined }),
    })
  })
})

describe('a received change', () => {
  const bytes = encode(type, ofAnn)
  const changes = { kind: 'changes', session: 9, to: 5, from: 0, upTo: 2, bytes } as const

  test.each<[object, string[], number]>([
    [{}, ['ack'], 2],
    [{ upTo: 0 }, [], 0],
    [{ session: 8 }, ['ack', 'hello'], 2],
    [{ bytes: Uint8Array.of(1), delta: ofAnn }, ['ack'], 2],
  ])('is merged, and acknowledged if it has a position (%#)', (more, answers, position) => {
    const { step, peer, sent, state } = openStep()
    receiveChanges(step, 'ann', { ...changes, ...more })
    expect([kinds(sent()), peer.inbox?.position]).toEqual([answers, position])
    expect(state.replica.seen.ids).toEqual(['ann', 'hub'])
    expect(peer.seen).toEqual('session' in more ? emptyContext() : ofAnn.seen)
  })

  test('keeps its bytes only if they are new as a whole, and in the local schema', () => {
    const overlapping = merge(type, ofAnn, changeOf('bob'))
    const cases = [
      [ofAnn, false],
      [ofAnn, true],
      [overlapping, false],
    ] as const
    const effects = cases.flatMap(([delta, isTranslated]) => {
      const opened = openStep({ received: [['bob', changeOf('bob')]] })
      applyDelta(opened.step, opened.peer, 9, { ...delta, names: false }, bytes, isTranslated)
      return opened.effects
    })
    expect(effects).toMatchObject([bytes, undefined, undefined].map(bytes => ({ bytes, delta: { seen: ofAnn.seen } })))
  })

  test('passes the other data of the node to the memory check', () => {
    const fits = vi.fn()
    const { step, peer } = openStep({ ann: { role: 'server' }, options: { fits }, event: { elsewhere: 7 } })
    expect(applyDelta(step, peer, 9, ofAnn)).toBe(true)
    expect(fits.mock.calls).toMatchObject([[ofAnn, { before: hubAt(3) }, 7]])
  })

  test('does not blame its sender for an error of the program', () => {
    const { step, peer, effects } = openStep()
    const error = Object.assign(new Error('bug'), { code: 'upgrade' })
    const fail = () => {
      throw error
    }
    expect(() => catchInvalid(step, peer, fail)).toThrow(error)
    expect([effects, peer.needsUpgrade]).toEqual([[], false])
    expect(markNeedsUpgrade(step.state, 'ann').peers.get('ann')).toEqual({ ...peer, needsUpgrade: true })
  })
})

describe('the machine', () => {
  const idle = { count: 0, options: reliable, isLoaded: false }
  const other = { kind: 'timer', timer: 'other' }
  const saved = version(0)

  test.each<[string, Setup, object, boolean]>([
    ['has nothing to send', {}, { members: [] }, false],
    ['has announced its saves', { ann: { announcedSaved: saved } }, {}, false],
    ['has not', {}, {}, true],
    ['awaits a handshake', { ann: { out: null } }, { replica: hubAt(1) }, false],
    ['has a change that a peer lacks', {}, { members: [], replica: hubAt(1) }, true],
    ['sends heartbeats', { options: { ...reliable, heartbeatMs: 9 } }, { members: [] }, true],
    ['may lose messages', { options: {} }, { members: [] }, true],
  ])('loads the code that sends in a batch, if it needs that: it %s', (_, setup, state, isNeeded) => {
    const opened = handled({ ...idle, ...setup, state: { isSending: false, saved, ...state } }, other)
    expect([opened.timers(), opened.state.isSending]).toEqual([isNeeded ? ['batch 5'] : [], false])
    opened.handle({ kind: 'timer', timer: 'batch' })
    expect(opened.state.isSending).toBe(isNeeded)
  })

  test.each([
    [{ kind: 'connected', peer: 'bob' }, true],
    [{ kind: 'connected', peer: 'bob', isOnlySource: true }, false],
    [{ kind: 'made', replica: hubAt(1), delta: deltaOf(hubAt(1)) }, true],
    [{ kind: 'made', replica: hubAt(0), delta: deltaOf(hubAt(0)) }, false],
    [other, false],
  ])('uses loaded code from the first event that will send (%#)', (event, isSending) => {
    const { state } = handled({ count: 0, options: reliable, state: { isSending: false } }, event)
    expect(state.isSending).toBe(isSending)
  })

  test('takes the replica of an empty change, and buffers nothing', () => {
    const { state, effects } = handled({ count: 0 }, { kind: 'made', replica: hubAt(1), delta: deltaOf(hubAt(0)) })
    expect([state.replica, state.buffer.entries.length, effects]).toEqual([hubAt(1), 0, []])
  })

  test('forgets the troubles of the previous connection', () => {
    const out = { ...at(4), retries: 3, isStopped: true, isSlow: true }
    const { peer } = handled({ ann: { out, unanswered: 7, isLost: true } }, { kind: 'connected', peer: 'ann' })
    const fresh = { retries: 0, isStopped: false, isSlow: false }
    expect(peer).toMatchObject({ out: fresh, unanswered: 1, isLost: false, isOnlySource: false, role: undefined })
  })

  test('starts with the given saved changes and snapshot, and records what a connection is for', () => {
    const copied = { from: 'top', seen: hubAt(1).seen }
    const start = { kind: 'start', replica: hubAt(3), members: [], epoch: 1, saved: copied.seen, copied }
    const opened = handled({ options: reliable }, start)
    expect([opened.state.peers.size, opened.state.saved, opened.state.copied]).toEqual([0, version(1), copied])
    opened.handle({ kind: 'connected', peer: 'ann', isOnlySource: true })
    expect(opened.peer).toMatchObject({ isOnlySource: true, announcedSaved: version(1) })
  })

  test('of a member sends even its server a handshake in a new epoch, and will report the next save to it', () => {
    const setup = { options: reliable, ann: { role: 'server', heardMs: 0 } }
    const { sent, state } = handled(setup, { kind: 'members', members: ['hub'], epoch: 1 })
    expect([kinds(sent()), state.authors]).toEqual([['hello'], ['ann']])
  })

  test('does not add a member that disconnects before it was known', () => {
    const { state } = handled({ state: { members: ['bob'] } }, { kind: 'disconnected', peer: 'bob' })
    expect([...state.peers.keys()]).toEqual(['ann'])
  })

  test.each([
    [0, ['hub', 'ann']],
    [1, ['hub']],
  ])('keeps the reports of members only within an epoch (%i)', (epoch, names) => {
    const members = ['hub', 'ann']
    const message = { kind: 'ack', session: 5, by: 9, upTo: 4, saved: version(2), epoch: 0 }
    const opened = handled({ state: { members, saved: version(3) } }, { kind: 'message', from: 'ann', message })
    opened.handle({ kind: 'members', members, epoch })
    expect(opened.state.matrix.rows.ids).toEqual(names.sort())
  })

  test('has a session that is never 0, and that differs by the random number and by the clock', () => {
    const machine = syncMachine({ type, delivery: 'arrival' }, allExtensions)
    const start = { kind: 'start', replica: hubAt(0), members: [], epoch: 0, monotonicMs: 0 } as const
    const sessions = [
      [0, 0],
      [0, -5],
      [0, sessionUnit - 2],
      [0, sessionUnit - 1],
      [1, 0],
    ].map(([random = 0, wallMs = 0]) => machine.step(machine.initial, { ...start, random, wallMs }).state.session)
    expect(sessions).toEqual([1, 6, sessionUnit - 1, 1, sessionUnit + 1])
  })

  describe('without fields', () => {
    const Empty: AnyCrdt = openStruct({})
    const unused = (more = {}, empty = Empty) => ({
      ...{ count: 0, state: { replica: replica(empty, 'hub') } },
      options: { ...reliable, type: empty, delivery: 'causal', ...more },
    })

    test.each<[Setup, string[]]>([
      [unused(), []],
      [unused({ delivery: 'arrival' }), ['hello', 'hello']],
      [unused({}, struct({})), ['hello', 'hello']],
      [unused({}, openStruct({ title: lwwRegister('') })), ['hello', 'hello']],
    ])('starts no handshake only if it is causal and open (%#)', (setup, expected) => {
      const opened = handled(setup, { kind: 'members', members: ['hub'], epoch: 1 })
      opened.handle({ kind: 'connected', peer: 'bob', role: 'client' })
      expect(kinds(opened.sent())).toEqual(expected)
    })

    test('pauses its peers, and sends them a handshake once it has data', () => {
      const opened = openStep({ ...unused(), peers: { dee: {} } })
      for (const [peer, role] of [
        ['ann', 'client'],
        ['bob', 'client'],
        ['cy', 'server'],
      ])
        opened.handle({ kind: 'connected', peer, role })
      const paused = (role: string) => ({ role, isLost: true, out: undefined })
      expect(['ann', 'bob', 'cy'].map(name => opened.state.peers.get(name))).toMatchObject(
        ['client', 'client', 'server'].map(paused),
      )
      const held = { ...opened.state.replica, seen: ofAnn.seen }
      for (let i = 0; i < 2; i++) opened.handle({ kind: 'made', replica: held, delta: deltaOf(replica(Empty, 'hub')) })
      expect(opened.effects.flatMap(effect => (effect.kind === 'send' ? effect.to : [])).sort()).toEqual([
        'ann',
        'bob',
        'cy',
      ])
    })
  })
})

describe('a transfer in fragments', () => {
  /** A cursor that has further fragments. */
  const cursor = { ...fragmentsOf(type, deltaOf(hubAt(40))), entries: 1 }
  const transferOf = (more: object): FragmentTransfer => ({
    ...{ kind: 'fragments', upTo: 4, seen: hubAt(3).seen, count: undefined, isChange: false, sending: undefined },
    ...{ starts: Array.from({ length: 20 }, () => cursor), had: 0, sent: 0, again: -1 },
    ...more,
  })
  const numbers = (messages: readonly object[]) => messages.map(message => Reflect.get(message, 'number'))

  test.each<[string, object, object, number, number[], number]>([
    ['sends two more per step', {}, { sent: 1 }, 1, [1, 2], 0],
    ['keeps six in flight', {}, { sent: 6 }, 1, [6], 0],
    ['keeps 16 in flight on a reliable connection', reliable, { sent: 16 }, 1, [16], 0],
    ['believes no more than it has sent', {}, { sent: 1 }, 9, [1, 2], 0],
    ['ends with the last one', {}, { sent: 2, count: 3 }, 1, [2], 0],
    ['waits if only the next one is in flight', {}, { had: 1, sent: 2 }, 1, [], 3],
    ['resends one that was overtaken', {}, { sent: 2 }, 0, [0], 0],
    ['waits for the chunks of an unacknowledged one', {}, { sent: 2, sending: { fragment: { number: 1 } } }, 1, [], 0],
    ['continues after those chunks', {}, { sent: 2, sending: { fragment: { number: 1 } } }, 2, [2, 3], 0],
  ])('%s', (_, options, transfer, count, expected, retries) => {
    const { step, peer, sent } = openStep({ options, ann: { out: { ...at(1), retries: 3 } } })
    moreFragments(step, peer, transferOf(transfer), count)
    expect([numbers(sent()), peer.out.retries]).toEqual([expected, retries])
    if (peer.transfer)
      expect((peer.transfer as FragmentTransfer).had).toBe(Math.min(count, Reflect.get(transfer, 'sent')))
  })

  test('repeats the last fragment if the final acknowledgement is missing', () => {
    const { step, peer, sent } = openStep({ ann: { out: { flights: [flightOf(4, 1)] } } })
    resendFragment(step, peer, transferOf({ had: 3, sent: 3, count: 3 }))
    expect([numbers(sent()), peer.out.flights.length]).toEqual([[2], 1])
  })

  test.each<[object, object, number[], number]>([
    [{}, {}, [0], 40],
    [reliable, {}, [0, 1], 40],
    [{}, { life: 8 }, [0], 3],
    [{}, { upTo: 3 }, [0], 3],
  ])('restarts with the same version for the same session and position (%#)', (options, last, expected, count) => {
    const { step, peer, sent } = openStep({
      options,
      ann: { lastTransfer: { life: 9, upTo: 4, fragments: cursor, ...last } },
    })
    beginFragments(step, peer)
    expect([numbers(sent()), peer.out.flights]).toEqual([expected, [flightOf(4, 100_000, hubAt(count).seen)]])
    expect(peer.lastTransfer).toMatchObject({ life: 9, upTo: 4 })
    expect(peer.download?.upTo).toBe(options === reliable ? 4 : undefined)
    expect(Math.sign(Reflect.get(sent()[0]!, 'bytesAfter'))).toBe(count === 40 ? 1 : 0)
  })

  function started(options: object) {
    const opened = openStep({ options })
    beginFragments(opened.step, opened.peer, { upTo: 4, delta: deltaOf(hubAt(3)), isChange: true })
    return opened
  }

  test('of one change leaves the window open, and splits only a long fragment on a reliable connection', () => {
    const whole = started({})
    const { length } = Reflect.get(whole.sent()[0]!, 'bytes')
    expect([whole.peer.out.flights, whole.peer.transfer]).toMatchObject([[{ bytes: 0 }], { count: 1 }])
    const all = [{ messageBytes: 1 }, { ...reliable, messageBytes: length }, { ...reliable, messageBytes: length - 1 }]
    expect(all.flatMap(options => kinds(started(options).sent()))).toEqual(['fragment', 'fragment', 'part'])
  })

  test('counts progress in chunks only for the fragment that is being sent', () => {
    const { step, peer, sent } = started({ ...reliable, messageBytes: 2 })
    const progress = { kind: 'had part', session: 5, by: 9, upTo: 4, had: 2 } as const
    const retries = [1, 0, 0].map(number => {
      peer.out.retries = 1
      moreChunks(step, peer, peer.transfer as FragmentTransfer, { ...progress, number })
      return peer.out.retries
    })
    expect([retries, sent().map(message => Reflect.get(message, 'from'))]).toEqual([
      [1, 0, 0],
      [0, 2, 4, 6, 8],
    ])
  })

  test('in chunks is reported chunk by chunk, and then merged with the changes that overtook it', () => {
    const sender = started({ ...reliable, messageBytes: 16 })
    const early = [{ from: 4, upTo: 5, bytes: encode(type, changeOf('bob')) }]
    const receiver = openStep({
      count: 0,
      ann: { inbox: { life: 5, position: 0, early } },
      state: { session: 9, replica: replica(type, 'cy') },
    })
    for (let i = 0; i < sender.sent().length; i++) {
      fragments.receive(receiver.step, 'ann', sender.sent()[i] as never)
      const answer = receiver.sent().at(-1)!
      if (answer.kind === 'had part') fragments.receive(sender.step, 'ann', answer)
    }
    const chunks = sender
      .sent()
      .slice(1)
      .map((_, i) => ({ kind: 'had part', had: 16 * i + 16 }))
    expect(receiver.sent()).toMatchObject([...chunks, { kind: 'ack', upTo: 5 }])
    expect([receiver.peer.incoming, receiver.state.replica.seen.ids]).toEqual([undefined, ['bob', 'hub']])
  })

  test.each([
    { life: 8, upTo: 4 },
    { life: 9, upTo: 3 },
  ])('does not continue the transfer %j', incoming => {
    const { step, sent } = openStep({ ann: { incoming } })
    const message = { kind: 'fragment', session: 9, to: 5, upTo: 4, number: 1, isLast: true, head: undefined } as const
    fragments.receive(step, 'ann', { ...message, bytes: Uint8Array.of(1) })
    expect(sent()).toMatchObject([{ kind: 'had', count: 0 }])
  })

  test('shares the memory with the unfinished transfers and comparisons of all peers', () => {
    const [small, large] = [hubAt(1), hubAt(40)]
    const peers = {
      bob: { transfer: { kind: 'ranges', asker: { state: large.state, own: small } } },
      cy: { transfer: { kind: 'found' } },
    }
    const event = { room: { bytes: 1_000_000, option: 'memoryMax' } }
    const { step } = openStep({ ann: { incoming: { assembly: { version: large } } }, peers, event })
    expect(transferLimits(step).memory).toMatchObject({
      bytes: 1_000_000 - 2 * heapSize(large.state) + heapSize(small.state),
    })
  })

  test('estimates the share of each field by its bytes', () => {
    const Doc = struct({ notes: text(), rows: lwwMap<string>(), title: lwwRegister('') })
    const [{ state }] = change(Doc, replica(Doc, 'ann'), ({ notes, rows, title }) => {
      notes.insert(0, 'a'.repeat(20))
      for (let i = 0; i < 40; i++) rows.set(`${i}`, 'a'.repeat(200))
      title.set('a'.repeat(2000))
    })
    const only = (kept: number) =>
      (Doc.bottom as unknown as readonly unknown[]).map((empty, i) =>
        i === kept ? (state as unknown as unknown[])[i] : empty,
      )
    const meter = shareMeter(Doc, state)
    expect([0, 1, 2].map(kept => Math.round(10 * meter(only(kept))))).toEqual([0, 8, 2])
    expect([meter(state), meter(Doc.bottom), shareMeter(Doc, Doc.bottom)(Doc.bottom)]).toEqual([1, 0, 0])
  })
})

describe('a range comparison', () => {
  const asker = rangeAsker(type, deltaOf(hubAt(2)))
  const running = { kind: 'ranges', begun: 7, asker }
  const ask = { kind: 'ask', session: 9, to: 5, begun: 7, round: 0, bytes: askRanges(asker) } as const

  test.each<[PeerSetup, number[]]>([
    [{}, [1000]],
    [{ transfer: running }, [7]],
    [{ query: { life: 9, untilMs: 1001 } }, []],
    [{ query: { life: 9, untilMs: 1000 } }, [1000]],
    [{ query: { life: 8, untilMs: 1001 } }, [1000]],
  ])('fills the window, and starts only if neither peer is comparing (%#)', (ann, begun) => {
    const { step, peer, sent, notes } = openStep({ ann: { ...ann, out: { flights: [flightOf(2, 1)] } } })
    ranges.compare(step, peer)
    expect(sent()).toMatchObject(begun.map(begun => ({ kind: 'ask', begun, to: 9 })))
    expect([peer.out.flights, notes()]).toEqual([[flightOf(1, 100_000)], begun[0] === 1000 ? ['ranges compared'] : []])
  })

  test.each<[object, number]>([
    [{}, 1],
    [{ life: 8 }, 3],
    [{ begun: 6 }, 3],
  ])('is answered from one version, and awaits the next query for four retries (%#)', (more, count) => {
    const { step, peer } = openStep({ ann: { query: { life: 9, begun: 7, version: deltaOf(hubAt(1)), ...more } } })
    ranges.receive(step, 'ann', ask)
    expect(peer.query).toMatchObject({ version: { seen: hubAt(count).seen }, ask: undefined, untilMs: 3000 })
  })

  test.each([
    ['al', 9, 'note', running],
    ['al', 8, 'send', running],
    ['hub', 9, 'send', undefined],
  ])('of %s yields to a query of session %i only if the peer has the first name', (self, session, effect, transfer) => {
    const { step, peer, effects } = openStep({ ann: { transfer: running }, state: { self } })
    ranges.receive(step, 'ann', { ...ask, session })
    expect([kinds(effects), peer.transfer]).toEqual([[effect], transfer])
  })

  test('answers a query for another session with a handshake', () => {
    const { step, sent } = openStep()
    ranges.receive(step, 'ann', { ...ask, to: 6 })
    expect(kinds(sent())).toEqual(['hello'])
  })

  test('sends the first queries and the answers that have waited for fingerprints', () => {
    const query = { life: 9, version: deltaOf(hubAt(1)) }
    const peers = {
      bob: { query: { ...query, ask } },
      cy: { query },
      dee: { transfer: { ...running, asker: { ...asker, round: 1 } } },
    }
    const { step, effects, state } = openStep({ ann: { transfer: running }, peers, state: { isWarming: true } })
    ranges.warm(step)
    expect(effects).toMatchObject([
      { to: 'ann', message: { kind: 'ask' } },
      { to: 'bob', message: { kind: 'answer' } },
    ])
    expect(state.isWarming).toBe(false)
  })
})
