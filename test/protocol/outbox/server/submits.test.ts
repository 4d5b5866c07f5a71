// The checks that an authority and an edge server apply to a submit.

import { change, type Delta, encode, replica, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { emptyLedger, withVoids } from '../../../../src/protocol/base/ledger'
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
import { checkAtEdge } from '../../../../src/protocol/outbox/server/checks'
import { releaseVoids } from '../../../../src/protocol/outbox/server/commit'
import { decideEach } from '../../../../src/protocol/outbox/server/decide'
import { confirmWithoutEcho } from '../../../../src/protocol/outbox/server/echo'
import { receiveChanges, receiveSubmit } from '../../../../src/protocol/outbox/server/receive-submit'
import { addAwaited, watchSaved } from '../../../../src/protocol/outbox/server/saved-reports'
import { type Entry, encodeEntries } from '../../../../src/protocol/state/entry'
import { joinOf } from '../../../../src/protocol/state/pages'
import { briefOf } from '../../../../src/protocol/sync/core/brief'
import { withBlobs } from '../../../../src/protocol/wire/blobs'
import { errorNaming } from '../../../support/naming'
import { ann, asAuthority, dots, first, losing, none, of, openStep, second, third, type } from '../open-step'

const keysOf = (version: Delta<typeof type>): string[] => [...view(type, version).cells.keys()].sort()
const [, otherChange] = change(type, replica(type, 'bob'), ({ other }) => void other.set('x', 1))

/** A server whose rule refuses the keys in `banned`. */
function server(from = 'ann', denial?: string) {
  const step = openStep('server')
  const { context } = step
  const banned = new Set<string>()
  const check = (_: string, { after }: { after: Delta<typeof type> }) =>
    keysOf(after).some(key => banned.has(key)) ? { reason: 'Banned.', data: ['cells'] } : undefined
  const settings = { ...step.settings, changeFilter: () => denial, [of]: { ...step.settings[of], judge: check } }
  const inbound = { context, settings, from, of } as unknown as Inbound
  step.connect(from, 'follower', { isSink: true })
  const submit = (entries: Entry[], isJoined: boolean, isRestart = true) => {
    const bytes = isJoined
      ? encode(type, joinOf(type, entries))
      : withBlobs(to => to.head.list([encodeEntries(type, entries)], to.blob))
    receiveSubmit(inbound, {
      kind: 'submit',
      of,
      isRestart,
      isJoined,
      version: none,
      missing: none,
      standing: none,
      bytes,
    })
  }
  return {
    ...step,
    inbound,
    banned,
    submit,
    link: () => contactOf(context, from)[of],
    keys: () => keysOf(syncedOf(context, of)).join(''),
    reject: (counter: number) => setClass(context, of, { ledger: withVoids(emptyLedger, dots(counter)) }),
    save() {
      const { unsavedVoids } = context.outbox[of]
      setClass(context, of, { unsavedVoids: none })
      releaseVoids(context, inbound.settings, of, unsavedVoids)
    },
  }
}
type Server = ReturnType<typeof server>

describe('the join of two changes', () => {
  test.each<[string, (step: Server) => unknown, string, boolean]>([
    ['is new', () => {}, 'ab', true],
    ['is known', step => step.confirm(first, second), 'ab', true],
    ['is partly known', step => step.confirm(first), 'a', false],
    ['breaks a rule', step => step.banned.add('b'), '', false],
    ['has a rejected change', step => step.reject(2), '', false],
    ['has a change that another server holds', ({ context }) => setServers(context, of, { holds: dots(2) }), '', false],
  ])('is accepted as a whole, or requested one by one, if it %s', (_, before, keys, isAccepted) => {
    const step = server()
    before(step)
    step.submit([first, second], true)
    expect([step.keys(), step.sent('resend').length, step.link().awaits]).toEqual(
      isAccepted ? [keys, 0, dots(1, 2)] : [keys, 1, none],
    )
  })

  test('is ignored before a restart, for which the server asks once, and from a peer that does not follow', () => {
    const step = server()
    for (const _ of [1, 2]) step.submit([first, second], true, false)
    setContact(step.context, 'ann', { isSink: false })
    step.submit([first, second], true)
    expect([step.keys(), step.sent('resend').length]).toEqual(['', 1])
  })
})

describe('a change in short form', () => {
  test.each<[string, (step: Server) => unknown, string, boolean]>([
    ['follows a known one', step => step.confirm(first), 'ab', true],
    ['is known', step => step.confirm(first, second), 'ab', true],
    ['follows an unknown one', () => {}, '', false],
    ['is known as rejected', step => [step.confirm(first, second), step.reject(2)], 'ab', false],
    [
      'is known as lost',
      step => [
        step.confirm(first, second),
        setClass(step.context, of, { ledger: { ...emptyLedger, missingElsewhere: dots(2) } }),
      ],
      'ab',
      false,
    ],
  ])('is accepted or requested again if it %s', (_, before, keys, isAccepted) => {
    const step = server()
    before(step)
    const brief = briefOf(type, second.delta)
    receiveChanges(step.inbound, {
      kind: 'changes',
      session: 1,
      to: 1,
      from: 0,
      upTo: 1,
      bytes: new Uint8Array(),
      brief,
    })
    expect([step.keys(), step.sent('resend').length, step.link().awaits]).toEqual(
      isAccepted ? [keys, 0, dots(2)] : [keys, 1, none],
    )
  })
})

describe('the changes behind a rejection', () => {
  test.each<[string, (step: Server) => unknown, string, number]>([
    ['nothing happens', () => {}, 'ac', 0],
    ['another submit is ignored', step => step.submit([third], false), 'ac', 1],
    ['one of them is rejected', step => step.reject(3), 'a', 1],
    ['the state changes', step => step.confirm({ ...first, delta: otherChange }), 'ac', 0],
    [
      'the state changes and one breaks a rule',
      step => [step.confirm({ ...first, delta: otherChange }), step.banned.add('c')],
      'a',
      1,
    ],
  ])('wait until it is saved, and are checked again if meanwhile %s', (_, meanwhile, keys, resends) => {
    const step = server()
    step.banned.add('b')
    step.submit([first, second, third], false)
    expect(step.sent()).toEqual([])
    releaseVoids(step.context, step.inbound.settings, of, dots(9))
    expect([step.keys(), step.link().receiving.state]).toEqual(['a', 'parked'])
    expect(step.context.outbox[of]).toMatchObject({ unsavedVoids: dots(2), voided: [{ dots: dots(2) }] })
    meanwhile(step)
    step.save()
    expect([step.keys(), step.sent('resend').length]).toEqual([keys, resends])
    expect(step.sent('voids')).toMatchObject([{ dots: dots(9) }, { dots: dots(2) }])
    expect(step.link().receiving.state).toBe(resends > 0 ? 'asked' : 'blocked')
  })
})

describe('single entries', () => {
  const placeholder = { ...second, isVoid: true }
  const equal = (step: Server) => step.add('peer', asAuthority)
  const unsaved = (step: Server) => [step.reject(2), setClass(step.context, of, { unsavedVoids: dots(2) })]
  const hold = (counter: number) => (step: Server) => [
    equal(step),
    setServers(step.context, of, { holds: dots(counter) }),
  ]
  const lose = (step: Server) => [
    step.confirm({ ...second, delta: { ...joinOf(type, [first, second]), state: type.bottom } }),
    setClass(step.context, of, { ledger: losing(1, 2) }),
  ]

  test.each<[string, (step: Server) => unknown, Entry, string, string, string[]]>([
    ['is allowed', equal, second, 'abc', 'open', []],
    ['is rejected already', step => step.reject(2), second, 'a', 'asked', ['resend']],
    ['has an unsaved rejection', unsaved, second, 'a', 'parked', []],
    ['is the placeholder of a saved rejection', step => step.reject(2), placeholder, 'ac', 'open', []],
    ['is the placeholder of an unsaved rejection', unsaved, placeholder, 'a', 'parked', []],
    ['asks for its rejection', () => {}, placeholder, 'a', 'parked', []],
    ['reverts a rejected change', step => step.reject(9), { ...second, undoes: dots(9) }, 'a', 'parked', []],
    [
      'is forbidden, and another server may accept it',
      step => [equal(step), step.banned.add('b')],
      second,
      'a',
      'holding',
      ['hold'],
    ],
    ['is held by another server', hold(2), second, 'a', 'holding', ['hold']],
    ['is lost like the first', lose, second, 'ab', 'blocked', ['again']],
  ])('are decided up to the second if that %s', (_, before, entry, keys, state, kinds) => {
    const step = server()
    before(step)
    step.submit([first, entry, third], false)
    expect([step.keys(), step.link().receiving.state, step.sent().map(({ kind }) => kind)]).toEqual([
      keys,
      state,
      kinds,
    ])
    if (state === 'holding') expect(serversOf(step.context, of).waiting).toMatchObject([{ dots: dots(2, 3) }])
  })

  test('that are known are reported once they are saved', () => {
    const step = server()
    step.confirm(first, second)
    step.submit([first, second], false)
    expect(step.link().awaits).toEqual(dots(1, 2))
  })

  test.each([
    ['is partly known', joinOf(type, [first, second]), errorNaming('malformed', 'whole')],
    ['has two writers', joinOf(type, [second, { delta: otherChange }]), errorNaming('malformed', 'writer')],
    [
      'differs from a known one',
      change(type, replica(type, ann), ({ cells }) => void cells.set('z', 1))[1],
      expect.objectContaining({ name: 'ForkedReplicaError' }),
    ],
  ])('are refused if one %s', (_, delta, error) => {
    const step = server()
    step.confirm(first)
    expect(() => decideEach(step.inbound, [{ ...first, delta }])).toThrow(error)
  })

  test('that are rejected in a row share a record of their fields, and a placeholder has none', () => {
    const step = server()
    for (const key of 'ab') step.banned.add(key)
    step.submit([first, second, { ...third, isVoid: true }], false)
    expect(step.context.outbox[of].voided).toMatchObject([{ dots: dots(1, 2), data: ['cells'] }])
  })

  test('that are rejected without a disk are published at once, and the sender must restart', () => {
    const step = server()
    Object.assign(step.inbound.settings[of], { isVolatile: true })
    step.banned.add('b')
    step.submit([first, second, third], false)
    expect([step.keys(), step.link().receiving.state, step.sent()]).toMatchObject([
      'ac',
      'blocked',
      [{ kind: 'voids', dots: dots(2) }],
    ])
  })

  test('from the future are marked as rewritten, and their sender learns the time', () => {
    const step = server()
    Object.assign(step.inbound.settings, { clockAheadMs: 0 })
    const [, delta] = change(type, replica(type, ann), ({ cells }) => void cells.set('a', 1), { now: 5000 })
    step.submit([{ ...first, delta }], false)
    expect([markedDots(ledgerIn(step.context, of).voids, dots(1)), step.sent('clock')]).toMatchObject([
      dots(1),
      [{ wallMs: 1000 }],
    ])
  })

  test('that a read-only peer forwards are dropped together, the first of each writer', () => {
    const step = server('cy', 'Read-only.')
    step.banned.add('a')
    step.submit([first, second, { ...first, delta: otherChange }], false)
    expect(step.sent()).toMatchObject([
      { kind: 'drop', reason: { dots: joinOf(type, [first, { delta: otherChange }]).seen } },
    ])
  })
})

test.each<[string, (step: Server) => unknown, boolean]>([
  ['has received everything', step => step.syncWith('ann'), true],
  ['has not started to sync', () => {}, false],
  ['lacks a field', step => [step.syncWith('ann'), step.lack('other')], false],
])('a client confirms an upload from its own copy only if it %s', (_, before, isConfirmed) => {
  const step = server()
  before(step)
  expect(confirmWithoutEcho(step.inbound, first.delta, dots(1, 2))).toBe(isConfirmed)
  expect(step.sent()).toEqual(isConfirmed ? [{ to: 'ann', kind: 'confirmed', of, dots: dots(1) }] : [])
  if (isConfirmed) expect(step.context[of].sync.peers.get('ann')?.seen).toEqual(dots(1))
})

test.each<[string, (step: Server) => unknown, boolean]>([
  ['nothing else happens', () => {}, true],
  ['a second client waits', ({ context }) => setOutbox(context, { awaiting: ['ann', 'bob'] }), false],
  ['a peer connects', step => step.add('bob'), false],
  ['a change arrives', step => step.confirm(second), false],
])('a write is reported at once or by a timer if %s', (_, meanwhile, isAtOnce) => {
  const step = server()
  const { context, settings } = step.inbound
  addAwaited(step.inbound, dots(1))
  const before = { ...context }
  watchSaved(context, settings, before)
  expect(context.effects).toEqual([])
  context[of] = { ...context[of], disk: { ...context[of].disk, saved: dots(1) } }
  meanwhile(step)
  watchSaved(context, settings, before)
  expect([step.sent('saved').length, context.outbox.timers.saved]).toEqual(isAtOnce ? [1, undefined] : [0, true])
})

describe('an edge server', () => {
  interface Case {
    readonly from?: string
    readonly denial?: string
    readonly isBanned?: boolean
    readonly isVoid?: boolean
    readonly isAfterVeto?: boolean
    readonly isKnown?: boolean
    readonly isRejected?: boolean
  }
  const denial = 'Read-only.'

  test.each<[string, Case, 'keeps' | 'empties' | 'drops' | 'leaves', string?]>([
    ['an allowed change', {}, 'keeps'],
    ['a change that breaks a rule', { isBanned: true }, 'empties', 'Banned.'],
    ['a change of a read-only author', { denial }, 'empties', denial],
    ['such a change behind a veto', { denial, isAfterVeto: true }, 'empties', denial],
    ['any other change behind a veto', { isAfterVeto: true }, 'leaves'],
    ["another's change from a read-only peer", { from: 'bob', denial }, 'drops'],
    ['such a change that is rejected already', { from: 'bob', denial, isRejected: true }, 'empties', denial],
    ['a refused change that it has seen', { isBanned: true, isKnown: true }, 'drops'],
    ['a refused change from its upstream', { from: 'top', isBanned: true }, 'leaves'],
    ['a rejected change from its upstream', { from: 'top', isVoid: true, denial }, 'empties'],
    ['a rejected change that still has content', { isVoid: true }, 'empties'],
  ])('keeps, empties, drops or leaves %s', (_, given, action, reason) => {
    const { from = 'ann', isVoid = false, isAfterVeto = false } = given
    const step = server(from, given.denial)
    const { context } = step
    setOutbox(context, { upstream: 'top' })
    if (given.isBanned) step.banned.add('a')
    if (given.isKnown) step.confirm(first)
    if (given.isRejected) step.reject(1)
    const checked = checkAtEdge(step.inbound, syncedOf(context, of), { ...first, isVoid }, isAfterVeto)
    const kept = { keeps: [false, ['a']], empties: [true, []], drops: undefined, leaves: undefined }[action]
    expect(checked && [checked.isVoid, keysOf(checked.delta)]).toEqual(kept)
    expect(step.sent()).toMatchObject(action === 'drops' ? [{ kind: 'drop', reason: { dots: dots(1) } }] : [])
    expect(context.outbox[of].reasons).toEqual(reason ? [{ dots: dots(1), reason, data: ['cells'], sender: from }] : [])
  })
})
