// The drafts of long lists and of maps record what was touched. They must act like true arrays and Maps, also for
// Immer.

import { createRequire } from 'node:module'
import { buildSync } from 'esbuild'
import fc from 'fast-check'
import * as immer from 'immer'
import { describe, expect, test } from 'vitest'
import * as meldkit from '../../src/index'
import { slow } from '../support/depth'
import { root } from '../support/source'

const { change, draft, list, lwwMap, lwwRegister, merge, movableList, reconcile, replica, struct, view } = meldkit

const Row = struct({ name: lwwRegister(0), note: lwwRegister(0) })
type Row = { name: number; note: number }
const rowOf = (name: number): Row => ({ name, note: 0 })
const range = (length: number): number[] => Array.from({ length }, (_, i) => i)
const filled = <T extends meldkit.AnyCrdt>(type: T, value: unknown) => reconcile(type, replica(type, 'a'), value)[0]
const dotsOf = ({ seen }: meldkit.Delta<meldkit.AnyCrdt>): number =>
  seen.values.reduce((sum, [from = 0, to = 0]) => sum + to - from + 1, 0)

describe('the draft of a long list', () => {
  const steps: ((rows: Row[], i: number, j: number, fresh: Row) => unknown)[] = [
    (rows, _i, _j, fresh) => rows.push(fresh),
    (rows, _i, _j, fresh) => rows.unshift(fresh),
    rows => rows.pop(),
    rows => rows.shift(),
    (rows, i, j, fresh) => rows.splice(i - 60, (j % 5) - 1, fresh),
    (rows, i) => rows.splice(i + 90),
    (rows, i, j) => rows.splice(j, 0, ...rows.splice(i, 1)),
    (rows, i, j) => rows.splice(j, 0, ...rows.splice(i, j)),
    (rows, i, _, fresh) => i < rows.length && Reflect.set(rows, i, fresh),
    (rows, i) => rows[i] && Reflect.set(rows[i], 'note', i),
    (rows, i) => Reflect.set(rows, 'length', Math.max(rows.length - (i % 3), 0)),
    rows => rows.sort((a, b) => b.note - a.note).length,
    (rows, i) => [rows.indexOf(rows[i] as Row), i in rows, Object.keys(rows).length, rows.at(-1)],
  ]
  const recipes = fc.array(fc.tuple(fc.nat(steps.length - 1), fc.nat(110), fc.nat(110)), { maxLength: 6 })

  test.each([
    ['list of values', list<Row>()],
    ['list of records', list(Row)],
    ['movable list of values', movableList<Row>()],
    ['movable list of records', movableList(Row)],
  ])('acts like an array: %s', slow, (_, type: meldkit.AnyCrdt) => {
    const start = filled(type, range(100).map(rowOf))
    fc.assert(
      fc.property(recipes, recipe => {
        const run = (rows: Row[]) =>
          recipe.map(([step, i, j], at) => JSON.stringify(steps[step]?.(rows, i, j, rowOf(-1 - at))))
        const plain = range(100).map(rowOf)
        let seen: unknown
        const [next] = draft(type, start, (rows: Row[]) => {
          seen = run(rows)
        })
        expect(seen).toEqual(run(plain))
        expect(JSON.stringify(view(type, next))).toBe(JSON.stringify(plain))
      }),
      { numRuns: 25 },
    )
  })

  test('moves an element far, so that a concurrent edit follows it', () => {
    const Rows = movableList(Row)
    const start = filled(Rows, range(100).map(rowOf))
    const [moved] = draft(Rows, start, rows => void rows.splice(90, 0, ...rows.splice(20, 1)))
    const [, edit] = change(Rows, replica(Rows, 'b', start), rows => rows.at(20).note.set(7))
    expect(view(Rows, merge(Rows, moved, edit))[90]).toEqual({ name: 20, note: 7 })
  })

  test('moves the smaller part, whichever the recipe has spliced', () => {
    const Values = movableList<number>()
    const start = filled(Values, range(100))
    const [, spliced] = draft(Values, start, values => void values.push(...values.splice(0, 80)))
    const [, whole] = reconcile(Values, start, [...range(100).slice(80), ...range(80)])
    expect(dotsOf(spliced)).toBe(dotsOf(whole))
  })

  test('deletes the very element among equal ones', () => {
    const Rows = list(Row)
    const start = filled(Rows, range(100).fill(1).map(rowOf))
    const [shorter] = draft(Rows, start, rows => void rows.splice(50, 1))
    const [, edit] = change(Rows, replica(Rows, 'b', start), rows => rows.at(99).note.set(7))
    expect(view(Rows, merge(Rows, shorter, edit))[98]).toEqual({ name: 1, note: 7 })
  })

  test('writes nothing if shifting leaves an equal array', () => {
    const start = filled(list(), range(100).fill(0))
    expect(draft(list<number>(), start, values => void values.push(values.shift() as number))[0]).toBe(start)
  })

  test('refuses holes and wrong values with their index, and wrong lengths and names', () => {
    const start = filled(list(), range(100))
    const run = (key: string, value: unknown) => () =>
      draft(list(), start, values => void Object.assign(values, { [key]: value }))
    expect(run('101', 1)).toThrow(/^At \[100\]: Cannot save undefined/)
    expect(run('70', Number.NaN)).toThrow(/^At \[70\]: Cannot save NaN/)
    expect(run('length', -1)).toThrow(RangeError)
    expect(run('name', 1)).toThrow(TypeError)
    expect(run('-1', 1)()[0]).toBe(start)
  })
})

test.each<(items: number[]) => unknown>([
  items => [items.splice(-2, 1, 7, 8), items.splice(0, 0), items.splice(9, 9, 6)],
  items => [items.splice(3), items.splice(-9, 1), items[2], items[1]],
  items => [items.push(5), items.unshift(6, 7), items.push(8), items.splice(3, 2, 1, 9), items.splice(1, 0, 4)],
  items => [items.splice(1, 3, 1, 2, 9, 8), items.includes(9), items.indexOf(2, 3), items.lastIndexOf(1)],
  items => [items.splice(0), items.shift(), items.push(1), items.reverse().length],
])('the draft of a short list acts like an array (%#)', recipe => {
  const [Numbers, plain] = [list<number>(), range(5)]
  const [next] = draft(Numbers, filled(Numbers, plain), items => void expect(recipe(items)).toEqual(recipe(plain)))
  expect([...view(Numbers, next)]).toEqual(plain)
})

test('bytes in a drafted list are found as draft and as original, and are written only if they were edited', () => {
  const Files = list<Uint8Array>()
  const start = filled(Files, [Uint8Array.of(1), Uint8Array.of(1)])
  const [same] = draft(Files, start, files => {
    const [copy, original] = [files[1]!, immer.original(files)[1]!]
    expect([files.indexOf(copy), files.lastIndexOf(original), files.includes(original)]).toEqual([1, 1, true])
    expect([files.includes(Uint8Array.of(1)), files.indexOf(files[0]!, 1)]).toEqual([false, -1])
  })
  const [edited] = draft(Files, start, files => void files[1]!.fill(2))
  expect([same === start, [...view(Files, edited)].join()]).toEqual([true, '1,2'])
})

test('get in the draft of a tree finds a node before and after it has moved, and not once it is deleted', () => {
  const Outline = meldkit.tree(Row)
  const [start] = change(Outline, replica(Outline, 'a'), nodes => {
    const [top, other] = [nodes.create(null), nodes.create(null)]
    nodes.create(top)
    nodes.create(other)
  })
  const [one, other] = view(Outline, start).roots.map(({ children }) => children[0]!.id)
  draft(Outline, start, outline => {
    const [from, to] = outline.roots.map(({ children }) => children)
    const get = (id: unknown) => (outline as unknown as { get: (id: unknown) => unknown }).get(id)
    const node = get(one)
    expect([node === from![0], get(other) === to![0]]).toEqual([true, true])
    to!.splice(0, 1, ...from!.splice(0))
    expect([get(one) === node, get(other)]).toEqual([true, undefined])
  })
})

test('the draft of a set acts like a Set', () => {
  const Ids = meldkit.addWinsSet<number>()
  const run = (ids: Set<number>) => [
    ids.delete(9),
    ids.delete(1),
    ids.add(2).size,
    [...ids.entries()],
    ids.clear(),
    ids.size,
  ]
  draft(Ids, filled(Ids, [1]), ids => void expect(run(ids)).toEqual(run(new Set([1]))))
})

describe('the draft of a map', () => {
  const steps: ((map: Map<string, number>, key: string) => unknown)[] = [
    (map, key) => map.set(key, map.size).size,
    (map, key) => map.delete(key),
    (map, key) => [map.has(key), map.get(key), [...map], [...map.values()]],
    (map, key) => key === '0' && map.clear(),
    (map, key) => {
      const met: string[] = []
      map.forEach((_, at) => {
        if (met.push(at) === 2) map.delete(key)
        if (met.length === 3) map.set(`${key}0`, 0)
      })
      return met
    },
  ]

  test('acts like a Map, also while it is iterated', () => {
    const Numbers = lwwMap<number>()
    const start = filled(Numbers, new Map(range(6).map(i => [String(i), i])))
    fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(steps.length - 1), fc.nat(8))), recipe => {
        const run = (map: Map<string, number>) => recipe.map(([step, key]) => steps[step]?.(map, String(key)))
        const plain = new Map(view(Numbers, start))
        const [next] = draft(Numbers, start, map => void expect(run(map)).toEqual(run(plain)))
        expect(new Map(view(Numbers, next))).toEqual(plain)
      }),
    )
  })
})

/** The library with the production build of Immer, whose fields have other names. */
function productionBuild(): typeof meldkit & typeof immer {
  const names = 'addWinsSet, draft, list, lwwRegister, orMap, reconcile, replica, struct, view'
  const { outputFiles } = buildSync({
    stdin: { contents: `export { ${names} } from './src/index'; export * from 'immer'`, resolveDir: root },
    alias: { immer: createRequire(root).resolve('immer').replace('index.js', 'immer.cjs.production.js') },
    bundle: true,
    format: 'iife',
    globalName: 'built',
    write: false,
  })
  return new Function(`${outputFiles[0]?.text}; return built`)()
}

describe('the functions of Immer accept drafts', () => {
  test('in its development build', () => expectImmerWorks({ ...meldkit, ...immer }))
  test('in its production build', slow, () => expectImmerWorks(productionBuild()))
})

function expectImmerWorks({ current, isDraft, original, produce, ...m }: typeof meldkit & typeof immer): void {
  const Doc = m.struct({ rows: m.list(m.struct({ tags: m.addWinsSet<string>() })), sums: m.orMap(m.lwwRegister(0)) })
  const [start] = m.reconcile(Doc, m.replica(Doc, 'a'), { rows: [{ tags: ['x'] }], sums: { tea: 1 } })
  const [next] = m.draft(Doc, start, doc => {
    const [row] = doc.rows as [(typeof doc.rows)[number]]
    expect([doc, doc.rows, row, row.tags, doc.sums].every(isDraft)).toBe(true)
    expect([Array.isArray(doc.rows), row.tags instanceof Set, doc.sums instanceof Map]).toEqual([true, true, true])
    expect(current(doc)).toBe(original(doc))
    expect(original(doc).rows[0]?.tags).toBe(original(row.tags))
    row.tags.add('y')
    doc.sums.set('jam', 2)
    const snapshot = current(doc)
    doc.sums = produce(doc.sums, sums => void sums.set('tea', 3))
    doc.sums.delete('jam')
    expect(snapshot).toEqual({
      rows: [{ tags: new Set(['x', 'y']) }],
      sums: new Map(Object.entries({ tea: 1, jam: 2 })),
    })
    expect([original(doc).sums instanceof Map, ...original(doc).sums]).toEqual([true, ['tea', 1]])
    produce(doc, other => void other.rows[0]?.tags.clear())
    expect(row.tags.size).toBe(2)
  })
  expect(JSON.stringify(m.view(Doc, next).sums)).toBe('{"tea":3}')
}

describe('a draft of nested collections', () => {
  const Doc = struct({ row: Row, items: list<number>(), sums: lwwMap<number>(), tags: meldkit.addWinsSet<number>() })
  const start = filled(Doc, { items: [7], sums: { tea: 1 }, tags: [1] })

  test('has the property descriptors of plain data, and cannot be redefined', () => {
    draft(Doc, start, ({ row, items }) => {
      expect(Object.getOwnPropertyDescriptors(row)).toEqual(Object.getOwnPropertyDescriptors(rowOf(0)))
      for (const key of ['0', '1', 'length', 'map', 'other']) {
        expect(Object.getOwnPropertyDescriptor(items, key)).toEqual(Object.getOwnPropertyDescriptor([7], key))
        expect(key in items).toBe(key in [7])
      }
      for (const part of [row, items]) {
        expect(Reflect.defineProperty(part, 'x', {})).toBe(false)
        expect(Reflect.setPrototypeOf(part, null)).toBe(false)
        expect(Reflect.preventExtensions(part)).toBe(false)
        expect(Reflect.set(part, '__proto__', {})).toBe(false)
      }
    })
  })

  test('is revoked for every operation after its recipe', () => {
    const uses: (() => unknown)[] = []
    draft(Doc, start, ({ row, items, sums }) => {
      const { get, set, has, ownKeys, getPrototypeOf, getOwnPropertyDescriptor, deleteProperty } = Reflect
      for (const trap of [get, set, has, ownKeys, getPrototypeOf, getOwnPropertyDescriptor, deleteProperty])
        for (const part of [row, items]) uses.push(() => Reflect.apply(trap, undefined, [part, '0']))
      uses.push(items.shift, () => sums.size)
    })
    for (const use of uses) expect(use).toThrow(/revoked/)
  })

  test('stays unmodified if it is assigned its current values', () => {
    draft(Doc, start, doc => {
      doc.row.name = 0
      doc.items[0] = 7
      doc.items.splice(0, 0)
      doc.sums.set('tea', 1).delete('jam')
      doc.tags.add(1)
      expect(immer.current(doc)).toBe(immer.original(doc))
    })
  })

  test('supports getOrInsert on maps, and -0 in sets', () => {
    draft(Doc, start, doc => {
      const sums = doc.sums as unknown as { getOrInsert(key: string, value: number): number }
      expect([sums.getOrInsert('tea', 5), sums.getOrInsert('jam', 5), doc.sums.size]).toEqual([1, 5, 2])
      expect([...doc.tags.add(-0).entries()].flat()).toEqual([1, 1, 0, 0])
    })
  })
})

test('deleting a property of a drafted value is an edit', () => {
  const Note = lwwRegister<Record<string, number>>({})
  const [next] = draft(Note, filled(Note, { a: 1, b: 2 }), note => {
    delete note.a
    expect(['a' in note, 'b' in note]).toEqual([false, true])
  })
  expect(view(Note, next)).toEqual({ b: 2 })
})
