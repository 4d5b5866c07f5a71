import { expect, test } from 'vitest'
import { attached } from '../../../src/core/base/attached'

test.each([
  ['an array', () => [1]],
  ['a frozen object', () => Object.freeze({ one: 1 })],
])('two caches keep their own values for %s, and leave no visible trace', (_, make) => {
  const [first, second, key] = [attached<object, string>(), attached<object, string>(), make()]
  first.set(key, 'a')
  expect(second.get(key)).toBeUndefined()
  second.set(key, 'b')
  expect([first.get(key), second.get(key), first.get(make())]).toEqual(['a', 'b', undefined])
  expect(Reflect.ownKeys(key)).toEqual(Reflect.ownKeys(make()))
})

test('a value can be replaced after its key was frozen', () => {
  const [cache, key] = [attached<object, string>(), {}]
  cache.set(key, 'a')
  cache.set(Object.freeze(key), 'b')
  expect(cache.get(key)).toBe('b')
})
