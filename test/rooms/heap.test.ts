// The limit and the use of memory on each runtime. `scripts/check/runtimes.mjs` has both on the real Bun and Deno.

import { syncBuiltinESMExports } from 'node:module'
import v8 from 'node:v8'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { denoOldSpaceBytes, heapAdvice, heapGauge, nodeOldSpaceBytes, oldSpaceBytes } from '../../src/rooms/heap'
import { memoryBudget, memoryOf } from '../../src/rooms/memory-budget'
import { fakeClock } from './fake-time'

beforeEach(() => {
  vi.spyOn(v8, 'getHeapStatistics')
  syncBuiltinESMExports()
})

afterEach(() => {
  vi.unstubAllGlobals()
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

const mebibyte = 2 ** 20

test.each([
  ['--max-old-space-size=128', 176, 128],
  ['--max-old-space-size=128', 320, 128],
  ['--max-old-space-size=64 --max_old_space_size=128', 320, 128],
  ['--max-old-space-size-percentage=25 --max-old-space-size=128', 448, 256],
  ['--max-semi-space-size=100', 4480, 4096],
  ['', 4288, 4096],
  ['', 560, 504],
])('on Node with "%s" and a heap limit of %i MB, the old space counts as %i MB', (flags, limit, expected) => {
  expect(nodeOldSpaceBytes({ flags, limitBytes: limit * mebibyte, machineBytes: 1024 * mebibyte })).toBe(
    expected * mebibyte,
  )
})

// The limits are those that Deno 2.9 reports.
test.each([
  ['', 8192, 4192, 4096],
  ['', 700, 374, 350],
  ['', 256, 262, 256],
  ['', 1500, 148, 100],
  ['', Infinity, 224, 128],
  ['', Infinity, 268, 172],
  ['', Infinity, 80, 10],
  ['--max-old-space-size=100', Infinity, 112, 100],
  ['--max-old-space-size=150', Infinity, 196, 100],
  ['--max-old-space-size=300', 8192, 196, 100],
  ['--max-semi-space-size=64', 8192, 292, 100],
  ['deno\0--v8-flags=--max-old-space-size=100,--max-semi-space-size=64\0main.js', 8192, 292, 100],
])(
  'on Deno with %j, a machine of %d MB and a limit of %i MB, the old space has %i MB',
  (flags, machine, limit, old) => {
    expect(denoOldSpaceBytes({ flags, limitBytes: limit * mebibyte, machineBytes: machine * mebibyte })).toBe(
      old * mebibyte,
    )
  },
)

test.each([
  ['granted', 100],
  ['prompt', 16],
])('on Deno, the environment is read only with a permission (%s)', (state, old) => {
  vi.stubGlobal('Deno', {
    permissions: { querySync: ({ name }: { name: string }) => ({ state: name === 'env' ? state : 'prompt' }) },
  })
  vi.stubEnv('DENO_V8_FLAGS', '--max-old-space-size=100')
  vi.mocked(v8.getHeapStatistics).mockReturnValueOnce({ heap_size_limit: 112 * mebibyte } as never)
  expect(oldSpaceBytes()).toBe(old * mebibyte)
  expect(heapAdvice()).toContain('--v8-flags=--max-old-space-size')
})

test('on Bun, resident memory counts against the container, and nothing visits the heap', () => {
  const memory = { live: 500, garbage: 0, collections: 0 }
  const gc = () => Object.assign(memory, { garbage: 0, collections: memory.collections + 1 })
  vi.stubGlobal('Bun', { gc })
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=64')
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(800 * mebibyte)
  vi.spyOn(process.memoryUsage, 'rss').mockImplementation(() => (memory.live + memory.garbage) * mebibyte)

  const gauge = heapGauge()
  const fitsWith = (more: object) => [Object.assign(memory, more) && gauge.fits(0, 0.75), memory.collections]
  expect([{}, { garbage: 200 }, { live: 601 }].map(fitsWith)).toEqual([
    [true, 0],
    [true, 1],
    [false, 2],
  ])
  expect(memoryOf({}).bytesMax).toBe(300 * mebibyte)
  const budget = memoryBudget({ bytesMax: 100, clock: fakeClock(), keptBytes: () => 90, closeUnused() {} })
  expect(budget.used()).toBe(90)
  expect(v8.getHeapStatistics).not.toHaveBeenCalled()
  expect(heapAdvice()).not.toContain('old-space')
})
