// What both ends of a connection remember is not said again.

import { expect, test } from 'vitest'
import type { ReplicaId } from '../../src/clocks/replica-id'
import { lastShort } from '../../src/node/wire/connection-codec'
import type { NodeMessage } from './support/full-node'
import { connectionCodec } from './support/full-node'

const writer = 'ann' as ReplicaId
const none = new Uint8Array()

/** The changes from `at` on: a brief one of four numbers and a state. */
function letter(at: number, state: readonly number[], by = writer): NodeMessage {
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

test('brief changes arrive as they were, without what the one before had', () => {
  const [here, there] = [connectionCodec(true, lastShort()), connectionCodec(true, lastShort())]
  const long = Array.from({ length: 300 }, (_, i) => i % 100)
  const states = [[1, 2, 3, 4], [1, 2, 3, 5], [1, 2, 3], [1, 2, 3], [], [9], long, long, [9, 9], [9, 9, 1]]
  const sizes = states.map((state, i) => {
    const message = letter(i + 1, state, i === 5 ? ('bob' as ReplicaId) : writer)
    const bytes = here.encode(message)
    expect(there.decode(bytes, {})).toEqual(message)
    return bytes.length
  })
  // Two bytes of the codec, one for what is shared, the five of the numbers, and what is new.
  expect(sizes[1]).toBe(9)
  expect(sizes[3]).toBe(8)
})

test('what refers to more than was sent is refused', () => {
  const [here, there] = [connectionCodec(true, lastShort()), connectionCodec(true, lastShort())]
  const followsBrief = [0, 64 + 4]
  expect(() => there.decode(Uint8Array.of(...followsBrief, 1, 1, 1, 1, 1), {})).toThrow('the sessions of both ends')
  there.decode(here.encode(letter(1, [1, 2, 3])), {})
  expect(() => there.decode(Uint8Array.of(...followsBrief, 4, 1, 1, 1, 1), {})).toThrow(
    'a prefix of the previous change',
  )
})
