// The building blocks of messages and records, at their limits.

import { operationId } from 'meldkit'
import { expect, test } from 'vitest'
import { membersOf } from '../../../src/protocol/base/members'
import { schemaCodec } from '../../../src/protocol/schema-versions/part'
import { type BlobReader, checked, opened, readBlobs, tryDecode, withBlobs } from '../../../src/protocol/wire/blobs'
import { bytes, flag, isSameAsk, oneOf, readName, text } from '../../../src/protocol/wire/formats'
import { decodeMembers, encodeMembers, readMembers } from '../../../src/protocol/wire/members-codec'
import { readSync } from '../../../src/protocol/wire/sync-codec'
import { decodeMessage, encodeMessage } from '../support/full-node'

const withCode = (code: string, cause = '') =>
  expect.objectContaining({ code, message: expect.stringContaining(cause) })
/** Encodes numbers as varints, and anything else as a value. */
const headOf = (...items: (number | string | null)[]) =>
  withBlobs(({ head }) => {
    for (const item of items) typeof item === 'number' ? head.uint(item) : head.value(item)
  })

test.each<[string, Uint8Array, (from: BlobReader) => unknown, string, string]>([
  ['a truncated head', Uint8Array.of(2, 0), flag.read, 'truncated', 'a head of 2 bytes'],
  ['a truncated blob', Uint8Array.of(1, 2, 7), bytes.read, 'truncated', '2 bytes behind'],
  ['an unread byte in the head', headOf(0, 0), flag.read, 'malformed', 'the end'],
  ['an unread byte after the blobs', Uint8Array.of(1, 0, 7), bytes.read, 'malformed', 'the end'],
  ['the flag 2', headOf(2), flag.read, 'malformed', '0 or 1'],
  ['an unknown option', headOf(2), oneOf(['a', 'b']).read, 'malformed', 'below 2'],
  ['a long text', headOf('a'.repeat(1025)), text.read, 'malformed', '1,024'],
  ['null as a text', headOf(null), text.read, 'malformed', 'a text'],
  ['an invalid operation id', headOf('ann', 0, 0), readName, 'malformed', 'operation id'],
  ['a repeated member', headOf(1, 0, 2, 'a', 'a', 0, 0), readMembers, 'malformed', 'each once'],
  ['next members outside a joint epoch', headOf(1, 0, 0, 1, 'a', 0), readMembers, 'malformed', 'no next members'],
  ['null as a schema', headOf(0, null), from => schemaCodec.read(from, {}, undefined), 'malformed', 'schema'],
  [
    'a redundant saved version',
    headOf(1, 0, 0, 0, 0, 1),
    from => readSync(from, 'hello'),
    'malformed',
    'all that was seen',
  ],
])('refuses %s', (_, input, read, code, cause) => {
  expect(() => readBlobs(input, {}, read)).toThrow(withCode(code, cause))
})

test('a text may have 1,024 units, and a member list 1,024 names', () => {
  expect(readBlobs(headOf('a'.repeat(1024)), {}, text.read)).toHaveLength(1024)
  const roundTrip = (length: number) =>
    decodeMembers(
      encodeMembers(
        membersOf(
          1,
          Array.from({ length }, (_, i) => `n${i}`),
        ),
      ),
    )
  expect(roundTrip(1024).members).toHaveLength(1024)
  expect(() => roundTrip(1025)).toThrow(withCode('malformed', 'names'))
})

test('a record opens only whole, and as its own kind', () => {
  const record = checked(1, to => flag.write(to, true))
  expect(opened(record, 1, flag.read)).toBe(true)
  expect(() => opened(record, 2, flag.read)).toThrow(withCode('checksum'))
  expect(() => opened(record.slice(0, 3), 1, flag.read)).toThrow(withCode('checksum'))
})

test('tryDecode hides only a DecodeError', () => {
  expect(tryDecode(() => decodeMembers(new Uint8Array()))).toBeUndefined()
  expect(() => tryDecode(() => JSON.parse(''))).toThrow(SyntaxError)
})

test('an answer matches a request only by operation, attempt and call together', () => {
  const name = { operation: operationId('ann', 1), attempt: 1, call: 1 }
  const changes = [{}, { operation: operationId('ann', 2) }, { attempt: 2 }, { call: 2 }]
  expect(changes.map(change => isSameAsk(name, { ...name, ...change }))).toEqual([true, false, false, false])
})

test.each(['eventual', 'causal'] as const)('the parts of %s data round-trip with all flags', to => {
  const common = { session: 1, upTo: 3, number: 4 }
  const part = { kind: 'part', ...common, to: 2, from: 5, size: 6, bytes: Uint8Array.of(7), whole: undefined } as const
  const parts = [true, false].flatMap(isLast => [undefined, Uint8Array.of(8)].map(head => ({ ...part, isLast, head })))
  for (const sync of [...parts, { kind: 'had part', ...common, by: 2, had: 5 } as const])
    expect(decodeMessage(encodeMessage({ to, sync }))).toEqual({ to, sync })
})

test('a part without a codec cannot send', () => {
  expect(() => encodeMessage({ to: 'unknown' } as never)).toThrow(withCode('argument', 'codec'))
})
