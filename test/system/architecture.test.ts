// Checks src/ against test/system/architecture-table.ts, and checks that each rule rejects a bad source.
// @module-tag slow

import { dirname } from 'node:path/posix'
import { describe, expect, test } from 'vitest'
import { cycles, formProblems, importProblems, rowOf, type Table } from '../support/architecture'
import { questionsWithEffects } from '../support/questions'
import { source, sources } from '../support/source'
import { entries, folders } from './architecture-table'

const table: Table = { folders, entries }

describe('src/', () => {
  const files = sources()

  test('every import is one that the table allows', () => {
    expect(files.flatMap(file => importProblems(file, table))).toEqual([])
  })

  test('files are kebab-case, short, without default exports, classes, enums and barrels', () => {
    expect(files.flatMap(file => formProblems(file, table))).toEqual([])
  })

  test('each folder of the protocol has its own position in the order', () => {
    const inProtocol = files.filter(({ path }) => path.startsWith('protocol/'))
    expect(inProtocol.map(({ path }) => dirname(path)).filter(folder => !(folder in folders))).toEqual([])
  })

  test('a function that is named like a question has no effect', () => {
    expect(questionsWithEffects(files.filter(({ path }) => /^(protocol|guarantees)\//.test(path)))).toEqual([])
  })

  test('there are no cycles', () => {
    expect(cycles(files, table)).toEqual([])
  })
})

describe('the table', () => {
  test('names only folders above the row', () => {
    const order = Object.keys(folders)
    for (const [name, { mayImport }] of Object.entries(folders)) {
      for (const other of mayImport.filter(other => other !== name)) {
        const at = order.indexOf(other in folders ? other : rowOf(other, folders))
        expect(at, `${other} in the row of ${name}`).toBeGreaterThanOrEqual(0)
        expect(at, `${other} in the row of ${name}`).toBeLessThan(order.indexOf(name))
      }
    }
  })
})

describe('the rules can fail', () => {
  const imports = (path: string, text: string) => importProblems(source(path, text), table).length
  const form = (path: string, text: string) => formProblems(source(path, text), table).length

  test.each([
    ['a folder below', 'core/base/a.ts', "import { b } from '../../clocks/dot'"],
    ['a type from a folder below', 'core/base/a.ts', "import type { B } from '../../clocks/dot'"],
    ['an inline type import', 'core/base/a.ts', "type B = import('../../clocks/dot').Dot"],
    ['a dynamic import', 'core/base/a.ts', "void import('../../clocks/dot')"],
    ['a re-export', 'core/base/a.ts', "export { b } from '../../clocks/dot'"],
    ['more of types than its contract', 'replica/a.ts', "import { struct } from '../types/struct'"],
    ['a package', 'clocks/a.ts', "import fc from 'fast-check'"],
    ['a package from another file than the one that may', 'replica/a.ts', "import { produce } from 'immer'"],
    ['Node', 'clocks/a.ts', "import { readFileSync } from 'node:fs'"],
    ['the entry file', 'clocks/a.ts', "import { dot } from '../index'"],
    ['a part from the kernel', 'protocol/a.ts', "import { b } from '../guarantees/weak/part'"],
    ['the outbox from the state', 'protocol/state/a.ts', "import type { B } from '../outbox/common/settings'"],
    ['the server from the client', 'protocol/outbox/client/a.ts', "import { b } from '../server/decide'"],
    ['repair from the server', 'protocol/outbox/server/a.ts', "import { b } from '../repair/server-receive'"],
    ['clients from consensus', 'guarantees/strong/consensus/a.ts', "import { b } from '../clients/clients'"],
    ['a handle from a part', 'guarantees/weak/part.ts', "import { b } from './handle'"],
    ['a part from a declaration', 'schema/fields/weak.ts', "import { b } from '../../guarantees/weak/part'"],
    ['an unknown folder', 'misc/a.ts', ''],
    ['a file at the top that is no entry', 'other.ts', ''],
  ])('importing: %s', (_, path, text) => {
    expect(imports(path, text)).toBe(1)
  })

  test('a folder with an interface hides its other files', () => {
    const offering = { ...table, folders: { ...folders, clocks: { holds: '', mayImport: [], offers: ['dot'] } } }
    const problems = (path: string, name: string) => importProblems(source(path, `import '${name}'`), offering)
    expect(problems('codec/a.ts', '../clocks/dot')).toEqual([])
    expect(problems('clocks/a.ts', './replica-id')).toEqual([])
    expect(problems('codec/a.ts', '../clocks/replica-id')).toHaveLength(1)
  })

  test('imports that the table allows pass', () => {
    expect(imports('clocks/a.ts', "import { b } from '../core/base/b'; import { c } from './c'")).toBe(0)
    expect(imports('replica/a.ts', "import type { Crdt } from '../types/contract'")).toBe(0)
    expect(imports('lab/laws/a.ts', "import fc from 'fast-check'")).toBe(0)
    expect(imports('replica/draft.ts', "import { produce } from 'immer'")).toBe(0)
    expect(imports('index.ts', "export { dot } from './clocks/dot'")).toBe(0)
  })

  test.each([
    ['a name with capitals', 'core/base/myFile.ts', ''],
    ['a long file', 'core/base/a.ts', 'const a = 1\n'.repeat(501)],
    ['a default export', 'core/base/a.ts', 'export default 1'],
    ['a default function', 'core/base/a.ts', 'export default function f() {}'],
    ['a class', 'core/base/a.ts', 'export class A {}'],
    ['a class expression', 'core/base/a.ts', 'const A = class {}'],
    ['declarations packed into an array', 'core/base/a.ts', 'let [a, b] = [0, false]'],
    ['an enum', 'core/base/a.ts', 'enum A { B }'],
    ['a namespace', 'core/base/a.ts', 'namespace A { export const b = 1 }'],
    ['a file that only re-exports', 'core/base/a.ts', "export { b } from './b'"],
    ['a re-export of everything', 'core/base/a.ts', "export * from './b'; export const c = 1"],
    ['a barrel by name', 'core/base/index.ts', ''],
  ])('form: %s', (_, path, text) => {
    expect(form(path, text)).toBe(1)
  })

  test('a class with only a constructor passes, unless it is exported', () => {
    expect(form('core/base/a.ts', 'class A { constructor(readonly x: number) {} }')).toBe(0)
    expect(form('core/base/a.ts', 'export class A { constructor(readonly x: number) {} }')).toBe(1)
    expect(form('core/base/a.ts', 'class A { constructor(readonly x: number) {} y() { return 1 } }')).toBe(1)
  })

  test('a class passes in the files that the table names', () => {
    expect(form('runtime/timers.ts', 'export class A { y() { return 1 } }')).toBe(0)
    expect(form('runtime/other.ts', 'export class A { y() { return 1 } }')).toBe(1)
  })

  test('a question is reported if it has an effect, also through other functions', () => {
    const effects = source('protocol/a.ts', 'function send(context) { context.effects.push(1) }')
    const found = (text: string) => questionsWithEffects([source('protocol/b.ts', text), effects]).length
    expect(found('function isLate(context) { context.saved = 1 }')).toBe(1)
    expect(found('const servesClient = context => answer(context); const answer = context => send(context)')).toBe(1)
    expect(found('const isLate = context => context.saved === 1; const answer = context => send(context)')).toBe(0)
  })

  test('an error class passes', () => {
    expect(form('core/base/a.ts', 'export class AError extends Error {}')).toBe(0)
  })

  test('cycles: between files, and between folders whose files form none', () => {
    const a = source('core/base/a.ts', "import './b'")
    const b = source('core/base/b.ts', "import type { A } from './a'")
    expect(cycles([a, b], table)).toEqual(['cycle: core/base/a.ts → core/base/b.ts → core/base/a.ts'])
    const down = source('core/base/a.ts', "import '../../clocks/c'")
    const up = source('clocks/d.ts', "import '../core/base/b'")
    const leaves = [source('clocks/c.ts', ''), source('core/base/b.ts', '')]
    expect(cycles([down, up, ...leaves], table)).toEqual(['cycle: core/base → clocks → core/base'])
  })
})
