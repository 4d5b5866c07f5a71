// The Node.js shell within the test's process: files, load errors and the Ctrl-C listener.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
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
