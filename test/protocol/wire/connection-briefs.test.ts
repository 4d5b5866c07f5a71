// Compact changes omit the prefix that both ends of a connection remember.

import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { ReplicaId } from '../../../src/clocks/replica-id'
import { DecodeError } from '../../../src/codec/format'
import { lastShort } from '../../../src/protocol/wire/connection-codec'
import { slow } from '../../support/depth'
import type { NodeMessage } from '../support/full-node'
import { connectionCodec } from '../support/full-node'

const writer = 'ann' as ReplicaId
const none = new Uint8Array()

/** Returns a message with one compact change at position `at`: four numbers, then a state. */
function messageAt(at: number, state: readonly number[], by = writer): NodeMessage {
  const brief = { writer: by, bytes: Uint8Array.of(0x80 + (at % 128), 1, 5, 1, 2, ...state) }
  const sync = {
    kind: 'changes',
    session: 7,
    to: 8,
    from: at,
    upTo: at + 1,
    bytes: none,
    isPatient: true,
    brief,
  } as const
  return { to: 'eventual', sync }
}

test('compact changes arrive unchanged, and omit the prefix of the previous one', () => {
  const [here, there] = [connectionCodec(true, lastShort()), connectionCodec(true, lastShort())]
  const long = Array.from({ length: 300 }, (_, i) => i % 100)
  const states = [[1, 2, 3, 4], [1, 2, 3, 5], [1, 2, 3], [1, 2, 3], [], [9], long, long, [9, 9], [9, 9, 1]]
  const sizes = states.map((state, i) => {
    const message = messageAt(i + 1, state, i === 5 ? ('bob' as ReplicaId) : writer)
    const bytes = here.encode(message)
    expect(there.decode(bytes, {})).toEqual(message)
    return bytes.length
  })
  // Two header bytes, one for the prefix length, five for the numbers, and one new byte.
  expect(sizes[1]).toBe(9)
  expect(sizes[3]).toBe(8)
})

test('a shared prefix longer than the previous change is refused', () => {
  const [here, there] = [connectionCodec(true, lastShort()), connectionCodec(true, lastShort())]
  const followsBrief = [0, 64 + 4]
  expect(() => there.decode(Uint8Array.of(...followsBrief, 1, 1, 1, 1, 1), {})).toThrow('the sessions of both ends')
  there.decode(here.encode(messageAt(1, [1, 2, 3])), {})
  expect(() => there.decode(Uint8Array.of(...followsBrief, 4, 1, 1, 1, 1), {})).toThrow(
    'a prefix of the previous change',
  )
})

const writers = Array.from({ length: 20 }, (_, i) => `writer-${i}#1234567890` as ReplicaId)
const pairAt = (level: number, last = lastShort()) =>
  [connectionCodec(true, last, 'kept', level), connectionCodec(true, lastShort())] as const

test.each([
  [7, 3, 10],
  [7, 17, 10],
  [7, 18, 30],
  [6, 3, 30],
])('at level %i, a change among %i alternating writers takes about %i bytes', (level, count, size) => {
  const [here, there] = pairAt(level)
  let length = 0
  for (let i = 0; i < 3 * count; i++) {
    const message = messageAt(i + 1, [i % count, 2, 3, i], writers[i % count])
    const bytes = here.encode(message)
    expect(there.decode(bytes, {})).toEqual(message)
    length = bytes.length
  }
  expect(Math.abs(length - size)).toBeLessThan(5)
})

test('connections of any level and age share the encoding of a broadcast only where it is right for them', slow, () => {
  const step = fc.record({ by: fc.nat(19), state: fc.array(fc.nat(2), { maxLength: 4 }), skips: fc.nat(7) })
  fc.assert(
    fc.property(fc.array(step, { minLength: 40, maxLength: 60 }), fc.integer({ min: 2, max: 20 }), (steps, count) => {
      const last = lastShort()
      const pairs = [7, 7, 6, 7].map(level => pairAt(level, last))
      for (const [i, { by, state, skips }] of steps.entries()) {
        const message = messageAt(i + 1, state, writers[by % count])
        for (const [here, there] of pairs.filter((_, at) => at !== skips))
          expect(there.decode(here.encode(message), {})).toEqual(message)
      }
    }),
    { numRuns: 10 },
  )
})

const reportOf = (of: 'eventual' | 'causal', counter: number, ids = writers.slice(0, 1)) => {
  const dots = { ids: [...ids].sort(), values: ids.map(() => [counter, counter]) }
  return { to: 'outbox', body: { kind: 'saved', of, dots, by: [] } } as NodeMessage
}

test.each([7, 6])('a report of saved changes omits the prefix of the previous one only from level 7 (%i)', level => {
  const [here, there] = pairAt(level)
  const long = reportOf(
    'eventual',
    5,
    writers.map((_, i) => `${String.fromCharCode(97 + i).repeat(20)}#1` as ReplicaId),
  )
  const reports = [reportOf('eventual', 1), reportOf('causal', 1), long, reportOf('eventual', 2), reportOf('causal', 2)]
  const sizes = reports.map(report => {
    const bytes = here.encode(report)
    expect(there.decode(bytes, {})).toEqual(report)
    return bytes.length
  })
  expect(sizes.slice(3).map(size => size < 12)).toEqual([level === 7, level === 7])
})

test('an acknowledgement can ask for the full form', () => {
  const [here, there] = pairAt(7)
  const sync = { kind: 'ack', session: 7, by: 8, upTo: 3, saved: { ids: [], values: [] }, epoch: 0, needsFull: true }
  const message = { to: 'causal', sync } as NodeMessage
  expect(there.decode(here.encode(message), {})).toEqual(message)
})

test('damaged indexes and reports are refused, or read as some other message', () => {
  const messages = [0, 1, 0, 1].flatMap((by, i) => [messageAt(i + 1, [1, i], writers[by]), reportOf('eventual', i + 1)])
  fc.assert(
    fc.property(fc.nat(7), fc.nat(8), fc.nat(255), fc.nat(3), (which, at, byte, cut) => {
      const [here, there] = pairAt(7)
      try {
        for (const [i, message] of messages.entries()) {
          const bytes = here.encode(message).map((each, offset) => (i === which && offset === at ? byte : each))
          there.decode(i === which ? bytes.subarray(0, bytes.length - cut) : bytes, {})
        }
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError)
      }
    }),
    { numRuns: 300 },
  )
})
