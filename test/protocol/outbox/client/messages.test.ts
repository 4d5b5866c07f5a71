// The messages that a client sends to its server and its neighbors, and how it handles theirs.

import { replica } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { noFields } from '../../../../src/protocol/base/field-set'
import { emptyLedger } from '../../../../src/protocol/base/ledger'
import {
  byClass,
  ledgerIn,
  moveLink,
  noteOnLink,
  setClass,
  setContact,
  setDisk,
  setFollower,
  setOutbox,
  syncedOf,
} from '../../../../src/protocol/kernel/outbox-context'
import { needTest, shortBatch } from '../../../../src/protocol/outbox/client/batch'
import { receiveAnswer } from '../../../../src/protocol/outbox/client/follow'
import { heldElsewhere } from '../../../../src/protocol/outbox/client/queries'
import { receive } from '../../../../src/protocol/outbox/client/receive'
import { checkStall, watchStall } from '../../../../src/protocol/outbox/client/stall'
import { submitTo } from '../../../../src/protocol/outbox/client/submit'
import { skippedTo, submitted } from '../../../../src/protocol/outbox/common/link-sending'
import { noteReset, withoutRepeatedRepair } from '../../../../src/protocol/outbox/repair/client-last-reset'
import type { Contact } from '../../../../src/protocol/state/outbox-state'
import { bytesOf } from '../../../../src/protocol/sync/core/item-size'
import type { Body, Verdict } from '../../../../src/protocol/wire/outbox-messages'
import { asClient } from '../../support/full-node'
import {
  asAuthority,
  dots,
  first,
  losing,
  noClaim,
  none,
  type OpenStep,
  of,
  openClient,
  openSource,
  openStep,
  reasonFor,
  rejecting,
  routesOf,
  second,
  third,
  type,
} from '../open-step'

type Prepare = (step: OpenStep) => unknown
const deliver = ({ context, settings }: OpenStep, body: Body, from = 'server') =>
  receive(context, settings, from, { to: 'outbox', body })
const reset = { old: replica(type, 'old'), ledger: emptyLedger, lacks: noFields, refusals: [], isEmpty: false }
const opening = { ...openSource, isOpen: false }
const verdict: Verdict = { ...noClaim, action: 'open', isEmpty: false, reasons: [], doubtful: none }

describe('a client', () => {
  test.each([
    ['its upstream', 'server', true, true],
    ['its upstream during the handshake', 'server', false, false],
    ['a second server', 'second', true, false],
  ])('takes reports about saved changes and about its clock or not from %s', (_, from, isOpen, isTaken) => {
    const step = openClient()
    step.add(from, asAuthority, {}, { source: { ...openSource, isOpen } })
    step.add('tab', {}, {}, { isSink: true })
    step.add('idle')
    for (const counter of [1, 2])
      deliver(step, { kind: 'saved', of, dots: dots(counter), by: [{ name: 'a', dots: dots(counter) }] }, from)
    deliver(step, { kind: 'saved', of, dots: none, by: [] }, from)
    deliver(step, { kind: 'clock', wallMs: 400 }, from)
    expect([step.follower().savedBy, step.context.clock.fastMs, routesOf(step)]).toEqual(
      isTaken ? [[{ name: 'a', dots: dots(1, 2) }], 600, ['tab clock']] : [[], 0, []],
    )
  })

  test.each<[string, Prepare, typeof none, string[]]>([
    ['is new', () => {}, dots(1), []],
    ['precedes the answer', ({ context }) => setContact(context, 'server', { source: opening }), none, []],
    ['contradicts confirmed state', step => step.confirm(first), none, ['server follow']],
    ['is known', step => [step.confirm(first), setClass(step.context, of, { ledger: rejecting(1) })], dots(1), []],
    ['arrives during a reset', ({ context }) => setFollower(context, of, { reset }), none, []],
  ])('records a rejection or not that %s', (name, prepare, voids, routes) => {
    const step = openClient()
    prepare(step)
    deliver(step, { kind: 'voids', of, dots: dots(1), reasons: [] })
    expect([ledgerIn(step.context, of).voids, routesOf(step)]).toEqual([voids, routes])
    expect(step.follower().reset?.ledger.voids).toEqual(name.endsWith('reset') ? dots(1) : undefined)
  })

  test.each([true, false])('keeps its own reason for a rejection if it is an edge server (%s)', isEdge => {
    const step = openClient()
    const own = { ...reasonFor(1), reason: 'Own.' }
    setOutbox(step.context, { isEdge })
    setClass(step.context, of, { reasons: [own] })
    deliver(step, { kind: 'voids', of, dots: dots(1, 2), reasons: [reasonFor(1), reasonFor(2)] })
    expect(step.context.outbox[of].reasons).toEqual([own, ...(isEdge ? [] : [reasonFor(1)]), reasonFor(2)])
  })

  test.each<[string, Prepare, Partial<Verdict>, boolean]>([
    ['nothing new', () => {}, {}, false],
    ['a doubtful change', () => {}, { doubtful: dots(1) }, true],
    ['a rejection', () => {}, { ledger: rejecting(1) }, true],
    ['a loss', () => {}, { ledger: losing(1) }, true],
    ['the end of a loss', ({ context }) => setClass(context, of, { ledger: losing(1) }), {}, true],
    ['the approval of an import', ({ context }) => setFollower(context, of, { unverified: dots(1) }), {}, true],
  ])('saves its ledger or not after an answer with %s', (_, prepare, more, isLedgerDirty) => {
    const step = openClient()
    const { context, settings } = step
    setOutbox(context, { contacted: 'directly' })
    setContact(context, 'server', { source: opening })
    setDisk(context, of, { isLedgerDirty: false })
    prepare(step)
    receiveAnswer(context, settings, 'server', {
      kind: 'answer',
      round: 1,
      verdicts: byClass(() => ({ ...verdict, ...more })),
    })
    expect([context.outbox[of].disk.isLedgerDirty, step.follower().isUpstreamEmpty]).toEqual([isLedgerDirty, false])
  })

  test.each<[boolean, number, number, boolean]>([
    [false, 0, 1, true],
    [true, 0, 1, false],
    [false, 1, 1, false],
    [false, 0, 0, false],
  ])('counts a change as held elsewhere once it has fully left for a tab (%#)', (decides, length, next, isHeld) => {
    const { context, add, enqueue } = openClient()
    enqueue(first)
    add('tab', { decides }, {}, { queue: Array(length).fill({ kind: 'again' }) })
    for (const name of ['server', 'tab']) moveLink(context, name, of, skippedTo, name === 'tab' ? next : 1)
    expect(heldElsewhere(context as never, { eventual: type, causal: type }, of)).toEqual(isHeld ? dots(1) : none)
  })
})

describe('an entry', () => {
  const taken: Prepare = ({ context }) => noteOnLink(context, 'tab', of, { received: dots(1) })
  const rejected: Prepare = step => [taken(step), setClass(step.context, of, { ledger: rejecting(3) })]
  const restarted =
    (end: number): Prepare =>
    step => [rejected(step), moveLink(step.context, 'tab', of, submitted, 1, end, none, 0)]
  const fence =
    (last: number, isForAll = false): Prepare =>
    ({ context }) =>
      setOutbox(context, { fence: { dots: byClass(() => dots(last)), isForAll } })

  test.each<[string, string, Prepare, string]>([
    ['is new', 'tab', () => {}, 'send'],
    ['is acknowledged', 'tab', taken, 'skip'],
    ['is acknowledged before a rejection', 'tab', rejected, 'send'],
    ['belongs to the restart after a rejection', 'tab', restarted(2), 'send'],
    ['follows that restart', 'tab', restarted(1), 'skip'],
    ['is confirmed', 'server', step => step.confirm(first), 'skip'],
    ['is confirmed in a field that is hidden now', 'server', step => [step.confirm(first), step.lack('cells')], 'send'],
    ['precedes a call', 'server', fence(1), 'send'],
    ['follows a call', 'server', fence(2), 'wait'],
    ['follows a call that other tabs know', 'tab', fence(2), 'send'],
    ['follows a call that no other tab knows', 'tab', fence(2, true), 'wait'],
  ])('that %s is sent to the %s, skipped or delayed', (_, to, prepare, need) => {
    const step = openClient()
    step.add('tab')
    prepare(step)
    expect(needTest({ ...step, to, of }, syncedOf(step.context, of).seen)(first, 1)).toBe(need)
  })

  test('belongs to a short batch up to the limit of bytes, which skipped entries do not count for', () => {
    const step = openClient()
    step.enqueue(first, second, third)
    step.confirm(first)
    const bytes = bytesOf(type, second.delta.state) + bytesOf(type, third.delta.state)
    const batches = [bytes, bytes - 1].map(max => shortBatch({ ...step, to: 'server', of }, 0, max))
    expect(batches).toMatchObject([{ upTo: 3, skipped: dots(1), entries: { length: 2 } }, undefined])
  })

  test('travels with the confirmed changes that it needs: all in the first submit to a tab, then new ones', () => {
    const step = openClient()
    step.add('tab')
    setClass(step.context, of, { ledger: losing(1) })
    const send = () => submitTo(step.context, step.settings, 'tab', () => true)
    step.confirm(first)
    step.enqueue(second)
    send()
    step.confirm(second)
    step.enqueue(third)
    send()
    expect(step.sent()).toMatchObject([
      { isRestart: true, isJoined: false, version: dots(1), missing: dots(1), standing: dots(2) },
      { isRestart: false, isJoined: false, version: dots(2), missing: none, standing: none },
    ])
  })
})

describe('the stall timer', () => {
  const cutOff =
    (provisional: typeof none, path: string[] = []): Prepare =>
    step => [
      step.add('server', { decides: true, path }, {}, { source: openSource }),
      setFollower(step.context, of, { provisional }),
    ]
  const server =
    (more: Partial<Contact>): Prepare =>
    ({ context }) =>
      setContact(context, 'server', more)
  const upload = (dueMs: number) => server({ upload: { dueMs, portionBytes: 1, bytesAfter: 0 } })

  test.each<[string, Prepare, boolean]>([
    ['waits for a verdict', () => {}, true],
    ['has no server', ({ context }) => setOutbox(context, { upstream: undefined }), false],
    [
      'waits for a neighbor',
      step => [setOutbox(step.context, { upstream: undefined }), server({ source: opening })(step)],
      true,
    ],
    ['waits for an edge server that is cut off', cutOff(none), true],
    ['has the answer of that edge server', cutOff(dots(1)), false],
    ['has the answer of a connected edge server', cutOff(dots(1), ['top']), true],
  ])('runs or not if a client with a change %s', (_, prepare, runs) => {
    const step = openClient()
    step.enqueue(first)
    prepare(step)
    watchStall(step.context)
    expect(step.effects('timer')).toMatchObject(runs ? [{ timer: 'outbox stall', afterMs: 10_000 }] : [])
  })

  test.each<[string, Prepare, number]>([
    ['nothing happens', () => {}, 1],
    ['a change is confirmed', step => step.confirm(first), 0],
    ['the connection is slow', server({ isSlow: true }), 0],
    ['only a tab is slow', step => step.add('tab', {}, {}, { isSlow: true }), 1],
    ['a transfer runs', step => step.setTraffic({ isBusy: () => true }), 0],
    ['an upload may still arrive', upload(1), 0],
    ['an upload is due', upload(0), 1],
    [
      'a call is in flight',
      ({ context }) => setOutbox(context, { fence: { dots: byClass(() => none), awaitsResult: true } }),
      0,
    ],
  ])('counts a stall or not if %s', (_, meanwhile, count) => {
    const step = openClient()
    step.enqueue(first)
    watchStall(step.context)
    meanwhile(step)
    checkStall(step.context, step.settings)
    expect(step.context.outbox.stall.count).toBe(count)
  })

  test('doubles up to 320 s, and starts from 10 s again once nothing is awaited', () => {
    const { context, add, effects } = openStep('bob', { topology: asClient })
    add('tab', {}, {}, { source: opening })
    for (const count of [1, 5, 6]) {
      setOutbox(context, { timers: {}, stall: { mark: '', count } })
      watchStall(context)
    }
    expect(effects('timer')).toMatchObject([20_000, 320_000, 320_000].map(afterMs => ({ afterMs })))
    add('tab')
    setOutbox(context, { timers: {} })
    watchStall(context)
    expect([context.outbox.stall.count, context.outbox.timers]).toEqual([0, {}])
  })
})

test.each<[string, string, Partial<Contact['event']>, Prepare, string]>([
  ['the same server', 'server', {}, () => {}, 'reset'],
  ['another server', 'second', {}, () => {}, 'repair'],
  ['a restarted server', 'server', { view: 'new' }, () => {}, 'repair'],
  ['a server with other permissions', 'server', { writable: 2 }, () => {}, 'repair'],
  ['the same server after a change', 'server', {}, step => step.confirm(first), 'repair'],
  ['an edge server', 'server', {}, step => step.add('server', {}, { view: 'old', writable: 1 }), 'repair'],
])('an interrupted reset continues without a second repair or not for %s', (_, from, event, meanwhile, action) => {
  const step = openClient()
  step.add('server', asAuthority, { view: 'old', writable: 1 })
  noteReset(step.context, 'server', of, [reasonFor(1)])
  step.add(from, asAuthority, { view: 'old', writable: 1, ...event })
  meanwhile(step)
  expect(withoutRepeatedRepair(step.context, from, of, { ...verdict, action: 'repair' })).toMatchObject({
    action,
    reasons: action === 'reset' ? [reasonFor(1)] : [],
  })
  expect(withoutRepeatedRepair(step.context, from, of, verdict)).toBe(verdict)
})
