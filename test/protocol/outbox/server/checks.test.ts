// The checks of edge servers and servers of equal rank. The ledger's *voids* are the ids of rejected changes.

import { describe, expect, test } from 'vitest'
import { fieldSet } from '../../../../src/protocol/base/field-set'
import { emptyLedger } from '../../../../src/protocol/base/ledger'
import {
  contactOf,
  ledgerIn,
  serversOf,
  setClass,
  setContact,
  setOutbox,
  syncedOf,
} from '../../../../src/protocol/kernel/outbox-context'
import { assumedHello, connected } from '../../../../src/protocol/outbox/client/roles'
import { disputesIn } from '../../../../src/protocol/outbox/common/agreement'
import { updateDirect } from '../../../../src/protocol/outbox/peers/direct-peers'
import { receiveFromEqual, receiveNotice } from '../../../../src/protocol/outbox/peers/equal-servers'
import { checkAtEdge } from '../../../../src/protocol/outbox/server/checks'
import type { Body } from '../../../../src/protocol/wire/outbox-messages'
import { encodeQuickly } from '../../../../src/replica/encode'
import type { NodeOptions } from '../../support/full-node'
import { dots, first, noClaim, none, of, openStep, reasonFor, second, type } from '../open-step'

const rejected = { ...emptyLedger, voids: dots(1) }
const readOnly: Partial<NodeOptions> = { changeFilter: () => 'No.' }
const strictRule: Partial<NodeOptions> = { changeFilter: (_, isPermission) => (isPermission ? undefined : 'No.') }

describe('an edge server', () => {
  test.each([
    ['keeps', 'an allowed change', {}, {}],
    ['empties', 'a change of a read-only author', readOnly, {}],
    ['empties', 'a change that breaks a rule', strictRule, { from: 'bob' }],
    ['drops', 'a change that a read-only client forwards', readOnly, { from: 'bob' }],
    ['empties', 'a forwarded change that is rejected already', readOnly, { from: 'bob', ledger: rejected }],
    ['drops', 'a forbidden change that it has already', readOnly, { isKnown: true }],
    ['ignores', 'a forbidden change from its own server', readOnly, { from: 'server' }],
    ['empties', 'a rejected change from its own server', readOnly, { from: 'server', isVoid: true }],
    ['ignores', 'a change that follows a refused one', strictRule, { isAfterVeto: true }],
    ['empties', 'a change without permission that follows a refused one', readOnly, { isAfterVeto: true }],
  ])('%s %s', (action, _, options, more) => {
    const given = { from: 'ann', ledger: emptyLedger, isKnown: false, isVoid: false, isAfterVeto: false, ...more }
    const { from, ledger, isVoid } = given
    const { context, settings, follower, enqueue, sent } = openStep('edge', { ...options, topology: { dials: 1 } })
    setOutbox(context, { upstream: 'server' })
    setClass(context, of, { ledger })
    if (given.isKnown) enqueue(first)
    const kept = checkAtEdge({ context, settings, from, of }, follower().shown, { ...first, isVoid }, given.isAfterVeto)
    if (action === 'empties')
      expect([kept?.isVoid, kept?.delta.seen, kept?.delta.state]).toEqual([true, dots(1), type.bottom])
    else expect(kept).toEqual(action === 'keeps' ? first : undefined)
    const reason = { ...reasonFor(1), data: given.isKnown ? [] : ['cells'] }
    expect(sent()).toEqual(action === 'drops' ? [{ to: from, kind: 'drop', of, reason }] : [])
    expect(context.outbox[of].reasons).toEqual(
      action === 'empties' && !isVoid ? [{ ...reasonFor(1), sender: from }] : [],
    )
  })

  test.each([
    ['client', false, 1, 0],
    ['client', true, 0, 0],
    ['server', false, 0, 1],
    ['server', true, 0, 0],
  ] as const)('meets a %s (current release: %s) with %i disconnects and %i warnings', (role, hasOutbox, ...counts) => {
    const { context, settings, effects } = openStep('edge', { topology: { dials: 1 } })
    connected(context, settings, {
      kind: 'connected',
      peer: 'peer',
      role,
      hasOutbox,
      denied: role === 'server' ? [] : undefined,
    })
    expect([effects('disconnect').length, effects('warning').length]).toEqual(counts)
  })
})

describe('a server with a peer of equal rank', () => {
  /** Returns a server that has accepted Ann's first change. */
  function server(options: Partial<NodeOptions> = {}) {
    const step = openStep('a', options)
    step.connect('b', 'authority')
    step.confirm(first)
    return { ...step, receive: (body: Body) => receiveFromEqual(step.context, step.settings, 'b', body) }
  }
  const repair = ({ delta } = first, ledger = emptyLedger): Body => ({
    ...noClaim,
    kind: 'repair',
    of,
    ledger,
    unverified: none,
    isPassedOn: false,
    bytes: encodeQuickly(type, delta),
  })
  const conflicting = { seen: dots(1), ledger: rejected }
  const newer = { ledger: { ...emptyLedger, voids: dots(2) } }

  test.each([
    ['syncs, and adopts its rejections', {}, newer, { isDirect: true, voids: dots(2) }],
    ['syncs without the rejections of a read-only one', readOnly, newer, { isDirect: true }],
    ['sends its state if they disagree', {}, conflicting, { repairs: 1 }],
    ['disconnects a read-only one that disagrees', readOnly, conflicting, { disconnects: 1 }],
    ['ignores one that lacks a field', {}, { lacks: fieldSet(['other']) }, { answers: 0 }],
  ])('%s', (_, options, claim, expected) => {
    const { context, receive, sent, effects } = server(options)
    receive({ kind: 'compare', claims: { eventual: noClaim, causal: { ...noClaim, ...claim } }, isAsking: true })
    const { isDirect } = contactOf(context, 'b')
    expect({
      isDirect,
      voids: ledgerIn(context, of).voids,
      answers: sent().filter(body => body.kind === 'compare' && !body.isAsking).length,
      repairs: sent('repair').length,
      disconnects: effects('disconnect').length,
    }).toEqual({ isDirect: false, voids: none, answers: 1, repairs: 0, disconnects: 0, ...expected })
    expect(context[of].sync.peers.has('b')).toBe(isDirect)
  })

  test('ignores a repeated answer, but stops the sync on one that disagrees', () => {
    const { context, receive } = server()
    const answer = (claim = {}) =>
      receive({ kind: 'compare', claims: { eventual: noClaim, causal: { ...noClaim, ...claim } }, isAsking: false })
    answer()
    const { sync } = context[of]
    answer()
    expect(context[of].sync).toBe(sync)
    answer(conflicting)
    expect([contactOf(context, 'b').isDirect, context[of].sync.peers.has('b')]).toEqual([false, false])
  })

  test.each([
    ['adopts the rejection of an unknown change', {}, 2, dots(2), 1, []],
    ['compares again after the rejection of an accepted change', {}, 1, none, 1, [{ isAsking: true }]],
    ['ignores a rejection by a read-only one', readOnly, 2, none, 0, []],
  ])('%s', (_, options, counter, voids, reasons, compares) => {
    const { context, receive, sent } = server(options)
    setContact(context, 'b', { isDirect: true })
    receive({ kind: 'voids', of, dots: dots(counter), reasons: [reasonFor(counter)] })
    expect([ledgerIn(context, of).voids, context.outbox[of].reasons.length, sent('compare')]).toMatchObject([
      voids,
      reasons,
      compares,
    ])
  })

  test('publishes its unsaved rejection once the peer has saved it', () => {
    const { context, receive, connect, sent } = server()
    connect('ann', 'follower', { isSink: true })
    setClass(context, of, { ledger: { ...emptyLedger, voids: dots(2, 3) }, unsavedVoids: dots(2, 3) })
    receive({ kind: 'voids', of, dots: dots(2), reasons: [reasonFor(2)] })
    expect(context.outbox[of]).toMatchObject({ unsavedVoids: dots(3), reasons: [] })
    expect(sent('voids')).toMatchObject(['b', 'ann'].map(to => ({ to, dots: dots(2) })))
  })

  test.each([
    ['the same state', repair(), 1, 0],
    ['a new change', repair(second), 2, 0],
    ['a conflicting decision', repair(first, rejected), 1, 1],
  ])('merges %s, and compares again once', (_, body, count, conflicts) => {
    for (const isDirect of [false, true]) {
      const { context, receive, sent, effects } = server()
      setContact(context, 'b', { isDirect })
      receive(body)
      expect([syncedOf(context, of).seen, context.outbox[of].repaired]).toEqual([
        dots(1, count),
        conflicts ? dots(1) : none,
      ])
      expect([disputesIn(ledgerIn(context, of).voids).length, effects('error').length]).toEqual([conflicts, conflicts])
      expect(sent('compare')).toHaveLength(1)
    }
  })

  test('refuses a state that breaks its rules', () => {
    const { context, receive } = server(strictRule)
    expect(() => receive(repair(second))).toThrow(expect.objectContaining({ code: 'limit', message: 'No.' }))
    expect(syncedOf(context, of).seen).toEqual(dots(1))
  })

  test.each([
    ['an unknown change', 2, undefined, 0, 0],
    ['an unknown change, with a state', 2, first.delta, 0, 0],
    ['an accepted change', 1, undefined, 1, 0],
    ['an accepted change, with a state', 1, first.delta, 1, 1],
  ])('checks for a conflict when a relay engine delivers the rejection of %s', (_, counter, version, ...counts) => {
    const { context, settings, effects } = server()
    receiveNotice(context, settings, { kind: 'voids', of, dots: dots(counter), version })
    expect([disputesIn(ledgerIn(context, of).voids).length, effects('error').length]).toEqual(counts)
  })

  test('records what a relay engine has saved, and what it must not decide alone', () => {
    const { context, settings } = server()
    receiveNotice(context, settings, { kind: 'saved', of, dots: dots(1) })
    receiveNotice(context, settings, { kind: 'hold', of, dots: dots(2) })
    expect(serversOf(context, of)).toMatchObject({ streamed: dots(1), holds: dots(2) })
  })

  test.each([
    ['an earlier release', 'earlier', [], ['Update Meldkit']],
    ['a member', 'authority', ['a', 'b'], ['A member must']],
    ['any other server', 'authority', [], []],
  ] as const)('does not sync if it hides a field from %s', (_, role, members, reasons) => {
    const { context, settings, effects, sent } = server()
    context.members = { ...context.members, members }
    setContact(context, 'b', {
      hello: assumedHello(role, true),
      event: { kind: 'connected', peer: 'b', hidden: ['other'], hasOutbox: role !== 'earlier' },
    })
    updateDirect(context, settings, 'b')
    expect(effects('disconnect')).toMatchObject(reasons.map(text => ({ reason: expect.stringContaining(text) })))
    expect([contactOf(context, 'b').isDirect, sent()]).toEqual([false, []])
  })
})
