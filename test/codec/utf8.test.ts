// Without TextEncoder and TextDecoder, UTF-8 must have the same bytes and refuse the same input.

import { readFileSync } from 'node:fs'
import { runInNewContext } from 'node:vm'
import { transformSync } from 'esbuild'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import * as native from '../../src/codec/utf8'
import { root } from '../support/source'

const { code } = transformSync(readFileSync(`${root}src/codec/utf8.ts`, 'utf8'), { loader: 'ts', format: 'cjs' })
const bare: typeof native = runInNewContext(`${code}; module.exports`, { module: {} })

function decoded({ decodeUtf8 }: typeof native, bytes: readonly number[]): string | undefined {
  try {
    return decodeUtf8(Uint8Array.from(bytes))
  } catch {
    return undefined
  }
}

test('any text has the same bytes, also with lone surrogates', () => {
  const unit = fc.constantFrom(...'\0%4\x7f\x80\u07ff\u0800\ufeff\uffff\ud800\udbff\udc00\udfff'.split(''))
  fc.assert(
    fc.property(fc.string({ unit }), text => {
      expect([...bare.encodeUtf8(text)]).toEqual([...native.encodeUtf8(text)])
    }),
  )
})

test('overlong, cut, surrogate and too large sequences are refused alike', () => {
  const tails = [[], [0x41], [0x80], [0x80, 0x80], [0x80, 0x80, 0x80]]
  for (const first of [0x25, 0x80, 0xc0, 0xc2, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5, 0xff])
    for (const second of [0x34, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc0])
      for (const bytes of tails.map(tail => [first, second, ...tail]))
        expect(decoded(bare, bytes)).toBe(decoded(native, bytes))
})

test('long text keeps its length, characters and byte order mark', () => {
  const text = '\ufeff%41é茶🍵'.repeat(1000)
  expect(bare.utf8Length(text)).toBe(Buffer.byteLength(text))
  expect(bare.decodeUtf8(bare.encodeUtf8(text))).toBe(text)
})

test.each([...'a\x7f\x80\u07ff\u0800\ud7ff\ue000\uffff\u{10000}\u{2f123}\u{10ffff}'])(
  'the character %j is measured and written as Node encodes it',
  character => {
    const text = `${character}x${character}`
    const bytes = new Uint8Array(1 + native.utf8Length(text))
    expect(native.putUtf8(bytes, 1, text)).toBe(bytes.length)
    expect([...bytes]).toEqual([0, ...Buffer.from(text)])
  },
)

test.each([-2, -1, 0])('long text is measured exactly with a surrogate pair at %i from the end of a chunk', offset => {
  const text = `${'茶'.repeat(native.byHandMax + offset)}🍵${'茶'.repeat(native.byHandMax)}`
  expect(native.utf8Length(text)).toBe(Buffer.byteLength(text))
})

test('the platform decoder keeps a byte order mark, and refuses ill-formed bytes', () => {
  expect([decoded(native, [0xef, 0xbb, 0xbf]), decoded(native, [0xff])]).toEqual(['\ufeff', undefined])
})
