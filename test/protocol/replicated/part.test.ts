// Imports, hidden fields and timers of eventual and causal data, one step at a time.

import { struct } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { fieldSet, historyOf, noFields } from '../../../src/protocol/base/field-set'
import { shownOf, syncedOf } from '../../../src/protocol/kernel/outbox-context'
import { keepOwn, write } from '../../../src/protocol/replicated/class-data'
import { decodeLacks, lacksRecord, setLacks } from '../../../src/protocol/replicated/lacks'
import {
  announceMembers,
  replicatedTimerOut,
  requestReplicated,
  savedUpTo,
  scheduleCompaction,
} from '../../../src/protocol/replicated/part'
import { lacksOf } from '../../../src/protocol/state/partial-state'
import { merge } from '../../../src/replica/merge'
import { dots, first, none, type OpenStep, of, openClient, openStep, second, third, type } from '../outbox/open-step'

function request({ context, settings }: OpenStep, request: object, isRetry = false) {
  requestReplicated(context, settings, { request: { of, ...request }, operation: 'op/1', isRetry } as never)
  const last = context.effects.at(-1)
  return last?.kind === 'reply' ? last.outcome : undefined
}
type Fields = Record<'cells' | 'other', { set(key: string, value: number): unknown }>
const setting = (field: keyof Fields = 'cells') => ({
  kind: 'change',
  recipe: (fields: Fields) => void fields[field].set('a', 1),
})
const accept = ({ context, settings }: OpenStep, { delta }: typeof first) =>
  keepOwn(context, settings[of], merge(type, syncedOf(context, of), delta), delta)

describe('a local change', () => {
  test('of a server joins its causal past, and that of another writer does not', () => {
    const step = openStep('server')
    accept(step, first)
    expect(step.context.past).toEqual(none)
    request(step, setting())
    expect(step.context.past).toBe(syncedOf(step.context, of).seen)
  })
})

describe('an import', () => {
  const join = { kind: 'join', delta: first.delta }

  test.each([
    [none, none],
    [dots(5), dots(1)],
  ])('of pending changes confirms them only together with rejections (%#)', (voids, confirmed) => {
    const step = openClient()
    step.enqueue(first)
    request(step, { ...join, exported: { voids } })
    expect([syncedOf(step.context, of).seen, step.follower().unverified]).toEqual([confirmed, confirmed])
  })

  test.each([true, false])('may exceed the limits only if it is the data of the previous node (%s)', isOwn => {
    const step = openStep('server', { limits: { storeBytesMax: 1 } })
    expect([request(step, { ...join, isOwn })?.kind, shownOf(step.context, of).seen]).toEqual(
      isOwn ? ['ok', dots(1)] : ['failed', none],
    )
  })

  test('without a field removes that field here too, and saves the fact', () => {
    const step = openStep('server')
    step.confirm(first)
    request(step, { kind: 'join', delta: second.delta, without: ['cells'] })
    expect([syncedOf(step.context, of).state, step.context.partial.lacks]).toEqual([type.bottom, ['cells']])
    expect(step.effects('persist')).toMatchObject([{ key: lacksRecord }])
  })
})

test('hidden fields are saved when they change, also as a rule, and their record goes with the last one', () => {
  const { context, settings: both } = openClient()
  const settings = { ...both, eventual: { ...both.eventual, type: struct({}) } }
  const rule = fieldSet(['cells', historyOf(of)], true)
  const records = [rule, rule, noFields].map(fields => {
    setLacks(context, settings, of, fields)
    expect(lacksOf(context, settings[of])).toEqual(fields)
    return context.effects
      .splice(0)
      .map(effect => effect.kind === 'persist' && effect.value && decodeLacks(effect.value))
  })
  expect(records).toEqual([[expect.arrayContaining(['other', historyOf(of)])], [], [undefined]])
})

test('the partial copies of a class get its writes, its epochs and their own timers', () => {
  const step = openStep('server')
  const { context } = step
  const events: string[] = []
  const notifyCopy = (_: unknown, copy: { of: string }, { kind }: { kind: string }) => events.push(`${copy.of} ${kind}`)
  const settings = { ...step.settings, peers: () => ({ notifyCopy }) as never }
  accept(step, first)
  write(context, settings[of])
  context.partial = {
    ...context.partial,
    copies: new Map([
      [1, { of } as never],
      [2, { of: 'eventual' } as never],
    ]),
  }
  savedUpTo(context, settings, context.token)
  announceMembers(context, settings)
  for (const number of [1, 3]) replicatedTimerOut(context, settings, [of, number, 'batch'])
  expect(events).toEqual(['causal saved', 'eventual members', 'causal members', 'causal timer'])
})

test('compaction has one timer at a time, which only a change starts', () => {
  const step = openStep('server', { compactMs: 77 })
  const { context, settings } = step
  const timersAfter = (act: () => void) => {
    const before = { ...context, aheadMs: 0 }
    act()
    context.effects.length = 0
    scheduleCompaction(context, settings, before)
    return step.effects('timer')
  }
  const fire = () => replicatedTimerOut(context, settings, ['replicated', 'compact'])
  const timer = [{ afterMs: 77 }]
  const acts = [() => {}, () => step.confirm(first), () => step.confirm(second), fire, () => step.confirm(third)]
  expect(acts.map(timersAfter)).toMatchObject([[], timer, [], [], timer])
})
