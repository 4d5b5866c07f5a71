// A handshake and the messages after it share one table of writers, and arrive unchanged.

import fc from 'fast-check'
import { change, DecodeError, encode, merge, pnCounter, type Replica, replica, versionOf } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { byteReader } from '../../../src/codec/byte-reader'
import { byteWriter } from '../../../src/codec/byte-writer'
import { lastShort, type Tables } from '../../../src/protocol/wire/connection-codec'
import { cutIds, readTable, type WriterTable, withIds, writeTable } from '../../../src/protocol/wire/writer-table'
import { slow } from '../../support/depth'
import { connectionCodec, encodeMessage, type NodeMessage } from '../support/full-node'

const Visits = pnCounter()
const pair = (tables: Tables) =>
  [tables, undefined].map(each => connectionCodec(true, lastShort(), each)) as [Codec, Codec]
type Codec = ReturnType<typeof connectionCodec>

function transfer(ids: readonly string[]) {
  let all: Replica<typeof Visits> = replica(Visits, 'server')
  for (const id of ids) all = merge(Visits, all, change(Visits, replica(Visits, id), visits => visits.increment())[1])
  const { seen } = all
  const changes = (bytes: Uint8Array, isPatient?: true): NodeMessage => ({
    to: 'eventual',
    sync: { kind: 'changes', session: 1, to: 2, from: 0, upTo: 1, bytes, ...(isPatient && { isPatient }) },
  })
  const hello: NodeMessage = {
    to: 'eventual',
    sync: { kind: 'hello', session: 1, heard: undefined, seen, saved: versionOf(seen), epoch: 1 },
  }
  return { hello, snapshot: changes(encode(Visits, all)), changes }
}
const visitors = Array.from({ length: 20 }, (_, i) => `visitor-${i}#${2 ** 50 + i}`)

test('any ids and any bytes arrive unchanged', slow, () => {
  const name = fc.string({ unit: fc.constantFrom('a', 'b', '\0', '\x04', 'ä', 'Ā', '😀'), minLength: 1, maxLength: 7 })
  const id = fc.tuple(name, fc.constantFrom('', '#2', '#9007199254740991')).map(parts => parts.join(''))
  const ids = fc.uniqueArray(id, { minLength: 6, maxLength: 30 })
  fc.assert(
    fc.property(ids, fc.array(fc.nat()), fc.constantFrom<Tables>('once', 'kept'), (ids, picks, tables) => {
      const [here, there] = pair(tables)
      const { hello, snapshot, changes } = transfer(ids)
      const picked = picks
        .map(at => ids[at % ids.length] as string)
        .map(id => `\0${String.fromCharCode(id.length)}${id}`)
      const alike = changes(new Uint8Array(Buffer.from(picked.join(''), 'latin1')))
      for (const message of [hello, snapshot, alike, hello, transfer(ids.slice(1)).hello, snapshot])
        expect(encodeMessage(there.decode(here.encode(message), {}))).toEqual(encodeMessage(message))
    }),
  )
})

test.each([
  ['kept', 1],
  ['once', 2],
  [undefined, 2],
] as const)('with tables %s, a transfer names a writer %i times', (tables, times) => {
  const [here] = pair(tables)
  const { hello, snapshot } = transfer(visitors)
  const sent = [hello, snapshot].map(message => Buffer.from(here.encode(message)).toString('latin1')).join('')
  expect(sent.split('visitor-19')).toHaveLength(times + 1)
})

test('an earlier release gets the same bytes as before', () => {
  const [here] = pair(undefined)
  const { hello, snapshot } = transfer(visitors)
  for (const message of [hello, snapshot]) expect(here.encode(message)).toEqual(encodeMessage(message))
})

test('both ends drop the table with the first short change', () => {
  const [here, there] = pair('kept')
  const { hello, snapshot, changes } = transfer(visitors)
  there.decode(here.encode(hello), {})
  const cut = here.encode(snapshot)
  there.decode(here.encode(changes(new Uint8Array(3), true)), {})
  expect(here.encode(snapshot)).toEqual(encodeMessage(snapshot))
  expect(() => there.decode(cut, {})).toThrow(/a writer of the last handshake/)
})

test('the size limit counts the restored ids, and damaged bytes throw only DecodeError', slow, () => {
  const bytes = pair('kept')[0].encode(transfer(visitors).hello)
  expect(() => pair('kept')[1].decode(bytes, { sizeMax: bytes.length })).toThrow(/at most \d+ bytes/)
  for (let at = 1; at < bytes.length; at++)
    for (const damaged of [bytes.subarray(0, at), bytes.with(at, 0), bytes.with(at, 255)])
      try {
        pair('kept')[1].decode(damaged, {})
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError)
      }
})

describe('the ids of a table', () => {
  const table = ['abc', 'anna', 'anna#2', 'anna#30', 'bert', 'carl', 'dora', 'x'.repeat(127)] as unknown as WriterTable
  const id = (name: string) => `\0${String.fromCharCode(name.length)}${name}`
  const readerOf = (bytes: Uint8Array) => byteReader(bytes, 0, bytes.length)
  const restored = (bytes: Uint8Array, sizeMax = Infinity) =>
    Buffer.from(withIds(readerOf(bytes), bytes, table, sizeMax)).toString('latin1')
  function cut(text: string) {
    const to = byteWriter()
    const rest = Buffer.from(cutIds(to, new Uint8Array(Buffer.from(text, 'latin1')), table))
    return { rest: rest.toString('latin1'), head: to.offset(), bytes: Buffer.concat([to.done(), rest]) }
  }
  const code = (code: string) => expect.objectContaining({ code })

  test('are written with each name once, and must be valid', () => {
    const to = byteWriter()
    writeTable(to, table)
    expect(Buffer.from(to.done()).toString('latin1').split('anna')).toHaveLength(2)
    expect(readTable(readerOf(to.done()))).toEqual(table)
    for (const name of ['', 5]) {
      const invalid = byteWriter()
      invalid.list([name], each => [invalid.value(each), invalid.uint(2)])
      expect(() => readTable(readerOf(invalid.done()))).toThrow(DecodeError)
    }
  })

  test('are each found after any other, and cost no index in their order', () => {
    const long = table.slice(1)
    for (const one of long)
      for (const other of long) {
        const text = `${id(one)}-${id(other)}`
        const { rest, bytes } = cut(text)
        expect([rest, restored(bytes)]).toEqual(['-', text])
      }
    expect(cut(id('bert') + id('carl')).head).toBe(cut(id('carl') + id('bert')).head - 1)
  })

  test.each([
    ['unknown and short ids', id('ann#') + id('anna#') + id('abc') + id('zora'), undefined],
    ['an id that is cut off', id('anna').slice(0, -1), undefined],
    ['zeros around an id', `\0${id('anna')}\0`, '\0\0'],
    ['gaps that start alike', `1234${id('anna')}1234${id('bert')}123${id('carl')}123`, '12344123'],
    ['gaps that share too little', `123${id('anna')}124${id('bert')}12${id('carl')}`, '12312412'],
    ['a gap that repeats a part of an id', `12${id('anna')}12${id('bert')}`, '1212'],
  ])('leave the right rest of bytes with %s', (_, text, rest = text) => {
    const made = cut(text)
    expect([made.rest, restored(made.bytes)]).toEqual([rest, text])
  })

  test('count towards the size limit, and need all bytes between them', () => {
    const text = `123${id('anna')}1234${id('bert')}`
    const { bytes } = cut(text)
    expect(restored(bytes, text.length)).toBe(text)
    expect(() => restored(bytes, text.length - 1)).toThrow(code('limit'))
    expect(() => restored(bytes.subarray(0, -1))).toThrow(code('truncated'))
  })
})
