// The inputs of `checkInvariant` mix their fields, and stay inside their arbitraries.

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { composed, decomposed, withNarrowLetters } from '../../../../src/lab/laws/invariants/accents'
import { inputPool, inputsOf, leavesOf, mapLeaves } from '../../../../src/lab/laws/invariants/inputs'
import { diceOf } from '../../../../src/lab/simulate/keyed-random'

const inputs = inputsOf({ seed: 1 })
const { next } = inputs.seeds
const operationOf = (input: fc.Arbitrary<unknown>) => ({ name: 'any', input, run() {} })
const user = fc.nat().map(n => `user${n}`)

test('leaves are the strings and numbers outside bytes and property names', () => {
  const value = { a: ['x', true, Uint8Array.of(9)], b: new Map([['k', 2]]), c: 3 }
  expect(leavesOf(value, 9)).toEqual(['x', 'k', 2, 3])
  expect(leavesOf(value, 2)).toEqual(['x', 'k'])
  expect(mapLeaves(value, (_, at) => at)).toEqual({ ...value, a: [0, true, Uint8Array.of(9)], c: 1 })
})

test.each<[string, fc.Arbitrary<unknown>]>([
  ['a record', fc.record({ a: user, b: fc.emailAddress() })],
  ['a mapped tuple', fc.tuple(fc.nat(), fc.nat()).map(([a, b]) => [`a${a}`, `b${b}`])],
  ['a filtered array', fc.array(user, { minLength: 2, maxLength: 2 }).filter(([a, b]) => a !== b)],
  ['a choice of shapes', fc.oneof(fc.tuple(user, user), fc.record({ a: user, b: user }))],
  ['a chain', fc.constant(0).chain(() => fc.tuple(user, user))],
])('%s keeps one field and renews the other', (_, input) => {
  const operation = operationOf(input)
  const first = inputs.draw(operation, next(), () => undefined)
  const kept = first.choices.findLastIndex(({ value }) => typeof value !== 'boolean')
  const mixed = inputs.draw(operation, first.seed, (_, at) => (at === kept ? first.choices[at] : { seed: next() }))
  expect(leavesOf(mixed.input, 2).map((leaf, at) => leaf === leavesOf(first.input, 2)[at])).toEqual([false, true])
})

test('a linked input shares a mapped id with another operation', () => {
  const create = operationOf(fc.tuple(fc.nat()).map(([n]) => ({ id: `user${n}` })))
  const pool = inputPool(inputs, diceOf(1))
  const created = pool.draw(create)
  pool.keep(create, created)
  expect({ id: pool.drawLinked(operationOf(user)).input }).toEqual(created.input)
})

class Secretive extends fc.Arbitrary<number[]> {
  readonly inner = fc.nat(9)
  readonly #offset = 100
  generate(random: fc.Random) {
    return new fc.Value([this.#offset + this.inner.generate(random, undefined).value], undefined)
  }
  canShrinkWithoutContext = (_: unknown): _ is number[] => false
  shrink = () => fc.Stream.nil<never>()
}

const { nested } = fc.letrec(tie => ({
  nested: fc.oneof({ maxDepth: 4 }, fc.nat(9), fc.tuple(tie('nested'), tie('nested'))),
}))

test.each<[string, fc.Arbitrary<unknown>, (leaves: number[]) => boolean]>([
  ['a filter', fc.tuple(fc.nat(), fc.nat()).filter(([a, b]) => a !== b), ([a, b]) => a !== b],
  ['a map', fc.tuple(fc.nat(), fc.nat()).map(([a, b]) => [a, a + b + 1]), ([a, b]) => a! < b!],
  ['a chain', fc.nat(99).chain(a => fc.tuple(fc.constant(a), fc.integer({ min: a + 1 }))), ([a, b]) => a! < b!],
  ['a unique array', fc.uniqueArray(fc.nat(), { minLength: 3 }), all => new Set(all).size >= Math.max(3, all.length)],
  ['a recursive arbitrary', nested, all => all.length <= 16 && all.every(leaf => leaf <= 9)],
  ['a class with private fields', new Secretive(), ([a]) => a! >= 100],
])('%s still holds if all parts are offered the same value', (_, input, isValid) => {
  const operation = operationOf(input)
  const drawn = Array.from({ length: 50 }, (_, value) => inputs.draw(operation, next(), () => ({ value })).input)
  expect(drawn.filter(each => !isValid(leavesOf(each, Infinity) as number[]))).toEqual([])
})

test('the table of accents agrees with Unicode', () => {
  const latin = Array.from({ length: 0x180 }, (_, code) => String.fromCharCode(code))
  const known = latin.filter(letter => decomposed(letter) !== letter).join('')
  expect(known).toContain('é')
  expect(decomposed(known)).toBe(known.normalize('NFD'))
  expect(composed(`${known.normalize('NFD')}x\u0301`)).toBe(`${known}x\u0301`)
  expect(withNarrowLetters('Ａｚ１')).toBe('Az1')
})
