// Part of `npm run check:package`: a store that declares none of the built-in types merges and forwards them all. The
// arguments are the files of `meldkit` and `meldkit/store`. Each copy needs its own process, or it would share code.

import assert from 'node:assert/strict'
import { pathToFileURL } from 'node:url'

const m = await import(pathToFileURL(process.argv[2]))
const { open } = await import(pathToFileURL(process.argv[3]))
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
