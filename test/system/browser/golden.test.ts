// A browser decodes the encodings written on Node, and encodes them to the same bytes.

import { decode, encode, fromJson, toJson } from 'meldkit'
import { expect, test } from 'vitest'
import { bytesOf, type Golden, goldenTypes, typeOf } from '../../codec/golden'
import goldens from '../../codec/golden.json'

const hexOf = (bytes: Uint8Array) => Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join('')

test.each(goldenTypes)('the golden encodings of %s', name => {
  const type = typeOf(name)
  const own = (goldens as readonly Golden[]).filter(golden => golden.type === name)
  expect(own.length).toBeGreaterThan(0)
  for (const { hex, json } of own) {
    const delta = decode(type, bytesOf(hex))
    expect(hexOf(encode(type, delta))).toBe(hex)
    expect(JSON.stringify(toJson(type, delta))).toBe(json)
    expect(hexOf(encode(type, fromJson(type, JSON.parse(json))))).toBe(hex)
  }
})
