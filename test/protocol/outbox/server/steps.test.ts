// Single steps of a server, with their exact messages.

import { lwwMap, replica, struct } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { emptyContext, rangeContext } from '../../../../src/clocks/causal-context'
import { replicaMapOf } from '../../../../src/clocks/checked/replica-map'
import { replicaId } from '../../../../src/clocks/replica-id'
import {
  contactOf,
  moveLink,
  serversOf,
  setClass,
  setContact,
  setDisk,
  setOutbox,
  setServers,
} from '../../../../src/protocol/kernel/outbox-context'
import { assumedHello } from '../../../../src/protocol/outbox/client/roles'
import { postInOrder, submitTo } from '../../../../src/protocol/outbox/client/submit'
import { uploading } from '../../../../src/protocol/outbox/client/uploading'
import { parked } from '../../../../src/protocol/outbox/common/link-receiving'
import { isTrusted } from '../../../../src/protocol/outbox/common/other-servers'
import { refuseFork } from '../../../../src/protocol/outbox/common/seen-dots'
import type { Inbound } from '../../../../src/protocol/outbox/common/settings'
import { refuseIfResetNeeded } from '../../../../src/protocol/outbox/earlier-releases'
import {
  addHolds,
  advanceHolds,
  heldInStream,
  receiveHeld,
  receiveHold,
  repeatHolds,
  requestHolds,
} from '../../../../src/protocol/outbox/peers/holds'
import { stopAwaitingAuthors } from '../../../../src/protocol/outbox/repair/server-await-author'
import { mayVoid } from '../../../../src/protocol/outbox/server/checks'
import { addAwaited, reportSaved } from '../../../../src/protocol/outbox/server/saved-reports'
import { newLink } from '../../../../src/protocol/state/link'
import { emptyOutboxState, newContact } from '../../../../src/protocol/state/outbox-state'
import type { Held, Hold } from '../../../../src/protocol/wire/outbox-messages'

const [of, type, none] = ['eventual' as const, struct({ cells: lwwMap() }), emptyContext()]
const ann = replicaId('ann', 1)
const dots = (from: number, to = from) => rangeContext(ann, from, to)
const entry = { delta: { ...replica(type, 'ann'), seen: dots(1) }, undoes: undefined, isVoid: false }

/** Returns the server `b`, which is connected to the servers `a` and `c` and to the client `ann`. */
function server(members = ['a', 'b', 'c'], isRelayed = false) {
  const sync = { replica: { seen: none }, matrix: { rows: {} } }
  const [moment, changeFilter, decide] = [{ monotonicMs: 100 }, vi.fn(), vi.fn()]
  const outbox = { ...emptyOutboxState(), role: 'authority' }
  const inbound = {
    context: { self: 'b', members: { members }, moment, effects: [], outbox, eventual: { sync } },
    settings: {
      options: { isRelayed },
      limits: { writersMax: 1 },
      changeFilter,
      eventual: { of, type },
      causal: { type },
    },
    from: 'ann',
    of,
  } as unknown as Inbound
  const { context, settings } = inbound
  for (const peer of ['a', 'c', 'ann']) {
    const hello = assumedHello(peer === 'ann' ? 'follower' : 'authority', peer !== 'ann')
    setContact(context, peer, { ...newContact, hello, isSink: peer === 'ann', event: { peer } as never })
  }
  /** Removes the effects, and returns the messages among them. */
  const sent = () =>
    context.effects
      .splice(0)
      .flatMap(effect =>
        effect.kind === 'send' && 'body' in effect.message ? { to: effect.to, ...(effect.message.body as object) } : [],
      )
  const advance = () => advanceHolds(context, settings, of, decide)
  return { inbound, context, settings, sync, moment, changeFilter, decide, sent, advance }
}

describe('a hold, the promise of a server not to decide about a change alone,', () => {
  const hold = (from: string, more?: Partial<Hold>): Hold => ({
    kind: 'hold',
    of,
    round: 1,
    dots: dots(1),
    path: [from],
    asked: ['a', 'b', 'c'],
    ...more,
  })
  const held = (by: string, more?: Partial<Held>): Held => ({ ...hold('b'), kind: 'held', by, dots: none, ...more })

  test('is needed from every member in the current round, together with the changes that it had decided', () => {
    const { inbound, context, sync, moment, sent, advance, decide } = server()
    requestHolds(inbound, [entry])
    expect(sent()).toEqual(['a', 'c'].map(to => ({ to, ...hold('b', { asked: ['a', 'c'] }) })))
    expect(contactOf(context, 'ann')[of].receiving.state).toBe('holding')
    moment.monotonicMs += 60_000
    for (const answer of [held('a'), held('c', { round: 0 }), held('c', { dots: dots(1) })]) {
      receiveHeld(context, answer)
      expect(advance()).toBe(false)
    }
    sync.replica.seen = dots(1)
    expect([advance(), advance()]).toEqual([true, false])
    expect(decide.mock.calls).toMatchObject([[{ from: 'ann' }, { entries: [entry] }]])
  })

  test('of a server that is no member is awaited for 2 s', () => {
    const { inbound, moment, advance } = server(['b'])
    requestHolds(inbound, [entry])
    moment.monotonicMs += 1999
    expect(advance()).toBe(false)
    moment.monotonicMs++
    expect(advance()).toBe(true)
  })

  test('is requested again, with one warning after 10 s that names the silent servers', () => {
    const { inbound, context, settings, moment, sent } = server(undefined, true)
    requestHolds(inbound, [entry])
    receiveHeld(context, held('a'))
    heldInStream(context, of, 0)
    const requests = sent()
    const warnings = [9999, 1, 2000].map(ms => {
      moment.monotonicMs += ms
      repeatHolds(context, settings)
      const found = context.effects.filter(({ kind }) => kind === 'warning')
      expect(sent()).toEqual(requests)
      return found
    })
    expect(warnings).toMatchObject([[], [{ text: expect.stringContaining('for "c", the relay engine.') }], []])
  })

  test.each(['its write', 'an unsaved rejection', 'a waiting change'])(
    'is granted once, and only after %s',
    obstacle => {
      const { context, settings, sent, advance } = server()
      for (const round of [1, 2, 2]) receiveHold(context, settings, 'a', hold('a', { round }))
      receiveHold(context, settings, 'c', hold('c'))
      expect([serversOf(context, of).holds, context.outbox[of].disk.isLedgerDirty]).toEqual([dots(1), true])
      for (const now of [obstacle, 'nothing']) {
        expect(sent()).toEqual([])
        setDisk(context, of, { holds: now === 'its write' ? none : dots(1) })
        setClass(context, of, { unsavedVoids: dots(now === 'an unsaved rejection' ? 1 : 2) })
        moveLink(context, 'ann', of, () =>
          parked(newLink, { changes: now === 'a waiting change' ? [entry] : [] } as never, false),
        )
        while (advance());
      }
      expect(sent()).toMatchObject([
        { to: 'a', round: 1 },
        { to: 'a', round: 2 },
        { to: 'c', kind: 'held', by: 'b' },
      ])
    },
  )

  test.each([
    ['a', 1, [{ kind: 'hold', round: 2 }, { kind: 'hold', round: 2 }, { kind: 'held' }]],
    ['c', 1, []],
    ['a', 2, [{ kind: 'held' }]],
    ['c', 2, [{ kind: 'held' }]],
  ])('goes to the lower name if b wants change 1 and %s wants change %i', (from, counter, messages) => {
    const { inbound, context, settings, sent, advance, decide } = server()
    requestHolds(inbound, [entry])
    sent()
    setDisk(context, of, { holds: dots(1, 2) })
    receiveHold(context, settings, from, hold(from, { dots: dots(counter) }))
    while (advance());
    expect(sent()).toMatchObject(messages)
    expect([serversOf(context, of).waiting.length, decide.mock.calls]).toEqual([1, []])
  })

  test('is relayed between servers that are not connected, but not in a cycle or under another name', () => {
    const { context, settings, sent } = server()
    for (const path of [['b', 'a'], ['x'], ['a']])
      receiveHold(context, settings, 'a', hold('a', { path, asked: ['b'] }))
    for (const origin of ['a', 'gone']) receiveHeld(context, held('c', { path: [origin, 'b'] }))
    expect(sent()).toMatchObject([
      { to: 'c', kind: 'hold', path: ['a', 'b'], asked: ['b', 'c'] },
      { to: 'a', kind: 'held', path: ['a'], by: 'c' },
    ])
  })

  test('may not exceed the limit of writers', () => {
    const { context, settings } = server()
    addHolds(context, settings, of, dots(1))
    const other = rangeContext(replicaId('bob', 1), 1, 1)
    expect(() => addHolds(context, settings, of, other)).toThrow(expect.objectContaining({ code: 'limit' }))
  })

  test('is accepted only from a server that may read and write all fields', () => {
    const { context, settings, changeFilter } = server()
    setContact(context, 'c', { event: { hidden: ['cells'] } as never })
    expect(['a', 'c', 'ann'].map(name => isTrusted(context, settings, name))).toEqual([true, false, false])
    changeFilter.mockReturnValue('No')
    expect(isTrusted(context, settings, 'a')).toBe(false)
  })
})

test('a client learns once that a majority has saved its change, and once that all members have', () => {
  const { inbound, context, settings, sync, sent } = server()
  const reports = ['b', 'ab', 'ab', 'abc', 'abc'].map((saved, at) => {
    sync.matrix.rows = replicaMapOf(Array.from(saved, name => [name as never, replicaMapOf([[ann, 1]])]))
    if (at === 0) addAwaited(inbound, dots(1))
    reportSaved(context, settings)
    return sent()
  })
  const report = (ofC: unknown) => [{ to: 'ann', dots: dots(1), by: [dots(1), dots(1), ofC].map(dots => ({ dots })) }]
  expect(reports).toMatchObject([[], report(none), [], report(dots(1)), []])
  expect(context.outbox.awaiting).toEqual([])
})

test.each([
  ['its read-only author', 'ann', 'No', {}, true],
  ['a read-only tab of its connected author', 'ann~2', 'No', {}, false],
  ['another writer', 'bob', undefined, {}, true],
  ['a writer who has it from an edge server', 'bob', undefined, { isForeign: true }, false],
  ['a writer whose edge server has refused it', 'bob', undefined, { isForeign: true, isVoid: true }, true],
])('the rejection of a change is final only for some senders: %s', (_, from, refusal, flags, isFinal) => {
  const { inbound, changeFilter } = server()
  changeFilter.mockReturnValue(refusal)
  expect(mayVoid({ ...inbound, from }, { ...entry, ...flags })).toBe(isFinal)
})

test('a client that waits for a lost row is asked to resubmit once, when its wait ends', () => {
  const { context, moment, sent } = server()
  setServers(context, of, { forAuthors: { untilMs: 101, senders: ['ann', 'a', 'gone'] } })
  stopAwaitingAuthors(context)
  expect(context.effects.splice(0)).toMatchObject([{ kind: 'timer', afterMs: 1 }])
  moment.monotonicMs++
  setOutbox(context, { timers: {} })
  for (const _ of [1, 2]) stopAwaitingAuthors(context)
  expect([sent(), context.outbox.timers]).toEqual([[{ to: 'ann', kind: 'resend', of, isSplit: true }], {}])
})

test.each([1, 2])(
  'a client of an earlier release with %i changes is refused if it has the partly lost second',
  count => {
    const { context } = server()
    setClass(context, of, { repaired: dots(2) })
    expect(
      refuseIfResetNeeded(context, 'ann', { to: of, sync: { kind: 'hello', seen: dots(1, count) } } as never),
    ).toBe(count > 1)
    expect(context.effects).toMatchObject(count > 1 ? [{ kind: 'disconnect', peer: 'ann' }] : [])
  },
)

test.each(['seen', 'ahead'])('a delta whose `%s` has a change that this writer never made is refused', part => {
  const check = (counter: number) => () =>
    refuseFork({ ...entry.delta, id: ann }, { ...entry.delta, seen: none, [part]: dots(counter) })
  expect(check(1)).not.toThrow()
  expect(check(2)).toThrow(expect.objectContaining({ name: 'ForkedReplicaError' }))
})

test('a message above 64 KiB is sent in chunks, eight per step, and later messages wait behind it', () => {
  const { context, settings, sent } = server()
  const fields = { of, isRestart: true, isJoined: true, version: none, missing: none, standing: none }
  for (const length of [2 ** 16, 2 ** 19, 1])
    postInOrder(context, settings, 'a', { kind: 'submit', ...fields, bytes: new Uint8Array(length) })
  const steps = [true, false, false].map(isSlow => {
    setContact(context, 'a', { isSlow })
    submitTo(context, { ...settings, uploading: () => uploading }, 'a', () => false)
    return sent()
  })
  const chunk = (at: number) => ({ isFirst: at === 0, isLast: at === 8 })
  expect(steps).toMatchObject([
    [{ kind: 'submit' }],
    [0, 1, 2, 3, 4, 5, 6, 7].map(chunk),
    [chunk(8), { kind: 'submit' }],
  ])
  expect(context.outbox.timers.submit).toBe(true)
})
