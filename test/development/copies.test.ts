// A program may load several builds of Meldkit, such as two versions. Each copy here is a bundle of src/, so the copies
// share no values, and each store takes the types of its own.
// @module-tag slow

import { build } from 'esbuild'
import { afterAll, beforeEach, expect, test, vi } from 'vitest'
import { root } from '../support/source'

type Copy = typeof import('../../src/index') & Pick<typeof import('../../src/store/index'), 'open'>

const warn = vi.spyOn(console, 'warn')
beforeEach(() => void warn.mockReset().mockImplementation(() => {}))
afterAll(() => warn.mockRestore())

/** Loads a bundled copy with the given `process` and the bundler's replacements. */
async function copyOf(process?: unknown, define: Record<string, string> = {}): Promise<Copy> {
  const { outputFiles } = await build({
    stdin: { contents: "export * from './src'; export { open } from './src/store'", resolveDir: root },
    bundle: true,
    format: 'cjs',
    platform: 'neutral',
    external: ['immer'],
    define,
    write: false,
  })
  const module = { exports: {} }
  const load = () => ({ produce: undefined })
  new Function('module', 'require', 'process', outputFiles[0]!.text)(module, load, process)
  return module.exports as Copy
}

const { assume } = await copyOf()

/** Reads a weaker field inside a strong update, and returns the number of warnings. */
async function warningsOf({ open, eventual, pnCounter, register, strong }: Copy): Promise<number> {
  const schema = { likes: eventual(pnCounter()), stock: strong(register(1)) }
  const shop = await open(schema, { replica: 'till-1', members: ['till-1'] })
  await shop.stock.update(n => n + assume(() => shop.likes.value))
  expect(warn).not.toHaveBeenCalled()
  await shop.stock.update(n => n + shop.likes.value)
  await shop.close()
  return warn.mock.calls.length
}

test('`assume` of one copy silences another', async () => {
  expect(await warningsOf(await copyOf({ env: {} }))).toBe(1)
})

test.each([
  ['warns in a browser, where a bundler says that it is development', undefined, '"development"', 1],
  ['is silent in a browser, where a bundler says that it is production', undefined, '"production"', 0],
  ['is silent where there is neither `process` nor a bundler', undefined, undefined, 0],
  ['is silent in production', { env: { NODE_ENV: 'production' } }, undefined, 0],
])('it %s', async (_, process, mode, warnings) => {
  const define = mode === undefined ? {} : { 'process.env.NODE_ENV': mode }
  expect(await warningsOf(await copyOf(process, define))).toBe(warnings)
})

test('reads in the store of another copy are reported, too', async () => {
  const [one, other] = await Promise.all([copyOf({ env: {} }), copyOf({ env: {} })])
  const likes = await other.open({ likes: other.eventual(other.pnCounter()) }, { replica: 'page-1' })
  const shop = await one.open({ stock: one.strong(one.register(1)) }, { replica: 'till-1', members: ['till-1'] })
  await shop.stock.update(n => n + likes.likes.value)
  expect(warn).toHaveBeenCalledOnce()
  await Promise.all([likes.close(), shop.close()])
})
