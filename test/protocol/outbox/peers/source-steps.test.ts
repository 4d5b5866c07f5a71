// Single steps of a client of two unrelated servers, `one` (its upstream) and `two`.

import { type CausalContext, decode } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { fieldSet, noFields } from '../../../../src/protocol/base/field-set'
import { emptyLedger, type Ledger, withVoids } from '../../../../src/protocol/base/ledger'
import { rowsPseudoField } from '../../../../src/protocol/base/pseudo-fields'
import { byClass, contactOf, ledgerIn, setOutbox } from '../../../../src/protocol/kernel/outbox-context'
import {
  isSecondServer,
  openMutual,
  passOn,
  receiveCheckedBody,
} from '../../../../src/protocol/outbox/peers/several-sources'
import { copyStream } from '../../../../src/protocol/sync/core/stream'
import { copyPeer, type SyncState } from '../../../../src/protocol/sync/core/sync-state'
import type { Repair, Verdict } from '../../../../src/protocol/wire/outbox-messages'
import { asClient } from '../../support/full-node'
import { dots, first, none, of, openStep, type } from '../open-step'

const rejecting = (voids: CausalContext) => withVoids(emptyLedger, voids)
const verdictsWith = (ledger: Ledger, lacks = noFields) =>
  byClass((each): Verdict => {
    const own = each === of ? { ledger, lacks } : { ledger: emptyLedger, lacks: noFields }
    return { action: 'open', isEmpty: false, reasons: [], doubtful: none, ...own } as unknown as Verdict
  })

/** Each server has the given changes. Without them, it has not answered yet. */
function client(servers: Record<string, CausalContext | undefined>, hasUpstream = true) {
  const step = openStep('bob', { topology: asClient })
  const { context } = step
  setOutbox(context, { upstream: hasUpstream ? 'one' : undefined, isServing: true, round: 1 })
  for (const [name, seen] of Object.entries(servers)) {
    step.connect(name, 'authority', { source: { round: 1, isOpen: !!seen, hasHello: false, isMutual: true } })
    const sync = context[of].sync as SyncState<typeof type>
    const peers = sync.peers.with(name, copyPeer(name, { seen: seen ?? none, out: copyStream({ life: 1 }) }))
    if (seen) context[of] = { ...context[of], sync: { ...sync, peers } as typeof sync }
  }
  return {
    ...step,
    source: (name: string) => contactOf(context, name).source,
    open: (ledger: Ledger, lacks = noFields) => openMutual(context, step.settings, 'two', verdictsWith(ledger, lacks)),
    asked: () => step.sent('follow').map(({ to }) => to),
  }
}

test('a second server is one beside the upstream, unless both are members or rows come from the upstream', () => {
  const { context, connect } = client({ one: none, two: none })
  connect('tab', 'follower')
  const seconds = (...members: string[]) => {
    Object.assign(context, { members: { members, epoch: 1 } })
    return ['one', 'two', 'tab'].filter(name => isSecondServer(context, name))
  }
  expect([seconds(), seconds('one'), seconds('two'), seconds('one', 'two')]).toEqual([['two'], ['two'], ['two'], []])
  context.partial = { ...context.partial, lacks: [rowsPseudoField(of, 'cells')] }
  expect(seconds()).toEqual([])
})

describe('a confirmed change', () => {
  test('is passed on once to the server that lacks it, and not by anti-entropy', () => {
    const step = client({ one: dots(1), two: none })
    const { context, settings } = step
    step.confirm(first)
    for (const name of ['one', 'two', 'two']) passOn(context, settings, name)
    expect(step.sent()).toMatchObject([{ to: 'two', kind: 'repair', isPassedOn: true }])
    expect(decode(type, (step.sent()[0] as Repair).bytes).seen).toEqual(dots(1))
    expect((context[of].sync as SyncState<typeof type>).peers.get('two')?.out?.isSlow).toBe(true)
  })

  test.each([
    ['both lack it', none, true],
    ['the other has not answered', undefined, false],
  ])('is offered in a new handshake or not if %s', (_, two, isOffering) => {
    const step = client({ one: none, two })
    step.confirm(first)
    passOn(step.context, step.settings, 'one')
    expect([step.follower().isOffering, step.asked(), step.sent('repair').length]).toEqual(
      isOffering ? [true, ['one'], 0] : [false, [], 1],
    )
  })
})

describe('the answer of the second server', () => {
  test("adds its rejections to the ledger, and each server's own ledger is remembered", () => {
    const step = client({ one: none, two: undefined })
    step.open(rejecting(dots(2)))
    expect(ledgerIn(step.context, of).voids).toEqual(dots(2))
    expect(step.source('two')).toMatchObject({ isOpen: true, ledgers: { [of]: rejecting(dots(2)) } })
    expect(step.source('one')?.ledgers?.[of]).toEqual(emptyLedger)
    expect(step.context[of].sync.peers.get('two')?.role).toBe('server')
  })

  test('ends the link if it rejects a change that was confirmed meanwhile', () => {
    const step = client({ one: dots(1), two: undefined })
    step.confirm(first)
    step.open(rejecting(dots(1)))
    expect([step.source('two'), ledgerIn(step.context, of)]).toEqual([undefined, emptyLedger])
  })

  test.each([
    [true, false, []],
    [false, true, []],
    [false, false, ['other']],
  ])('with other hidden fields opens no link (upstream: %s, data: %s)', (hasUpstream, hasData, lacks) => {
    const step = client({ two: undefined }, hasUpstream)
    if (hasData) step.confirm(first)
    step.open(emptyLedger, fieldSet(['other']))
    expect([step.context.partial.lacks, step.source('two')?.isOpen]).toEqual([
      lacks,
      lacks.length > 0 ? undefined : false,
    ])
  })

  test.each([true, false])(
    "makes this store's followers repeat their handshake if it lists lost changes (%s)",
    isLost => {
      const step = client({ one: none, two: undefined })
      step.connect('tab', 'follower', { isSink: true })
      step.open(isLost ? { ...emptyLedger, missingElsewhere: dots(3) } : emptyLedger)
      expect(step.sent('again').map(({ to }) => to)).toEqual(isLost ? ['tab'] : [])
      expect(step.source('one')?.isOpen).toBe(true)
    },
  )
})

test.each([
  [2, []],
  [1, ['one']],
])('a rejection of change %i by one server repeats the handshake with the other if that has it', (counter, asked) => {
  const step = client({ one: dots(1), two: undefined })
  step.open(emptyLedger)
  receiveCheckedBody(step.context, step.settings, 'two', {
    kind: 'voids',
    of,
    dots: dots(counter),
    reasons: [],
  } as never)
  expect(step.asked()).toEqual(asked)
  if (counter === 2) expect(step.source('two')?.ledgers?.[of]?.voids).toEqual(dots(2))
})
