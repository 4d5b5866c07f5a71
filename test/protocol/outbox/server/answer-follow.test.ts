// How a server, an edge server or a tab answers the handshake of a follower.

import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { joinContexts, rangeContext } from '../../../../src/clocks/causal-context'
import { replicaId } from '../../../../src/clocks/replica-id'
import { fieldSet } from '../../../../src/protocol/base/field-set'
import { emptyLedger, type Ledger, unionOf } from '../../../../src/protocol/base/ledger'
import {
  contactOf,
  noteOnLink,
  publishedLedger,
  setClass,
  setContact,
  setFollower,
  setOutbox,
} from '../../../../src/protocol/kernel/outbox-context'
import { markersOf } from '../../../../src/protocol/outbox/common/agreement'
import { lacksFor, writersFor } from '../../../../src/protocol/outbox/common/hidden-fields'
import { answerFollow, awaitsRepair, publishVoids } from '../../../../src/protocol/outbox/server/answer-follow'
import { refusalsForTabs, verdictOn } from '../../../../src/protocol/outbox/server/follow-verdict'
import { voidsToSend } from '../../../../src/protocol/outbox/server/voids-to-send'
import type { DeferredRepair } from '../../../../src/protocol/state/link'
import type { Claim, Follow, Verdict } from '../../../../src/protocol/wire/outbox-messages'
import { emptyChains } from '../../../../src/replica/chain'
import { slow } from '../../../support/depth'
import {
  asAuthority,
  dots,
  first,
  followWith,
  losing,
  none,
  type OpenStep,
  of,
  openClient,
  openStep,
  reasonFor,
  rejecting,
  routesOf,
  second,
  someRows,
} from '../open-step'

function ask(
  step: OpenStep,
  claim: Partial<Claim> = {},
  terms: Partial<Follow> = {},
  from = 'ann',
): Verdict | undefined {
  if (!step.context.outbox.contacts.has(from)) step.add(from)
  answerFollow(step.context, step.settings, from, followWith(claim, terms))
  const answer = step.sent('answer').at(-1)
  return answer?.kind === 'answer' ? answer.verdicts[of] : undefined
}
const hiding = (...names: string[]) => ({ lacks: fieldSet(names) })
const rewritten = { ...emptyLedger, voids: markersOf(undefined, dots(2)) }
const deferred = { news: dots(2), untilMs: 9 } as DeferredRepair
const mutual = { isMutual: true, canReset: false }

describe('a server with one change', () => {
  test.each<[string, Ledger, Partial<Claim>, Partial<Follow>, string | undefined]>([
    ['has the same', emptyLedger, { seen: dots(1) }, {}, 'open'],
    ['has more', emptyLedger, { seen: dots(1, 2) }, {}, 'repair'],
    ['has more after its repair', emptyLedger, { seen: dots(1, 2) }, { hasRepaired: true }, 'reset'],
    ['has more and cannot reset', emptyLedger, { seen: dots(1, 2) }, { canReset: false }, undefined],
    ['has more from another server', emptyLedger, { seen: dots(1, 2) }, mutual, 'open'],
    ['has content that it has lost', losing(1), { seen: dots(1) }, {}, 'repair'],
    ['has lost the same content', losing(1), { seen: dots(1), ledger: losing(1) }, {}, 'open'],
    ['has lost content that it has', emptyLedger, { seen: dots(1), ledger: losing(1) }, {}, 'reset'],
    ['has accepted what it has rejected', rejecting(1), { seen: dots(1) }, {}, 'reset'],
    ['knows of a rewrite that it has forgotten', emptyLedger, { seen: dots(1), ledger: rewritten }, {}, 'reset'],
    ['knows of a rewrite by another server', emptyLedger, { seen: dots(1), ledger: rewritten }, mutual, 'open'],
    ['has the rejection of its change from another server', emptyLedger, { ledger: rejecting(1) }, mutual, undefined],
    ['has data without a field', emptyLedger, { seen: dots(1), ...hiding('other') }, {}, 'reset'],
    ['is empty and lacks a field', emptyLedger, hiding('other'), {}, 'open'],
    ['is empty and may not read a field elsewhere', emptyLedger, hiding('other'), mutual, undefined],
  ])('answers a client that %s', (_, ledger, claim, terms, action) => {
    const step = openStep('server')
    step.confirm(first)
    setClass(step.context, of, { ledger })
    expect(ask(step, claim, terms)?.action).toBe(action)
    expect(contactOf(step.context, 'ann').isSink === true).toBe(action === 'open')
    expect(step.effects('warning')).toHaveLength(action ? 0 : 1)
  })

  test.each([
    [emptyLedger, dots(1), none],
    [losing(1), none, none],
    [rejecting(2, 3), dots(1), dots(2)],
  ])(
    'asks for what it lacks, or after a loss for everything, and names rejected changes (%#)',
    (ledger, seen, voids) => {
      const step = openStep('server')
      step.confirm(first)
      setClass(step.context, of, { ledger })
      expect(ask(step, { seen: dots(1, 2) })).toMatchObject({ seen, ledger: { voids }, isEmpty: false })
    },
  )

  test('explains a reset with the refusals of the last repair, until the client follows', () => {
    const step = openStep('server')
    step.add('ann', {}, {}, { refusals: { [of]: [reasonFor(1)] } })
    expect(ask(step, { seen: dots(1) }, { hasRepaired: true })?.reasons).toEqual([reasonFor(1)])
    ask(step)
    expect(contactOf(step.context, 'ann').refusals).toEqual({})
  })

  test('marks a change as doubtful, and hides the field, if it is lost where the client may not read', () => {
    const step = openStep('server')
    setClass(step.context, of, { ledger: { ...emptyLedger, missing: new Map([['other', dots(1)]]) } })
    setOutbox(step.context, { hidesFields: true })
    step.add('ann', {}, { hidden: ['other'] })
    const verdict = ask(step)
    expect([verdict?.doubtful, verdict?.ledger.missing.size]).toEqual([dots(1), 0])
  })
})

describe('a server of an old room, with a client that holds some rows,', () => {
  const voids = joinContexts(dots(2), markersOf(undefined, dots(2)))
  interface Asking {
    readonly name?: string
    readonly claim?: Partial<Claim>
    readonly round?: number
    readonly level?: number
    readonly decides?: boolean
    readonly resumes?: boolean
    readonly missing?: boolean
  }

  function openOldRoom(name: string, { level = 7, decides = false, resumes = false }: Asking): OpenStep {
    const step = openStep('server', { pastWritersMin: 1 })
    step.confirm(first)
    setOutbox(step.context, { hidesFields: true })
    step.add(name, { decides }, { hidden: [someRows, 'other'], level })
    const noWriters = { seen: none, chains: emptyChains(), stamp: 0, voids: none }
    step.setRowsHooks({ canResume: () => resumes, sharedWriters: () => noWriters })
    return step
  }

  test.each<[string, Asking, boolean]>([
    ['withholds a void and its marker from a new one', {}, false],
    ['sends them if it has that writer', { claim: { seen: dots(1) } }, true],
    ['sends them to a tab of their author', { name: 'ann~2' }, true],
    ['sends them if that writer has missing dots', { missing: true }, true],
    ['sends them if it may be resetting', { round: 2 }, true],
    ['sends them if it resumes its patches', { resumes: true }, true],
    ['sends them to an earlier release', { level: 6 }, true],
    ['sends them to an edge', { decides: true }, true],
  ])('%s', (_, asking, isSent) => {
    const { name = 'cy', claim, round = 1, missing } = asking
    const { context, settings } = openOldRoom(name, asking)
    setClass(context, of, { ledger: { ...(missing ? losing(1) : emptyLedger), voids } })
    const sent = voidsToSend({ context, settings, from: name, of }, followWith(claim, { round }))
    expect(sent).toEqual(isSent ? voids : none)
  })

  test('gives the verdict that it would give with all voids', slow, () => {
    const changes = [dots(1), dots(2), rangeContext(replicaId('bob'), 1, 1)]
    const subsetOf = (all: typeof changes) =>
      fc.subarray(all, { maxLength: 3 }).map(some => unionOf(some, each => each))
    const someVoids = subsetOf([...changes, ...changes.map(each => markersOf(replicaId('server'), each))])
    const outcomes = new Set<string>()
    const claims = fc.record({ seen: subsetOf(changes), voids: fc.option(someVoids), hasRepaired: fc.boolean() })
    fc.assert(
      fc.property(someVoids, someVoids, claims, (published, unsavedVoids, theirs) => {
        const step = openOldRoom('cy', {})
        const { context, settings } = step
        step.confirm(second)
        setClass(context, of, {
          ledger: { ...emptyLedger, voids: joinContexts(published, unsavedVoids) },
          unsavedVoids,
        })
        const all = publishedLedger(context, of).voids
        const voids = joinContexts(theirs.voids ?? all, writersFor(context, settings, of, 'cy')!.cutoff)
        const claim = {
          seen: theirs.seen,
          ledger: { ...emptyLedger, voids },
          lacks: lacksFor(context, settings[of], 'cy'),
        }
        const asked = followWith(claim, { round: 1, hasRepaired: theirs.hasRepaired })
        const sent = voidsToSend({ context, settings, from: 'cy', of }, asked)
        const [action, expected] = [sent, all].map(each => verdictOn(context, settings, 'cy', of, asked, each)?.action)
        expect(action).toBe(expected)
        if (sent.ids.length < all.ids.length) outcomes.add(`${action}`)
      }),
      { numRuns: 1000 },
    )
    expect([...outcomes].sort()).toEqual(['open', 'repair', 'reset'])
  })
})

test('the reason for a rejection goes only to its author, its sender and the other members', () => {
  const { context, add, sent } = openStep('server')
  Object.assign(context, { members: { ...context.members, members: ['member', 'server', 'edge'] } })
  for (const name of ['ann~2', 'bob', 'cy', 'edge']) add(name, {}, {}, { isSink: true })
  add('idle')
  for (const name of ['member', 'guest']) add(name, asAuthority)
  add('limited', asAuthority, { hidden: ['other'] })
  setClass(context, of, { reasons: [{ ...reasonFor(1), sender: 'bob' }, reasonFor(2)] })
  publishVoids(context, of, dots(1))
  const counts = Object.fromEntries(sent().map(body => [body.to, body.kind === 'voids' && body.reasons.length]))
  expect(counts).toEqual({ 'ann~2': 1, bob: 1, cy: 0, edge: 0, member: 1, guest: 0 })
})

describe('a follower', () => {
  const forward = ({ context }: OpenStep) => noteOnLink(context, 'ann', of, { forwarded: { attempts: 0 } as never })
  const download = (step: OpenStep) => [step.lack(someRows), step.setTraffic({ isBusy: () => true })]
  const rule = (step: OpenStep) =>
    Object.assign(step, { settings: { ...step.settings, options: { ruledMaps: [{ of, name: 'cells' }] } } })
  const more = { seen: dots(1) }

  test.each<[string, (step: OpenStep) => unknown, Partial<Claim>, Partial<Follow>, string | undefined]>([
    ['syncs with its server', () => {}, {}, {}, 'open'],
    ['still connects', ({ context }) => setContact(context, 'server', { source: undefined }), {}, {}, undefined],
    ['follows the sender', ({ context }) => setOutbox(context, { upstream: 'ann' }), {}, {}, undefined],
    ['has forwarded its repair', forward, {}, {}, undefined],
    ['has forwarded the repair of a peer with other sources', forward, {}, mutual, 'open'],
    ['has deferred its repair', ({ context }) => noteOnLink(context, 'ann', of, { deferred }), {}, {}, undefined],
    ['downloads rows and needs no repair', download, {}, {}, 'open'],
    ['downloads rows and needs a repair', download, more, {}, undefined],
    ['has downloaded its rows', step => step.lack(someRows), more, {}, 'repair'],
    ['downloads whole maps', step => step.setTraffic({ isBusy: () => true }), more, {}, 'repair'],
    ['lacks the maps for its rules', rule, {}, {}, 'open'],
    ['lacks the maps to check a repair', rule, more, {}, undefined],
    [
      'lacks the maps for another edge server',
      step => [rule(step), step.add('ann', { decides: true })],
      {},
      {},
      undefined,
    ],
  ])('answers at once or later if it %s', (_, prepare, claim, terms, action) => {
    const step = openClient()
    step.add('ann')
    prepare(step)
    expect(ask(step, claim, terms)?.action).toBe(action)
    expect(contactOf(step.context, 'ann').asked?.round).toBe(action ? undefined : 4)
  })

  test.each([
    [true, dots(1, 3), ['ann taken', 'ann answer']],
    [true, dots(3), ['ann answer']],
    [false, dots(1), ['ann answer']],
  ])('lists the entries that it has already only as an edge server (%#)', (isEdge, received, routes) => {
    const step = openClient()
    setOutbox(step.context, { isEdge })
    step.enqueue(first, second)
    step.add('ann')
    noteOnLink(step.context, 'ann', of, { received })
    ask(step)
    expect(routesOf(step)).toEqual(routes)
    expect(step.sent('taken')).toMatchObject(routes.slice(1).map(() => ({ dots: dots(1, 2) })))
  })

  test.each([
    [[], none],
    [['other'], dots(1)],
  ])('that lacks the fields %j passes on its doubts about confirmed changes or not', (lacks, doubtful) => {
    const step = openClient()
    step.confirm(first)
    step.lack(...lacks)
    setFollower(step.context, of, { doubtful: dots(1, 2) })
    expect(ask(step)?.doubtful).toEqual(doubtful)
  })

  test('sends other tabs with the same fields the refused rows that are still lost', () => {
    const step = openClient()
    step.confirm(first, second)
    setClass(step.context, of, { ledger: losing(2) })
    setFollower(step.context, of, { lastReset: { refusals: [reasonFor(1), reasonFor(1, 3)] } })
    const reasonsAt = (claim: Partial<Claim>) =>
      ask(step, { seen: dots(1, 3), ...claim }, { hasRepaired: true })?.reasons
    expect([reasonsAt({}), reasonsAt(hiding('other'))]).toEqual([[reasonFor(2, 3)], []])
    setOutbox(step.context, { decides: true })
    expect(refusalsForTabs(step.context, of)).toEqual([])
  })
})

test.each<[string, DeferredRepair, Ledger, Partial<Claim>, boolean]>([
  ['its changes have arrived', deferred, emptyLedger, { seen: dots(1, 2) }, false],
  ['it needs rows', { ...deferred, needs: {} as never }, emptyLedger, {}, true],
  ['the client has even more', deferred, emptyLedger, { seen: dots(1, 3) }, true],
  ['the client has their lost content', deferred, losing(2), { seen: dots(1, 2) }, true],
  ['the client lacks that content too', deferred, losing(2), { seen: dots(1) }, false],
])('a deferred repair still holds back the answer or not if %s', (_, deferred, ledger, claim, waits) => {
  const step = openStep('server')
  step.confirm(first, second)
  step.add('ann')
  setClass(step.context, of, { ledger })
  noteOnLink(step.context, 'ann', of, { deferred })
  expect(awaitsRepair(step.context, step.settings, 'ann', of, followWith(claim))).toBe(waits)
  ask(step, claim)
  expect(contactOf(step.context, 'ann')[of].deferred).toBe(waits ? deferred : undefined)
})
