// Date values are copied on input, read-only on output, and canonical in bytes and JSON.

import { deepStrictEqual } from 'node:assert'
import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import {
  type AnyCrdt,
  change,
  DecodeError,
  decode,
  draft,
  encode,
  fromJson,
  list,
  lwwMap,
  lwwRegister,
  merge,
  movableList,
  openStruct,
  orMap,
  reconcile,
  replica,
  struct,
  toJson,
  view,
  why,
} from 'meldkit'
import { checkLinearizable, registerModel } from 'meldkit/check'
import { assertLaws } from 'meldkit/laws'
import { memoryBackend, quorumKv } from 'meldkit/quorum'
import type { Storable } from 'meldkit/rows'
import { portableCodec } from 'meldkit/schema'
import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { slow } from '../support/depth'
import { decodeFault, headerSize, resealed } from './support'

const Note = lwwRegister<Storable>(null)
const Page = openStruct({ inner: openStruct({ note: Note }), items: list<Storable>(), rows: lwwMap<Storable>() })
const written = (value: Storable) => change(Note, replica(Note, 'alice'), note => note.set(value))[0]
const pageOf = (note: Storable, item: Storable, row: Storable) =>
  reconcile(Page, replica(Page, 'alice'), { inner: { note }, items: [item], rows: { a: row } })[0]
const noon = () => new Date('2030-05-06T12:00:00Z')

/** Values with dates and bytes, and what looks like their JSON. */
const { value } = fc.letrec<{ value: Storable }>(tie => ({
  value: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    fc.date({ noInvalidDate: true }),
    fc.constantFrom(-864e13, -1, 0, 864e13).map(time => new Date(time)),
    fc.constantFrom<Storable>(0, Uint8Array.of(1), noon().toISOString(), { $bytes: { date: 0 } }, { getTime: 1 }),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(fc.constantFrom('$bytes', '$date', 'date'), tie('value'), { maxKeys: 2, noNullPrototype: true }),
  ),
}))

test('dates are the same after bytes, JSON and a structured clone', slow, () => {
  fc.assert(
    fc.property(value, value, value, (note, item, row) => {
      deepStrictEqual(view(Note, written(note)), note)
      for (const [type, whole] of [
        [Note, written(note)],
        [Page, pageOf(note, item, row)],
      ] as [AnyCrdt, never][]) {
        const encoded = encode(type, whole)
        const json = JSON.parse(JSON.stringify(toJson(type, whole)))
        for (const again of [decode(type, encoded), fromJson(type, json), structuredClone(whole)]) {
          expect(encode(type, again)).toEqual(encoded)
          expect(view(type, again)).toEqual(view(type, whole))
        }
      }
    }),
  )
})

test('a list of dates and bytes obeys the laws', slow, () => {
  const type = movableList<Storable>()
  assertLaws({ name: 'dates', type, edits: value, apply: (items, item) => items.insert(0, item) }, { histories: 8 })
})

test('damaged messages with dates are refused, or decode as other canonical values', slow, () => {
  const bytes = Uint8Array.of(1)
  const wholes: [AnyCrdt, Uint8Array][] = [
    [Note, encode(Note, written([noon(), new Date(-5), bytes]))],
    [Page, encode(Page, pageOf(bytes, noon(), 1))],
    [Page, encode(Page, pageOf(noon(), 1, bytes))],
  ]
  for (const [type, whole] of wholes)
    for (const at of [1, ...Array.from(whole.keys()).slice(headerSize)])
      for (const byte of [0, 1, 2, 3, 12, 13, 14, 17, 255]) decodeFault(type, resealed(whole.with(at, byte)))
})

test('the stored form announces dates, also where fields are written by name', () => {
  const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex')
  expect(hex(encode(Note, written([new Date(1), new Date(-1)])))).toMatch(/^4d03.*07020d01000dff01$/)
  expect(hex(encode(Page, pageOf(null, noon(), 1)))).toMatch(/^4d01.*1102/)
  const Row = struct({ note: Note })
  for (const [type, content] of [
    [Row, { note: noon() }],
    [orMap(Row), { a: { note: noon() } }],
  ] as [AnyCrdt, unknown][]) {
    const codec = portableCodec(type)
    const bytes = codec.encode(reconcile(type, replica(type, 'alice'), content)[0])
    expect(JSON.stringify(view(type, codec.decode(bytes)))).toBe(JSON.stringify(content))
    const mark = Buffer.from(bytes).indexOf('11021101', 0, 'hex')
    expect(mark).toBeGreaterThan(0)
    for (const other of [[], [0x11, 0]]) {
      const unmarked = resealed(Uint8Array.from([...bytes].toSpliced(mark, 2, ...other)))
      expect(() => codec.decode(unmarked)).toThrow(DecodeError)
    }
  }
})

test('a date in JSON has one form', () => {
  const json = toJson(Note, written(new Date(7)))
  expect(json).toMatchObject({ names: 2, state: [['1@alice', 1, { $bytes: { date: 7 } }]] })
  for (const $bytes of [{ date: 0.5 }, { date: '7' }, { date: 9e15 }, { date: 7, and: 1 }, {}, null])
    expect(() => fromJson(Note, { ...json, state: [['1@alice', 1, { $bytes }]] })).toThrow(DecodeError)
})

test('neither the date that was written nor one that is read can change a replica', () => {
  const own = noon()
  const note = written(own)
  own.setFullYear(1999)
  const copy = merge(Note, replica(Note, 'bob'), structuredClone(note))
  for (const each of [note, decode(Note, encode(Note, note)), copy]) {
    const shown = view(Note, each) as Date
    for (const name of Object.getOwnPropertyNames(Date.prototype).filter(name => name.startsWith('set')))
      expect(() => shown[name as 'setTime'](1)).toThrow('A stored Date is read-only. Change a copy: new Date(date).')
    expect(shown).toStrictEqual(noon())
    // This is how date-fns makes its copies.
    expect(new (shown.constructor as DateConstructor)(shown).setTime(1)).toBe(1)
  }
})

test('dates of another realm and under fake timers are dates', () => {
  const before = written(runInNewContext('new Date(5)'))
  vi.useFakeTimers({ now: 5 })
  try {
    expect(encode(Note, written(new Date()))).toEqual(encode(Note, before))
    expect(() => (view(Note, written(new Date())) as Date).setTime(1)).toThrow('read-only')
  } finally {
    vi.useRealTimers()
  }
})

test('only an object that is a date counts as one', () => {
  class Timer {
    getTime = () => 5
  }
  expect(() => written(new Timer() as never)).toThrow('Cannot save a Timer. Use a plain object.')
})

test('only a different date causes a write', () => {
  const page = pageOf(noon(), noon(), { at: noon() })
  expect(reconcile(Page, page, { inner: { note: noon() }, items: [noon()], rows: { a: { at: noon() } } })[0]).toBe(page)
  for (const [old, next] of [noon().toISOString(), +noon(), {}, new Date(0)].flatMap(other => [
    [noon(), other],
    [other, noon()],
  ]) as [Storable, Storable][]) {
    const [changed] = reconcile(Page, pageOf(old, old, old), {
      inner: { note: next },
      items: [next],
      rows: { a: next },
    })
    const { inner, items, rows } = view(Page, changed)
    expect([inner.note, ...items, rows.get('a')]).toStrictEqual([next, next, next])
  }
})

test('a draft reads and assigns dates', () => {
  const Task = struct({ due: lwwRegister(noon()), log: lwwRegister({ at: noon(), count: 0 }) })
  const [task] = draft(Task, replica(Task, 'alice'), task => {
    task.due = new Date(task.due.getTime() + 1)
    task.log.count++
  })
  expect(view(Task, task)).toStrictEqual({ due: new Date(+noon() + 1), log: { at: noon(), count: 1 } })
  expect(() => draft(Task, task, task => void task.due.setTime(0))).toThrow('read-only')
})

test('why lists dates', () => {
  const [bob] = change(Note, replica(Note, 'bob'), note => note.set(new Date(1)))
  const { winners, losers } = why(Note, merge(Note, written(noon()), bob))
  expect([winners[0]?.value, losers[0]?.value]).toStrictEqual([new Date(1), noon()])
})

test('a validator turns the strings of exported JSON into dates again', () => {
  const Due = lwwRegister(noon(), { schema: z.coerce.date() })
  const [due] = reconcile(Due, replica(Due, 'alice'), JSON.parse(JSON.stringify(new Date(3))))
  expect(view(Due, due)).toStrictEqual(new Date(3))
})

test('quorumKv holds dates', async () => {
  const kv = quorumKv<Storable>({ a: memoryBackend() })
  await kv.put('k', { at: noon(), $date: 1 })
  expect(await kv.get('k')).toMatchObject({ kind: 'ok', value: { at: noon(), $date: 1 } })
})

test('checkers distinguish different dates', () => {
  const about = { key: 'x', outcome: 'ok' } as const
  const verdictOn = (output: Date) =>
    checkLinearizable(registerModel(), [
      { ...about, process: 'a', name: 'write', input: noon(), call: 1, return: 2 },
      { ...about, process: 'b', name: 'read', output, call: 3, return: 4 },
    ]).kind === 'ok'
  expect([verdictOn(noon()), verdictOn(new Date(0))]).toEqual([true, false])
})
