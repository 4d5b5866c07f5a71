// Checks the short messages, which only dist/ has.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import { root } from '../ensure-install.mjs'

const failing = `
import { decode, DecodeError, InvariantError, pnCounter, replicaId } from 'meldkit'
import { open } from 'meldkit/store'
const errorOf = run => { try { run() } catch (error) { return error } }
const [a, b] = [errorOf(() => replicaId('a@b')), errorOf(() => decode(pnCounter(), new Uint8Array(3)))]
const explained = await open({ likes: 1 }).catch(error => error.message)
console.log(JSON.stringify([a instanceof InvariantError && a.code, b instanceof DecodeError && b.code,
  a.message, b.message, explained]))`

/**
 * Throws unless each kind of build has the messages that docs/errors.md promises. `folder` has the package installed.
 */
export async function checkBuiltMessages(folder) {
  const builds = [
    [true, { minify: true }],
    [true, { platform: 'neutral', conditions: ['production'] }],
    [false, {}],
    [false, { platform: 'neutral' }],
    [false, { minify: true, conditions: ['development', 'production'] }],
    [false, { minify: true, platform: 'node', conditions: ['production'] }],
  ]
  for (const [isShort, options] of builds) {
    const stdin = { contents: failing, resolveDir: folder }
    const { outputFiles } = await build({
      stdin,
      bundle: true,
      format: 'esm',
      write: false,
      tsconfigRaw: {},
      ...options,
    })
    // In one process, all builds would share the classes of the first.
    const found = JSON.parse(execFileSync(process.execPath, ['--input-type=module'], { input: outputFiles[0].text }))
    const what = `${JSON.stringify(options)}: ${found}`
    assert.deepEqual(found.slice(0, 2), ['replica-id', 'truncated'], what)
    assert.match(
      found[2],
      isShort ? /"a@b"\)\. See meldkit\/docs\/errors\.md#replica-id$/ : /^Replica id: expected/,
      what,
    )
    assert.match(found[3], isShort ? /errors\.md#decodeerror/ : /expected a header/, what)
    assert.match(found[4], isShort ? /^argument \("likes", 1\)\. See/ : /Make it a register/, what)
    if (isShort && options.minify) assert(!outputFiles[0].text.includes('Make it a register'), what)
  }
  const [, union] = /type InvariantCode =([^/]*)/.exec(readFileSync(join(root, 'src/core/base/error.ts'), 'utf8'))
  const page = readFileSync(join(root, 'docs/errors.md'), 'utf8')
  const shared = join(root, 'dist/shared')
  const sections = readdirSync(shared).flatMap(file =>
    Array.from(
      readFileSync(join(shared, file), 'utf8').matchAll(/\bexplained\((?:\w+ \? "([\w-]+)" : )?"([\w-]+)"/g),
      match => match.slice(1),
    ),
  )
  assert(sections.length > 0, 'dist/ has no explained message.')
  for (const code of [...union.match(/[\w-]+/g), ...sections.flat().filter(Boolean)])
    assert(page.includes(`\n### ${code}\n`), `docs/errors.md lacks ${code}.`)
}
