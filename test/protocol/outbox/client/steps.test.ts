// Single steps of a client. *Dots* are the ids of changes, and the ledger's *voids* are those of rejected changes.

import { describe, expect, test } from 'vitest'
import { fieldSet, noFields } from '../../../../src/protocol/base/field-set'
import { emptyLedger } from '../../../../src/protocol/base/ledger'
import {
  contactOf,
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
import {
  detachAndEndResets,
  detachPeer,
  receiveAnswer,
  requestSavedReports,
} from '../../../../src/protocol/outbox/client/follow'
import { fateIn, isConfirmedSynced } from '../../../../src/protocol/outbox/client/queries'
import { dropSaved, trimOutbox } from '../../../../src/protocol/outbox/client/shown'
import { opened } from '../../../../src/protocol/outbox/common/link-receiving'
import { skippedTo, split } from '../../../../src/protocol/outbox/common/link-sending'
import { dropEntry, settleOutbox } from '../../../../src/protocol/outbox/rejections/rebase-outbox'
import { repairOrReset } from '../../../../src/protocol/outbox/repair/client-repair'
import { finishReset } from '../../../../src/protocol/outbox/repair/client-reset'
import { restartSync } from '../../../../src/protocol/outbox/repair/client-restart-sync'
import { compareTakenOver } from '../../../../src/protocol/outbox/repair/tab-take-over'
import type { NodeState } from '../../../../src/protocol/state/node-state'
import type { Reset } from '../../../../src/protocol/state/outbox-state'
import { allEntries, emptyOutbox, joinOf, withPage } from '../../../../src/protocol/state/pages'
import type { Verdict } from '../../../../src/protocol/wire/outbox-messages'
import { decode } from '../../../../src/replica/encode'
import { replica } from '../../../../src/replica/replica'
import { asClient } from '../../support/full-node'
import { ann, dots, first, noClaim, none, of, openStep, reasonFor, second, third, type } from '../open-step'

const source = { round: 0, isOpen: true, hasHello: true, isMutual: false }
const rejecting = (counter: number) => ({ ...emptyLedger, voids: dots(counter) })
const losing = (counter: number) => ({ ...emptyLedger, missingElsewhere: dots(counter) })
const open: Verdict = { ...noClaim, action: 'open', isEmpty: false, reasons: [], doubtful: none }
const verdicts = (more: Partial<Verdict>) => ({ eventual: open, causal: { ...open, ...more } })
/** Replaces Ann's first two changes by an empty state. */
const reset: Reset = {
  old: replica(type, 'old', joinOf(type, [first, second])),
  ledger: emptyLedger,
  lacks: noFields,
  refusals: [],
  isEmpty: true,
}

/** Returns a client that syncs with `server`. */
function client(name = 'ann', dials = 1) {
  const step = openStep(name, { topology: { ...asClient, dials } })
  const { context } = step
  step.connect('server', 'authority', { source })
  setOutbox(context, { upstream: 'server' })
  setDisk(context, of, { isLedgerDirty: false })
  if (name === 'ann') setFollower(context, of, { shown: replica(type, ann) })
  return { ...step, state: context as unknown as NodeState }
}

test.each([
  [[500, 499, 10_000], 0],
  [[500, 500, 10_000], 2],
  [[500, 501, 9999], 1],
  [[1001, 1, 9998], 0],
])('a store without peers whose outbox has pages of %j changes confirms the oldest %i', (counts, merged) => {
  const { context, settings, follower } = client()
  const pages = [first, second, third].map(({ delta }, at) => ({
    delta,
    count: counts[at]!,
    voids: none,
    bytes: new Uint8Array(),
  }))
  setFollower(context, of, { outbox: pages.reduce(withPage, emptyOutbox(70)) })
  trimOutbox(context, settings[of])
  const confirmed = merged ? dots(1, merged) : none
  expect(follower()).toMatchObject({ outbox: { dots: dots(merged + 1, 3) }, unverified: confirmed })
  expect([syncedOf(context, of).seen, context.outbox[of].disk.isDirty]).toEqual([confirmed, merged > 0])
})

test.each([
  ['the first change', dots(1), undefined, 2],
  ['a change that is not confirmed yet', dots(1, 3), undefined, 3],
  ['only a later change', dots(2), undefined, 1],
  ['a change during a reset', dots(1), reset, 1],
])('only a confirmed prefix leaves the outbox when the server has saved %s', (_, saved, reset, next) => {
  const { context, settings, follower, confirm, enqueue } = client()
  confirm(first, second)
  enqueue(first, second, third)
  setFollower(context, of, { reset, provisional: dots(1, 3) })
  dropSaved(context, settings[of], saved)
  expect(follower()).toMatchObject({ durable: saved, outbox: { dots: dots(next, 3) }, provisional: dots(next, 3) })
  expect(context.outbox[of].disk.isStale).toBe(next > 1)
})

describe('a rejection', () => {
  test('empties its change, keeps the rest of the outbox, and makes other tabs resend', () => {
    const { context, settings, follower, enqueue, connect, sent, effects } = client()
    enqueue(first, second, third)
    connect('tab', 'follower')
    for (const name of ['server', 'tab']) {
      moveLink(context, name, of, link => opened(skippedTo(link, 2)))
      noteOnLink(context, name, of, { received: dots(1) })
    }
    setClass(context, of, { ledger: rejecting(2), reasons: [{ ...reasonFor(2), data: ['other'] }] })
    for (const next of [5, 8]) {
      settleOutbox(context, settings, of)
      expect(contactOf(context, 'server')[of].sending.next).toBe(next)
    }
    expect(follower()).toMatchObject({
      outbox: { dots: dots(1, 3), voids: dots(2) },
      reported: dots(2),
      isExact: false,
    })
    expect(contactOf(context, 'tab')[of]).toMatchObject({
      sending: { state: 'starting', next: 0 },
      receiving: { state: 'blocked' },
      received: none,
    })
    expect(sent()).toEqual(Array(2).fill({ to: 'tab', kind: 'resend', of, isSplit: true }))
    expect(effects('rejected')).toMatchObject([{ peer: 'server', reason: 'No.', data: ['other'] }])
    expect(context.outbox[of]).toMatchObject({ reasons: [{ reason: 'No.' }], disk: { isLedgerDirty: true } })
  })

  test.each([
    ['for an author who has left', {}, true],
    ['for a connected author', { peer: 'ann' }, false],
    ['for a change from an edge server', { isForeign: true }, false],
    ['for an own change from an edge server', { isForeign: true, earlierOwners: ['ann'] }, true],
    ['for a client of this edge server', { decides: true }, false],
    ['a second time', { reported: dots(1) }, false],
  ])('is reported only by the responsible store: %s', (_, given, isReported) => {
    const { peer, isForeign, reported, ...outbox } = { peer: 'tab', isForeign: false, reported: none, ...given }
    const { context, settings, enqueue, connect, effects } = client('bob')
    enqueue({ ...first, isForeign })
    connect(peer, 'follower')
    setOutbox(context, outbox)
    setFollower(context, of, { reported })
    setClass(context, of, { ledger: rejecting(1) })
    settleOutbox(context, settings, of)
    expect(effects('rejected')).toMatchObject(isReported ? [{ data: ['cells'] }] : [])
    expect(context.outbox[of].reasons).toMatchObject([{ dots: dots(1) }])
  })

  test('is requested for a change that depends on one rejected during a reset, which then cannot be undone', () => {
    const { context, settings, enqueue, follower } = client()
    enqueue(first, second)
    settleOutbox(context, settings, of, { ...noClaim, version: syncedOf(context, of), vetoed: dots(2) })
    expect(allEntries(type, follower().outbox, undefined).map(entry => entry.isVetoed === true)).toEqual([false, true])
    expect(context.outbox[of].irreversible).toEqual(dots(2))
  })
})

describe('a refusal that the server does not record', () => {
  test.each([
    ['server', 'server', 1, true, true],
    ['server', 'tab', 1, true, false],
    ['ann', 'server', 1, true, true],
    ['tab', 'server', 0, false, false],
    ['tab', 'tab', 0, false, true],
    ['tab', 'tab', 1, false, false],
    ['tab', 'tab', 0, true, false],
  ])(
    'from %s (syncs with %s, dials %i, has met a server: %s) is trusted: %s',
    (from, upstream, dials, hasMetServer, isTrusted) => {
      const { context, settings, follower, enqueue, connect } = client('bob', dials)
      const { id } = follower().shown
      enqueue(first, second, third)
      for (const name of ['ann', 'tab']) connect(name, 'follower')
      setOutbox(context, { upstream, hasMetServer })
      dropEntry(context, settings, from, { kind: 'drop', of, reason: reasonFor(2) })
      expect(follower()).toMatchObject({ outbox: { dots: dots(1, isTrusted ? 1 : 3) }, shown: { id } })
    },
  )

  test.each([false, true])(
    'ends the writer, and drops its later changes unless it was accepted before (%s)',
    isLost => {
      const { context, settings, follower, enqueue, confirm, effects } = client()
      if (isLost) confirm(first)
      enqueue(first, second)
      context.past = dots(1, 2)
      dropEntry(context, settings, 'server', { kind: 'drop', of, reason: reasonFor(1) })
      expect(follower()).toMatchObject({ outbox: { dots: isLost ? dots(2) : none }, doubtful: dots(1, isLost ? 1 : 2) })
      expect([follower().shown.id === ann, context.past]).toEqual([false, none])
      expect([effects('warning').length, effects('rejected').length]).toEqual(isLost ? [1, 0] : [0, 2])
      expect(context.outbox[of].reasons).toEqual(isLost ? [] : [reasonFor(1, 2)])
    },
  )

  test.each([
    ['no change', none, 1],
    ['an unknown change', dots(2), 0],
  ])('of %s at most restarts the upload', (_, dots, next) => {
    const { context, settings, follower, enqueue } = client()
    enqueue(first)
    moveLink(context, 'server', of, skippedTo, 1)
    const before = follower()
    dropEntry(context, settings, 'server', { kind: 'drop', of, reason: { ...reasonFor(1), dots } })
    expect(follower()).toBe(before)
    expect(contactOf(context, 'server')[of].sending.next).toBe(next)
  })
})

test.each([
  [1, false, true, 0],
  [2, false, true, 1],
  [1, true, true, 1],
  [1, false, false, 1],
])('stall %i (pending changes: %s, answered: %s) repeats %i handshakes', (count, hasPending, isOpen, handshakes) => {
  const { context, settings, sent } = client()
  setOutbox(context, { stall: { mark: '', count } })
  setFollower(context, of, { hasPending })
  setContact(context, 'server', { source: { ...source, isOpen } })
  restartSync(context, settings)
  expect(sent('follow')).toMatchObject(Array(handshakes).fill({ hasRepaired: false, canReset: true, isMutual: false }))
})

test('a stall without a server repeats only the unanswered handshakes', () => {
  const { context, settings, sent, connect } = openStep('ann', { topology: asClient })
  connect('open', 'follower', { source })
  connect('silent', 'follower', { source: { ...source, isOpen: false } })
  restartSync(context, settings)
  expect(sent('follow')).toMatchObject([{ to: 'silent', canReset: false, isMutual: true }])
})

describe('a repair, which returns lost changes,', () => {
  test.each([
    ['only what the server lacks', dots(1), emptyLedger, dots(2)],
    ['everything for an empty server', none, emptyLedger, dots(1, 2)],
    ['everything if the client lacks content too', dots(1), losing(1), dots(1, 2)],
  ])('has %s, and precedes any reset', (_, seen, ledger, expected) => {
    const { context, settings, sent, confirm, effects } = client()
    confirm(first, second)
    setClass(context, of, { ledger })
    repairOrReset(context, settings, 'server', {
      ...verdicts({ action: 'repair', seen }),
      eventual: { ...open, action: 'reset' },
    })
    expect(sent()).toMatchObject([
      { kind: 'repair', of, isPassedOn: false },
      { kind: 'follow', hasRepaired: true },
    ])
    expect(decode(type, (sent()[0] as { bytes: Uint8Array }).bytes).seen).toEqual(expected)
    expect(effects('note')).toMatchObject([{ note: 'repair sent' }])
  })

  test.each([
    ['authority', 3],
    ['follower', 2],
  ] as const)('is repeated unchanged only to a server: %s', (role, count) => {
    const { context, settings, sent, confirm, connect } = client()
    connect('server', role)
    for (const entry of [first, first, second]) {
      confirm(entry)
      repairOrReset(context, settings, 'server', verdicts({ action: 'repair' }))
    }
    expect(sent('repair')).toHaveLength(count)
  })
})

describe('a reset, which fetches the whole state again,', () => {
  test('starts once, waits for the server, and restores the old state if it is given up', () => {
    const { context, settings, follower, confirm, effects } = client()
    confirm(first)
    setOutbox(context, { round: 1 })
    setFollower(context, of, { durable: dots(1) })
    for (const _ of [1, 2]) repairOrReset(context, settings, 'server', verdicts({ action: 'reset' }))
    finishReset(context, settings, of, 'server')
    expect(follower()).toMatchObject({ reset: { old: { seen: dots(1) }, isEmpty: false }, durable: none })
    expect([syncedOf(context, of).seen, effects('note')]).toMatchObject([none, [{ note: 'follower reset' }]])
    detachAndEndResets(context, settings)
    expect([follower().reset, syncedOf(context, of).seen]).toEqual([undefined, dots(1)])
  })

  test.each([1, 2])('that keeps %i of 2 own changes clears the old state, and saves at once', kept => {
    const { context, settings, follower, confirm, connect, sent } = client()
    confirm(...[first, second].slice(0, kept))
    connect('tab', 'follower')
    for (const name of ['server', 'tab']) moveLink(context, name, of, skippedTo, 4)
    setFollower(context, of, { reset, unverified: dots(1), isOffering: true })
    setDisk(context, of, { writing: { token: -1, seen: none, voids: none, holds: none } })
    context.past = dots(1)
    finishReset(context, settings, of, 'server')
    expect(follower()).toMatchObject({
      reset: undefined,
      unverified: none,
      isOffering: false,
      shown: { seen: dots(1, kept) },
    })
    expect([follower().shown.id === ann, context.past]).toEqual([kept === 2, none])
    expect(['server', 'tab'].map(name => contactOf(context, name)[of].sending.next)).toEqual([4, 0])
    expect([context[of].disk.writing, context.outbox[of].disk.writing]).toMatchObject(
      Array(2).fill({ seen: dots(1, kept) }),
    )
    expect(sent('hello')).toContainEqual(expect.objectContaining({ to: 'tab', path: ['server'] }))
  })

  test.each([
    ['restored content', losing(1), {}, dots(1), none, 1],
    ['content that is still lost', losing(1), { ledger: losing(1) }, dots(1), dots(1), 1],
    ['content that may be hidden', losing(1), { lacks: fieldSet(['other']) }, dots(1), dots(1), 1],
    ['a forgotten rejection', rejecting(1), {}, none, dots(1), 0],
    ['a kept rejection', rejecting(1), { ledger: rejecting(1) }, none, none, 1],
    ['a refused repair', emptyLedger, { refusals: [reasonFor(1)] }, none, dots(1, 2), 1],
  ])('updates the unknown outcomes after %s', (_, ledger, more, before, after, reasons) => {
    const { context, settings, follower, confirm } = client()
    confirm(first)
    setClass(context, of, { ledger, reasons: [reasonFor(1)] })
    setFollower(context, of, { reset: { ...reset, ...more }, doubtful: before })
    finishReset(context, settings, of, 'server')
    expect([follower().doubtful, context.outbox[of].reasons.length]).toEqual([after, reasons])
  })

  test.each([
    ['own lost changes', 'ann', 'cells', none, none, true],
    ['no own changes', 'ann', 'other', none, none, false],
    ['changes of others', 'bob', 'cells', none, none, false],
    ['a lost import', 'bob', 'cells', none, dots(1), true],
    ['a hidden import', 'bob', 'cells', dots(1), dots(1), true],
    ['hidden accepted changes', 'ann', 'cells', dots(1), none, false],
  ])('reports a refused field only if the user loses data: %s', (_, name, field, dots, unverified, isReported) => {
    const { context, settings, effects } = client(name)
    const refusal = { data: [field], reason: 'No.' }
    setFollower(context, of, { reset: { ...reset, refusals: [{ ...refusal, dots }] }, unverified })
    finishReset(context, settings, of, 'server')
    expect(effects('rejected')).toEqual(isReported ? [{ kind: 'rejected', peer: 'server', of, ...refusal }] : [])
  })
})

test.each([
  [1, 2, 'neither', 'memory'],
  [1, 1, 'neither', 'memory'],
  [2, 1, 'neither', 'stored'],
  [2, 1, 'memory', 'memory'],
  [2, 1, 'both', 'stored'],
] as const)(
  'a takeover with %i stored and %i conflicting changes, and imports in %s, keeps: %s',
  (onDisk, inMemory, imports, winner) => {
    const both = { stored: client(), memory: client() }
    const { stored, memory } = both
    stored.confirm(...[first, second].slice(0, onDisk))
    memory.confirm(...[first, second].slice(0, inMemory))
    setClass(memory.context, of, { ledger: rejecting(1) })
    setFollower(memory.context, of, { reported: dots(1), unverified: imports === 'neither' ? none : dots(1) })
    if (imports === 'both') setFollower(stored.context, of, { unverified: dots(2) })
    expect(compareTakenOver(stored.context, stored.settings, of, memory.state).winner).toBe(
      syncedOf(both[winner].context, of),
    )
    expect([ledgerIn(stored.context, of).voids, stored.follower().reported]).toEqual([
      winner === 'memory' ? dots(1) : none,
      dots(1),
    ])
  },
)

test.each([
  ['authority', 'directly'],
  ['follower', 'through a neighbor'],
] as const)('only the current answer of a peer (%s) completes the handshake, once', (role, contacted) => {
  const { context, settings, follower, connect, enqueue, sent } = client()
  connect('server', role, { source: { ...source, isOpen: false } })
  enqueue(first)
  setFollower(context, of, { wanted: dots(1, 2), unverified: dots(3), isOffering: true })
  for (const round of [1, 0, 0]) {
    receiveAnswer(context, settings, 'server', {
      kind: 'answer',
      round,
      verdicts: verdicts({ doubtful: dots(1, 2), reasons: [reasonFor(3)] }),
    })
    expect([sent('await').length, isConfirmedSynced(context, of)]).toEqual(round ? [0, false] : [1, true])
  }
  expect(follower()).toMatchObject({ doubtful: dots(2), unverified: none, isOffering: false })
  expect(context.outbox).toMatchObject({
    contacted,
    hasMetServer: role === 'authority',
    eventual: { disk: { isDirty: true } },
    causal: { reasons: [reasonFor(3)] },
  })
})

test('a client asks once whether a change is saved, and not for those in its outbox', () => {
  const { context, enqueue, sent } = client()
  enqueue(first)
  for (const last of [1, 2, 2, 3]) requestSavedReports(context, of, dots(1, last))
  expect(sent()).toEqual([2, 3].map(counter => ({ to: 'server', kind: 'await', of, dots: dots(counter) })))
})

test.each([
  ['server', 'authority', { source }, []],
  ['server', 'follower', { source }, ['unfollow']],
  ['second', 'authority', { source }, ['unfollow']],
  ['tab', 'follower', { isSink: true }, ['again']],
] as const)('ending the sync with %s (%s) clears its state', (name, role, contact, kinds) => {
  const { context, settings, connect, sent } = client()
  connect(name, role, contact)
  moveLink(context, name, of, link => split(skippedTo(link, 1)))
  noteOnLink(context, name, of, { awaits: dots(1), accepted: dots(1) })
  detachPeer(context, settings, name)
  expect(sent().map(({ kind }) => kind)).toEqual(kinds)
  expect(contactOf(context, name)).toMatchObject({
    source: undefined,
    isSink: false,
    causal: { sending: { state: 'starting', next: 0, isSplit: false }, awaits: none, accepted: none },
  })
})

test.each([
  ['a confirmed change', 'accepted', 1, { reasons: [reasonFor(1)] }, {}],
  ['an import', 'pending', 1, {}, { unverified: dots(1) }],
  ['a lost change', 'doubtful', 1, { ledger: losing(1) }, {}],
  ['a lost change in the outbox', 'pending', 2, { ledger: losing(2) }, {}],
  ['a change that an edge server has', 'provisional', 3, {}, { provisional: dots(3) }],
  ['a saved rejection', 'rejected', 3, { ledger: rejecting(3) }, {}],
  ['an unsaved rejection', 'pending', 3, { ledger: rejecting(3), unsavedVoids: dots(3) }, {}],
  ['an unknown outcome', 'doubtful', 1, {}, { doubtful: dots(1) }],
  ['an unknown outcome with a reason', 'dropped', 1, { reasons: [reasonFor(1)] }, { doubtful: dots(1) }],
  ['a removed change with a reason', 'dropped', 4, { reasons: [reasonFor(4)] }, {}],
])('the status of %s is %s', (_, kind, counter, ofClass, ofFollower) => {
  const { context, state, confirm, enqueue } = client()
  confirm(first, second)
  enqueue(second, third)
  setClass(context, of, ofClass)
  setFollower(context, of, ofFollower)
  expect(fateIn(state, { eventual: type, causal: type }, of, { id: ann, counter })?.kind).toBe(kind)
})
