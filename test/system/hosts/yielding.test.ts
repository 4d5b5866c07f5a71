import { afterEach, test, vi } from 'vitest'
import { afterTurn } from '../../../src/runtime/platform'

afterEach(() => {
  vi.unstubAllGlobals()
  vi.useRealTimers()
})

function unsupported(): never {
  throw new Error('This API is not supported here.')
}

test.each([
  ['setImmediate throws', unsupported],
  ['setImmediate is missing and MessageChannel throws', undefined],
])('a store can yield if %s', async (_, setImmediate) => {
  vi.stubGlobal('setImmediate', setImmediate).stubGlobal('MessageChannel', unsupported)
  await new Promise<void>(afterTurn)
})

test('a store can yield if it has only a fake setTimeout', async () => {
  vi.useFakeTimers()
  vi.stubGlobal('setImmediate', undefined).stubGlobal('MessageChannel', undefined)
  await new Promise<void>(afterTurn)
})
