// Schema versions with different fields read each other's bytes, and an error names any unreadable field.

import { readFileSync, writeFileSync } from 'node:fs'
import {
  type AnyCrdt,
  addWinsSet,
  change,
  DecodeError,
  type Delta,
  decode,
  encode,
  equal,
  facetsOf,
  fromJson,
  InvariantError,
  lwwRegister,
  merge,
  openStruct,
  orMap,
  pnCounter,
  reconcile,
  replica,
  shapeOf,
  struct,
  toJson,
  upcast,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { byteWriter } from '../../src/codec/byte-writer'
import { decodeFault, framed } from '../codec/support'

const Before = openStruct({ tags: addWinsSet<string>(), title: lwwRegister('') })
const After = openStruct({ likes: pnCounter(), tags: addWinsSet<string>(), title: lwwRegister('') })
const hexOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex')

const faultOf = (type: AnyCrdt, bytes: Uint8Array) => {
  try {
    decode(type, bytes)
  } catch (error) {
    if (error instanceof DecodeError) return error
    throw error
  }
  return undefined
}

describe('programs with and without a field', () => {
  const [old, oldDelta] = change(Before, replica(Before, 'old'), note => {
    note.title.set('tea')
    note.tags.add('a')
  })
  const [fresh, freshDelta] = change(After, replica(After, 'old'), note => {
    note.title.set('tea')
    note.tags.add('a')
  })

  test('write the same bytes and the same hashes while nobody has written it', () => {
    expect(shapeOf(Before)).toBe('openStruct1')
    expect(encode(After, fresh)).toEqual(encode(Before, old))
    expect(encode(After, freshDelta)).toEqual(encode(Before, oldDelta))
    expect(fresh.chains).toEqual(old.chains)
  })

  test('read each other, states and changes', () => {
    const there = merge(After, replica(After, 'new'), decode(After, encode(Before, oldDelta)))
    expect(view(After, there)).toEqual({ likes: 0, tags: view(Before, old).tags, title: 'tea' })
    const [more, delta] = change(After, there, note => note.title.set('coffee'))
    const back = merge(Before, old, decode(Before, encode(After, delta)))
    expect(view(Before, back).title).toBe('coffee')
    expect(encode(After, more)).toEqual(encode(Before, back))
  })

  test('the older program refuses a whole change that writes the field, and explains why', () => {
    const [, delta] = change(After, fresh, note => {
      note.likes.increment()
      note.title.set('x')
    })
    const fault = faultOf(Before, encode(After, delta))
    expect(fault?.code).toBe('upgrade')
    expect(fault?.message).toMatch(/fields that this program knows.*upgrade.*"likes"/)
    expect(() => fromJson(Before, toJson(After, delta))).toThrow(/"likes"/)
  })

  test('resume syncing once the older program is upgraded', () => {
    const [liked] = change(After, fresh, note => note.likes.increment(2))
    const upgraded = replica(After, 'upgraded', decode(After, encode(Before, old)))
    expect(view(After, merge(After, upgraded, liked)).likes).toBe(2)
  })

  test('also inside a map', () => {
    const [Old, New] = [orMap(Before), orMap(After)]
    const [one] = change(New, replica(New, 'n'), notes => notes.at('k').title.set('x'))
    expect(view(Old, decode(Old, encode(New, one))).get('k')?.title).toBe('x')
    const [two] = change(New, one, notes => notes.at('k').likes.increment())
    expect(faultOf(Old, encode(New, two))?.code).toBe('upgrade')
  })
})

describe('invalid bytes', () => {
  type Written = readonly [name: string, type: AnyCrdt, state: unknown]
  /** The state of `After` by its fields, as pairs of name and what is written behind it. */
  const framedFields = (...fields: readonly Written[]) => {
    const writer = byteWriter()
    writer.list([], () => undefined)
    writer.uint(fields.length)
    for (const [name, type, state] of fields) {
      writer.key(name, undefined)
      writer.uint(fingerprint(type))
      type.write(writer, state)
    }
    return framed(After, writer.done())
  }
  const fingerprint = (type: AnyCrdt) => {
    const writer = toJson(openStruct({ x: type }), { ...anyChange(type) }) as { state: unknown }
    return (writer.state as [[string, number]])[0][1]
  }
  const anyChange = (type: AnyCrdt): Delta<AnyCrdt> => {
    const One = openStruct({ x: type })
    return change(One, replica(One, 'a'), edit => {
      const of = edit.x as { increment?(): void; add?(text: string): void; set?(text: string): void }
      of.increment?.() ?? of.add?.('a') ?? of.set?.('a')
    })[1]
  }

  test('a field of another type is refused with its name and both types', () => {
    const Other = openStruct({ title: pnCounter() })
    const [, delta] = change(Other, replica(Other, 'a'), note => note.title.increment())
    const fault = faultOf(Before, encode(Other, delta))
    expect(fault?.code).toBe('type')
    expect(fault?.message).toBe(
      `Cannot decode at byte ${fault?.offset}: expected the field "title" to be of the type lwwRegister1 ` +
        `(${fingerprint(lwwRegister(''))}), got ${fingerprint(pnCounter())}.`,
    )
  })

  test.each([
    ['a field that holds nothing', [['likes', pnCounter(), pnCounter().bottom]], 'non-canonical'],
    ['an unknown field', [['other', pnCounter(), pnCounter().bottom]], 'upgrade'],
    ['a field of another type', [['likes', lwwRegister(''), []]], 'type'],
  ] as const)('%s', (_, fields, code) => {
    expect(decodeFault(After, framedFields(...(fields as unknown as Written[])))?.code).toBe(code)
  })

  test('fields out of order, and a field twice', () => {
    const [note] = change(After, replica(After, 'a'), ({ likes, title }) => {
      likes.increment()
      title.set('tea')
    })
    const json = toJson(After, note)
    const [likes, title] = json.state as [never, never]
    for (const state of [
      [title, likes],
      [likes, likes, title],
    ])
      expect(() => fromJson(After, { ...json, state })).toThrow(expect.objectContaining({ code: 'non-canonical' }))
    expect(equal(After, fromJson(After, json), note)).toBe(true)
  })
})

describe('in other respects it is a struct', () => {
  test('reconcile, why and part', () => {
    const [note] = reconcile(After, replica(After, 'a'), { title: 'tea', tags: ['a'] })
    expect(view(After, note).title).toBe('tea')
    expect(facetsOf(After).why(note.state).winners.length).toBe(2)
    expect(facetsOf(After).part?.(note.state, 'title')?.[0].tag).toBe('lwwRegister')
    expect(() => reconcile(After, note, { tilte: 'x' })).toThrow(InvariantError)
  })

  test('it has its own wire identity, so a struct with the same fields cannot read it', () => {
    const Fixed = struct({ tags: addWinsSet<string>(), title: lwwRegister('') })
    expect(faultOf(Fixed, encode(Before, replica(Before, 'a')))?.code).toBe('type')
  })

  test('it refuses invalid field names', () => {
    expect(() => openStruct({ ['__proto__']: pnCounter() })).toThrow(InvariantError)
  })
})

describe('upcast', () => {
  type Name = { readonly first: string; readonly last: string }
  const Name = lwwRegister<string | Name>('')
  const split = (name: string | Name): Name => {
    if (typeof name !== 'string') return name
    const [first = '', last = ''] = name.split(' ')
    return { first, last }
  }
  const FullName = upcast(Name, split)
  const [old] = change(Name, replica(Name, 'a'), name => name.set('Ada Lovelace'))

  test('old bytes are read in the new form, the same object each time', () => {
    const there = decode(FullName, encode(Name, old))
    expect(view(FullName, there)).toEqual({ first: 'Ada', last: 'Lovelace' })
    expect(view(FullName, there)).toBe(view(FullName, there))
  })

  test('it reads values in the new form unchanged', () => {
    const [fresh] = change(FullName, replica(FullName, 'b', old), name => name.set({ first: 'Grace', last: 'Hopper' }))
    expect(view(FullName, fresh)).toEqual({ first: 'Grace', last: 'Hopper' })
    expect(view(FullName, fresh)).toEqual(split(split(view(Name, fresh))))
    expect(equal(Name, fresh, decode(FullName, encode(Name, fresh)))).toBe(true)
  })

  test('reconcile writes what reads differently, and only that', () => {
    const People = orMap(FullName)
    const [one] = change(People, replica(People, 'a'), people => people.at('ada').set('Ada Lovelace'))
    const [same] = reconcile(People, one, { ada: { first: 'Ada', last: 'Lovelace' } })
    expect(same).toBe(one)
    const [other] = reconcile(People, one, { ada: { first: 'Ada', last: 'King' } })
    expect(view(People, other).get('ada')).toEqual({ first: 'Ada', last: 'King' })
  })
})

// Golden files of two schema versions, which must stay readable.
describe('files of two versions of a program', () => {
  const file = (name: string) => new URL(`golden/${name}.hex`, import.meta.url)
  const first = change(Before, replica(Before, 'v1'), note => {
    note.title.set('tea')
    note.tags.add('a')
  })[0]
  const second = change(After, replica(After, 'v2', decode(After, encode(Before, first))), note =>
    note.tags.add('b'),
  )[0]
  const third = change(After, second, note => note.likes.increment())[0]
  const now = {
    'schema-1': encode(Before, first),
    'schema-2': encode(After, second),
    'schema-2-liked': encode(After, third),
  }
  if (process.env.MELDKIT_UPDATE_GOLDEN)
    for (const [name, bytes] of Object.entries(now)) writeFileSync(file(name), `${hexOf(bytes)}\n`)
  const read = (name: keyof typeof now) => Uint8Array.from(Buffer.from(readFileSync(file(name), 'utf8').trim(), 'hex'))

  test('are what is written today', () => {
    for (const name of ['schema-1', 'schema-2', 'schema-2-liked'] as const)
      expect(hexOf(read(name))).toBe(hexOf(now[name]))
  })

  test('the first is read by the second program, and the second by the first until the new field is written', () => {
    expect(view(After, decode(After, read('schema-1')))).toMatchObject({ likes: 0, title: 'tea' })
    expect([...view(Before, decode(Before, read('schema-2'))).tags].sort()).toEqual(['a', 'b'])
    expect(faultOf(Before, read('schema-2-liked'))?.code).toBe('upgrade')
  })
})
