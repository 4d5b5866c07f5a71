// The checks of a delta stream, and the checkpoints that detect forks.

import { expect, test } from 'vitest'
import {
  change,
  counterMax,
  decodeNext,
  deltaStream,
  encodeNext,
  merge,
  replica,
  replicaId,
  stampMax,
  text,
  view,
} from '../../src/index'
import { extendMarks, type Mark, replacementStamp, retain } from '../../src/replica/chain'
import { varint } from '../codec/support'
import { Likes, line, Tags } from './support'

const withCode = (code: string) => expect.objectContaining({ code })
const [opening] = encodeNext(Tags, deltaStream(), line(tags => tags.add('x')).deltas[0]!)
const [, opened] = decodeNext(Tags, deltaStream(), opening)

test.each([
  ['another magic byte', opening.with(0, 1), 'malformed'],
  ['another version', opening.with(1, 2), 'version'],
  ['another type', encodeNext(Likes, deltaStream(), replica(Likes, 'a'))[0], 'type'],
  ['a trailing byte', Uint8Array.of(...opening, 0), 'malformed'],
])('a first message with %s is refused', (_, bytes, code) => {
  expect(() => decodeNext(Tags, deltaStream(), bytes)).toThrow(withCode(code))
})

test('a message may be as long as sizeMax', () => {
  const read = (sizeMax: number) => () => decodeNext(Tags, deltaStream(), opening, { sizeMax })
  expect(read(opening.length)).not.toThrow()
  expect(read(opening.length - 1)).toThrow(withCode('limit'))
})

/** Decodes an empty change that advances a writer's counter and stamp, which are both 1. */
const next = (writer: number, dots: number, time: number) =>
  decodeNext(Tags, opened, Uint8Array.from([writer, dots, time, 0].flatMap(varint)))[0]

test('a change may reach the largest counter and stamp', () => {
  expect(next(1, counterMax - 1, stampMax - 1)).toMatchObject({ seen: { values: [[2, counterMax]] }, stamp: stampMax })
})

test.each([
  ['an unknown writer', 2, 1, 1],
  ['no dots', 1, 0, 1],
  ['too many dots', 1, counterMax, 1],
  ['the previous stamp', 1, 1, 0],
  ['a stamp above the maximum', 1, 1, stampMax],
])('a change with %s is refused', (_, writer, dots, time) => {
  expect(() => next(writer, dots, time)).toThrow(withCode('malformed'))
})

test('stampMax also applies to a keystroke', () => {
  const Note = text()
  const [one, first] = change(Note, replica(Note, 'a'), note => note.insert(0, 'a'))
  const [, second] = change(Note, one, note => note.insert(1, 'b'))
  const [, stream] = encodeNext(Note, deltaStream(), first)
  const [bytes] = encodeNext(Note, stream, second)
  expect(decodeNext(Note, stream, bytes, { stampMax: 2 })[0].stamp).toBe(2)
  expect(() => decodeNext(Note, stream, bytes, { stampMax: 1 })).toThrow(withCode('limit'))
})

test.each([0, 126, 127])('the keystrokes of the writer at index %i arrive intact', length => {
  const Note = text()
  let sender = { ...deltaStream(), ids: Object.freeze(Array.from({ length }, (_, i) => replicaId(`w${i}`))) }
  let receiver = sender
  let [author, peer] = [replica(Note, 'a'), replica(Note, 'b')]
  for (const [at, key] of [...'abc\b'].entries()) {
    const [typed, delta] = change(Note, author, note => (key === '\b' ? note.delete(0, 1) : note.insert(at, key)))
    const [bytes, nextSender] = encodeNext(Note, sender, delta)
    const [received, nextReceiver] = decodeNext(Note, receiver, bytes)
    expect(received.chains).toEqual(delta.chains)
    if (at > 0) expect(bytes[0]).toBe(length + 1)
    author = typed
    sender = nextSender
    receiver = nextReceiver
    peer = merge(Note, peer, received)
  }
  expect(view(Note, peer)).toBe('bc')
})

/** Every second change is a checkpoint. */
const marks = Array.from({ length: 30 }, (_, i): Mark => ({ counter: i + 1, hash: i % 2, stamp: i + 1 }))
const retained = (...runs: number[]) => retain(replicaId('a'), marks, runs)

test('each run keeps the marks at its edges, and its last eight checkpoints', () => {
  expect(retained(1, 4, 9, 28).map(mark => mark.counter)).toEqual([1, 3, 4, 8, 13, 15, 17, 19, 21, 23, 25, 27, 28])
})

test.each([[[1]], [[1, 4, 9]]])('extending the runs %j one change at a time keeps the same marks', start => {
  for (let end = 10; end <= 30; end++)
    expect(extendMarks(retained(...start, end - 1), marks[end - 1]!, [...start, end])).toEqual(retained(...start, end))
})

test('a replacement stamp is among the last 24 of its millisecond', () => {
  expect([0, 999, 1001, 1023, 1024].map(replacementStamp)).toEqual([1000, 1000, 1001, 1023, 2024])
})
