// The stream of a room: who owns it, whose writes count, and its bytes.

import fc from 'fast-check'
import { DecodeError } from 'meldkit'
import { expect, test } from 'vitest'
import { checksum, putUint32 } from '../../src/codec/checksum'
import { decodeRoom, encodeRoom } from '../../src/rooms/records'
import {
  applyEntry,
  decodeEntry,
  decodeSnapshot,
  emptyLog,
  encodeEntry,
  encodeSnapshot,
  entriesOf,
  type LogEntry,
} from '../../src/rooms/room-log'
import { slow } from '../support/depth'

const claim = (key: string, replaces = ''): LogEntry => ({ kind: 'claim', key, address: `ws://${key}`, replaces })

/**
 * Three claimants, each with two writes of three parts that set two records. Any of their messages may come at any
 * time, and again.
 */
const messages = ['a', 'b', 'c'].flatMap((key, n): LogEntry[] => [
  ...['', 'a', 'b'].filter(other => other !== key).map(other => claim(key, other)),
  { kind: 'release', key },
  ...[0, 1].flatMap(write =>
    entriesOf(
      key,
      3 * write,
      ['x', 'y'].map(record => ({ key: record, value: new Uint8Array(8).fill(2 * n + write) })),
      128 + 10,
    ),
  ),
])
const runs = fc.array(fc.tuple(fc.nat(messages.length - 1), fc.integer({ min: 1, max: 9 })), {
  maxLength: 20,
  size: 'max',
})
const histories = runs.map(all => all.flatMap(([from, length]) => messages.slice(from, from + length)))

const law = (apply: typeof applyEntry) =>
  fc.property(histories, history => {
    const state = emptyLog()
    for (const entry of history) {
      const [owner, before] = [state.owner?.key, state.records.get('x')]
      apply(state, decodeEntry(encodeEntry(entry)))
      const isWritten = state.records.get('x') !== before
      const isTaken = owner !== undefined && state.owner !== undefined && state.owner.key !== owner
      if (isWritten)
        expect(state.records.get('x')?.[0]).toBeOneOf([0, 1].map(write => 2 * 'abc'.indexOf(owner ?? '?') + write))
      if (isTaken) expect(entry).toMatchObject({ kind: 'claim', replaces: owner })
      expect(state.records.get('x')).toEqual(state.records.get('y'))
    }
  })

test('only the owner writes, a write is whole, and only a claim that names the owner replaces it', slow, () => {
  fc.assert(law(applyEntry), { numRuns: 200 })
})

test.each<[string, (entry: LogEntry, owner: string) => LogEntry]>([
  ['an old owner can write', (entry, key) => (entry.kind === 'write' ? { ...entry, key } : entry)],
  ['every claim wins', (entry, replaces) => (entry.kind === 'claim' ? { ...entry, replaces } : entry)],
])('the property fails when %s', (_, mutate) => {
  const mutant: typeof applyEntry = (state, entry) => applyEntry(state, mutate(entry, state.owner?.key ?? ''))
  expect(fc.check(law(mutant), { numRuns: 500, endOnFailure: true }).failed).toBe(true)
})

test('a takeover drops the first parts of a write', () => {
  const state = emptyLog()
  const [half] = entriesOf('a', 0, [{ key: 'x', value: new Uint8Array(999).fill(3) }], 300)
  const next = entriesOf('b', 0, [{ key: 'y', value: Uint8Array.of(1) }], 300)
  for (const entry of [claim('a'), half!, claim('b', 'a'), ...next]) applyEntry(state, entry)
  expect([...state.records.keys()]).toEqual(['y'])
})

const records = new Map([
  ['replica', Uint8Array.of(1, 2)],
  ['eventual/1', new Uint8Array()],
])
const owner = { key: 'a', address: 'ws://a' }

test('the stored formats do not change', () => {
  const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex')
  const snapshot = encodeSnapshot({ owner, number: 3, parts: [], records }, owner)
  expect([encodeRoom(records), snapshot, ...messages.slice(0, 4).map(encodeEntry)].map(hex)).toMatchInlineSnapshot(`
    [
      "4d5201d8a20ef11802877265706c69636101028a6576656e7475616c2f3101000102",
      "68b2789a2281618677733a2f2f610302877265706c69636101028a6576656e7475616c2f3101000102",
      "d0b7334e0b0081618677733a2f2f6180",
      "51c6f6a00c0081618677733a2f2f618162",
      "aca9806203018161",
      "872e08970602816101000a09028178010881790108",
    ]
  `)
  expect([decodeRoom(encodeRoom(records)), decodeSnapshot(snapshot)]).toEqual([
    records,
    { owner, number: 3, parts: [], records },
  ])
})

test.each<[string, Uint8Array, number, number, (bytes: Uint8Array) => unknown]>([
  ['a room', encodeRoom(records), 3, 0x4d52, decodeRoom],
  ['a snapshot', encodeSnapshot({ ...emptyLog(), records }, owner), 0, 0x4d5301, decodeSnapshot],
  ['an entry', encodeEntry(messages[3] as LogEntry), 0, 0x4d4c01, decodeEntry],
])(
  '%s with other bytes under a right checksum decodes, or throws DecodeError',
  slow,
  (_, good, start, mark, decode) => {
    const edits = fc.array(fc.tuple(fc.integer({ min: start + 4, max: good.length - 1 }), fc.nat(255)), {
      maxLength: 3,
    })
    const property = fc.property(edits, all => {
      const bytes = good.slice()
      for (const [at, byte] of all) bytes[at] = byte
      putUint32(bytes, start, checksum(bytes, start + 4, bytes.length, mark))
      try {
        decode(bytes)
      } catch (error) {
        return all.length > 0 && error instanceof DecodeError
      }
      return true
    })
    fc.assert(property, { numRuns: 500 })
  },
)
