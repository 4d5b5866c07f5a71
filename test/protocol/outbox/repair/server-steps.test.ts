// Single steps of a server that has lost changes, and gets them back from a client or from its own previous node.

import { change, type Delta, encode, replica, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { fieldSet, noFields } from '../../../../src/protocol/base/field-set'
import { emptyLedger, type Ledger, missingAnywhere } from '../../../../src/protocol/base/ledger'
import {
  contactOf,
  ledgerIn,
  serversOf,
  setClass,
  setContact,
  setOutbox,
  setServers,
  syncedOf,
} from '../../../../src/protocol/kernel/outbox-context'
import { markedDots } from '../../../../src/protocol/outbox/common/agreement'
import type { Inbound } from '../../../../src/protocol/outbox/common/settings'
import { awaitAuthor, mustAwaitAuthor } from '../../../../src/protocol/outbox/repair/server-await-author'
import { fillEntries } from '../../../../src/protocol/outbox/repair/server-fill-entries'
import { resumeKept, watchKept } from '../../../../src/protocol/outbox/repair/server-keep'
import { receiveRepair, resumeRepairs } from '../../../../src/protocol/outbox/repair/server-receive'
import { resumeAuthority } from '../../../../src/protocol/outbox/repair/server-resume'
import { isWorthRetrying, waitForRows } from '../../../../src/protocol/outbox/repair/server-wait'
import type { Entry } from '../../../../src/protocol/state/entry'
import { joinOf } from '../../../../src/protocol/state/pages'
import type { Repair } from '../../../../src/protocol/wire/outbox-messages'
import type { NodeOptions } from '../../support/full-node'
import {
  ann,
  asAuthority,
  dots,
  first,
  followWith,
  losing,
  none,
  of,
  openClient,
  openStep,
  reasonFor,
  rejecting,
  routesOf,
  second,
  someRows,
  third,
  type,
} from '../open-step'

const keysOf = (version: Delta<typeof type>): string =>
  [...view(type, version).cells.keys(), ...view(type, version).other.keys()].sort().join('')
/** One change of Ann in two fields. */
const [, both] = change(type, replica(type, ann), ({ cells, other }) => void [cells.set('a', 1), other.set('x', 1)], {
  now: 5000,
})
const repair: Repair = {
  kind: 'repair',
  of,
  ledger: emptyLedger,
  lacks: noFields,
  unverified: none,
  isPassedOn: false,
  bytes: encode(type, both),
}

/** Returns a server, or with `dials` an edge server. Its rule refuses the versions for which `isBanned` holds. */
function server(options: Partial<NodeOptions> = {}) {
  const step = options.topology?.dials ? openClient('me', options) : openStep('me', options)
  const { context } = step
  const rule = { isBanned: (_: string) => false }
  const changeFilter = (_: string, { after }: { after: Delta<typeof type> }) =>
    rule.isBanned(keysOf(after)) ? { reason: 'No.', data: ['other'] } : undefined
  const settings = { ...step.settings, [of]: { ...step.settings[of], judge: changeFilter } }
  const inbound = { context, settings, from: 'ann', of } as unknown as Inbound
  step.add('ann')
  return {
    ...step,
    inbound,
    rule,
    keys: () => keysOf(syncedOf(context, of)),
    missing: () => missingAnywhere(ledgerIn(context, of)),
    deferred: () => contactOf(context, 'ann')[of].deferred,
    refused: () => contactOf(context, 'ann').refusals[of]?.flatMap(({ data }) => data),
    receive: (more: Partial<Repair> = {}, isDue = false) => receiveRepair(inbound, { ...repair, ...more }, isDue),
    resume(ms: number) {
      step.wait(ms)
      setOutbox(context, { timers: {} })
      resumeRepairs(context, inbound.settings)
    },
  }
}
type Server = ReturnType<typeof server>
type Prepare = (step: Server) => unknown
const ban: Prepare = ({ rule }) => Object.assign(rule, { isBanned: (keys: string) => keys.includes('x') })
const member =
  (isDirect?: boolean): Prepare =>
  ({ context, add }) => {
    Object.assign(context, { members: { ...context.members, members: ['me', 'peer'] } })
    if (isDirect !== undefined) add('peer', asAuthority, {}, { isDirect })
  }
const all =
  (...steps: Prepare[]): Prepare =>
  step =>
    steps.map(each => each(step))
const edge = { topology: { dials: 1 } }
const relayed = { topology: { isRelayed: true } }
const cutOff: Prepare = ({ context }) => setOutbox(context, { upstream: undefined })
const imported = { unverified: both.seen }

describe('a repair', () => {
  test.each<[string, Partial<NodeOptions>, Prepare, Partial<Repair>, number | undefined]>([
    ['complete, at a member', {}, member(), {}, undefined],
    ['partial, at the only server', {}, ban, {}, undefined],
    ['partial, at a member that syncs with all', {}, all(ban, member(true)), {}, 2000],
    ['partial, at a member that is cut off', {}, all(ban, member()), {}, 30_000],
    [
      'partial, beside a server that is no member',
      {},
      all(ban, step => step.add('peer', asAuthority, {}, { isDirect: true })),
      {},
      30_000,
    ],
    [
      'partial, after another one has waited',
      {},
      all(ban, member(true), ({ context }) => setServers(context, of, { overdue: both.seen })),
      {},
      undefined,
    ],
    [
      'complete, but held by another member',
      {},
      all(member(true), ({ context }) => setServers(context, of, { holds: both.seen })),
      {},
      2000,
    ],
    ['about an unsaved rejection', {}, ({ context }) => setClass(context, of, { unsavedVoids: both.seen }), {}, 100],
    ['complete, at an edge server', edge, () => {}, {}, 2000],
    ['an import, at an edge server', edge, () => {}, imported, undefined],
    ['complete, at an edge server that is cut off', edge, cutOff, {}, undefined],
    ['partial, at an edge server', edge, ban, {}, 2000],
    ['partial, at an edge server that is cut off', edge, all(ban, cutOff), {}, 30_000],
  ])('waits for other servers or not if it is %s', (_, options, prepare, more, untilMs) => {
    const step = server(options)
    prepare(step)
    step.receive(more)
    expect([step.deferred()?.untilMs, step.context.outbox.timers.repairs, step.keys() === '']).toEqual(
      untilMs ? [untilMs, true, true] : [undefined, undefined, false],
    )
  })

  test.each<[string, Partial<NodeOptions>, Prepare, Partial<Repair>, boolean]>([
    ['a member reaches all others', {}, member(false), {}, true],
    ['a member is cut off', {}, member(), {}, false],
    [
      'another member may not read all fields',
      {},
      all(member(), step => step.add('peer', asAuthority, { hidden: ['other'] })),
      {},
      false,
    ],
    ['it is an import', {}, member(), imported, true],
    ['an edge server follows its server', edge, () => {}, {}, true],
    ['an edge server is cut off', edge, cutOff, {}, false],
    ['the server has a relay engine', relayed, () => {}, {}, false],
  ])('with a forbidden field is applied partly or not at all if %s', (_, options, prepare, more, isTaken) => {
    const step = server(options)
    all(ban, prepare)(step)
    step.receive(more, true)
    const isKept = !isTaken && options !== relayed
    expect([serversOf(step.context, of).kept?.stage, step.deferred() !== undefined]).toEqual(
      isKept ? ['kept', true] : [undefined, false],
    )
    Object.assign(step.context, { saved: step.context.token })
    step.resume(100)
    expect([step.keys(), step.missing(), step.refused()]).toEqual(
      isTaken ? ['a', both.seen, ['other']] : ['', none, ['cells', 'other']],
    )
    expect([step.effects('warning').length, step.context.outbox[of].disk.writing !== undefined]).toEqual([
      Number(isTaken),
      isTaken,
    ])
    if (options === edge)
      expect([step.follower().unverified, keysOf(step.follower().shown)]).toEqual(
        isTaken ? [both.seen, 'a'] : [none, ''],
      )
  })

  test.each<[string, Partial<NodeOptions>, Prepare, boolean]>([
    ['is allowed', {}, () => {}, true],
    ['breaks a rule', {}, ban, false],
    ['is too far ahead in time', { sync: { clockAheadMs: 0 } }, () => {}, false],
  ])(
    'from another server is taken unchanged, or refused with one warning, if it %s',
    (_, options, prepare, isTaken) => {
      const step = server(options)
      prepare(step)
      for (const _ of [1, 2]) step.receive({ isPassedOn: true })
      expect([step.keys(), step.missing(), step.effects('warning').length]).toEqual(
        isTaken ? ['ax', none, 0] : ['', none, 1],
      )
    },
  )

  test('with lowered timestamps is marked as rewritten, and the followers learn that', () => {
    const step = server({ sync: { clockAheadMs: 0 } })
    step.add('bob', {}, {}, { isSink: true })
    step.receive()
    expect([step.keys(), markedDots(ledgerIn(step.context, of).voids, both.seen), routesOf(step)]).toEqual([
      'ax',
      both.seen,
      ['bob voids'],
    ])
  })

  test('names a field that its sender may no longer read, and restores the rest', () => {
    const step = server()
    setOutbox(step.context, { hidesFields: true })
    step.add('ann', {}, { hidden: ['other'] })
    step.receive()
    expect([step.keys(), contactOf(step.context, 'ann').refusals[of]]).toMatchObject([
      'a',
      [{ dots: both.seen, data: ['other'] }],
    ])
  })

  test('from a client without a field is completed by the next one, and all followers start over each time', () => {
    const step = server()
    const bytes = encode(type, { ...both, state: [both.state[0], type.bottom[1]] })
    const states = [{ bytes, lacks: fieldSet(['other']) }, {}].map(more => {
      step.add('bob', {}, {}, { isSink: true })
      step.receive(more)
      return [step.keys(), step.missing(), step.sent('again').length, step.effects('warning').length]
    })
    expect(states).toEqual([
      ['a', both.seen, 1, 1],
      ['ax', none, 2, 1],
    ])
    expect(step.context.outbox[of].repaired).toEqual(both.seen)
  })

  test('that waits is applied 2 s after the other members have connected, and then the handshake is answered', () => {
    const step = server()
    all(ban, member())(step)
    step.receive()
    setContact(step.context, 'ann', { asked: followWith({ seen: both.seen }, { hasRepaired: true }) })
    step.resume(1000)
    expect([step.deferred()?.untilMs, step.context.outbox.timers.repairs]).toEqual([30_000, true])
    member(true)(step)
    for (const ms of [1000, 1999]) step.resume(ms)
    expect([step.deferred()?.untilMs, step.keys(), step.sent('answer')]).toEqual([4000, '', []])
    step.resume(1)
    expect([step.deferred(), step.keys(), step.sent('answer').length, serversOf(step.context, of).overdue]).toEqual([
      undefined,
      'a',
      1,
      both.seen,
    ])
    step.resume(100)
    expect(step.context.outbox.timers).toEqual({})
  })

  describe.each<[string, Partial<NodeOptions>, Prepare]>([
    ['a member', {}, member(true)],
    ['an edge server', edge, () => {}],
  ])('that waits at %s', (_, options, prepare) => {
    function duringTransfer() {
      const step = server(options)
      const line = { isBusy: true }
      const isBusy = (peer: string, lane: string) => line.isBusy && peer !== 'ann' && lane === 'data'
      Object.assign(step.context, { traffic: { ...step.context.traffic, isBusy } })
      all(ban, prepare)(step)
      step.receive()
      return { step, line }
    }

    test('is applied 2 s after a transfer with another server has ended', () => {
      const { step, line } = duringTransfer()
      step.resume(60_000)
      line.isBusy = false
      for (const ms of [100, 1999]) step.resume(ms)
      expect(step.keys()).toBe('')
      step.resume(1)
      expect(step.keys()).toBe('a')
    })

    test('is applied after ten minutes if the line stays busy', () => {
      const { step } = duringTransfer()
      for (const ms of [599_999, 1]) step.resume(ms)
      expect(step.keys()).toBe('')
      step.resume(2000)
      expect(step.keys()).toBe('a')
    })
  })

  describe('that a cut-off member has kept', () => {
    function afterPartition() {
      const step = server()
      const { context, settings } = step.inbound
      all(ban, member())(step)
      step.receive({}, true)
      const line = { isBusy: false }
      Object.assign(context, { traffic: { ...context.traffic, isBusy: () => line.isBusy } })
      function keysAfter(...waitsMs: number[]): string {
        for (const ms of waitsMs) {
          step.wait(ms)
          resumeKept(context, settings)
        }
        return step.keys()
      }
      return { step, line, keysAfter }
    }

    test('needs no timer until the other members are back', () => {
      const { step } = afterPartition()
      const timers = [() => {}, member(false), member(true)].map(prepare => {
        prepare(step)
        watchKept(step.context, step.inbound.settings)
        return step.context.outbox.timers.kept
      })
      expect(timers).toEqual([undefined, undefined, true])
    })

    test('is applied once they have synced for 2 s without a break', () => {
      const { step, keysAfter } = afterPartition()
      member(true)(step)
      keysAfter(0)
      member(false)(step)
      keysAfter(60_000)
      member(true)(step)
      expect([keysAfter(0, 1999), keysAfter(1), step.missing()]).toEqual(['', 'a', both.seen])
    })

    test('waits for a transfer, for up to ten minutes', () => {
      const { step, line, keysAfter } = afterPartition()
      member(true)(step)
      line.isBusy = true
      expect([keysAfter(0, 599_999, 1), keysAfter(2000)]).toEqual(['', 'a'])
    })

    test('is applied once the unreachable member is removed', () => {
      const { step, keysAfter } = afterPartition()
      Object.assign(step.context, { members: { ...step.context.members, members: ['me'] } })
      expect(keysAfter(0, 2000)).toBe('a')
    })

    test('is dropped with a warning if another member has rejected its change', () => {
      const { step, keysAfter } = afterPartition()
      member(true)(step)
      setClass(step.context, of, { ledger: { ...emptyLedger, voids: both.seen } })
      expect([keysAfter(0, 2000), step.effects('warning').length]).toEqual(['', 1])
    })
  })

  test('that waits is dropped once another member has delivered its changes', () => {
    const step = server()
    all(ban, member())(step)
    step.receive()
    setContact(step.context, 'ann', { asked: followWith({ seen: both.seen }) })
    step.confirm({ ...first, delta: both })
    step.resume(100)
    expect([step.deferred(), contactOf(step.context, 'ann').isSink]).toEqual([undefined, true])
  })

  test.each<[string, Partial<NodeOptions>, Prepare, Partial<Repair>]>([
    ['is an import', {}, () => {}, imported],
    ['comes from a client that follows', {}, ({ context }) => setContact(context, 'ann', { isSink: true }), {}],
    ['reaches an edge server', edge, () => {}, {}],
    ['reaches one of several servers', {}, member(), {}],
    [
      'comes when the wait has ended',
      {},
      ({ context }) => setServers(context, of, { forAuthors: { untilMs: 0, senders: [] } }),
      {},
    ],
  ])('does not wait for the rows of other clients if it %s', (_, options, prepare, more) => {
    const step = server(options)
    prepare(step)
    waitForRows(step.inbound, { ...repair, ...more }, ['cells'], type.bottom, undefined)
    expect(step.deferred()).toBeUndefined()
  })

  test('that waits for rows is tried again after a growing pause, once a field that its rules read has changed', () => {
    const step = server()
    step.confirm(first)
    const isDue = (field: string, ms: number) => {
      waitForRows(step.inbound, repair, [field], type.bottom, step.deferred())
      step.wait(ms)
      return isWorthRetrying(step.inbound, step.deferred()!)
    }
    expect([isDue('cells', 99), isDue('cells', 200), isDue('other', 400)]).toEqual([false, true, false])
    expect([step.deferred()?.untilMs, serversOf(step.context, of).forAuthors?.untilMs]).toEqual([30_000, 30_000])
    isDue('cells', 0)
    step.resume(800)
    expect(step.deferred()).toBeUndefined()
  })
})

/** Gives a server the ids of Ann's three changes without their content. */
function withLoss(step: Server, ledger: Ledger = losing(1, 3)) {
  step.confirm({ ...first, delta: { ...joinOf(type, [first, second, third]), state: type.bottom } })
  setClass(step.context, of, { ledger })
  return step
}

describe('entries whose content a server has lost', () => {
  const entries = [first, second, third]
  const rejected = { ...losing(1, 3), voids: dots(2) }

  test.each<[string, Entry[], string[], Ledger | undefined, string, typeof none]>([
    ['are allowed', entries, [], undefined, 'abc', none],
    ['are allowed up to one', entries, ['ab'], undefined, 'a', dots(2, 3)],
    ['are allowed only together', entries, ['a'], undefined, 'abc', none],
    ['are allowed only as a shorter run', entries, ['a', 'abc'], undefined, 'ab', dots(3)],
    ['are forbidden', entries, ['a', 'ab', 'abc'], undefined, '', dots(1, 3)],
    ['are allowed only with a vetoed one', [first, { ...second, isVetoed: true }], ['a'], undefined, '', dots(1, 3)],
    ['start with one that the sender has emptied', [{ ...first, isVoid: true }], [], undefined, '', dots(1, 3)],
    ['have a rejection that the sender does not know', entries, [], rejected, 'a', dots(2, 3)],
    ['have a rejection that the sender knows', [first, { ...second, isVoid: true }, third], [], rejected, 'ac', none],
  ])('are restored as far as possible if they %s', (_, entries, banned, ledger, keys, missing) => {
    const step = withLoss(server(), ledger)
    step.rule.isBanned = keys => banned.includes(keys)
    fillEntries(step.inbound, entries)
    expect([step.keys(), step.missing()]).toEqual([keys, missing])
    expect(step.sent('drop')).toMatchObject(keys ? [] : [{ reason: { dots: dots(1) } }])
  })

  test.each<[string, string[], string[] | undefined, Prepare, boolean]>([
    ['changes a refused row', ['cells'], undefined, () => {}, true],
    ['is refused by a rule that reads lost rows', [], ['cells'], () => {}, true],
    ['is refused for other fields', ['other'], ['other'], () => {}, false],
    [
      'arrives before any client has offered rows',
      [],
      ['cells'],
      ({ context }) => setServers(context, of, { refusedRows: undefined }),
      false,
    ],
    ['comes from a client with all rows', ['cells'], undefined, step => step.add('ann'), false],
    ['has waited almost 30 s', ['cells'], undefined, step => [awaitAuthor(step.inbound), step.wait(29_999)], true],
    ['has waited 30 s', ['cells'], undefined, step => [awaitAuthor(step.inbound), step.wait(30_000)], false],
  ])('delay an entry or not that %s', (_, data, reads, prepare, waits) => {
    const step = withLoss(server(), { ...emptyLedger, missing: new Map([['cells', dots(1)]]) })
    setOutbox(step.context, { hidesFields: true })
    step.add('ann', {}, { hidden: [someRows] })
    setServers(step.context, of, { refusedRows: dots(1) })
    prepare(step)
    expect(mustAwaitAuthor(step.inbound, { reason: 'No.', data, ...(reads && { reads }) })).toBe(waits)
  })
})

test.each([undefined, new Uint8Array(1)])(
  'a server that reopens its storage keeps its losses, rejections and row versions (%#)',
  rowVersions => {
    const previous = withLoss(server(), { ...losing(1), voids: dots(2) })
    const reasons = [reasonFor(2), reasonFor(4)]
    setClass(previous.context, of, { reasons, voided: reasons, repaired: dots(1) })
    setServers(previous.context, of, { rowVersions, refusedRows: dots(1) })
    const step = server()
    setClass(step.context, of, { ledger: rejecting(5) })
    resumeAuthority(step.context, step.settings, of, { ...previous.context, aheadMs: 0 })
    const { ledger, servers, disk, ...rest } = step.context.outbox[of]
    expect([syncedOf(step.context, of).seen, step.missing(), ledger.voids.values]).toEqual([
      dots(1, 3),
      dots(1),
      [[2, 2, 5, 5]],
    ])
    expect(rest).toMatchObject({ reasons: [reasonFor(2)], voided: [reasonFor(2)], repaired: dots(1) })
    expect([servers.refusedRows, servers.rowVersions, disk.writing?.seen]).toEqual([dots(1), rowVersions, dots(1, 3)])
  },
)
