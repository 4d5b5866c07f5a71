// The bytes of calls, results and follow-ups: they are pinned, and other bytes are refused cleanly.

import fc from 'fast-check'
import { DecodeError } from 'meldkit'
import { expect, test } from 'vitest'
import { emptyContext } from '../../../src/clocks/causal-context'
import { checkValue } from '../../../src/codec/check-value'
import { parseOperationId } from '../../../src/core/base/outcome'
import {
  type ActionsMessage,
  actionsCodec,
  type CallsMessage,
  callsCodec,
  decodedRequest,
  type Notice,
  weightOf,
} from '../../../src/guarantees/actions/messages'
import { type Schedule, withItem, withoutFirst } from '../../../src/guarantees/actions/schedule'
import type { MessageCodec } from '../../../src/protocol/wire/node-message'
import { type Codecs, decodeMessage, encodeMessage } from '../../../src/protocol/wire/wire'
import { slow } from '../../support/depth'
import { A1, callsTo, contentOf, queue, withShop } from './shop'

const codecs: Codecs = name => ({ actions: actionsCodec, calls: callsCodec })[name] as MessageCodec | undefined
const operation = parseOperationId('AbC-_9.mk3x0a1c/12')
const ask = { operation, mode: 'run', action: 'buy', args: A1, user: undefined, isQueued: true } as const
const dots = { eventual: emptyContext(), causal: emptyContext() }
const notices: readonly Notice[] = [
  { kind: 'paused', operation, reason: 'Stopped' },
  { kind: 'place', ask, timeMs: 1, isOrdered: true, heldBy: 'tab', after: dots },
  { kind: 'ready', operation },
  { kind: 'result', answer: { operation, kind: 'ok', value: 1 }, dots },
]
const messages: readonly (ActionsMessage | CallsMessage)[] = [
  { to: 'actions', ask, acks: [operation] },
  { to: 'actions', ask: undefined, acks: [] },
  { to: 'calls', answers: [{ operation, kind: 'ok', value: [null] }], dots, handed: undefined },
  { to: 'calls', answers: [], dots: undefined, handed: { ...ask, mode: 'look', args: undefined, user: 'ann' } },
  ...notices.map(notice => ({ to: 'calls', answers: [], dots: undefined, handed: undefined, notice }) as const),
]

test.each(messages)('a message to $to is read as it was written', message => {
  const read = decodeMessage(encodeMessage(message, codecs), {}, codecs) as ActionsMessage
  expect({ ...read, ask: read.ask && decodedRequest(read.ask) }).toEqual(message)
})

test('a deadline has the bytes of an acknowledgement, which earlier servers read and ignore', () => {
  const timed: ActionsMessage = { to: 'actions', ask, acks: [operation], leftMs: 2950 }
  const earlier: ActionsMessage = { to: 'actions', ask, acks: [operation, parseOperationId('-.0/2950')] }
  const bytes = encodeMessage(timed, codecs)
  expect(bytes).toEqual(encodeMessage(earlier, codecs))
  expect(decodeMessage(bytes, {}, codecs)).toMatchObject({ acks: [operation], leftMs: 2950 })
})

test('arguments of any shape stay encoded, and weigh what they did for their caller', () => {
  const leaves = fc.oneof(
    fc.jsonValue(),
    fc.integer(),
    fc.nat(2 ** 24),
    fc.nat(70_000),
    fc.uint8Array(),
    fc.date({ noInvalidDate: true }),
    fc.string({ minLength: 128 }),
  )
  const keys = fc.tuple(fc.nat(20), fc.string()).map(([shared, rest]) => 'k'.repeat(shared) + rest)
  fc.assert(
    fc.property(fc.dictionary(keys, leaves), given => {
      const sent = { ...ask, args: checkValue(given) as never }
      const message: ActionsMessage = { to: 'actions', ask: sent, acks: [] }
      const read = (decodeMessage(encodeMessage(message, codecs), {}, codecs) as ActionsMessage).ask!
      expect(read).not.toHaveProperty('args')
      expect([decodedRequest(read), weightOf(read)]).toEqual([sent, weightOf(sent)])
    }),
  )
})

test('a damaged message is refused, or is one that can be written again', slow, () => {
  const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 3 })
  fc.assert(
    fc.property(fc.constantFrom(...messages), damage, fc.nat(), (message, flips, cut) => {
      const bytes = encodeMessage(message, codecs)
      for (const [at, byte] of flips) bytes[at % bytes.length] = byte
      try {
        const read = decodeMessage(cut % 4 === 0 ? bytes.subarray(0, cut % bytes.length) : bytes, {}, codecs)
        expect(decodeMessage(encodeMessage(read, codecs), {}, codecs)).toEqual(read)
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error
      }
    }),
    { numRuns: 2000 },
  )
})

test('a schedule returns its items by time, and then by order', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(9)), times => {
      let schedule = times.reduce<Schedule<number>>((all, atMs, i) => withItem(all, i, atMs, i), undefined)
      const taken: number[] = []
      for (; schedule !== undefined; schedule = withoutFirst(schedule)) taken.push(schedule.item)
      expect(taken).toEqual([...times.keys()].sort((a, b) => times[a]! - times[b]!))
    }),
  )
})

/** The records that a server and a client saved when this format was introduced. */
const pinned: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  server: {
    'actions/later/~q89lng-0.mywplhht/1':
      'c9adc661268772656c656173650108011473656174824131d1c9f8c2b1340001080112696483616e6e0000',
    'actions/caller/BDjmlKOloOM.mywpiww0': '861f72f40101',
    'actions/result/BDjmlKOloOM.mywpiww0/2':
      'ca24509d25000103d1c9f8c2b13484686f6c6495333338393732303132322c3133363436333036373300',
  },
  ann: {
    'calls/BDjmlKOloOM.mywpiww0/1':
      'dd995fa2469642446a6d6c4b4f6c6f4f4d2e6d797770697777302f31008377686f00000180a0f1c2b134000100010803136e' +
      '6f770385a0f1c2b13414726f6f6d00147573657283616e6e00',
    'calls/BDjmlKOloOM.mywpiww0/2':
      'fcfc5681339642446a6d6c4b4f6c6f4f4d2e6d797770697777302f320084686f6c640108011473656174824131000190a0f1' +
      'c2b134000001',
    'calls/BDjmlKOloOM.mywpiww0/3':
      '4a329e79329642446a6d6c4b4f6c6f4f4d2e6d797770697777302f33008362757901080114736561748242310001c2a0f1c2b134000002',
  },
}

test(
  'the first records of results, follow-ups and queued calls still open',
  slow,
  withShop(async shop => {
    for (const [name, records] of Object.entries(pinned)) {
      const session = await shop.storageOf(name).open()
      if (!('write' in session)) throw new Error('locked')
      await session.write(
        Object.entries(records).map(([key, hex]) => ({ key, value: Uint8Array.from(Buffer.from(hex, 'hex')) })),
      )
      await session.close()
    }
    const calls = callsTo(await shop.client('ann'))
    const outcomes = calls.pending.map(call => calls.outcome(call.operation))
    const server = await shop.server()
    // The hold had run, and its result was lost.
    expect(await shop.wait(Promise.all(outcomes))).toMatchObject([
      { value: expect.any(Number) },
      { value: { number: 1 } },
    ])
    shop.jumpMs = 3_600_000
    await shop.wait(calls.who(undefined, queue))
    expect(await contentOf(shop, server)).toMatchObject({ orders: ['ann B1', 'ann released A1'] })
    expect(server.status().damaged).toEqual([])
  }),
)
