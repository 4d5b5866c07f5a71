// Single steps between the tabs of one storage, and between other neighbors. The *holder* has the lock of the storage.

import { encode } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { fieldSet, noFields } from '../../../../src/protocol/base/field-set'
import { emptyLedger } from '../../../../src/protocol/base/ledger'
import { userPseudoField } from '../../../../src/protocol/base/pseudo-fields'
import {
  contactOf,
  noteOnLink,
  setClass,
  setContact,
  setDisk,
  setFollower,
  setOutbox,
} from '../../../../src/protocol/kernel/outbox-context'
import { assumedHello } from '../../../../src/protocol/outbox/client/roles'
import {
  advanceFirstCopy,
  beginFirstCopy,
  hashOf,
  mayFollow,
  tickFirstCopy,
} from '../../../../src/protocol/outbox/tabs/first-copy'
import { forwardRepairs } from '../../../../src/protocol/outbox/tabs/forwarded-repairs'
import { listEntries, receiveList } from '../../../../src/protocol/outbox/tabs/held-entries'
import { tendNeighbors } from '../../../../src/protocol/outbox/tabs/neighbors'
import { meetTab, tabsPart } from '../../../../src/protocol/outbox/tabs/part'
import { mustWait, needsDecided, submitToAll } from '../../../../src/protocol/outbox/tabs/send-entries'
import type { Contact } from '../../../../src/protocol/state/outbox-state'
import type { WithTabs } from '../../../../src/protocol/state/tab-state'
import type { Body, Hello, Repair } from '../../../../src/protocol/wire/outbox-messages'
import { asClient } from '../../support/full-node'
import {
  dots,
  first,
  losing,
  none,
  type OpenStep,
  of,
  openClient,
  openSource,
  rejecting,
  routesOf,
  second,
  someRows,
  type,
} from '../open-step'

type Event = Partial<Contact['event']>
type Prepare = (step: OpenStep) => unknown
const asTab = { level: 6, isTab: true }
const causal = (dots = none) => ({ eventual: none, causal: dots })
const lacking = (...names: string[]) => ({ lacks: { eventual: noFields, causal: fieldSet(names) } })

/** Returns a tab that is connected to its server and to the tab `other`. */
function tab(isHolder: boolean) {
  const step = openClient('bob', { isVolatile: !isHolder })
  const part = tabsPart({ eventual: type, causal: type, isVolatile: !isHolder } as never)
  const context = Object.assign(step.context, part.initial as WithTabs)
  context.parts = [...context.parts, part]
  step.setTraffic({ local: () => ({ storage: 'disk', user: '', hasTabs: true, view: 'all' }) })
  step.add('other', {}, asTab)
  const receive = (kind: string, body: object, from = 'other') =>
    part.message?.(context, from, { to: 'tabs', kind, ...body } as never)
  return {
    ...step,
    context,
    part,
    receive,
    meet: (more: object = {}) =>
      receive('hello', {
        storage: hashOf('disk'),
        view: hashOf('all'),
        writers: [],
        isHolder: !isHolder,
        isAsking: false,
        ...more,
      }),
    /** Runs a whole step, and returns its messages to other tabs and its timers. */
    run(act: () => unknown = () => {}) {
      const before = { ...context, aheadMs: 0 }
      context.effects.length = 0
      act()
      part.afterEvent?.(context, before)
      return context.effects.flatMap((effect): object[] =>
        effect.kind === 'send'
          ? effect.message.to === 'tabs'
            ? [effect.message]
            : []
          : effect.kind === 'timer' && effect.timer === 'tabs'
            ? [effect]
            : [],
      )
    },
  }
}
type Tab = ReturnType<typeof tab>

describe('the handshake of tabs', () => {
  test.each<[string, Event, boolean]>([
    ['other', asTab, true],
    ['bob~2', { level: 6 }, true],
    ['other', { level: 6 }, false],
    ['other', { ...asTab, level: 5 }, false],
    ['other', { ...asTab, role: 'client' }, false],
    ['other', { ...asTab, hidden: ['cells'] }, false],
    ['other', { ...asTab, readers: new Map([['cells', {} as never]]) }, false],
  ])('is offered to %s with %j: %s', (peer, event, isOffered) => {
    const step = tab(true)
    step.add(peer, {}, event)
    expect(step.run(() => meetTab(step.context, peer, true))).toMatchObject(
      isOffered ? [{ kind: 'hello', isHolder: true, isAsking: true }] : [],
    )
  })

  test.each<[string, boolean, object, number]>([
    ['a waiting tab', true, {}, 1],
    ['another storage', true, { storage: 1 }, 0],
    ['a second holder', true, { isHolder: true }, 0],
    ['a second waiting tab', false, { isHolder: false }, 1],
  ])('is accepted or not from %s', (_, isHolder, hello, count) => {
    const step = tab(isHolder)
    step.meet(hello)
    expect(step.context.tabs.siblings.size).toBe(count)
  })

  test('is needed before any other message counts, and only the holder reports writes', () => {
    const step = tab(false)
    const state = () => {
      step.receive('fetch', { dots: causal(dots(1)) })
      step.receive('filters', { ids: ['a'] })
      step.receive('saved', { dots: causal(dots(1)), isWhole: true })
      return [step.follower().wanted, step.context.tabs.filters?.size, step.context.tabs.saved]
    }
    expect(state()).toEqual([none, undefined, undefined])
    step.meet({ isHolder: false })
    expect(state()).toEqual([dots(1), 1, undefined])
    step.part.connected?.(step.context, { kind: 'connected', peer: 'other' })
    expect([step.context.tabs.siblings.size, step.context.tabs.filters?.size]).toEqual([0, 0])
  })
})

describe('the holder', () => {
  const saved = (dots: typeof none, isWhole: boolean) => ({ kind: 'saved', dots: causal(dots), isWhole })

  test('reports all that is on disk, then only the news, and all again after a loss or a reconnect', () => {
    const step = tab(true)
    const save = (saved: typeof none) => step.run(() => setDisk(step.context, of, { saved }))
    expect(step.run(() => step.meet({ isAsking: true }))).toMatchObject([saved(none, true)])
    expect([save(dots(1)), save(dots(1, 2)), save(dots(1, 2)), save(dots(2))]).toMatchObject([
      [saved(dots(1), false)],
      [saved(dots(2), false)],
      [],
      [saved(dots(2), true)],
    ])
    expect(step.run(() => step.meet({ isAsking: true }))).toMatchObject([
      { kind: 'hello', isAsking: false },
      saved(dots(2), true),
    ])
    const disk = { ...step.context[of].disk, saved: dots(1) }
    expect(step.run(() => Object.assign(step.context, { [of]: { ...step.context[of], disk } }))).toMatchObject([
      saved(dots(1), false),
    ])
  })

  test('reports nothing as saved while it lacks a field that the other tab has', () => {
    const step = tab(true)
    setDisk(step.context, of, { saved: dots(1) })
    step.run(step.meet)
    expect(step.run(() => step.lack('other'))).toMatchObject([saved(none, true)])
    expect(step.run(() => step.add('other', lacking('other'), asTab))).toMatchObject([saved(dots(1), false)])
  })
})

describe('a waiting tab', () => {
  const report = (step: Tab, dots: typeof none, isWhole = false) =>
    step.run(() => step.receive('saved', { dots: causal(dots), isWhole }))

  test.each(['saves its changes', 'leaves'])('that closes waits until the holder %s', end => {
    const step = tab(false)
    step.meet()
    step.enqueue(first, second)
    step.run(() => step.part.request?.(step.context, { request: { kind: 'quit' } } as never))
    report(step, dots(2))
    report(step, dots(1), true)
    expect(step.context.tabs.awaited).toEqual(causal(dots(1, 2)))
    if (end === 'leaves') step.run(() => step.part.disconnected?.(step.context, 'other', false))
    else report(step, dots(2))
    expect(step.context.tabs.awaited).toBeUndefined()
  })

  test('with some rows asks the holder to fetch the confirmed changes that are not on disk, once per timer', () => {
    const step = tab(false)
    const fire = () => step.run(() => step.part.timer?.(step.context, ['tabs']))
    const timer = [{ kind: 'timer' }]
    step.lack(someRows)
    expect(step.run(() => step.confirm(first))).toEqual([])
    expect([fire(), step.run(step.meet), step.run(() => step.enqueue(second))]).toMatchObject([[], timer, []])
    expect(fire()).toMatchObject([{ kind: 'fetch', dots: causal(dots(1)) }])
    expect([report(step, dots(1)), step.run(() => setFollower(step.context, of, {})), fire()]).toMatchObject([
      [],
      timer,
      [],
    ])
    step.lack()
    expect(step.run(step.meet)).toEqual([])
  })
})

describe('a new tab', () => {
  function waiting(prepare: (step: Tab) => unknown = step => step.meet()) {
    const step = tab(false)
    prepare(step)
    beginFirstCopy(step.context, step.settings)
    return {
      ...step,
      isWaiting: () => step.context.outbox.timers.tab === true,
      advance: () => advanceFirstCopy(step.context, step.settings),
    }
  }
  const leave = ({ context }: Tab) => setOutbox(context, { contacts: context.outbox.contacts.without('server') })

  test('follows only the holder, until it has all its fields and rows', () => {
    const step = waiting(() => {})
    expect([step.advance(), mayFollow(step.context, 'other')]).toEqual([false, false])
    step.meet()
    expect([step.advance(), mayFollow(step.context, 'other'), mayFollow(step.context, 'server')]).toEqual([
      true,
      true,
      false,
    ])
    const isCaughtUp = vi.fn(() => true)
    step.setRowsHooks({ isCaughtUp })
    const open = (isOpen: boolean) => setContact(step.context, 'other', { source: { ...openSource, isOpen } })
    for (const act of [
      () => [open(true), step.syncWith('other', none, 'eventual')],
      () => step.syncWith('other', dots(1)),
      () => [step.confirm(first), open(false)],
      () => [open(true), isCaughtUp.mockReturnValue(false)],
    ]) {
      act()
      expect([step.advance(), step.isWaiting()]).toEqual([false, true])
    }
    isCaughtUp.mockReturnValue(true)
    expect([step.advance(), step.isWaiting(), step.effects('cancel')]).toMatchObject([
      true,
      false,
      [{ timer: 'outbox tab' }],
    ])
  })

  test.each<[string, (step: Tab) => unknown]>([
    ['the holder has other permissions', step => step.meet({ view: 1 })],
    ['the holder is an edge server', step => [step.meet(), step.add('other', { decides: true }, asTab)]],
    ['the holder is no client', step => [step.meet(), step.add('other', { role: 'equal' }, asTab)]],
    [
      'the holder leaves',
      step => [
        step.meet(),
        advanceFirstCopy(step.context, step.settings),
        step.part.disconnected?.(step.context, 'other', false),
      ],
    ],
    ['its server leaves', leave],
    ['it becomes a server', ({ context }) => setOutbox(context, { role: 'authority' })],
  ])('stops waiting if %s', (_, act) => {
    const step = waiting(() => {})
    act(step)
    expect([step.advance(), step.isWaiting()]).toEqual([true, false])
  })

  test.each([
    ['absent', 2],
    ['silent', 8],
    ['slow', 40],
  ])('gives up on a holder that is %s after %i ticks', (state, count) => {
    const step = waiting(state === 'absent' ? () => {} : undefined)
    let ticks = 0
    step.setRowsHooks({ receivedPortions: () => [state === 'slow' ? ticks : 0] })
    for (; step.isWaiting() && ticks < 50; ticks++) {
      setOutbox(step.context, { timers: { tab: false } })
      tickFirstCopy(step.context)
    }
    expect(ticks).toBe(count)
  })
})

describe('the list of entries that two followers exchange', () => {
  const hello = { ...assumedHello('follower', false), isAsking: true }

  test.each<[string, Prepare, boolean]>([
    ['nothing', () => {}, true],
    ['a rejection', ({ context }) => setClass(context, of, { ledger: rejecting(3) }), false],
    ['a data loss', ({ context }) => setClass(context, of, { ledger: losing(3) }), false],
    ['an answer of an edge server', ({ context }) => setFollower(context, of, { provisional: dots(1) }), false],
    ['becoming an edge server', ({ context }) => setOutbox(context, { decides: true }), false],
  ])('is used or not after %s', (_, prepare, isUsed) => {
    const step = tab(true)
    step.enqueue(first)
    prepare(step)
    listEntries(step.context, 'other')
    const list = step.sent().map(({ to: _, ...body }) => body as Body)
    expect(list).toEqual([
      { kind: 'taken', of: 'eventual', dots: none },
      { kind: 'taken', of, dots: isUsed ? dots(1) : none },
    ])
    const taken: Body = { kind: 'taken', of, dots: dots(2) }
    expect([hello, list[0]!, taken, taken].map(body => receiveList(step.context, 'other', body))).toEqual([
      false,
      true,
      true,
      false,
    ])
    expect(contactOf(step.context, 'other')[of].received).toEqual(isUsed ? dots(2) : none)
  })
})

describe('a pending change', () => {
  const user = userPseudoField(of, 1)

  test.each<[Partial<Hello>, Event, Partial<Contact>, string[], boolean]>([
    [{}, {}, {}, [], true],
    [{}, {}, { isSlow: true }, [], false],
    [{}, {}, { isListing: true }, [], false],
    [{ role: 'equal' }, {}, {}, [], false],
    [{}, { hidden: ['other'] }, {}, [], false],
    [{}, { role: 'client' }, {}, [], false],
    [{}, { role: 'client' }, { isSink: true }, [], true],
    [lacking('other'), {}, {}, [], false],
    [lacking(user), {}, {}, [user], true],
    [{ lacks: { eventual: fieldSet([userPseudoField('eventual', 2)]), causal: noFields } }, {}, {}, [], false],
  ])('goes only to a neighbor that is ready, and may read as much (%#)', (hello, event, more, lacks, isSent) => {
    const step = openClient()
    step.add('other', hello, event, more)
    step.lack(...lacks)
    step.enqueue(first)
    submitToAll(step.context, step.settings)
    expect(step.sent('submit').map(({ to }) => to)).toEqual(isSent ? ['other'] : [])
  })

  test.each<[string, Event, Partial<Hello>, boolean, Prepare, typeof none | undefined]>([
    ['a client, once it is on disk', { role: 'client' }, {}, false, () => {}, dots(1)],
    ['an authorized peer, once it is on disk', {}, {}, true, () => {}, dots(1)],
    ['another edge server, once the one above has it', {}, { decides: true }, true, () => {}, dots(2)],
    ['a tab, once an edge server has it', {}, {}, false, () => {}, dots(2)],
    [
      'no peer if it will be rejected',
      {},
      {},
      false,
      ({ context }) => setClass(context, of, { irreversible: dots(2) }),
      undefined,
    ],
    [
      'no peer that does not follow',
      {},
      {},
      false,
      ({ context }) => setContact(context, 'other', { isSink: false }),
      undefined,
    ],
  ])('is reported once as accepted to %s', (_, event, hello, authorizes, prepare, accepted) => {
    const step = openClient('bob', { topology: { ...asClient, authorizes } })
    step.add('other', hello, event, { isSink: true })
    step.enqueue(first, second)
    noteOnLink(step.context, 'other', of, { received: dots(1, 2) })
    setDisk(step.context, of, { saved: dots(1) })
    setFollower(step.context, of, { provisional: dots(2) })
    prepare(step)
    for (const _ of [1, 2]) submitToAll(step.context, step.settings)
    expect(step.sent('accepted')).toMatchObject(accepted ? [{ to: 'other', dots: accepted }] : [])
  })

  const atEdge: Prepare = ({ context }) => setFollower(context, of, { provisional: dots(1) })

  test.each<[string, string, string[] | undefined, Prepare, boolean]>([
    ['its author has a server', 'bob', ['elsewhere'], () => {}, true],
    ['its author has the same upstream', 'bob', ['top', 'server'], () => {}, true],
    ['its author follows this store', 'bob', ['server', 'bob'], () => {}, false],
    ['its author is offline', 'bob', [], () => {}, false],
    ['its author is the same user', 'ann~2', ['server'], () => {}, false],
    [
      'the sync has stalled',
      'bob',
      ['server'],
      ({ context }) => setOutbox(context, { stall: { mark: '', count: 1 } }),
      false,
    ],
    ['an edge server has it', 'bob', undefined, atEdge, true],
    [
      'it would go to that edge server',
      'bob',
      undefined,
      step => [atEdge(step), step.add('server', { decides: true }, { isDialed: true })],
      false,
    ],
  ])('of another store is left to other tabs or not if %s', (_, self, path, prepare, waits) => {
    const step = openClient(self)
    if (path) step.add('ann', { path })
    prepare(step)
    expect(mustWait(step.context, 'server', of, dots(1))).toBe(waits)
    if (path) expect(mustWait(step.context, 'ann', of, dots(1))).toBe(false)
  })

  test.each([true, false])('goes to a follower before it is on disk, unless this is an edge server (%s)', decides => {
    const { context, add } = openClient()
    add('other', {}, {}, { isSink: true })
    setOutbox(context, { decides })
    setDisk(context, of, { saved: dots(1) })
    expect([1, 2].map(counter => mustWait(context, 'other', of, dots(counter)))).toEqual([false, decides])
  })

  test.each<[string, Prepare, boolean]>([
    ['both hold only some rows', () => {}, true],
    ['they hold whole maps', step => step.lack(), false],
    ['this store is an edge server', ({ context }) => setOutbox(context, { decides: true }), false],
    ['that is an edge server', step => step.add('other', { decides: true }), false],
    ['the server has saved it', ({ context }) => setFollower(context, of, { durable: dots(1) }), false],
    ['it is rejected', ({ context }) => setClass(context, of, { ledger: rejecting(1) }), false],
  ])('still goes to a neighbor after its verdict or not if %s', (_, prepare, isNeeded) => {
    const step = openClient()
    step.add('other')
    step.lack(someRows)
    prepare(step)
    expect(needsDecided(step.context, 'other', of, dots(1))).toBe(isNeeded)
  })
})

describe('a neighbor', () => {
  const repair: Repair = {
    kind: 'repair',
    of,
    ledger: emptyLedger,
    lacks: noFields,
    unverified: none,
    isPassedOn: false,
    bytes: encode(type, first.delta),
  }
  const tend = ({ context, settings }: OpenStep) => tendNeighbors(context, settings, context)
  function withNeighbor() {
    const step = openClient()
    step.add('other')
    setOutbox(step.context, { isServing: true })
    return { ...step, link: () => contactOf(step.context, 'other')[of] }
  }

  function forwarding(...names: string[]) {
    const step = withNeighbor()
    for (const name of names) {
      step.add(name)
      noteOnLink(step.context, name, of, { forwarded: { repair, attempts: 0, dueMs: -Infinity } })
    }
    /** Completes a handshake, and returns the number of repairs that follow it. */
    const answer = (isOther = false) => {
      const { round } = step.context.outbox
      setContact(step.context, 'server', { source: { ...openSource, round: isOther ? -1 : round } })
      step.context.effects.length = 0
      tend(step)
      return step.sent('repair').length
    }
    return { ...step, answer }
  }

  test('has its repair forwarded before a new handshake, and kept until the result has arrived', () => {
    const step = forwarding('other', 'third')
    step.answer()
    expect(routesOf(step).filter(route => /^server (unfollow|repair|follow)/.test(route))).toEqual([
      'server unfollow',
      'server repair',
      'server repair',
      'server follow',
    ])
    forwardRepairs(step.context, step.settings)
    expect(step.sent('repair')).toHaveLength(2)
    step.confirm(first)
    for (const seen of [undefined, dots(1, 2), dots(1)]) {
      expect(step.link().forwarded).toBeDefined()
      if (seen) step.syncWith('server', seen)
      expect(step.answer()).toBe(0)
    }
    expect(step.link().forwarded).toBeUndefined()
  })

  test('has its repair sent again after a break, and after five repeats only every 30 s', () => {
    const step = forwarding('other')
    const counts = [0, 0, 0, 0, 0, 0, 29_999, 1].map(ms => [step.wait(ms), step.answer(true)][1])
    expect(counts).toEqual([1, 1, 1, 1, 1, 1, 0, 1])
  })

  test('has its repair forwarded through another tab one at a time', () => {
    const step = forwarding('other', 'third')
    step.add('server', { path: ['top'] })
    expect([step.answer(), step.answer(true), step.link().forwarded, step.answer(true)]).toEqual([1, 0, undefined, 1])
  })
})
