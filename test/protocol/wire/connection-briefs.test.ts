// Compact changes omit the prefix that both ends of a connection remember.

import { expect, test } from 'vitest'
import type { ReplicaId } from '../../../src/clocks/replica-id'
import { lastShort } from '../../../src/protocol/wire/connection-codec'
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
