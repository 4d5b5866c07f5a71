import {
  causal,
  eventual,
  gCounter,
  list,
  lwwRegister,
  orMap,
  pnCounter,
  quorum,
  register,
  session,
  strong,
  struct,
  text,
  tree,
  upcast,
  weak,
} from 'meldkit'
import { added, evolve, inside, mapped, removed, renamed, retyped, withGuarantee } from 'meldkit/schema'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { expect, test, vi } from 'vitest'
import { applySteps } from '../../../src/schema/migrate/apply-steps'

const first = {
  name: eventual(lwwRegister('')),
  chat: causal(text()),
  hits: eventual(gCounter()),
  rows: eventual(orMap(struct({ a: text() }))),
  cast: eventual(upcast(struct({ a: text() }), ({ a }) => a)),
  stock: strong(register(0)),
  motd: quorum(register('')),
  here: weak(register(0)),
}
const after = (...versions: unknown[]) =>
  versions.reduce((schema, steps) => evolve(schema as typeof first, steps as never), first) as typeof first
const same = { to: (value: never) => value, back: (value: never) => value } as never
const fromName = { from: ['name'], initial: () => '' } as never
const declared = (name: string, declare: (type: never) => unknown) => ({
  [name]: withGuarantee(name as never, declare as never),
})
const [name, chat, rows] = ['name', 'chat', 'rows'] as [never, never, never]

// The message, the schema, and the schema that follows the instruction.
const cases: [string, unknown, unknown?][] = [
  ['no field "nome". It has name, chat', after({ a: renamed('nome') }, {}), after({ a: renamed('name') })],
  ['no field "name". It has chat', after({ name: removed() }, { a: renamed('name') })],
  ['expected steps by field name', after(null)],
  ['expected a step', after({ a: eventual(text()) })],
  ['needs a guarantee', after({ a: added(text()) })],
  ['"rows"."b": a field of a struct needs a type', after({ rows: inside(rows, { b: added(eventual(text())) }) })],
  ['cannot be removed', after({ rows: inside(rows, { b: added(register(0)) }) })],
  [
    'Remove it in an earlier evolve',
    after({ chat: renamed('name') }),
    after({ chat: removed() }, { chat: renamed('name') }),
  ],
  [
    'still stored under this name',
    after({ name: removed() }, { name: added(eventual(text())) }),
    after({ name: removed() }, { a: added(eventual(text())) }, { name: renamed('a') }),
  ],
  ['still stored under this name', { ...after({ a: renamed('name') }), name: eventual(text()) }],
  ['replaced after evolve', { ...after({ a: renamed('name') }), a: eventual(text()) }],
  [
    'two steps use "name"',
    after({ a: renamed('name'), b: renamed('name') }),
    after({ a: renamed('name') }, { b: renamed('a') }),
  ],
  ['"back" is missing', after({ a: mapped(name, { to: String } as never) }), after({ a: mapped(name, same) })],
  ['Use retyped(name, text()', after({ a: mapped(chat, same) }), after({ a: retyped(chat, text(), same) })],
  [
    'initial value ""',
    after({ a: retyped(name, pnCounter()) }),
    after({ a: retyped(name, pnCounter(), { to: Number, back: String } as never) }),
  ],
  ['expected a default', after({ a: added(eventual(pnCounter()), { from: ['name'] } as never) })],
  ['expected a default', after({ a: added(eventual(pnCounter()), { initial: () => 0 } as never) })],
  ['retyped needs a type', after({ a: retyped(name, eventual(text()) as never) })],
  ['a field of a struct has no guarantee', after({ rows: inside(rows, declared('a', causal) as never) })],
  ['expected a function', after(declared('name', 'causal' as never))],
  ['expected the previous schema', evolve([] as never, {})],
  ['one direction', after({ a: retyped('hits' as never, pnCounter()) })],
  ['a tree cannot', after({ a: retyped(name, list(tree())) })],
  ['weak data keeps', after({ a: retyped('here' as never, pnCounter()) })],
  ['with inside', after({ rows: retyped(rows, orMap(struct({ b: text() }))) })],
  ['no struct', after({ name: inside(name, {}) })],
  ['through upcast', after({ cast: inside('cast' as never, {}) })],
  ['derived default, got text', after({ a: added(eventual(text()), fromName) }), after({ a: retyped(name, text()) })],
  [
    'Declare the field eventual',
    after({ a: added(causal(lwwRegister('')), fromName) }),
    after({ a: added(eventual(lwwRegister('')), fromName) }),
  ],
  ['cannot have a derived default or be its source', after({ a: added(strong(lwwRegister('')), fromName) })],
  ['cannot become strong', after(declared('name', strong)), after({ a: added(strong(register(''))) })],
  ['cannot become eventual', after(declared('stock', eventual))],
  ['session tokens', after(declared('name', session))],
  ['keeps the type', after(declared('name', () => eventual(text())))],
  [
    'its group',
    after(declared('stock', type => strong(type, { group: 'g' }))),
    after(declared('stock', type => strong(type, { otherwise: 'queue' }))),
  ],
  [
    'Keep read: "majority"',
    after(
      declared('motd', type => quorum(type, { write: 'all' })),
      declared('motd', type => quorum(type, { read: 1, write: 'all' })),
    ),
    after(declared('motd', type => quorum(type, { write: 'all' }))),
  ],
  [
    'Keep write: "majority"',
    after(declared('motd', type => quorum(type, { read: 'all', write: 1 }))),
    after(declared('motd', type => quorum(type, { read: 'all' }))),
  ],
  ['ordered with those of "chat"', after(declared('name', causal))],
  [
    'If "a" is new',
    after({ ...declared('name', causal), chat: removed(), a: added(causal(text())) }),
    after({ ...declared('name', causal), chat: removed(), a: added(eventual(text())) }, declared('a', causal)),
  ],
]

test.each(cases)('open rejects before it touches the storage: %s', async (message, schema, corrected) => {
  const storage = { ...memoryStorage(), open: vi.fn() }
  await expect(open(schema as typeof first, { storage })).rejects.toMatchObject({
    code: 'schema',
    message: expect.stringContaining(message),
  })
  expect(storage.open).not.toHaveBeenCalled()
  if (corrected !== undefined) await (await open(corrected as typeof first)).close()
})

test.each([
  [{ read: 3, write: 3 }, undefined],
  [{ read: 2, write: 2 }, undefined],
  [{ read: 1, write: 3 }, 'Keep read: 2'],
  [{ read: 3, write: 1 }, 'Keep write: 2'],
  [{ read: 'majority', write: 'majority' }, 'Keep read: 2'],
] as const)('quorums of two may only grow: %j', (sizes, problem) => {
  const old = quorum(register(''), { read: 2, write: 2 })
  const slot = { name: 'a', label: 'a', type: old.type, declarations: [old] } as const
  const apply = () =>
    applySteps(
      [slot],
      declared('a', type => quorum(type, sizes)),
      true,
    )
  if (problem === undefined) expect(apply()).toMatchObject([{ declarations: [sizes, old] }])
  else expect(apply).toThrow(problem)
})
