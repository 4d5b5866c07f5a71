// Uint8Array values are copied on input, encode canonically, and are never confused with other values.

import fc from 'fast-check'
import {
  change,
  DecodeError,
  decode,
  draft,
  encode,
  fromJson,
  type Json,
  lwwMap,
  lwwRegister,
  openStruct,
  reconcile,
  replica,
  toJson,
  view,
} from 'meldkit'
import { checkLinearizable, checkRegister, historyText, parseHistory, registerModel } from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { toBase64Url } from '../../src/codec/byte-values'
import { slow } from '../support/depth'
import { decodeFault, headerSize, resealed } from './support'

const Note = lwwRegister<Json>(null)
const Page = openStruct({ files: lwwMap<Json>(), note: Note })
const written = (value: Json) => change(Note, replica(Note, 'alice'), note => note.set(value))[0]
const bytes = Uint8Array.of(1, 2, 3)

/** Values with bytes in them, and records that look like the JSON of bytes. */
const { value } = fc.letrec<{ value: Json }>(tie => ({
  value: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    fc.uint8Array({ maxLength: 9 }),
    fc.integer(),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(fc.constantFrom('$bytes', '$$bytes', 'bytes', 'a'), fc.oneof(tie('value'), fc.constant('AAEC')), {
      maxKeys: 2,
    }),
  ),
}))

describe('bytes as values', () => {
  test('are the same after bytes and after JSON, with records that look like them', slow, () => {
    fc.assert(
      fc.property(value, of => {
        const note = written(of)
        const encoded = encode(Note, note)
        expect(view(Note, decode(Note, encoded))).toEqual(view(Note, note))
        const again = fromJson(Note, JSON.parse(JSON.stringify(toJson(Note, note))))
        expect(view(Note, again)).toEqual(view(Note, note))
        expect(encode(Note, again)).toEqual(encoded)
      }),
    )
  })

  test('are copied when they are set, as plain bytes on memory of their own', () => {
    const own = Buffer.from(bytes)
    const note = written(own)
    own[0] = 9
    const shown = view(Note, note) as Uint8Array
    expect(shown).toEqual(bytes)
    expect(shown.constructor).toBe(Uint8Array)
    // A small value does not hold the whole message.
    const read = view(Note, decode(Note, Buffer.from(encode(Note, note)))) as Uint8Array
    expect([read.buffer.byteLength, read.constructor]).toEqual([3, Uint8Array])
    expect(view(Note, note)).toBe(shown)
  })

  test('cause no write if they are equal', () => {
    const [page] = change(Page, replica(Page, 'alice'), ({ files, note }) => {
      files.set('a', [bytes])
      note.set(bytes)
    })
    expect(reconcile(Page, page, { files: { a: [Buffer.from(bytes)] }, note: Uint8Array.from(bytes) })[0]).toBe(page)
    const [same] = draft(Page, page, edit => {
      edit.note = Uint8Array.from(bytes)
    })
    expect(same).toBe(page)
    const [other] = draft(Page, page, edit => {
      edit.note = Uint8Array.of(1, 2)
    })
    expect(view(Page, other).note).toEqual(Uint8Array.of(1, 2))
  })

  test('in damaged messages are refused, or decode as other canonical values', () => {
    const [page] = change(Page, replica(Page, 'alice'), ({ files }) => files.set('a', { of: bytes }))
    for (const [type, whole] of [
      [Note, encode(Note, written([bytes, 'x']))],
      [Page, encode(Page, page)],
    ] as const)
      for (let at = headerSize; at < whole.length; at++)
        for (const byte of [0, 1, 7, 12, 17, 130, 255]) {
          const damaged = whole.slice()
          damaged[at] = byte
          // Throws if accepted input encodes to different bytes.
          decodeFault(type, resealed(damaged))
        }
  })

  test('are canonical base64url in JSON, and flagged in the header', () => {
    const json = toJson(Note, written(bytes))
    expect(json).toMatchObject({ names: 2, state: [['1@alice', 1, { $bytes: 'AQID' }]] })
    for (const state of [{ $bytes: 'AQI-D' }, { $bytes: 7 }, 'no bytes'])
      expect(() => fromJson(Note, { ...json, state: [['1@alice', 1, state]] })).toThrow(DecodeError)
    expect(view(Note, fromJson(Note, { ...json, names: 0 }))).toEqual({ $bytes: 'AQID' })
    for (let size = 0; size < 9; size++) {
      const some = Uint8Array.from({ length: size }, (_, i) => 251 * i)
      expect(toBase64Url(some)).toBe(Buffer.from(some).toString('base64url'))
    }
  })

  test('compare equal in checkers regardless of their class, also after a history was serialized', () => {
    const about = { key: 'x', outcome: 'ok' } as const
    const history = [
      { ...about, process: 'a', name: 'write', input: Buffer.from(bytes), call: 1, return: 2 },
      { ...about, process: 'b', name: 'read', output: view(Note, written(bytes)), call: 3, return: 4 },
    ]
    for (const each of [history, parseHistory(historyText(history))])
      expect([checkLinearizable(registerModel(), each).kind, checkRegister(each).kind]).toEqual(['ok', 'ok'])
  })
})
