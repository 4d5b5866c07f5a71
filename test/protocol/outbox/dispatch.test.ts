// How a node chooses its sources, announces its role, and passes each event to the code for that role.

import { DecodeError } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { fieldSet, noFields } from '../../../src/protocol/base/field-set'
import {
  byClass,
  contactOf,
  moveLink,
  setContact,
  setFollower,
  setOutbox,
  syncedOf,
} from '../../../src/protocol/kernel/outbox-context'
import { assumedHello } from '../../../src/protocol/outbox/client/roles'
import { opened } from '../../../src/protocol/outbox/common/link-receiving'
import { guarded } from '../../../src/protocol/outbox/common/rollback'
import { lacksRuledMaps } from '../../../src/protocol/outbox/common/ruled-maps'
import { replicatedPart } from '../../../src/protocol/outbox/part'
import { serving } from '../../../src/protocol/outbox/serving'
import { chooseSources, termsOf } from '../../../src/protocol/outbox/sources'
import type { Contact, OutboxState, Topology } from '../../../src/protocol/state/outbox-state'
import type { Body, Hello } from '../../../src/protocol/wire/outbox-messages'
import { asClient, node } from '../support/full-node'
import {
  asAuthority,
  dots,
  first,
  none,
  type OpenStep,
  of,
  openClient,
  openSource,
  openStep,
  routesOf,
  second,
  someRows,
  type,
} from './open-step'

type Event = Partial<Contact['event']>
type Peer = [hello: Partial<Hello>, event?: Event]
type Prepare = (step: OpenStep) => unknown
const offline = (topology = asClient) => openStep('me', { topology })
const edge = (...path: string[]): Peer => [{ decides: true, path }, { isDialed: true }]
const lacking = (...names: string[]) => ({ lacks: { eventual: noFields, causal: fieldSet(names) } })
const outbox =
  (parts: Partial<OutboxState>): Prepare =>
  ({ context }) =>
    setOutbox(context, parts)

describe('a follower', () => {
  test.each<[string, Peer, Peer]>([
    ['a server over a neighbor', [{ path: ['top'] }], edge()],
    ['an edge server with a server over one without', edge(), edge('top')],
    ['an edge server with a server over one that follows this store', edge('me'), edge('top')],
    ['an authority over an edge server', edge('top'), [asAuthority]],
    [
      'a server that takes more fields',
      [asAuthority, { writable: 1 }],
      [{ decides: true }, { isDialed: true, writable: 2 }],
    ],
    ['a neighbor with a server over one without', [{}], [{ path: ['top'] }]],
    ['a neighbor with a server over one that follows this store', [{ path: ['top', 'me'] }], [{ path: ['top'] }]],
  ])('prefers %s', (_, worse, better) => {
    const step = offline()
    step.add('a', ...worse)
    step.add('b', ...better)
    chooseSources(step.context, step.settings)
    expect(step.context.outbox.upstream).toBe('b')
  })

  test.each([undefined, 'a', 'b'])('keeps its upstream %s among equal servers, or takes the first', upstream => {
    const { context, settings, add } = offline()
    for (const name of 'abc') add(name, asAuthority)
    setOutbox(context, { upstream })
    chooseSources(context, settings)
    expect(context.outbox.upstream).toBe(upstream ?? 'a')
  })

  const met = outbox({ contacted: 'directly' })

  test.each<[string, Partial<Topology>, Prepare, string[], boolean, boolean?]>([
    ['has never met a server', asClient, () => {}, ['other'], true, true],
    ['is an edge server', asClient, outbox({ decides: true }), [], false],
    ['has the storage of a tab with a server', { decides: false }, met, ['other'], true, true],
    [
      'has lost an undeclared server',
      { decides: false },
      outbox({ contacted: 'directly', hasMetServer: true }),
      [],
      true,
      false,
    ],
    ['is empty and may read more', asClient, met, ['other'], true, false],
    ['is empty and may read less', asClient, step => [met(step), step.lack('other')], [], false],
    ['has data and may read more', asClient, step => [met(step), step.confirm(first)], ['other'], false],
  ])('takes its data from a connected neighbor or not if it %s', (_, topology, prepare, lacks, follows, canReset) => {
    const step = offline(topology)
    step.add('tab', { path: ['top'], ...lacking(...lacks) })
    setOutbox(step.context, { isServing: true })
    prepare(step)
    chooseSources(step.context, step.settings)
    expect(step.sent('follow')).toMatchObject(follows ? [{ to: 'tab', isMutual: false, canReset }] : [])
  })

  test('without a server syncs only with the neighbors that have none either, and share all fields', () => {
    const step = offline()
    step.add('tab')
    step.add('client', {}, { role: 'client' })
    step.add('limited', {}, { hidden: ['other'] })
    step.add('equal', { role: 'equal' }, {}, { isSink: true })
    step.add('below', { path: ['me'] }, {}, { source: openSource })
    chooseSources(step.context, step.settings)
    expect(routesOf(step)).toEqual(['tab follow', 'equal again', 'below unfollow'])
  })

  test.each([
    [{}, true],
    [{ isOffering: true }, false],
    [{ unverified: dots(1) }, false],
  ])('of two servers with %j may keep changes that its upstream lacks: %s', (follower, isMutual) => {
    const { context, settings, add } = openClient()
    add('second', asAuthority)
    setFollower(context, of, follower)
    expect(termsOf(context, settings, 'server')).toEqual({ isMutual, canReset: true })
  })

  test.each<[string, Peer, typeof none, number]>([
    ['an edge server', edge(), none, 1],
    ['an authority', [asAuthority], none, 0],
    ['what may be an edge server', [asAuthority], dots(1), 1],
  ])('lists its entries or not for %s', (_, peer, provisional, count) => {
    const step = offline()
    step.add('server', ...peer)
    setContact(step.context, 'server', { [of]: { ...contactOf(step.context, 'server')[of], received: dots(1) } })
    step.enqueue(first)
    setFollower(step.context, of, { provisional })
    chooseSources(step.context, step.settings)
    expect(step.sent('taken')).toMatchObject(Array(count).fill({ of, dots: dots(1) }))
    expect(contactOf(step.context, 'server')[of].received).toEqual(none)
  })

  test.each<[string, Prepare, boolean]>([
    ['nothing', () => {}, true],
    ['a change from its server', step => step.confirm(first), false],
    ['only an import', step => [step.confirm(first), setFollower(step.context, of, { unverified: dots(1) })], true],
    ['an empty server', ({ context }) => setFollower(context, of, { isUpstreamEmpty: true }), false],
    ['a patch', step => step.setRowsHooks({ hasPatch: () => true }), false],
    ['some rows', step => [step.confirm(first), step.lack(someRows)], true],
    ['all rows', step => [step.lack(someRows), step.setRowsHooks({ hasAllRows: () => true })], false],
  ])('with %s waits or not for a map that its rules read', (_, prepare, waits) => {
    const step = offline({ ...asClient, ruledMaps: [{ of, name: 'cells' }] })
    prepare(step)
    expect(byClass(each => lacksRuledMaps(step.context, step.settings, each))).toEqual({
      eventual: false,
      causal: waits,
    })
  })
})

describe('the role of a store', () => {
  const start = (topology: Partial<Topology>, previous?: object) => {
    const machine = node({ eventual: type, causal: type, strong: [], topology })({ id: 'me' })
    const event = {
      kind: 'start',
      records: new Map(),
      damaged: [],
      members: [],
      epoch: 0,
      wallMs: 1,
      monotonicMs: 0,
      random: 2,
      previous,
    }
    return machine.step(machine.initial, event as never).state.outbox
  }

  test.each<[Partial<Topology>, Partial<OutboxState>, Partial<OutboxState>]>([
    [{ mayDial: true }, { isEdge: true }, { role: 'follower', decides: true, isEdge: true, expectsServer: true }],
    [{}, { isEdge: true }, { decides: false, isEdge: false, expectsServer: false }],
    [{ mayDial: true }, { expectsServer: true }, { isEdge: false, expectsServer: true }],
    [{ isRelayed: true }, {}, { role: 'authority', decides: true }],
    [
      {},
      { contacted: 'directly', earlierOwners: ['oldest'] },
      { contacted: 'directly', earlierOwners: ['oldest', 'old'] },
    ],
  ])('with %j continues that of a previous node with %j', (topology, before, expected) => {
    const previous = openStep('old~2', { topology: { decides: false } }).context
    setOutbox(previous, before)
    expect(start({ decides: false, ...topology }, previous)).toMatchObject(expected)
  })
})

describe('a message', () => {
  const deliver = ({ context, settings }: Pick<OpenStep, 'context' | 'settings'>, from: string, body: object) =>
    serving.route(context, settings, contactOf(context, from), { to: 'outbox', body: body as Body })

  test.each<[string, boolean, Partial<Contact>, boolean]>([
    ['hello', true, { isSink: true }, true],
    ['hello', true, {}, false],
    ['fragment', true, { isSink: true }, false],
    ['part', true, { isSink: true }, false],
    ['hello', false, { isSink: true }, true],
    ['changes', false, { isSink: true }, false],
    ['hello', false, { source: { ...openSource, isOpen: false } }, false],
  ])(
    'of anti-entropy (%s) brings a server (%s) or a tab no data from a follower',
    (kind, isServer, contact, isPassed) => {
      const { context, settings, add } = offline(isServer ? {} : asClient)
      const step = vi.fn(state => ({ state, effects: [] }))
      add('peer', {}, {}, contact)
      const watched = { ...settings, [of]: { ...settings[of], machine: { ...settings[of].machine, step } } }
      serving.route(context, watched, contactOf(context, 'peer'), { to: of, sync: { kind } as never })
      expect(step).toHaveBeenCalledTimes(Number(isPassed))
    },
  )

  test.each<[Event, boolean, boolean, number]>([
    [{ role: 'client' }, true, false, 1],
    [{}, true, false, 1],
    [{ role: 'server' }, true, true, 1],
    [{}, false, true, 0],
  ])(
    'with the role of a known peer (%j) that asks for ours (%s) starts the link over or not',
    (event, isAsking, isSink, hellos) => {
      const step = offline({})
      step.add('peer', {}, event, { isSink: true })
      deliver(step, 'peer', { ...assumedHello('follower', false), isAsking })
      expect([contactOf(step.context, 'peer').isSink, step.sent('hello').length]).toEqual([isSink, hellos])
    },
  )

  test.each<[string, string, Partial<Contact>, boolean, boolean]>([
    ['its upstream', 'server', {}, false, true],
    ['a second server that has answered', 'second', { source: openSource }, false, true],
    ['a second server that the upstream knows of', 'second', {}, true, true],
    ['a second server that has not answered', 'second', { source: { ...openSource, isOpen: false } }, false, false],
  ])(
    'with a new role of %s repeats the handshake with the upstream or not',
    (_, from, contact, isMutual, isRepeated) => {
      const step = openClient()
      step.add(from, asAuthority, {}, contact)
      step.add('server', asAuthority, { isDialed: true }, { source: { ...openSource, isMutual } })
      deliver(step, from, assumedHello('follower', from === 'server'))
      expect(routesOf(step).includes('server follow')).toBe(isRepeated)
    },
  )

  test.each([
    ['malformed', of, ['open', 'open'], 1],
    ['upgrade', of, ['open', 'asked'], 0],
    ['upgrade', undefined, ['asked', 'asked'], 0],
  ] as const)(
    'that cannot be read (%s, about %s) changes nothing, and blocks or disconnects its sender',
    (code, each, states, disconnects) => {
      const step = offline({})
      const { context } = step
      step.add('peer')
      byClass(of => moveLink(context, 'peer', of, opened))
      step.syncWith('peer')
      const peer = context[of].sync.peers.get('peer')
      const run = () => {
        step.confirm(first)
        context.effects.push({ kind: 'note', note: 'dropped' })
        context.gained.push({ of, delta: undefined })
        context.joined.push({ of, delta: first.delta, isUnverified: false })
        throw new DecodeError(code, 0, 'a', 'b')
      }
      guarded(context, 'peer', run, {
        to: 'outbox',
        body: each ? { kind: 'await', of: each, dots: none } : { kind: 'again' },
      })
      expect([syncedOf(context, of).seen, context.gained, context.joined, context.effects.length]).toEqual([
        none,
        [],
        [],
        disconnects,
      ])
      expect(Object.values(byClass(of => contactOf(context, 'peer')[of].receiving.state))).toEqual(states)
      expect(context[of].sync.peers.get('peer') === peer).toBe(code === 'malformed')
      expect(() => guarded(context, 'peer', () => JSON.parse(''))).toThrow(SyntaxError)
    },
  )
})

describe('a client', () => {
  /** Runs a step of a client, and returns whether it has submitted and which timers it has started. */
  function run(step: OpenStep, act: Prepare) {
    const { context, settings } = step
    const before = { ...context, aheadMs: 0 }
    context.effects.length = 0
    act(step)
    replicatedPart(settings).afterEvent?.(context, before)
    return context.effects.flatMap(effect =>
      effect.kind === 'send'
        ? 'sent'
        : effect.kind === 'timer' && effect.timer === 'outbox submit'
          ? effect.afterMs
          : [],
    )
  }
  const batching = () => openClient('bob', { sync: { batchMs: 10 } })
  const fire =
    (name: string): Prepare =>
    ({ context, settings }) =>
      replicatedPart(settings).timer?.(context, ['outbox', name])
  const ask =
    (request: object): Prepare =>
    ({ context, settings }) =>
      replicatedPart(settings).request?.(context, { request, operation: 'op/1' } as never)

  test.each([
    [4, [5]],
    [5, ['sent']],
  ])('sends its first change at once, and batches one that follows after %i ms or not', (ms, expected) => {
    const step = batching()
    expect(run(step, () => step.enqueue(first))).toEqual(['sent'])
    step.wait(ms)
    expect(run(step, () => step.enqueue(second))).toEqual(expected)
    expect(run(step, outbox({ timers: { ...step.context.outbox.timers } }))).toEqual([])
    expect(run(step, ask({ kind: 'flush' }))).toEqual(ms < 5 ? ['sent'] : [])
  })

  test.each([
    [16, ['sent'], []],
    [17, [5], ['sent']],
  ])('with %i peers sends a change at once or after one timer', (count, now, later) => {
    const step = batching()
    for (let at = 1; at < count; at++) step.add(`tab${at}`)
    expect([run(step, () => {}), run(step, () => step.enqueue(first)), run(step, fire('submit'))]).toEqual([
      [],
      now,
      later,
    ])
  })
})
