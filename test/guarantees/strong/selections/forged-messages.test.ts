// A member with read rules, against clients that forge their messages.

import { DecodeError, type Edit, lwwMap, operationId, struct } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { livePart } from '../../../../src/guarantees/live/part'
import { digestOfWhole, valueIn, withChange } from '../../../../src/guarantees/strong/register/field-data'
import { cutEntry, type RegisterValue, selectionsPart } from '../../../../src/guarantees/strong/register/register-value'
import { attemptOnRows } from '../../../../src/guarantees/strong/rows/row-attempt'
import { rowsMember } from '../../../../src/guarantees/strong/selections/member'
import { selectionCodec } from '../../../../src/guarantees/strong/selections/messages'
import { selectionPart } from '../../../../src/guarantees/strong/selections/part'
import { selectionName } from '../../../../src/guarantees/strong/selections/selected-rows'
import { strongCodec } from '../../../../src/guarantees/strong/wire/message-codec'
import type { FieldUse, RowsAsk } from '../../../../src/guarantees/strong/wire/messages'
import { send } from '../../../../src/protocol/kernel/effects'
import type { Part } from '../../../../src/protocol/kernel/part'
import { filterOf } from '../../../../src/protocol/selection/filter'
import type { MessageCodec, NodeMessage } from '../../../../src/protocol/wire/node-message'
import { decodeMessage, encodeMessage } from '../../../../src/protocol/wire/wire'
import { ballotOf } from '../../../../src/quorum/protocols/acceptor'
import { emptyCasState } from '../../../../src/quorum/protocols/cas-state'
import { node } from '../../../protocol/support/full-node'
import { slow } from '../../../support/depth'

const Seats = lwwMap<string>()
const field = { name: 'seats', key: 'seats', type: Seats }
const live = livePart(['seats'], {}) as unknown as Part
const codecs = (name: string) =>
  ({ strong: strongCodec, live: live.codec, [selectionsPart]: selectionCodec })[name] as MessageCodec | undefined
const textOf = (messages: readonly NodeMessage[]) =>
  messages.map(message => Buffer.from(encodeMessage(message, codecs)).toString('latin1')).join()

const name = { operation: operationId('eve:1', 1), attempt: 7, call: 1 }
const about = { to: 'strong', kind: 'rows ask', key: 'seats', name } as const
const read = (use: Partial<FieldUse>): RowsAsk => {
  return { ...about, uses: [{ name: 'seats', keys: undefined, digest: 0, layout: 0, ...use }], write: undefined }
}
const filter = filterOf('seats', { prefix: 'A' })
const window = filterOf('seats', { limit: 1 })
const watch = { to: selectionsPart, kind: 'watch', names: [filter.id] } as NodeMessage

/** A write of a client that assumes `whole`. Without `by`, it only confirms that assumption. */
function write(writer: string, seat: string, by: string | undefined, whole: RegisterValue = {}): RowsAsk {
  const assumed = { fields: [field], whole, partial: undefined, scope: 'rows', salt: 7, versions: undefined } as const
  const { uses, entries } = attemptOnRows((data, _, used) => {
    used?.keys.add(seat)
    return { data: withChange(field, data, (seats: Edit<typeof Seats>) => by && seats.set(seat, by)), result: null }
  }, assumed)!
  const operation = operationId(writer, 1)
  return { ...about, name: { ...name, operation }, uses, write: { entries, result: null, since: 0, turnMs: 0 } }
}

/** A sole member with a secret in the seat A1. Eve may read only the seats that have her name. */
function member(eve: object = { hasOutbox: true }, later?: Part) {
  const part = selectionPart([field], () => rowsMember)
  const machine = node({
    ...{ eventual: struct({}), causal: struct({}), strong: ['seats'], fields: [field] },
    code: all => ({
      ...all,
      parts: [...all.parts, live],
      findPart: name => [part, later].find(each => each?.name === name),
    }),
  })({ id: 'a' })
  let state = machine.initial
  function take(event: object, whileSaving = () => {}): NodeMessage[] {
    const { effects, state: next } = machine.step(state, { wallMs: 1, monotonicMs: 1, random: 1, ...event } as never)
    state = next
    const token = effects.findLast(effect => effect.kind === 'persist')?.token
    const sent = effects.flatMap(effect => (effect.kind === 'send' && codecs(effect.message.to) ? effect.message : []))
    if (token !== undefined) whileSaving()
    return token === undefined ? sent : [...sent, ...take({ kind: 'persisted', token })]
  }
  const ask = (message: NodeMessage, from = 'eve') => take({ kind: 'message', from, message })
  take({ kind: 'start', members: ['a'], epoch: 1, records: new Map(), damaged: [] })
  ask(write('bob:1', 'A1', 'secret'), 'bob')
  const readers = new Map([['seats', { field: 'seats', read: (_: string, row: unknown) => row === 'eve' }]])
  const connect = (event: object = {}) => take({ kind: 'connected', peer: 'eve', readers, ...event })
  connect(eve)
  return { ask, take, connect, data: () => state.strong.acceptors.get('seats')!.value!.value! }
}

test('a right guess of a hidden row is answered like a wrong one', () => {
  const right = member().data()
  const wrong = withChange(field, {}, (seats: Edit<typeof Seats>) => seats.set('A1', 'other'))
  const guesses = (data: RegisterValue): RowsAsk[] => {
    const whole = read({ digest: digestOfWhole(data.seats) })
    const confirm = write('eve:1', 'A1', undefined, data)
    return [confirm, write('eve:1', 'A1', 'eve', data), whole, { ...confirm, uses: whole.uses }]
  }
  const answers = (data: RegisterValue) => guesses(data).map(guess => textOf(member().ask(guess)))
  expect(answers(right)).toEqual(answers(wrong))
  expect(answers(right).join()).not.toContain('secret')
})

test('a client of release 0.1 is asked to upgrade', () => {
  for (const kind of ['ask', 'proxy ask']) {
    const old = { ...about, kind, epoch: 1, ask: { kind: 'prepare', ballot: ballotOf(1, 'eve') } } as NodeMessage
    expect(member({ hasOutbox: false }).ask(old)).toMatchObject([
      { kind: 'denied', reason: expect.stringMatching(/^Update Meldkit/) },
      { kind: 'refusal' },
    ])
  }
})

describe('a whole state with private rows', () => {
  const denial = { kind: 'denied', reason: expect.stringContaining('read rule') }

  test('is withheld if it was asked for before the read rule applied', () => {
    const message = { ...about, kind: 'proxy ask', epoch: 1, ask: { kind: 'prepare', ballot: ballotOf(9, 'eve') } }
    const answersIf = (getsRule: boolean) => {
      const { take, connect } = member({ readers: undefined })
      return take({ kind: 'message', from: 'eve', message }, () => getsRule && connect())
    }
    expect(textOf(answersIf(false))).toContain('secret')
    expect(answersIf(true)).toMatchObject([denial])
  })

  test('is withheld if a later part sends it at the end of a step', () => {
    const value = { ...emptyCasState(), value: member().data() }
    const promise = {
      to: 'strong',
      kind: 'answer',
      name,
      answer: { kind: 'promised', accepted: ballotOf(1, ''), value },
    }
    const afterEvent: Part['afterEvent'] = context => {
      for (const peer of ['eve', 'bob']) send(context, peer, promise as never)
    }
    const { ask } = member({}, { name: 'later', afterEvent })
    expect(ask({ to: 'later' } as NodeMessage)).toMatchObject([denial, promise])
  })
})

test('an invalid filter does not affect the valid filters of its message', () => {
  const message = { ...watch, names: ['["seats",7]', filter.id] }
  const bytes = encodeMessage(message, codecs)
  expect(member().ask(decodeMessage(bytes, {}, codecs))).toMatchObject([{ names: [selectionName(filter)] }])
})

test('the name under which the rows of a filter are saved never changes', () => {
  expect(selectionName(filter)).toBe('seats\u0001rows 7670758172387879')
  expect(JSON.stringify([selectionName(window), cutEntry('n')])).toMatchInlineSnapshot(
    `"["seats\\u0001rows 120288102231135\\u0001limit 1","\\u0001cut n"]"`,
  )
})

test('no damaged message reveals or changes a hidden row', slow, () => {
  const { ask, data } = member()
  let state = 5
  const below = (count: number) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return Math.floor((state / 2 ** 32) * count)
  }
  const version = { to: selectionsPart, key: 'seats', name: 'seats', id: 1, salt: 7 }
  const samples = [
    watch,
    { ...watch, names: [window.id] },
    read({ name: selectionName(window) }),
    { ...watch, kind: 'related' },
    { ...version, kind: 'compare', layout: 1, hashes: [1, 2] },
    { ...version, kind: 'held', differences: { buckets: [0], rows: [{ key: 'A1', hash: 1 }] } },
    { ...watch, kind: 'unwatch' },
    { ...watch, kind: 'changed' },
    { ...watch, kind: 'renewed', names: ['seats'] },
    { to: 'live', kind: 'watch', key: 'seats' },
    read({}),
    read({ keys: ['A1', 1, null] }),
    read({ name: selectionName(filter) }),
    write('eve:1', 'A1', 'eve'),
    write('eve:2', 'A1', 'eve', data()),
  ] as NodeMessage[]
  for (const sample of samples) expect(decodeMessage(encodeMessage(sample, codecs), {}, codecs)).toEqual(sample)
  const answers: NodeMessage[] = []
  for (let i = 0; i < 2000; i++) {
    const bytes = encodeMessage(
      samples[below(samples.length + 3)] ?? write(`eve:${i}`, `A${below(9)}`, 'eve'),
      codecs,
    ).slice()
    for (let flips = below(3); flips > 0; flips--) bytes[below(bytes.length)] = below(256)
    let message: NodeMessage
    try {
      message = decodeMessage(below(10) === 0 ? bytes.subarray(0, below(bytes.length)) : bytes, {}, codecs)
    } catch (error) {
      if (error instanceof DecodeError) continue
      throw error
    }
    answers.push(...ask(message))
  }
  expect(answers.length).toBeGreaterThan(500)
  expect(textOf(answers)).not.toContain('secret')
  expect((valueIn(field, data()) as Map<string, string>).get('A1')).toBe('secret')
})
