// Earlier releases cannot read values that contain bytes. They receive all other data, and stay connected.

import { type Edit, type Json, lwwMap, openStruct, operationId, pnCounter, view } from 'meldkit'
import { expect, test } from 'vitest'
import type { Reader } from '../../../src/codec/format'
import { lastShort } from '../../../src/protocol/wire/connection-codec'
import { slow } from '../../support/depth'
import type { NodeMessage, NodeRequest } from '../support/full-node'
import { connectionCodec, decodeMessage } from '../support/full-node'
import { network } from '../support/pair'

const bytes = Uint8Array.of(1, 2)
const name = { operation: operationId('till', 4), attempt: 1, call: 3 }
const ballot = { counter: 9, proposer: 'ann 5 1' }
const codec = connectionCodec(false, lastShort())

const accept = (value: Json, result: Json = null): NodeMessage => {
  const row = { writer: 'till', number: 4, result, version: 4, place: 5 }
  const state = { value: { stock: value }, version: 4, places: 5, dropped: 0, rows: [row] }
  return { to: 'strong', kind: 'ask', epoch: 1, key: 'stock', name, ask: { kind: 'accept', ballot, value: state } }
}

test('a message that an earlier release cannot read is replaced with one that it skips', () => {
  for (const message of [accept({ photo: bytes }), accept(1, [bytes])])
    expect(() => decodeMessage(codec.encode(message), {})).toThrow(expect.objectContaining({ code: 'upgrade' }))
  // A field that is bytes as a whole has always been sent like this.
  for (const message of [accept(bytes), accept(7)]) expect(decodeMessage(codec.encode(message), {})).toEqual(message)
})

test('an earlier release receives only the weak values without bytes', () => {
  const slot = (writer: string, content: Json) => ({ writer, stamp: 1, beat: 1, ageMs: 0, content })
  const weak = { to: 'weak', session: 5, by: 6, number: 1, spare: [], need: [] } as const
  const news = [{ datum: 'where', slots: [slot('ann', [bytes]), slot('bob', 7)] }]
  expect(decodeMessage(codec.encode({ ...weak, news }), {})).toEqual({
    ...weak,
    news: [{ datum: 'where', slots: [slot('bob', 7)] }],
  })
})

/** Returns the type as release 4cafbd4 reads it: an unknown field needs an upgrade, and bytes are unsupported. */
function earlier<T extends ReturnType<typeof fields>>(type: T): T {
  const read = (reader: Reader) => {
    const key = (previous: Parameters<Reader['key']>[0]) => {
      const found = reader.key(previous)
      return found === '\0' ? reader.refuse('a known field', found, 'upgrade') : found
    }
    const takeBytes = (from: number) =>
      reader.takeBytes?.(from) === true ? reader.refuse('a value with a known tag', 12) : false
    return type.read({ ...reader, key, takeBytes })
  }
  return { ...type, read }
}
const fields = () => openStruct({ notes: lwwMap<Json>(), votes: pnCounter() })

test.each(['eventual', 'causal'] as const)(
  'an earlier release applies all %s changes except those with bytes and their dependents',
  slow,
  of => {
    const type = fields()
    const options = { eventual: type, causal: type, strong: [] }
    const net = network(options)
    net.start('ann', ['ann'])
    net.start('old', ['ann'], { ...options, eventual: earlier(type), causal: earlier(type) })
    net.run(50)
    const change = (recipe: (edit: Edit<typeof type>) => void) => {
      net.ask('ann', { kind: 'change', of, recipe } as NodeRequest)
      net.run(50)
    }
    const shown = () => {
      const { notes, votes } = view(type, net.state('old')[of].sync.replica as never)
      return { notes: Object.fromEntries(notes), votes }
    }
    change(({ notes }) => notes.set('tea', 1))
    change(({ notes }) => notes.set('photo', { of: bytes }))
    change(({ votes }) => votes.increment())
    const later = of === 'eventual' ? 1 : 0
    expect(shown()).toEqual({ notes: { tea: 1 }, votes: later })
    expect(net.state('old')[of].sync.peers.get('ann')?.needsUpgrade).toBe(true)
    expect(net.notes).not.toContain('sync message refused')
    // After an upgrade, it receives the rest.
    net.stop('old')
    net.start('old', ['ann'])
    net.run(5000)
    expect(shown()).toEqual({ notes: { tea: 1, photo: { of: bytes } }, votes: 1 })
  },
)
