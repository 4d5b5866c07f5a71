// The messages and waits of one step of a sync machine. Retries would hide these mistakes from other tests.

import { change, decode, encode, growOnlySet, replica, struct } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { emptyContext, versionOf } from '../../../../src/clocks/causal-context'
import { bytesInFlight, type Flight, flightOf } from '../../../../src/protocol/sync/core/stream'
import { sendsOnly } from '../../../../src/protocol/sync/core/sync'
import {
  broadcast,
  detach,
  receiveSharedAck,
  rejoin,
  waitingSince,
} from '../../../../src/protocol/sync/sending/broadcast'
import { catchUp, isFarBehind } from '../../../../src/protocol/sync/sending/catch-up'
import { sendOrBatch, sendTo, sendToAll } from '../../../../src/protocol/sync/sending/send'
import { sending } from '../../../../src/protocol/sync/sending/sending'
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
  written,
} from '../support/open-step'

/** The first change is in flight. */
const busy = { next: 2, at: 2, flights: [flightOf(2, 10)], sinceMs: 999, sentMs: 999 }
const flights = (length: number) => Array.from({ length }, () => flightOf(2, 1))
const crowd = (length: number, peer: PeerSetup = { out: null }) =>
  Object.fromEntries(Array.from({ length }, (_, i) => [`peer${i}`, peer]))
const inFragments = { kind: 'fragments' }
const ofBob = changeOf('bob')

describe('a single peer', () => {
  const spaced = { options: reliable, peers: crowd(39) }

  test.each<[string, Setup, string, string]>([
    ['is idle', {}, '0-4', '0-4'],
    ['is disconnected', { ann: { isLost: true } }, '', ''],
    ['has sent no handshake', { ann: { out: null } }, '', ''],
    ['has rejected a change', { ann: { out: { isStopped: true } } }, '', ''],
    ['has a message in flight', { ann: { out: busy } }, '', '2-4'],
    ['has one in flight on a reliable connection', { ann: { out: busy }, options: reliable }, '2-4', '2-4'],
    ['got one in this millisecond', { ann: { out: { ...busy, sentMs: 1000 } }, options: reliable }, '', '2-4'],
    ['has a full window', { ann: { out: busy }, options: { windowBytes: 10 } }, '', ''],
    ['has not answered a retry', { ann: { out: { ...busy, retries: 1 } } }, '', ''],
    ['gets changes one at a time', { ann: { out: { singlyUpTo: 3 } } }, '0-2', '0-2'],
    ['has not answered a single change', { ann: { out: { ...busy, singlyUpTo: 3 } } }, '', ''],
    ['is past the single changes', { ann: { out: { ...busy, singlyUpTo: 2 } } }, '', '2-4'],
    [
      'can hold one more early message',
      { ann: { transfer: inFragments, out: { ...busy, flights: flights(256) } } },
      '',
      '2-4',
    ],
    [
      'can hold no more early messages',
      { ann: { transfer: inFragments, out: { ...busy, flights: flights(257) } } },
      '',
      '',
    ],
    ['has many messages in order', { ann: { out: { ...busy, flights: flights(257) } } }, '', '2-4'],
    ['is one of 40, and got a message 1 ms ago', { ...spaced, ann: { out: { sentMs: 999 } } }, '', '0-4'],
    ['is one of 40, and got a message 2 ms ago', { ...spaced, ann: { out: { sentMs: 998 } } }, '0-4', '0-4'],
    ['is one of 40, with a recent message in flight', { ...spaced, ann: { out: busy } }, '', '2-4'],
    ['is behind the delta buffer with a message in flight', { ann: { out: { ...busy, next: 0 } } }, '', '0-4'],
    ['is so on a reliable connection', { ann: { out: { ...busy, next: 0 } }, options: reliable }, '', ''],
    ['is so with a fragment in flight', { ann: { out: { ...busy, next: 0 }, transfer: inFragments } }, '', ''],
    [
      'is a server, and lacks two writers',
      { ann: { role: 'server' }, received: [['bob', ofBob]] },
      '0-4,4-5',
      '0-4,4-5',
    ],
    ['is a client, and lacks two writers', { received: [['bob', ofBob]] }, '0-5', '0-5'],
  ])('that %s', (_, setup, atOnce, inBatch) => {
    const intervals = [undefined, true].map(isBatch => {
      const { step, sent, transfers } = openStep(setup)
      sendTo(step, 'ann', isBatch)
      expect(transfers.resend).not.toHaveBeenCalled()
      return `${sent().map(message => message.kind === 'changes' && `${message.from}-${message.upTo}`)}`
    })
    expect(intervals).toEqual([atOnce, inBatch])
  })

  test.each<[Setup, boolean, true | undefined]>([
    [{ options: reliable, ann: { out: at(3) } }, true, true],
    [{ options: reliable, ann: { out: { ...at(3), retries: 1 } } }, false, true],
    [{ options: reliable, ann: { out: at(3), transfer: { kind: 'found' } } }, false, true],
    [{ ann: { out: at(3) } }, false, undefined],
  ])('gets a compact change only if it surely has the previous one (%#)', (setup, isCompact, isPatient) => {
    const { step, sent } = openStep(setup)
    sendTo(step, 'ann')
    const [message] = sent() as { brief?: unknown; isPatient?: boolean }[]
    expect([message?.brief !== undefined, message?.isPatient]).toEqual([isCompact, isPatient])
  })

  test('skips the changes that it has sent, without a timer', () => {
    const opened = openStep({ received: [['ann', ofBob]], ann: { out: at(4) } })
    sendOrBatch(opened.step, 'ann')
    expect([opened.effects, opened.peer.out.next]).toEqual([[], 5])
  })

  test('gets a change in fragments only if it exceeds a message', () => {
    const { length } = encode(type, ofBob)
    const calls = [length, length - 1].map(messageBytes => {
      const { step, transfers } = openStep({ count: 0, received: [['bob', ofBob]], options: { messageBytes } })
      sendTo(step, 'ann')
      return transfers.begin.mock.calls.map(call => call[2])
    })
    expect(calls).toEqual([[], [{ upTo: 2, delta: ofBob, isChange: true }]])
  })

  test.each<[PeerSetup, string[]]>([
    [{ out: busy }, ['batch 5']],
    [{ out: { ...busy, retries: 1 } }, []],
    [{}, []],
  ])('gets a batch timer only if the batch would send something (%#)', (ann, expected) => {
    const [one, all] = [openStep({ ann }), openStep({ ann, peers: { bob: { out: at(4) } } })]
    sendOrBatch(one.step, 'ann')
    sendToAll(all.step, false)
    expect([one.timers(), all.timers()]).toEqual([expected, expected])
  })
})

describe('a broadcast', () => {
  const sharedFlight = (upTo: number, sentMs: number, bytes = 1) => ({
    ...flightOf(upTo, bytes, hubAt(upTo - 1).seen),
    sentMs,
  })
  const sharedAt = (next: number, more = {}) => ({
    shared: { next, first: next, flights: [], bytes: 0, sentMs: 0, ...more },
  })
  const level = (out = {}, more = {}) => ({ out: { ...at(3), ...out }, ...more })
  const recipients = ({ effects }: ReturnType<typeof openStep>) =>
    effects.flatMap(effect => (effect.kind === 'broadcast' ? effect.to : []))

  test.each<[string, PeerSetup, boolean, object?]>([
    ['is at the shared position', level(), true],
    ['is in step', level({ isInStep: true }), true],
    ['has acknowledged only up to the dropped broadcasts', level({ isInStep: true, next: 1 }), true],
    ['lags', level({ isInStep: true, ...at(2) }), false],
    ['is in a transfer', level({}, { transfer: { kind: 'found' } }), false],
    ['was sent less', level({ next: 2 }), false],
    ['expects an earlier interval', level({ at: 2 }), false],
    ['has rejected a change', level({ isStopped: true }), false],
    ['is slow', level({ isSlow: true }), false],
    ['is being retried', level({ retries: 1 }), false],
    ['gets single changes', level({ singlyUpTo: 4 }), false],
    ['is past the single changes', level({ singlyUpTo: 3 }), true],
    ['is a server', level({}, { role: 'server' }), false],
    ['is an equal', level({}, { role: undefined }), false],
    ['is an equal of a node with a change filter', level({}, { role: undefined }), true, { judge() {} }],
    ['lacks a large state', level(), false, { largeEntries: 2 }],
  ])('includes or omits a peer that %s', (_, ann, isIncluded, options) => {
    const peers = { lost: level({}, { isLost: true }), unknown: { out: null } }
    const opened = openStep({ ann, peers, options: { ...reliable, ...options }, state: sharedAt(3) })
    const others = [...broadcast(opened.step, false)]
    expect([recipients(opened), others]).toEqual(isIncluded ? [['ann'], []] : [[], ['ann']])
    expect([opened.peer.out.isInStep, opened.state.shared.next]).toEqual([isIncluded, 4])
  })

  test('of a forwarded change omits its sender and those that have it', () => {
    const peers = { bob: { out: at(4) }, cy: { out: at(4), seen: ofBob.seen } }
    const opened = openStep({
      received: [['bob', ofBob]],
      ann: { out: at(4) },
      peers,
      options: reliable,
      state: sharedAt(4),
    })
    expect([...broadcast(opened.step, false)]).toEqual(['bob', 'cy'])
    const message = { session: 5, from: 4, upTo: 5, isPatient: true }
    expect(opened.effects).toMatchObject([{ to: ['ann'], lives: [9], message }])
    expect(opened.state.shared.flights).toMatchObject([{ upTo: 5, seen: ofBob.seen, after: opened.state.replica.seen }])
  })

  test.each<[string, Setup, string[]]>([
    ['64 changes', { count: 64 }, ['ann']],
    ['65 changes', { count: 65 }, []],
    ['more than a window', { options: { windowBytes: 1 } }, []],
    ['more than a message', { options: { messageBytes: 1 } }, []],
    ['dropped changes', { options: { outboxMax: 2 } }, []],
    ['no changes', { count: 0 }, []],
  ])('is made or left out for %s', (_, setup, expected) => {
    const opened = openStep({ ...setup, ann: { out: { isInStep: true } }, state: sharedAt(1) })
    broadcast(opened.step, true)
    expect(recipients(opened)).toEqual(expected)
  })

  test('waits for the batch if the last one left in this millisecond', () => {
    const opened = openStep({ ann: level({ isInStep: true }), options: reliable, state: sharedAt(3, { sentMs: 1000 }) })
    sendToAll(opened.step, false)
    expect(opened.effects).toEqual([{ kind: 'timer', timer: 'batch', afterMs: 5 }])
    sendToAll(opened.step, true)
    expect(recipients(opened)).toEqual(['ann'])
  })

  test('is remembered for 256 messages or a window of bytes', () => {
    const kept = (flights: Flight[]) => {
      const bytes = bytesInFlight(flights)
      const { step, state } = openStep({ ann: level(), state: sharedAt(3, { first: 1, flights, bytes }) })
      broadcast(step, true)
      return state.shared
    }
    const room = 100_000 - kept([]).flights[0]!.bytes
    const many = (length: number) => Array.from({ length }, () => sharedFlight(2, 0))
    const large = (bytes: number) => [sharedFlight(2, 0, bytes), sharedFlight(3, 0, 10)]
    const results = [many(255), many(256), large(room - 10), large(room - 9)].map(kept)
    expect(results.map(({ flights, first }) => `${flights.length} from ${first}`)).toEqual([
      '256 from 1',
      '256 from 2',
      '3 from 1',
      '2 from 2',
    ])
  })

  const three = sharedAt(4, {
    first: 1,
    sentMs: 30,
    flights: [2, 3, 4].map(upTo => sharedFlight(upTo, 10 * upTo - 10)),
  })
  const inStep = (out = {}, more = {}) => ({ out: { isInStep: true, sinceMs: 5, ...out }, ...more })

  test.each<[object, number[], number, number]>([
    [{}, [2, 3, 4], 10, 10],
    [{ base: 2 }, [3, 4], 20, 20],
    [{ base: 3, sinceMs: 35 }, [4], 30, 35],
    [{ base: 4 }, [], 5, Infinity],
    [{ next: 3, flights: [flightOf(3, 1)] }, [3, 4], 5, 5],
  ])(
    'counts as in flight until it is acknowledged, also for a detached peer (%#)',
    (out, positions, sinceMs, waitingMs) => {
      const opened = openStep({ ann: inStep(out), state: three })
      expect(waitingSince(opened.peer.out, opened.state.shared)).toBe(waitingMs)
      detach(opened.step, 'ann')
      const flights = positions.map(upTo => ({ upTo }))
      expect(opened.peer.out).toMatchObject({ flights, sinceMs, isInStep: false, next: 4, at: 4, sentMs: 30 })
    },
  )

  test.each<[string, boolean, object, object?, object?]>([
    ['the second of three', true, {}],
    ['another session of the node', false, { session: 6 }],
    ['another session of the peer', false, { by: 6 }],
    ['a save', false, { saved: versionOf(hubAt(1).seen) }],
    ['less than a broadcast', false, { upTo: 1 }],
    ['more than was sent', false, { upTo: 5 }],
    ['a transfer', false, {}, { transfer: inFragments }],
    ['the snapshot', false, {}, {}, { snapshot: { last: 'ann' } }],
  ])('keeps or detaches a peer that acknowledges %s', (_, stays, ack, ann, state) => {
    const opened = openStep({ ann: inStep({}, ann), state: { ...three, ...state } })
    const message = {
      kind: 'ack',
      session: 5,
      by: 9,
      upTo: 3,
      saved: versionOf(emptyContext()),
      epoch: 0,
      ...ack,
    } as const
    expect(receiveSharedAck(opened.step, opened.peer, message)).toBe(stays)
    expect(opened.peer).toMatchObject(
      stays ? { seen: hubAt(2).seen, heardMs: 1000, out: { base: 3 } } : { out: { base: 1 } },
    )
  })

  test.each<[Setup, boolean, number]>([
    [{}, true, 4],
    [{ options: {} }, false, 3],
    [{ ann: { out: at(4), role: 'server' } }, false, 3],
    [{ ann: level() }, true, 3],
    [{ peers: { bob: inStep() } }, false, 3],
    [{ peers: { bob: {} } }, true, 4],
  ])(
    'takes back a client that has caught up, and skips only changes that no peer awaits (%#)',
    (setup, isInStep, next) => {
      const { step, peer, state } = openStep({ ann: { out: at(4) }, options: reliable, state: sharedAt(3), ...setup })
      rejoin(step, peer)
      expect([peer.out.isInStep, state.shared.next]).toEqual([isInStep, next])
    },
  )
})

test('a client joins the broadcast with its acknowledgement, and leaves it with any other message', () => {
  const ann = { out: { next: 4, at: 4, flights: [flightOf(4, 1, hubAt(3).seen)] } }
  const ack = { kind: 'ack', session: 5, by: 9, upTo: 4, saved: versionOf(emptyContext()), epoch: 0 }
  const opened = handled({ ann, options: reliable }, { kind: 'message', from: 'ann', message: ack })
  expect(opened.peer).toMatchObject({ seen: hubAt(3).seen, out: { isInStep: true } })
  const message = { kind: 'changes', session: 9, to: 5, from: 0, upTo: 2, bytes: encode(type, changeOf('ann')) }
  opened.handle({ kind: 'message', from: 'ann', message })
  expect([opened.peer.out, opened.sent()]).toMatchObject([{ isInStep: false, next: 5 }, []])
})

test('long changes leave in stages at once, and continue after a handshake', () => {
  const received = ['bob', 'cy'].map(name => [name, changeOf(name, 'a'.repeat(17_000))] as const)
  const opened = openStep({ count: 0, received, options: reliable })
  sendTo(opened.step, 'ann')
  const absent = [{ name: 'ann', life: 9, download: opened.peer.download }]
  const returned = openStep({ count: 0, received, options: reliable, state: { absent } })
  sending.onHello(returned.step, returned.peer)
  for (const { sent } of [opened, returned]) expect(sent()).toMatchObject([{ upTo: 2 }, { upTo: 3, bytesAfter: 0 }])
  expect(returned.notes()).toEqual(['download resumed'])
})

describe('a catch-up', () => {
  const withoutLog = (count: number) => ({ replica: replica(type, 'loaded', decode(type, encode(type, hubAt(count)))) })
  const behind = (count: number, more = {}) => ({ out: at(0), seen: hubAt(count).seen, ...more })
  const large = { largeEntries: 2 }

  test.each<[string, Setup, boolean]>([
    ['has nothing of a large state', { options: large }, true],
    ['has some of it', { options: { ...large, ...reliable }, ann: { seen: hubAt(1).seen } }, false],
    ['has a message in flight', { options: large, ann: { out: busy } }, false],
    ['gets single changes', { options: large, ann: { out: { singlyUpTo: 2 } } }, false],
    ['is past the single changes', { options: large, ann: { out: { singlyUpTo: 1 } } }, true],
    ['is being sent fragments', { ann: { transfer: inFragments } }, true],
    ['is an empty client, nine changes behind', { count: 9, options: reliable }, true],
    ['is an empty server', { count: 9, options: reliable, ann: { role: 'server' } }, false],
    ['is on an unreliable network', { count: 9 }, false],
  ])('is needed or not for a peer that %s', (_, setup, expected) => {
    const { step, peer } = openStep(setup)
    expect(isFarBehind(step, peer, peer.out)).toBe(expected)
  })

  function outcome(setup: Setup): string {
    const { step, peer, transfers, notes, timers, sent } = openStep(setup)
    catchUp(step, peer)
    const calls = Object.entries(transfers).flatMap(([name, { mock }]) =>
      mock.calls.map(([, , lacking]) => (lacking?.delta ? `${name} ${lacking.upTo}` : name)),
    )
    const contents = sent().map(message =>
      message.kind === 'changes' ? `${decode(type, message.bytes).seen.values} up to ${message.upTo}` : '',
    )
    return [...calls, ...notes(), ...contents, ...timers()].join(': ') || `skips to ${peer.out.next}`
  }
  const found = (count: number) => ({ transfer: { kind: 'found', theirs: hubAt(count) } })
  const rejected = { ann: { out: { ...at(0), singlyUpTo: 4 } }, state: { begin: deltaOf(hubAt(1)) } }
  const lost = { state: withoutLog(3), ann: behind(1) }
  const download = (count: number) => ({ download: { version: hubAt(count), stages: [], upTo: 0, goal: 0 } })
  const { length } = encode(type, hubAt(3))

  test.each<[string, Setup, string]>([
    ['continues fragments', { ann: { transfer: inFragments } }, 'resend'],
    ['waits for their code', { ann: { transfer: inFragments }, isLoaded: false }, 'batch 5'],
    ['loads it in a batch', { ann: { transfer: inFragments }, isLoaded: false, event: { timer: 'batch' } }, 'resend'],
    ['continues a comparison', { ann: { transfer: { kind: 'ranges' } } }, 'compare'],
    [
      'sends a found difference of any size',
      { ann: found(2), options: { ...large, windowBytes: 1 } },
      'changes since: 3,3 up to 4',
    ],
    ['splits one that exceeds a message', { ann: found(2), options: { messageBytes: 1 } }, 'begin 4'],
    ['sends no empty difference', { ann: found(3) }, 'skips to 4'],
    ['uses the log', { ann: behind(1), options: large }, 'changes since: 2,3 up to 4'],
    ['compares if the log has more than a window', { ann: behind(1), options: { windowBytes: 1 } }, 'compare'],
    [
      'sends a state that just fits',
      { ...lost, options: { windowBytes: length, messageBytes: length } },
      'full-state fallback: 1,3 up to 4',
    ],
    ['compares a large state', { ...lost, options: large }, 'compare'],
    ['waits for the code that compares', { ...lost, options: large, isLoaded: false }, 'batch 5'],
    [
      'starts from the last download',
      { ...lost, ann: behind(2, download(2)), options: large },
      'changes since: 3,3 up to 4',
    ],
    ['ignores a download that is incomplete', { ...lost, ann: behind(1, download(2)), options: large }, 'compare'],
    ['prefers the log to a download', { ann: behind(2, download(1)) }, 'changes since: 3,3 up to 4'],
    ['splits a large state for an empty peer', { ann: behind(0), options: large }, 'begin'],
    ['waits for the code that splits', { ann: behind(0), options: large, isLoaded: false }, 'batch 5'],
    [
      'sends a client a snapshot',
      { ann: behind(0), options: { ...reliable, messageBytes: length } },
      'full-state fallback: 1,3 up to 4',
    ],
    [
      'splits a snapshot that exceeds a message',
      { ann: behind(0), options: { ...reliable, messageBytes: length - 1 } },
      'begin 4',
    ],
    [
      'sends a large snapshot for few changes',
      { options: { ...reliable, ...large } },
      'full-state fallback: 1,3 up to 4',
    ],
    ['sends only the start after a rejection', { ...rejected, options: reliable }, 'full-state fallback: 1,1 up to 1'],
    ['sends everything without a rejection', { ...rejected, ann: behind(0) }, 'changes since: 1,3 up to 4'],
    ['does not send a large start whole', { ...rejected, options: { largeEntries: 0 } }, 'begin'],
    ['nor one that exceeds the window', { ...rejected, options: { windowBytes: 1 } }, 'begin'],
  ])('%s', (_, setup, expected) => expect(outcome(setup)).toBe(expected))

  test.each<[number, string, object, boolean]>([
    [3, 'server', reliable, true],
    [2, 'server', reliable, false],
    [3, 'client', reliable, false],
    [3, 'server', {}, false],
    [3, 'server', { ...reliable, canApply: sendsOnly }, false],
  ])(
    'compares a state of 17 kB only with a server that has three quarters of it (%#)',
    (count, role, options, compares) => {
      const [held] = written(withoutLog(3).replica, 'long', 'a'.repeat(17_000))
      const state = { replica: { ...held, log: withoutLog(3).replica.log } }
      const { step, peer, transfers } = openStep({
        ann: behind(count, { role }),
        options: { ...options, messageBytes: 1 },
        state,
      })
      catchUp(step, peer)
      expect(transfers.compare).toHaveBeenCalledTimes(Number(compares))
    },
  )

  test('asks for a prompt acknowledgement if a snapshot fills the window', () => {
    const sent = [length, length + 1].flatMap(windowBytes => {
      const opened = openStep({ ann: behind(0), options: { ...reliable, windowBytes } })
      catchUp(opened.step, opened.peer)
      expect([opened.peer.download, opened.peer.out.flights]).toEqual([undefined, [flightOf(4, length, hubAt(3).seen)]])
      return opened.sent()
    })
    expect(sent).toMatchObject([{ isPatient: false }, { isPatient: true }])
  })

  test.each([16_383, 16_384])('is kept as a download from 16 KiB on (%i bytes)', size => {
    const snapshot = { upTo: 4, delta: deltaOf(hubAt(3)), bytes: new Uint8Array(size), last: 'bob' }
    const { step, peer, sent, state } = openStep({ ann: behind(0), options: reliable, state: { snapshot } })
    catchUp(step, peer)
    expect([peer.download?.upTo, Reflect.get(sent()[0]!, 'bytesAfter')]).toEqual(
      size === 16_384 ? [4, 0] : [undefined, undefined],
    )
    expect(state.snapshot?.last).toBe('ann')
  })
})

describe('the timer for retries and heartbeats', () => {
  const tick = { kind: 'timer', timer: 'tick' }
  const waiting = { ...busy, sinceMs: 900 }
  const beating = { heartbeatMs: 100 }

  test.each<[string, Setup, number | undefined]>([
    ['nothing is awaited', {}, undefined],
    ['a message is in flight', { ann: { out: waiting } }, 400],
    ['it was resent twice', { ann: { out: { ...waiting, retries: 2 } } }, 1900],
    ['its peer is disconnected', { ann: { out: { ...waiting, sinceMs: 0 }, isLost: true } }, undefined],
    ['a client may wait for more changes', { ann: { out: waiting }, options: reliable }, 499],
    ['it may not wait that long', { ann: { out: waiting }, options: { ...reliable, ackMs: 380 } }, 420],
    ['a server does not wait', { ann: { out: waiting, role: 'server' }, options: reliable }, 400],
    [
      'a broadcast is in flight',
      {
        ann: { out: { isInStep: true } },
        options: reliable,
        state: { shared: { next: 4, first: 1, sentMs: 950, flights: [{ upTo: 2, sentMs: 900 }] } },
      },
      450,
    ],
    ['a heartbeat follows', { ann: { helloMs: 950 }, options: beating }, 50],
    ['a handshake is unanswered', { ann: { unanswered: 1 }, options: beating }, 1000],
    ['many are', { ann: { unanswered: 12 }, options: beating }, 3200],
    ['one is on a reliable connection', { ann: { unanswered: 1 }, options: { ...beating, ...reliable } }, 100],
    ['the progress of an absent peer expires', { state: { absent: [{ untilMs: 1000 }, { untilMs: 1007 }] } }, 7],
  ])('is set for its next duty if %s', (_, setup, afterMs) => {
    expect(handled(setup, tick).effects).toEqual(afterMs ? [{ ...tick, afterMs }] : [])
  })

  test('sends a heartbeat that is just due', () => {
    expect(handled({ ann: { helloMs: 900 }, options: beating }, tick).sent()).toMatchObject([{ kind: 'hello' }])
  })

  test('forgets a peer after 13 unanswered handshakes, unless it is a member or disconnected', () => {
    const silent = { unanswered: 13 }
    const peers = { bob: silent, cy: { unanswered: 12 }, dee: { ...silent, isLost: true } }
    const { state } = handled({ ann: silent, peers, state: { members: ['bob'] } }, tick)
    expect([...state.peers.keys()]).toEqual(['bob', 'cy', 'dee'])
  })

  test.each([
    [true, true, { retries: 0, sinceMs: 1000 }, []],
    [true, false, { retries: 1, next: 4 }, ['sent again']],
    [false, true, { retries: 1, next: 4 }, ['sent again']],
  ])(
    'resends unless a reliable connection is still busy (reliable: %s, busy: %s)',
    (isReliable, isBusy, out, notes) => {
      const setup = { ann: { out: { ...busy, sinceMs: 500, sentMs: 500 } }, options: { isReliable } }
      const opened = handled(setup, { ...tick, traffic: { isBusy: () => isBusy } })
      expect([opened.peer.out, opened.notes()]).toMatchObject([out, notes])
    },
  )

  test.each<[Setup, string[]]>([
    [{}, ['tick 500']],
    [{ options: beating }, ['tick 100']],
    [{ state: { tickMs: 1500 } }, []],
    [{ state: { tickMs: 1501 } }, ['tick 500']],
    [{ ann: { out: at(4) } }, []],
  ])('is brought forward by a message that awaits an answer (%#)', (setup, timers) => {
    expect(handled(setup, { kind: 'pressed', peer: 'ann', isSlow: false }).timers()).toEqual(timers)
  })

  test('is not set by an acknowledgement', () => {
    const opened = handled({ ann: { ackDueMs: 0 }, state: { pendingAcks: ['ann'] } }, { kind: 'timer', timer: 'saved' })
    expect(opened.effects).toMatchObject([{ message: { kind: 'ack' } }])
  })

  test.each([
    [['hub'], ['tick 300000']],
    [['ann'], []],
  ])('is set for the progress of a peer that leaves, unless it is among the members %j', (members, timers) => {
    const setup = { count: 16, options: reliable, state: { members } }
    expect(handled(setup, { kind: 'disconnected', peer: 'ann' }).timers()).toEqual(timers)
  })
})

describe('a save', () => {
  const saved = (count: number) => ({ saved: versionOf(hubAt(count).seen) })
  const peers = { bob: {}, cy: { role: 'server' }, dee: {}, lost: { isLost: true }, other: {} }
  const state = { members: ['hub', 'ann', 'lost'], authors: ['bob', 'cy'], authorsBefore: ['dee'] }

  test.each<[object, object, number, object]>([
    [reliable, {}, 3, { pendingAcks: ['ann', 'bob', 'cy', 'dee'], authors: ['cy'], authorsBefore: [] }],
    [reliable, {}, 2, { authors: ['cy'], authorsBefore: ['bob', 'cy'] }],
    [reliable, saved(3), 3, { pendingAcks: [], authors: ['bob', 'cy'] }],
    [reliable, { members: ['ann'] }, 3, { pendingAcks: [] }],
    [{}, { members: ['ann'] }, 3, { pendingAcks: ['ann', 'bob', 'cy', 'dee', 'other'] }],
  ])(
    'is announced to members and recent authors, or to all on an unreliable network (%#)',
    (options, more, count, expected) => {
      const opened = handled(
        { peers, options, state: { ...state, ...more } },
        { kind: 'saved', seen: hubAt(count).seen },
      )
      expect(opened.state).toMatchObject(expected)
    },
  )

  test.each<[string, Setup, boolean]>([
    ['a server', { ann: { role: 'server' }, state: saved(3) }, true],
    ['an equal, while all is saved', { ann: { role: undefined }, state: saved(3) }, false],
    ['an equal, while a local change is not', { ann: { role: undefined }, state: saved(2) }, true],
    ['a client, while a local change is not', { state: saved(2) }, false],
    ['a client, while a received change is not', { state: saved(3), received: [['bob', ofBob]] }, true],
    ['the server of a non-member', { ann: { role: 'server' }, state: { members: [] } }, false],
  ])('may be awaited after a handshake with %s', (_, setup, isAwaited) => {
    const { step, state } = openStep(setup)
    sending.addAuthors(step, 'ann')
    expect(state.authors).toEqual(isAwaited ? ['ann'] : [])
  })

  test('is awaited by the sender and the connected writers of a change, each once', () => {
    const { step, state } = openStep({ peers, state: saved(3) })
    for (const writer of ['bob', 'bob', 'stranger']) sending.addAuthors(step, 'ann', changeOf(writer).seen)
    expect(state.authors).toEqual(['ann', 'bob'])
  })
})

describe('the delta buffer', () => {
  const entry = { delta: ofBob, bytes: new Uint8Array(20_000), from: 'ann', life: 9 }

  test.each<[PeerSetup, number]>([
    [{ out: at(4) }, 5],
    [{ out: at(3) }, 3],
    [{ out: { ...at(4), life: 8 } }, 4],
    [{ out: { ...at(4), isInStep: true } }, 4],
    [{ out: at(4), transfer: inFragments }, 4],
  ])('counts a sender as up to date only if it was so before (%#)', (ann, next) => {
    const { step, peer } = openStep({ ann })
    sending.record(step, hubAt(4), entry, peer)
    expect(peer.out.next).toBe(next)
  })

  test.each<[Setup, boolean, number]>([
    [{}, true, 0],
    [{}, false, 1],
    [{ peers: { bob: {} } }, true, 1],
  ])('keeps a long encoding only if it may be forwarded (%#)', (setup, hasSender, count) => {
    const { step, peer, state } = openStep(setup)
    sending.record(step, hubAt(4), entry, hasSender ? peer : undefined)
    expect(state.buffer.known).toHaveLength(count)
  })

  test.each([
    [4, true],
    [3, false],
  ])('of %i changes keeps the state before it only while it is complete', (outboxMax, isKept) => {
    const { step, state } = openStep({ options: { outboxMax }, state: { begin: hubAt(0) } })
    sending.record(step, hubAt(4), entry)
    expect(state.begin !== undefined).toBe(isKept)
  })

  test('turns long changes in flight into a download before it drops them', () => {
    const received = [['bob', changeOf('bob', 'a'.repeat(17_000))]] as const
    const ann = { out: { next: 2, flights: [flightOf(2, 17_000)] } }
    const opened = openStep({ count: 0, received, ann, options: { ...reliable, outboxMax: 1 } })
    sending.record(opened.step, hubAt(1), entry)
    expect(opened.peer.download?.upTo).toBe(2)
  })

  test.each<[object, object, boolean]>([
    [{}, {}, true],
    [{ judge() {} }, {}, false],
    [{ judge() {} }, { copied: { from: 'top' } }, true],
  ])(
    'starts after the stored changes, whose state a node with a change filter keeps only as a copy (%#)',
    (options, more, isKept) => {
      const state = { isSending: false, replica: hubAt(3), ...more }
      const peers = { bob: { out: at(0), seen: hubAt(3).seen }, cy: { out: null } }
      const opened = handled(
        { count: 0, ann: { out: at(0) }, peers, options: { ...options, heartbeatMs: 7 }, state },
        { kind: 'timer', timer: 'other' },
      )
      expect(opened.state).toMatchObject({
        isSending: true,
        authorsBefore: ['ann', 'bob', 'cy'],
        pendingAcks: ['ann', 'bob', 'cy'],
      })
      expect([opened.peer.out.base, opened.state.peers.get('bob')?.out?.base]).toEqual([0, 1])
      expect([opened.state.begin !== undefined, opened.timers()]).toEqual([isKept, ['saved 5', 'tick 7']])
    },
  )
})

test.each([
  [1, inFragments, { last: 'ann' }],
  [2, undefined, { last: 'bob' }],
])(
  'an acknowledgement of position %i ends a transfer only if it is progress, and releases its own snapshot',
  (upTo, transfer, snapshot) => {
    const { step, peer, state } = openStep({
      ann: { transfer: inFragments, out: { isSlow: true } },
      state: { snapshot },
    })
    sending.acknowledged(step, peer, { upTo } as never)
    expect([peer.transfer, state.snapshot?.last]).toEqual([transfer, upTo === 1 ? undefined : 'bob'])
  },
)

test('a download ends with the acknowledgement or handshake that confirms it', () => {
  const ann = { seen: hubAt(3).seen, download: { life: 9, stages: [], upTo: 4, goal: 4 } }
  const [acknowledged, greeted] = [openStep({ ann }), openStep({ ann })]
  sending.acknowledged(acknowledged.step, acknowledged.peer, { upTo: 4 } as never)
  sending.onHello(greeted.step, greeted.peer)
  expect([acknowledged.peer.download, greeted.peer.download]).toEqual([undefined, undefined])
})

test.each(['server', 'client'])('stopped streams resume only if a server leaves (%s)', role => {
  const opened = handled(
    { ann: { out: { isStopped: true } }, peers: { bob: { role } } },
    { kind: 'disconnected', peer: 'bob' },
  )
  expect(opened.peer.out.isStopped).toBe(role === 'client')
})

test('only a further stranger evicts the longest silent one of 1,000', () => {
  const stranger = (lastMs: number) => ({ out: null, role: undefined, heardMs: lastMs })
  const peers = { member: stranger(0), oldest: stranger(1), old: stranger(1), ...crowd(996, stranger(2)) }
  const { state, handle } = openStep({ ann: { heardMs: 0 }, peers, state: { members: ['member'] } })
  const message = { kind: 'hello', session: 9, heard: 5, seen: hubAt(3).seen, saved: state.saved, epoch: 0 }
  const evicted = ['message', 'connected', 'message'].map((kind, i) => {
    handle({ kind, from: `new${i}`, message, peer: `new${i}`, role: 'client' })
    return ['ann', 'member', 'oldest', 'old', `new${i}`].filter(name => !state.peers.has(name))
  })
  expect(evicted).toEqual([[], [], ['oldest']])
})

test('only a delta of at most 16 KiB with a lattice is forwarded whole', () => {
  const Both = struct({ ids: growOnlySet<number>(), other: type })
  const [, lattice] = change(Both, replica(Both, 'bob'), ({ ids }) => void ids.add(1))
  const sizes = [new Uint8Array(16_384), new Uint8Array(16_385), undefined]
  expect(sizes.map(bytes => sending.isVague(Both, lattice as never, bytes))).toEqual([true, false, false])
  expect(sending.isVague(type, ofBob, sizes[0])).toBe(false)
})
