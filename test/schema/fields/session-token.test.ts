// Session tokens: their text form, its validation, and the replicas that cover them.

import fc from 'fast-check'
import { contextOf, DecodeError, joinTokens, joinVersions, replicaId, sessionToken, versionVector } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { fromBase64Url, toBase64Url } from '../../../src/codec/byte-values'
import { tokenOf, writersMissing } from '../../../src/schema/fields/session-token'

const counterMost = 2 ** 50 - 1
const ids = ['a', 'b', 'b#1', 'b#9007199254740991', 'é', 'z'].map(name => replicaId(name))
const vectors = fc
  .dictionary(fc.constantFrom<string>(...ids), fc.oneof(fc.integer({ min: 1, max: 9 }), fc.constant(counterMost)))
  .map(versionVector)

describe('a token', () => {
  test('is covered exactly by the replicas that have all its changes', () => {
    fc.assert(
      fc.property(vectors, vectors, (wanted, here) => {
        const lacking = wanted.ids.filter((id, i) => (here.values[here.ids.indexOf(id)] ?? 0) < wanted.values[i]!)
        expect(writersMissing(tokenOf(wanted), contextOf(here))).toBe(lacking.length)
      }),
    )
  })

  test('joins with other tokens to the union of their changes', () => {
    fc.assert(
      fc.property(vectors, vectors, (a, b) => {
        expect(joinTokens(tokenOf(a), tokenOf(b))).toBe(tokenOf(joinVersions(a, b)))
        expect(sessionToken(tokenOf(a))).toBe(tokenOf(a))
      }),
    )
  })

  test('ignores changes after a gap', () => {
    const beyond = { ids: [replicaId('a')], values: [[1, 2, 4, 9]] }
    expect(writersMissing(tokenOf(versionVector({ a: 2 })), beyond)).toBe(0)
    expect(writersMissing(tokenOf(versionVector({ a: 9 })), beyond)).toBe(1)
  })

  test('of 10 writers has at most 256 characters that fit a cookie, whatever their names and numbers', () => {
    const many = Array.from({ length: 10 }, (_, i) => [`${'n'.repeat(100)}${i}#${2 ** 52 + i}`, counterMost - i])
    const token = tokenOf(versionVector(Object.fromEntries(many)))
    expect(token.length).toBeLessThanOrEqual(256)
    expect(token).toMatch(/^[A-Za-z0-9_-]+$/)
    expect(encodeURIComponent(token)).toBe(token)
  })
})

describe('an invalid token is rejected with one kind of error', () => {
  const token = tokenOf(versionVector({ ann: 3, bob: 70_000 }))
  const refused = (text: unknown) => expect(() => sessionToken(text as string), String(text)).toThrow(DecodeError)

  test('cut, longer, damaged', () => {
    for (let end = 0; end < token.length; end++) refused(token.slice(0, end))
    for (const more of ['A', '=', ' ', '\0', token]) refused(token + more)
    for (let at = 0; at < token.length; at++) {
      const other = token[at] === 'x' ? 'y' : 'x'
      refused(token.slice(0, at) + other + token.slice(at + 1))
    }
  })

  test('of another kind', () => {
    for (const text of ['', 'a', '{}', '__proto__', 'é', '\ud800', undefined, null, 7, {}, ['AQBC9DbB'], '='.repeat(9)])
      refused(text)
    fc.assert(
      fc.property(fc.string(), text => {
        refused(text)
      }),
    )
  })

  test('with a right checksum and wrong content', async () => {
    const { checksum } = await import('../../../src/codec/checksum')
    const { putUint32 } = await import('../../../src/codec/checksum')
    const sealed = (...body: number[]) => {
      const bytes = new Uint8Array([...body, 0, 0, 0, 0])
      putUint32(bytes, body.length, checksum(bytes, 0, body.length, 1))
      return toBase64Url(bytes)
    }
    expect(sealed(1, 0)).toBe(tokenOf(versionVector({})))
    expect(sessionToken(sealed(1, 1, 5, 1))).toBeTruthy()
    for (const body of [
      [],
      [2, 0],
      [1],
      [1, 1],
      [1, 1, 5, 0],
      [1, 2, 5, 1, 0, 1],
      [1, 0, 0],
      [1, 200, 5, 1],
      [0x81, 0, 0],
    ])
      refused(sealed(...body))
    fc.assert(
      fc.property(fc.array(fc.integer({ min: 0, max: 255 }), { maxLength: 20 }), body => {
        const text = sealed(1, ...body)
        try {
          const read = sessionToken(text)
          // An accepted token must be canonical.
          expect(joinTokens(read, read)).toBe(text)
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError)
        }
      }),
    )
  })
})

test('the text encoding of bytes matches the standard one', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 50 }), bytes => {
      const text = toBase64Url(bytes)
      expect(text).toBe(Buffer.from(bytes).toString('base64url'))
      expect(fromBase64Url(text)).toEqual(bytes)
    }),
  )
  for (const text of ['A', 'AAAAA', 'AB', 'AAB', 'A+', 'A/', 'AA==']) expect(fromBase64Url(text)).toBe(undefined)
})
