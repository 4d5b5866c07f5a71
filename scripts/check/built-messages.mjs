// Checks what only dist/ has: a separate module for each unknown type, and short messages.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build } from 'esbuild'
import { root } from '../ensure-install.mjs'

/**
 * Throws unless a store that declares none of the built-in types merges and forwards them all. `fileOf` finds an entry
 * point.
 */
export async function checkBuiltTypes({ fileOf }) {
  const m = await import(pathToFileURL(fileOf('meldkit')))
  const { open } = await import(pathToFileURL(fileOf('meldkit/store')))
  const add = (edit, n) => edit.add(n)
  const set = (edit, n) => edit.set(n)
  const put = (edit, n) => edit.set(`key ${n}`, n)
  const increment = edit => edit.increment()
  const insert = (edit, n) => edit.insert(0, `${n}`)
  const fields = [
    ...[m.addWinsSet, m.removeWinsSet, m.growOnlySet, m.causalLengthSet].map(type => [type(), add]),
    ...[m.enableWinsFlag, m.disableWinsFlag].map(type => [type(), edit => edit.enable()]),
    ...[m.pnCounter, m.gCounter, m.resettableCounter, m.boundedCounter].map(type => [type(), increment]),
    ...[m.lwwMap, m.mvMap].map(type => [type(), put]),
    ...[m.lwwRegister(0), m.register(0), m.mvRegister()].map(type => [type, set]),
    [m.maxRegister(), (edit, n) => edit.raise(n)],
    [m.minRegister(), (edit, n) => edit.lower(n)],
    ...[m.text, m.richText, m.list, m.movableList].map(type => [type(), insert]),
    [m.presence(), set],
    [m.latticeRegister(m.maxLattice), (edit, n) => edit.join(n)],
    [m.richDocument(), insert],
    [m.tree(), edit => edit.create(null)],
    [m.orMap(m.struct({ body: m.text() })), (edit, n) => insert(edit.at('row').body, n)],
    [m.list(m.orMap(m.pnCounter())), edit => edit.insert(0, row => row.at('likes').increment())],
  ]
  const schema = Object.fromEntries(fields.map(([type], i) => [`field${i}`, m.eventual(type)]))
  const [ann, bob, reader, old] = await Promise.all([schema, schema, schema, {}].map(each => open(each)))
  for (const n of [1, 2, 3, 4]) {
    const writer = n % 2 === 0 ? ann : bob
    fields.forEach(([, change], i) => writer[`field${i}`].change(edit => change(edit, n)))
    old.import(writer.export())
  }
  reader.import(old.export())
  ann.import(bob.export())
  assert.deepEqual(reader.export(), ann.export())
  await Promise.all([ann, bob, reader, old].map(store => store.close()))
}

const failing = `
import { decode, DecodeError, InvariantError, pnCounter, replicaId } from 'meldkit'
import { open } from 'meldkit/store'
const errorOf = run => { try { run() } catch (error) { return error } }
const [a, b] = [errorOf(() => replicaId('a@b')), errorOf(() => decode(pnCounter(), new Uint8Array(3)))]
const explained = await open({ likes: 1 }).catch(error => error.message)
export default [a instanceof InvariantError && a.code, b instanceof DecodeError && b.code,
  a.message, b.message, explained]`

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
    const { default: found } = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`)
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
