// The verdict of a sync machine on the changes of a peer, and the sender's answer to a rejection.

import { type AnyCrdt, change, lwwMap, merge, type Replica, replica, struct } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { emptyContext, rangeContext } from '../../../../src/clocks/causal-context'
import { admit } from '../../../../src/protocol/sync/core/change-filter'
import { bufferPush, emptyBuffer } from '../../../../src/protocol/sync/core/delta-buffer'
import type { Step } from '../../../../src/protocol/sync/core/extensions'
import { receiving } from '../../../../src/protocol/sync/core/receiving'
import { copyStream, flightOf, type OutStream } from '../../../../src/protocol/sync/core/stream'
import { copyPeer, copyState, type Peer } from '../../../../src/protocol/sync/core/sync-state'

const type: AnyCrdt = struct({ cells: lwwMap<number>() })
const none = emptyContext()
let author: Replica<AnyCrdt> = replica(type, 'ann')
const deltas = [...'abc'].map(key => {
  const [next, delta] = change(type, author, ({ cells }) => void cells.set(key, 1))
  author = next
  return delta
})
const dots = (from: number, to = from) => rangeContext(author.id, from, to)

function stepWith(options: object = {}, state: object = {}, event: object = {}) {
  const before = copyState({ session: 5, replica: replica(type, 'me'), buffer: emptyBuffer(none, 64), ...state })
  return {
    ...{ before, state: { ...before }, nowMs: 0, effects: [], sending: { sendTo: vi.fn() } },
    ...{ options: { type, clockAheadMs: Infinity, ...options }, event: { wallMs: 0, ...event } },
  } as unknown as Step
}

describe('a change', () => {
  function verdictOf(step: Step, role: Peer['role'], stampMs = 0) {
    const delta = { ...deltas[1]!, stamp: stampMs * 1024 }
    const isAccepted = admit(step, copyPeer('ann', { role }), 1, delta, merge(type, step.state.replica, deltas[1]!))
    const last = step.effects.at(-1)
    return isAccepted
      ? 'accepted'
      : last?.kind === 'send'
        ? last.message
        : last?.kind === 'note'
          ? 'postponed'
          : last?.kind
  }
  const rejected = (more: object = {}) => expect.objectContaining({ kind: 'rejected', seen: dots(2), ...more })

  test('that does not fit is rejected for a client, and disconnects an equal peer', () => {
    const verdicts = (['client', undefined] as const).map(role => verdictOf(stepWith({ fits: () => 'Full.' }), role))
    expect(verdicts).toEqual([rejected({ reason: 'Full.' }), 'refused'])
  })

  test.each<[string, object, Peer['role'], unknown]>([
    [
      'is rejected again in the name of its first judge',
      {},
      'client',
      rejected({ word: 'top', wallMs: undefined, again: none }),
    ],
    ['gets the time if its clock was fast', { isFast: true }, 'client', rejected({ wallMs: 7 })],
    ['is accepted from a server', {}, 'server', 'accepted'],
    ['is accepted from its judge', { peer: 'ann' }, undefined, 'accepted'],
    ['is accepted if it was discarded only together with another', { dots: dots(2, 3) }, undefined, 'accepted'],
    [
      'is rejected if it was replayed with another',
      { dots: dots(2, 3), reason: '' },
      undefined,
      rejected({ again: dots(2, 3) }),
    ],
  ])('that was discarded here %s', (_, more, role, expected) => {
    const barred = [{ dots: dots(2), peer: 'top', reason: 'No.', data: [], ...more }]
    expect(verdictOf(stepWith({ clockAheadMs: 5000 }, { barred }, { wallMs: 7 }), role)).toEqual(expected)
  })

  const yearMs = 365 * 86_400_000
  const withData = { replica: replica(type, 'me', deltas[0]) }

  test.each<[string, Peer['role'], number, object, object, unknown]>([
    ['a client at the limit', 'client', 6000, {}, {}, 'accepted'],
    ['a client within a jump of this clock', 'client', 6001, {}, {}, 'postponed'],
    ['a client beyond that', 'client', 7001, {}, {}, rejected({ wallMs: 2000 })],
    ['a server', 'server', 2 * yearMs, {}, withData, 'accepted'],
    ['an equal within a year', undefined, yearMs, {}, withData, 'accepted'],
    ['an equal within a year, under a rule', undefined, yearMs, { judge: () => undefined }, withData, rejected()],
    ['an equal beyond a year', undefined, 2 * yearMs, {}, withData, rejected()],
    ['an equal beyond a year, at an empty store', undefined, 2 * yearMs, {}, {}, 'accepted'],
  ])('from the future is checked for %s', (_, role, stampMs, options, state, expected) => {
    const step = stepWith({ clockAheadMs: 5000, ...options }, state, { time: { fromMs: 1000, toMs: 2000 } })
    expect(verdictOf(step, role, stampMs)).toEqual(expected)
  })
})

describe('a rejection', () => {
  /** The delta buffer has the changes 2 and 3, from the given peers. */
  function reject(seen: typeof none, sources: (string | undefined)[] = [], out: Partial<OutStream> = {}) {
    const buffer = [1, 2].reduce(
      (all, at) =>
        bufferPush(type, all, { delta: deltas[at]!, bytes: undefined, from: sources[at - 1], life: 0 }, none),
      emptyBuffer<AnyCrdt>(dots(1), 64),
    )
    const stream = copyStream({ life: 1, base: 1, next: 3, retries: 2, flights: [flightOf(3, 1, dots(1, 3))], ...out })
    const peers = stepWith()
      .state.peers.with(
        'top',
        copyPeer('top', { role: 'server', out: stream, download: {} as never, transfer: {} as never }),
      )
      .with('other', copyPeer('other', { role: 'server' }))
      .with('lost', copyPeer('lost', { role: 'server', isLost: true }))
    const step = stepWith({}, { buffer, peers })
    receiving.receiveRejection(step, 'top', {
      kind: 'rejected',
      session: 5,
      by: 1,
      seen,
      again: none,
      reason: 'No.',
      data: [],
    } as never)
    const reports = step.effects.flatMap(each =>
      each.kind === 'rejected' ? { origin: each.origin, data: each.data } : [],
    )
    return { step, reports, peer: step.state.peers.get('top')! }
  }

  test('of several changes resends them one at a time, from the start', () => {
    const { step, reports, peer } = reject(dots(2, 3))
    expect([reports, peer.download, peer.transfer]).toEqual([[], undefined, undefined])
    expect(peer.out).toMatchObject({ next: 1, flights: [], retries: 0, singlyUpTo: 3, isStopped: false })
    expect(step.sending?.sendTo).toHaveBeenCalledTimes(1)
  })

  test.each<[string, typeof none, (string | undefined)[], string?, string[]?]>([
    ['a local change', dots(2), [], 'made', ['cells']],
    ["a client's change", dots(2), ['ann'], 'passed', ['cells']],
    ["the rejecting server's own change", dots(2), ['top'], 'passed', ['cells']],
    ["a lost server's change", dots(2), ['lost'], 'passed', ['cells']],
    ["another server's change", dots(2), ['other']],
    ['changes that cannot be sent separately', dots(1, 2), ['other'], 'mixed', []],
  ])('of %s stops the stream', (_, seen, sources, origin, data) => {
    const { reports, peer } = reject(seen, sources)
    expect([reports, peer.out?.isStopped]).toEqual([origin ? [{ origin, data }] : [], true])
  })

  test.each<[string, Partial<OutStream>]>([
    ['is repeated', { isStopped: true }],
    ['is for another session', { life: 2 }],
    [
      'is for an earlier message than the single change in flight',
      { singlyUpTo: 3, flights: [flightOf(2, 1, dots(2))] },
    ],
  ])('that %s is ignored', (_, out) => {
    const { step, reports } = reject(dots(2, 3), [], out)
    expect([reports, step.state.peers === step.before.peers]).toEqual([[], true])
  })
})
