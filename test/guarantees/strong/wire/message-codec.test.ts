// The messages about strong maps and sets as bytes, and the input that their decoder refuses.

import { expect, test } from 'vitest'
import { LogTail } from '../../../../src/guarantees/row-log/row-log'
import { strongCodec } from '../../../../src/guarantees/strong/wire/message-codec'
import type { StrongMessage } from '../../../../src/guarantees/strong/wire/messages'
import { readBlobs, withBlobs } from '../../../../src/protocol/wire/blobs'
import { writeName } from '../../../../src/protocol/wire/formats'
import { ballotOf } from '../../../../src/quorum/protocols/acceptor'
import { emptyCasState } from '../../../../src/quorum/protocols/cas-state'
import { requestName } from '../../../quorum/support/scripted-node'

const name = requestName('ann')
const [ballot, base, next] = [ballotOf(3, 'a'), ballotOf(2, 'b'), ballotOf(4, 'c')]
const entries = { n: new LogTail(9, [Uint8Array.of(1)]) }
const diff = { ...emptyCasState(), value: entries, removed: ['old'], hasAllRows: true }
const use = { name: 'n', keys: undefined, digest: 5, layout: 6 }
const write = { entries, result: [1], since: 7, turnMs: 8 }
const answer = (verdict: object) => ({ kind: 'rows answer', place: 4, version: 3, verdict })
const decoded = (bytes: Uint8Array, kind?: string) => readBlobs(bytes, {}, from => strongCodec.read(from, {}, kind))

function roundTrip(more: object, kind?: string) {
  const message = { to: 'strong', key: 'n', name, ...more } as StrongMessage
  return [
    decoded(
      withBlobs(to => strongCodec.write(to, message)),
      kind,
    ),
    message,
  ] as const
}

test.each<object>([
  { kind: 'rows ask', uses: [use, { ...use, name: 'm', keys: ['x', 1] }], write: undefined },
  { kind: 'rows ask', uses: [use], write, leftMs: 0 },
  answer({ is: 'done', result: { sold: 1 } }),
  answer({ is: 'data', entries, partial: ['n'], canPatch: true }),
  answer({ is: 'data', entries: {}, partial: [], canPatch: false }),
  ...['lost', 'open', 'failed'].map(is => answer({ is, reason: 'Why.' })),
  { kind: 'short prepare', epoch: 2, ballot, holds: { accepted: base, ids: [1, 2] } },
  { kind: 'short promise', base, diff, accepted: ballot },
  { kind: 'short accept', epoch: 2, ballot, base, diff, next },
  { kind: 'short accept', epoch: 2, ballot, base, diff, next: undefined },
  { kind: 'lacks', ballot, ids: [7] },
])('a message about rows is decoded as it was sent (%#)', message => {
  const [received, sent] = roundTrip(message)
  expect(received).toEqual(sent)
})

test('a request for a whole register keeps the time that it has left', () => {
  const ask = { kind: 'accept', ballot, value: emptyCasState(), next }
  const [received, sent] = roundTrip({ kind: 'proxy ask', epoch: 2, ask, leftMs: 90 }, 'proxy ask')
  expect(received).toEqual(sent)
})

test('a request has at most 1,024 fields, each once, and a member names at most 16,384 versions', () => {
  const asking = (count: number) => ({
    kind: 'rows ask',
    uses: Array.from({ length: count }, (_, at) => ({ ...use, name: `${at}` })),
  })
  const lacking = (count: number) => ({ kind: 'lacks', ballot, ids: Array(count).fill(1) })
  for (const message of [asking(1024), lacking(16_384)]) roundTrip(message)
  for (const message of [asking(1025), { kind: 'rows ask', uses: [use, use] }])
    expect(() => roundTrip(message)).toThrow('1024 fields')
  expect(() => roundTrip(lacking(16_385))).toThrow(expect.objectContaining({ code: 'limit' }))
})

test('an unknown kind of request is refused, and one about rows asks for an upgrade', () => {
  const bytes = withBlobs(to => {
    writeName(to, name)
    to.head.uint(7)
    to.head.value('n')
    to.head.uint(4)
  })
  expect(() => decoded(bytes, 'ask')).toThrow('0, 1 or 2')
  expect(() => decoded(bytes)).toThrow(expect.objectContaining({ code: 'upgrade' }))
})

test.each([
  [{ n: Uint8Array.of(1) }, null, [true, true]],
  [{ n: [Uint8Array.of(1)] }, null, [false, true]],
  [{ n: 1 }, Uint8Array.of(1), [false, true]],
  [{ n: new Date(0) }, null, [false, false]],
])('a state reaches the two earlier releases only if they can read its values (%#)', (value, result, expected) => {
  const ask = { kind: 'accept', ballot, value: { ...emptyCasState(), value, rows: [{ result }] } }
  const message = { kind: 'ask', ask } as unknown as StrongMessage
  expect([false, true].map(isLate => strongCodec.forEarlier!(message, isLate) === message)).toEqual(expected)
})
