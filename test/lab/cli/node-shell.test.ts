// The Node.js shell within the test's process: files, load errors and the Ctrl-C listener.

import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test, vi } from 'vitest'
import { nodeShell } from '../../../src/lab/cli/node-shell'

const folder = mkdtempSync(join(tmpdir(), 'meldkit-shell-'))
const shell = nodeShell()
afterAll(() => rmSync(folder, { recursive: true }))

test('writes into new folders, and reads the text back', async () => {
  const path = join(folder, 'a', 'b', 'c.txt')
  await shell.write(path, 'größe')
  expect(await shell.read(path)).toBe('größe')
  await expect(shell.write(join(path, 'below'), '')).rejects.toThrow('cannot be written')
})

test.each(['read', 'load'] as const)('%s distinguishes a missing file from a folder', async method => {
  await expect(shell[method](join(folder, 'missing'))).rejects.toThrow('no such file')
  await expect(shell[method](folder)).rejects.toThrow('is a folder')
})

test.each([
  ['plain.mjs', 'new Error("first\\nsecond")', /loaded: first$/],
  ['named.mjs', 'new RangeError("bad")', /loaded: RangeError: bad$/],
  ['built.mjs', '{ errors: [{ text: "bad", location: { file: "x.ts", line: 3 } }] }', /loaded: bad \(x.ts:3\)$/],
  ['enum.ts', 'Object.assign(new SyntaxError(), { code: "ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX" })', /such as an enum/],
  ['typed.ts', 'new Error("bad")', /loaded: bad$/],
])('reports the error of %s in one line', async (name, error, message) => {
  await shell.write(join(folder, name), `throw ${error}`)
  await expect(shell.load(join(folder, name))).rejects.toThrow(message)
})

test('listens for Ctrl-C until unsubscribed', () => {
  const listener = () => {}
  const unsubscribe = shell.onInterrupt(listener)
  const during = process.listeners('SIGINT')
  unsubscribe()
  expect(during).toContain(listener)
  expect(process.listeners('SIGINT')).not.toContain(listener)
})

describe('TypeScript that Node cannot load', () => {
  const bundler =
    'export const build = async options => ' +
    '({ outputFiles: [{ contents: "export default " + JSON.stringify(options) }] })'

  /** Loads a module that throws, in a project with these files in node_modules. */
  async function loadWith(packages: Record<string, string>, error = 'new SyntaxError("bad")', name = 'a.ts') {
    const project = mkdtempSync(join(folder, 'project-'))
    for (const [path, text] of Object.entries(packages)) await shell.write(join(project, 'node_modules', path), text)
    await shell.write(join(project, name), `throw ${error}`)
    return { exports: await shell.load(join(project, name)), files: readdirSync(project).sort() }
  }
  const esbuild = { 'esbuild/package.json': '{"main":"main.mjs"}', 'esbuild/main.mjs': bundler }

  test("is bundled with the project's esbuild, and the bundle is removed", async () => {
    const { exports, files } = await loadWith(esbuild, '{ code: "ERR_MODULE_NOT_FOUND" }')
    expect(exports.default).toMatchObject({
      entryPoints: [expect.stringMatching(/a\.ts$/)],
      bundle: true,
      write: false,
    })
    expect(files).toEqual(['a.ts', 'node_modules'])
  })

  test("is imported with the project's tsx otherwise", async () => {
    const { exports } = await loadWith({
      'esbuild/package.json': '{"main":"main.mjs"}',
      'esbuild/main.mjs': 'export const version = 0',
      'tsx/package.json': '{"exports":{"./esm/api":"./api.cjs"}}',
      'tsx/api.cjs': '',
      'tsx/api.mjs': 'export const tsImport = async url => ({ url })',
    })
    expect(exports).toEqual({ url: expect.stringMatching(/^file:.*a\.ts$/) })
  })

  test('is not confused with JavaScript, or with a module that throws', async () => {
    await expect(loadWith(esbuild, '{ code: "ERR_MODULE_NOT_FOUND" }', 'a.mjs')).rejects.toThrow('cannot be loaded')
    await expect(loadWith(esbuild, 'new RangeError("bad")')).rejects.toThrow('RangeError: bad')
  })
})

test('writes results and errors to their own streams', () => {
  const spies = [process.stdout, process.stderr].map(stream => vi.spyOn(stream, 'write').mockReturnValue(true))
  shell.out('result')
  shell.err('error')
  const written = spies.map(spy => spy.mock.calls.join())
  for (const spy of spies) spy.mockRestore()
  expect(written).toEqual(['result', 'error'])
})
