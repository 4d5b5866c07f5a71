// An editor shows readable types on hover, and type errors that explain the fix.
// @module-tag slow

import ts from 'typescript'
import { describe, expect, test } from 'vitest'
import { root } from '../../support/source'

const example = `
import { addWinsSet, assume, bounded, causal, enableWinsFlag, eventual, lwwRegister, orMap, pnCounter } from 'meldkit'
import { presence, quorum, register, session, strong, struct, type Value, weak } from 'meldkit'
import { useField } from 'meldkit/react'
import { open, type Store } from 'meldkit/store'
const Todo = struct({ title: lwwRegister(''), done: enableWinsFlag() })
const Todos = orMap(Todo)
type Board = Value<typeof Todos>
const schema = {
  where: weak(presence<string>()), cart: eventual(addWinsSet<string>()),
  likes: causal(pnCounter()), me: session(lwwRegister('')),
  price: bounded(lwwRegister(0), { staleness: '5s', otherwise: 'serve' }),
  motd: quorum(register('')), stock: strong(register(10)),
}
declare const shop: Store<typeof schema>
const { where, cart, likes, me, price, motd, stock } = shop
const shown = price.value
const count = likes.value
const items = useField(cart)
const sure = assume(() => cart.value)
const read = me.read()
const sold = stock.update(n => n - 1)
const receipt = cart.change(cart => cart.add('milk'))
useField(me)
`

/** The current input of the compiler. */
let code = example
const file = `${root}test/system/types/hovers-of.ts`
const config = ts.parseJsonConfigFileContent({ extends: `${root}tsconfig.json` }, ts.sys, `${root}test/system/types`)
const service = ts.createLanguageService({
  getScriptFileNames: () => [file],
  getScriptVersion: path => (path === file ? code : '1'),
  getScriptSnapshot(path) {
    const text = path === file ? code : ts.sys.readFile(path)
    return text === undefined ? undefined : ts.ScriptSnapshot.fromString(text)
  },
  getCurrentDirectory: () => root,
  getCompilationSettings: () => ({ ...config.options, noUnusedLocals: false }),
  getDefaultLibFileName: options => ts.getDefaultLibFilePath(options),
  fileExists: path => path === file || ts.sys.fileExists(path),
  readFile: path => (path === file ? code : ts.sys.readFile(path)),
  directoryExists: ts.sys.directoryExists,
  getDirectories: ts.sys.getDirectories,
})

/** The hover text of a name where it is declared, on one line. */
function hover(name: string): string {
  code = example
  const at = code.search(new RegExp(`(?<=(const|type) (\\{[^}]*)?)\\b${name}\\b`))
  const parts = service.getQuickInfoAtPosition(file, at)?.displayParts
  return ts.displayPartsToString(parts).replaceAll(/\s+/g, ' ')
}

/** Returns the compiler's messages for a program. */
function errorsOf(program: string): readonly string[] {
  code = program
  return service.getSemanticDiagnostics(file).map(({ messageText }) => {
    return ts.flattenDiagnosticMessageText(messageText, '\n')
  })
}

describe('a name', () => {
  test.each([
    ['Todos', 'OrMap<Struct<{ readonly title: LwwRegister<string>; readonly done: EnableWinsFlag; }>>'],
    ['where', 'WeakHandle<Presence<string>>'],
    ['cart', 'LocalHandle<AddWinsSet<string>, "eventual">'],
    ['me', 'SessionHandle<LwwRegister<string>>'],
    ['price', 'BoundedHandle<LwwRegister<number>, "serve">'],
    ['motd', 'QuorumRegisterHandle<string>'],
    ['stock', 'StrongRegisterHandle<number>'],
    ['shown', 'BoundedRead<number, "serve">'],
    ['count', 'number'],
    ['items', 'ReadonlySet<string>'],
    ['sure', 'ReadonlySet<string>'],
    ['read', 'Promise<Outcome<SessionRead<string>>>'],
    ['sold', 'Promise<Outcome<number>>'],
    ['receipt', 'Receipt'],
  ])('%s is a %s', (name, text) => {
    expect(hover(name)).toBe(`const ${name}: ${text}`)
  })

  test('of an application type is a plain object', () => {
    expect(hover('Board')).toBe('type Board = ReadonlyMap<string, { readonly title: string; readonly done: boolean; }>')
  })
})

test('each mistake is explained, and the rest compiles', () => {
  expect(errorsOf(example)).toEqual([
    expect.stringContaining(
      `Type 'SessionHandle<LwwRegister<string>>' is missing the following properties from type 'Live<`,
    ),
  ])
})

describe('a mistake in a schema', () => {
  const wrap = (call: string) => `"wrap it: eventual(${call})"`
  test.each([
    ['{ a: text() }', `Type 'Text' is not assignable to type '${wrap('text()')}'.`],
    ['{ a: pnCounter() }', `Type 'PnCounter' is not assignable to type '${wrap('pnCounter()')}'.`],
    ['{ a: addWinsSet<string>() }', `Type 'AddWinsSet<string>' is not assignable to type '${wrap('addWinsSet()')}'.`],
    ['{ a: lwwMap<number>() }', `Type 'LwwMap<number>' is not assignable to type '${wrap('lwwMap()')}'.`],
    ['{ a: list<string>() }', `Type 'List<string>' is not assignable to type '${wrap('list()')}'.`],
    ['{ a: enableWinsFlag() }', `Type 'EnableWinsFlag' is not assignable to type '${wrap('enableWinsFlag()')}'.`],
    ["{ a: lwwRegister('') }", `Type 'LwwRegister<string>' is not assignable to type '${wrap('…')}'.`],
    ['{ fine: eventual(text()), a: text() }', `Type 'Text' is not assignable to type '${wrap('text()')}'.`],
    ['{ a: text }', `Type '() => Text' is not assignable to type '"call it and wrap it: eventual(text())"'.`],
    ['{ a: eventual }', `is not assignable to type '"give it a data type: eventual(register(0))"'.`],
    ['{ a: strong }', `is not assignable to type '"give it a data type: strong(register(0))"'.`],
    ["{ a: 'x' }", `Type '"x"' is not assignable to type '"make it a register: eventual(lwwRegister(…))"'.`],
    ['{ a: null }', `'null' is not assignable to type '"a field is a guarantee and a data type: eventual(text())"'.`],
    [
      '{ close: eventual(text()) }',
      `Type 'Eventual<Text>' is not assignable to type '"close is reserved by the store: rename the field"'.`,
    ],
    ['text()', `type 'Text' is not assignable to parameter of type '"name the field: { notes: eventual(text()) }"'.`],
  ])('%s is one line that explains the fix', (schema, message) => {
    const names = 'addWinsSet, enableWinsFlag, eventual, list, lwwMap, lwwRegister, pnCounter, strong, text'
    const errors = errorsOf(
      `import { ${names} } from 'meldkit'\nimport { open } from 'meldkit/store'\nopen(${schema}, { replica: 'a' })`,
    )
    expect(errors).toEqual([expect.stringMatching(/^[^\n]*$/)])
    expect(errors[0]).toContain(message)
  })
})

describe('a misspelled property of sortBy', () => {
  test.each([
    "store.issues.rows({ sortBy: 'name' })",
    "store.issues.rows({ where: { title: { $search: 'a' } }, sortBy: 'name', limit: 5 })",
    "store.issues.rows({ sortBy: ['priority', 'name'], descending: [true, false] })",
    "store.sold.rows({ where: { priority: 1 }, sortBy: ['name'] })",
    "const query: ListQuery<Issue> = { sortBy: ['priority', 'name'] }",
    "const query: ListQuery<Issue> = { sortBy: 'name' }",
  ])('gets one line that lists the properties: %s', line => {
    const errors = errorsOf(`
      import { eventual, lwwMap, strong } from 'meldkit'
      import type { ListQuery, Store } from 'meldkit/store'
      type Issue = { title: string; priority: number; labels: string[]; position: { rank: string } }
      const schema = { issues: eventual(lwwMap<Issue>()), sold: strong(lwwMap<Issue>()) }
      declare const store: Store<typeof schema>
      ${line}`)
    expect(errors).toEqual([expect.stringMatching(/^Type '"name"' is not assignable[^\n]*$/)])
    for (const path of ['"title"', '"priority"', '"position.rank"']) expect(errors[0]).toContain(path)
    expect(errors[0]).not.toContain('labels')
  })
})
