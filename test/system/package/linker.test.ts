// The steps of scripts/build/, on small programs.

import { runInNewContext } from 'node:vm'
import { buildSync } from 'esbuild'
import { describe, expect, test } from 'vitest'
import { lazyModules } from '../../../scripts/build/lazy-modules.mjs'
import { addSingleValues } from '../../../scripts/build/single-values.mjs'
import { checkSourceRules } from '../../../scripts/build/source-rules.mjs'
import { integersIn, parse, reach, sortedByKind, textOfAll } from '../../../scripts/build/statements.mjs'
import { slow } from '../../support/depth'

/** Returns code in the form that the compiler writes. Each module exports the name of its file. */
function compiled(modules: Record<string, string>): string {
  const texts = Object.entries(modules).map(
    ([name, code]) => `// src/${name}.ts
var ${name}_exports = {};
__export(${name}_exports, { ${name}: () => ${name} });
${code}
export { ${name}_exports as "src/${name}.ts" };`,
  )
  return texts.join('\n')
}

test('sorting by kind keeps the order of all declarations that run code', () => {
  const main = 'var b = [];\nvar get = () => b;\nvar a = get();\nfunction main() {}\nvar form = /a/;\nvar one = 1;'
  const code = compiled({ main })
  const program = parse(code)
  addSingleValues(program, code)
  const names = sortedByKind(program.statements).flatMap(({ names }) => names)
  expect(names).toEqual(['one', 'main', 'get', '$single', 'main_exports', 'b', 'a', 'form'])
})

test('only integers that need no variable are inlined', () => {
  const values = ['64 * 1024', '-1', 'v0 + 1', '0.1', '-0', 'void 0', '!0', '"1"', '1n', '2 ** 60']
  const code = compiled({ main: `${values.map((value, i) => `var v${i} = ${value};`).join('\n')}\nfunction main() {}` })
  expect([...integersIn(parse(code).statements, code).values()]).toEqual([65_536, -1])
})

describe('one value for each declaration', () => {
  /** Returns a script that evaluates to the result of `main`. */
  function linked(source: string, step = addSingleValues): string {
    const code = compiled({ main: `${source}\nfunction main() { return value }` })
    const program = parse(code)
    step(program, code)
    return `(() => {${textOfAll(program.statements)}\nreturn main() })()`
  }
  const isSame = (a: string, b = a, globals = {}) => runInNewContext(`${a} === ${b}`, globals)

  test.each([
    'var value = {};',
    'var value = [];',
    'var value = /a/g;',
    'var value = Symbol();',
    'var value = new WeakMap();',
    'var value = class {};',
    'var value = () => 1;',
    'async function value() {}',
    'var value = later;\nfunction later() {}',
    'var [one, value] = [1, {}];',
    'var { value } = { value: {} };',
    'var value = null ?? {};',
  ])('two copies share %s', source => {
    expect(isSame(linked(source))).toBe(true)
    expect(isSame(linked(source, () => {}))).toBe(false)
  })

  test.each(['var value = class {};', 'var value = () => 1;', 'function value() {}'])('%s keeps its name', source => {
    expect(runInNewContext(linked(source)).name).toBe('value')
  })

  test('an initializer runs once', () => {
    let runs = 0
    const script = linked('var value = { count: run() };')
    expect([isSame(script, script, { run: () => ++runs }), runs]).toEqual([true, 1])
  })

  test('different builds share nothing', () => {
    expect(isSame(linked('var value = {};'), linked('var value = { a: 1 };'))).toBe(false)
  })

  test.each([
    ['react', false],
    ['immer', true],
  ])('a value that needs %s is shared: %s', (name, isShared) => {
    const script = linked(`import { make } from "${name}";\nfunction wrap() { return make() }\nvar value = wrap();`)
    expect(isSame(script, script, { make: () => ({}) })).toBe(isShared)
  })

  test('the package loads where the global object is frozen', () => {
    const script = `(globalThis => { 'use strict'; return ${linked('var value = [7];')} })(Object.freeze({}))`
    expect(runInNewContext(script)[0]).toBe(7)
  })

  test('a bundler drops an unused value, and the registry with it', slow, () => {
    const code = compiled({ main: 'var main = new Map();' })
    const program = parse(code)
    addSingleValues(program, code)
    const stdin = { contents: textOfAll(program.statements) }
    expect(buildSync({ stdin, bundle: true, format: 'esm', write: false }).outputFiles[0]!.text).toBe('')
  })
})

describe('a lazy module', () => {
  function linked(modules: Record<string, string>): Map<string, { text: string }> {
    const code = compiled({ main: 'var main = () => [used(), import("src/lazy.ts")];', ...modules })
    const program = parse(code)
    const open = program.declared.get('main')
    const integers = integersIn(program.statements, code)
    const loaded = new Set([...reach([open])].filter(statement => !integers.has(statement)))
    return lazyModules({ ...program, open, published: reach([open]) }, loaded)
  }
  const used = 'var limit = 7;\nfunction used() { return limit }'

  test('repeats only the integers that its own code uses', () => {
    const textWith = (lazy: string) => linked({ used, lazy }).get('src/lazy.ts')!.text
    expect(textWith('var lazy = () => used();')).not.toContain('limit')
    expect(textWith('var lazy = () => limit;')).toContain('var limit = 7')
  })

  test.each(['production', 'development'])('has its warnings only for development: %s', slow, mode => {
    const lazy = `function warn() { return "a warning" }
function both() { return "always" }
function lazy() { if (process.env.NODE_ENV !== "production") return [warn(), both()]; return [both()] }`
    const stdin = { contents: linked({ used, lazy }).get('src/lazy.ts')!.text }
    const define = { 'process.env.NODE_ENV': JSON.stringify(mode) }
    const { text } = buildSync({ stdin, define, bundle: true, minify: true, globalName: 'made', write: false })
      .outputFiles[0]!
    const expected = mode === 'production' ? ['always'] : ['a warning', 'always']
    expect([...runInNewContext(`${text}; made.link([]).lazy()`)]).toEqual(expected)
    expect(text.includes('a warning')).toBe(mode !== 'production')
  })
})

describe('the rules for src/', () => {
  function build(modules: Record<string, string>): void {
    const program = parse(compiled(modules))
    checkSourceRules(program)
    const open = program.declared.get('main')
    lazyModules({ ...program, open, published: reach([open]) }, reach([open]))
  }
  const main = 'var main = () => import("src/lazy.ts");'

  test.each<[string, Record<string, string>]>([
    ['may only declare', { main: 'var main = {};\nmain.a = 1;' }],
    ['unused constant', { main: 'var main = [];\nvar length = main.push(1);' }],
    ['only for its effects', { main: 'import "polyfill";\nvar main = 1;' }],
    ['assigns to a top-level', { main: 'var n = 0;\nvar main = () => n++;' }],
    ['assigns to a top-level', { main: 'var n = 0;\nvar main = (a) => ({ b: [n = 1] } = a);' }],
    ['`import * as` as a value', { main: 'var main = () => other_exports;', other: 'var other = 1;' }],
    ['literal, relative path', { main: 'var main = (path) => import(path);' }],
    ['literal, relative path', { main: 'var main = () => import("ws");' }],
    ['`import.meta`', { main: 'var main = () => import.meta.url;' }],
    ['static block', { main: 'var main = class { static {} };' }],
    ['cannot import ws', { main, lazy: 'import { a } from "ws";\nvar lazy = () => a;' }],
    [
      'no other code can load it',
      {
        main: 'var main = () => [import("src/lazy.ts"), import("src/inner.ts")];',
        lazy: 'var lazy = () => import("src/inner.ts");',
        inner: 'var inner = 1;',
      },
    ],
  ])('the build fails with "%s"', (message, modules) => {
    expect(() => build(modules)).toThrow(message)
  })

  test('code may assign to properties and to its own variables', () => {
    const lazy = 'var state = {};\nvar lazy = (a) => { state.n++; [a = state, state.b] = a };'
    expect(() => build({ main, lazy })).not.toThrow()
  })
})
