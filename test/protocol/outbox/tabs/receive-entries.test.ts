// A tab or an edge server adds the entries of a neighbor to its outbox, as far as both agree about rejections.

import { type CausalContext, view } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { emptyLedger, withVoids } from '../../../../src/protocol/base/ledger'
import { contactOf, setClass, setDisk, setFollower, setOutbox } from '../../../../src/protocol/kernel/outbox-context'
import { assumedHello } from '../../../../src/protocol/outbox/client/roles'
import { addProvisional, receiveEntries } from '../../../../src/protocol/outbox/tabs/receive-entries'
import { type Entry, encodeEntries } from '../../../../src/protocol/state/entry'
import { allEntries } from '../../../../src/protocol/state/pages'
import { withBlobs } from '../../../../src/protocol/wire/blobs'
import type { Submit } from '../../../../src/protocol/wire/outbox-messages'
import { asClient } from '../../support/full-node'
import { dots, first, none, of, openStep, reasonFor, second, third, type } from '../open-step'

const all = [first, second, third]
const voided = (entry: Entry): Entry => ({ ...entry, isVoid: true })

function tab(isFromEdge = false, name = 'bob') {
  const step = openStep(name, { topology: asClient })
  const { context } = step
  const event = { kind: 'connected', peer: 'peer', isDialed: isFromEdge } as const
  step.connect('peer', 'follower', { event, hello: assumedHello('follower', isFromEdge) })
  const checkAtEdge = vi.fn((_: unknown, __: unknown, entry: Entry, _isAfterVeto: boolean): Entry | undefined => entry)
  const settings = { ...step.settings, deciding: () => ({ checkAtEdge }) as never }
  const receive = (entries: Entry[], more: Partial<Submit> = {}) => {
    setDisk(context, of, { isDirty: false, isLedgerDirty: false })
    const bytes = withBlobs(to => to.head.list([encodeEntries(type, entries)], to.blob))
    const fields = { of, isRestart: true, isJoined: false, version: none, missing: none, standing: none, bytes }
    receiveEntries({ context, settings, from: 'peer', of }, { kind: 'submit', ...fields, ...more } as Submit)
    const { receiving, received } = contactOf(context, 'peer')[of]
    const needs = 'needs' in receiving ? receiving.needs : undefined
    return { state: receiving.state, needs, received, held: step.follower().outbox.dots }
  }
  return {
    ...step,
    receive,
    checkAtEdge,
    entries: () => allEntries(type, step.follower().outbox, undefined),
    reject: (voids: CausalContext) => setClass(context, of, { ledger: withVoids(emptyLedger, voids) }),
    disk: () => context.outbox[of].disk,
  }
}
const outcome = (state: string, held: CausalContext, needs?: CausalContext, received = held) => ({
  state,
  needs,
  received,
  held,
})

describe('a tab', () => {
  test('shows, saves and acknowledges new entries, and takes none twice', () => {
    const step = tab()
    expect(step.receive([first, second])).toEqual(outcome('open', dots(1, 2)))
    expect(step.follower()).toMatchObject({ hasPending: true, isExact: true, provisional: none })
    expect(step.disk()).toMatchObject({ isDirty: true, isLedgerDirty: false })
    step.receive([first], { isRestart: false })
    expect(step.disk().isDirty).toBe(false)
    expect(step.receive([third], { isRestart: false })).toEqual(outcome('open', dots(1, 3)))
    expect(step.sent()).toEqual([dots(1, 2), dots(1), dots(3)].map(dots => ({ to: 'peer', kind: 'taken', of, dots })))
    expect([step.entries().length, view(type, step.follower().shown).cells.size]).toEqual([3, 3])
  })

  test('acknowledges a decided entry without holding it', () => {
    const step = tab()
    step.confirm(first)
    expect(step.receive([first])).toEqual(outcome('open', none, undefined, dots(1)))
    expect(step.follower().hasPending).toBe(false)
  })

  test.each([{ isRestart: false }, { isJoined: true }])('ignores a first submit with %j', more => {
    expect(tab().receive(all, more)).toEqual(outcome('blocked', none))
  })

  test('waits for the confirmed changes that the entries build on', () => {
    const step = tab()
    expect(step.receive([second], { version: dots(1) })).toEqual(outcome('behind', none, dots(1)))
    step.confirm(first)
    expect(step.receive([second], { version: dots(1) })).toEqual(outcome('open', dots(2)))
  })

  test.each([
    ['has them', none, 'behind'],
    ['lacks them too', dots(1), 'open'],
  ])('waits for the content of lost changes or not if the sender %s', (_, missing, state) => {
    const step = tab()
    step.confirm(first)
    setClass(step.context, of, { ledger: { ...emptyLedger, missingElsewhere: dots(1) } })
    expect(step.receive([second], { version: dots(1), missing }).state).toBe(state)
  })

  test('takes nothing from a sender that still builds on a rejected change', () => {
    const step = tab()
    step.receive([])
    step.reject(dots(2))
    expect(step.receive([first], { standing: dots(1, 2) })).toEqual(outcome('blocked', none))
    expect(step.sent()).toEqual([])
    expect(step.receive(all)).toEqual(outcome('blocked', dots(1)))
    expect(step.follower().isExact).toBe(false)
    expect(step.receive([voided(second), third])).toEqual(outcome('open', dots(1, 3)))
  })

  test('stops at an entry that only the sender knows as rejected', () => {
    const step = tab()
    step.enqueue(first)
    expect(step.receive([voided(first), second])).toEqual(outcome('blocked', dots(1), undefined, none))
  })

  test.each([{ isVoid: true }, { isVetoed: true }])('saves its ledger after a new entry with %j', flags => {
    const step = tab()
    step.receive([{ ...first, ...flags }])
    expect([step.disk().isLedgerDirty, step.follower().isExact]).toEqual([true, !flags.isVoid])
    expect(step.context.outbox[of].irreversible).toEqual(flags.isVetoed ? dots(1) : none)
  })

  test.each([
    ['refused', dots(2), [reasonFor(2), reasonFor(9)], true],
    ['merely lost', dots(2), [reasonFor(9)], false],
    ['refused and then accepted', dots(9), [reasonFor(2)], false],
  ])('asks the sender to drop only a refused entry: one that the server has %s', (_, doubtful, reasons, isDropped) => {
    const step = tab()
    setFollower(step.context, of, { doubtful })
    setClass(step.context, of, { reasons })
    expect(step.receive(all)).toEqual(isDropped ? outcome('blocked', dots(1)) : outcome('open', dots(1, 3)))
    expect(step.sent('drop')).toEqual(isDropped ? [{ to: 'peer', kind: 'drop', of, reason: reasonFor(2) }] : [])
  })

  test('refuses changes under its own writer that it never made', () => {
    const step = tab()
    setFollower(step.context, of, { shown: { ...step.follower().shown, id: dots(1).ids[0]! } })
    expect(() => step.receive([first])).toThrow(expect.objectContaining({ name: 'ForkedReplicaError' }))
  })
})

describe('a client of an edge server', () => {
  test.each([
    ['bob', true],
    ['ann', false],
  ])('named %s notes the entries as accepted for now, and as foreign: %s', (name, isForeign) => {
    const step = tab(true, name)
    step.receive([first])
    expect([step.entries()[0]?.isForeign, step.follower().provisional, step.sent()]).toEqual([isForeign, dots(1), []])
    expect(step.disk().isLedgerDirty).toBe(true)
    setDisk(step.context, of, { isDirty: false })
    addProvisional(step.context, step.settings, of, dots(2))
    expect([step.disk().isDirty, step.follower().provisional]).toEqual([false, dots(1)])
  })

  test('waits for the verdict on an entry about which the two differ', () => {
    const step = tab(true)
    step.enqueue(first)
    expect(step.receive([voided(first)])).toMatchObject({ state: 'behind', needs: dots(1) })
    step.confirm(first)
    expect(step.receive([voided(first)])).toMatchObject({ state: 'blocked' })
  })
})

describe('an edge server', () => {
  function edge() {
    const step = tab()
    setOutbox(step.context, { decides: true })
    return step
  }

  test('makes the sender wait for the verdict on the first entry that it has vetoed', () => {
    const step = edge()
    step.checkAtEdge.mockImplementation((_, __, entry) =>
      step.checkAtEdge.mock.calls.length > 1 ? voided(entry) : entry,
    )
    const waiting = outcome('behind', dots(1, 3), dots(2))
    expect(step.receive(all)).toEqual(waiting)
    expect(step.checkAtEdge.mock.calls.map(call => call[3])).toEqual([false, false, true])
    expect(step.receive(all)).toEqual(waiting)
    expect(step.receive([], { standing: dots(1, 3) })).toEqual({ ...waiting, needs: dots(2, 3) })
    expect(contactOf(step.context, 'peer')[of].receiving).toMatchObject({ needsMaps: false })
  })

  test('stops at an entry that it cannot check yet', () => {
    const step = edge()
    step.checkAtEdge.mockReturnValueOnce({ ...first, isForeign: true }).mockReturnValueOnce(undefined)
    expect(step.receive(all)).toEqual(outcome('behind', dots(1), dots(2)))
    expect(step.follower().provisional).toEqual(none)
  })
})
