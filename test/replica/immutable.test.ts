// No view, draft or argument lets an application change a version. test/lab/laws/laws.test.ts has the laws for this.

import { current, original } from 'immer'
import {
  type AnyCrdt,
  change,
  decode,
  draft,
  encode,
  eventual,
  fromJson,
  type Lattice,
  latticeRegister,
  list,
  lwwMap,
  lwwRegister,
  merge,
  movableList,
  mvMap,
  mvRegister,
  orMap,
  presence,
  quorum,
  type Replica,
  reconcile,
  register,
  replica,
  richDocument,
  strong,
  struct,
  toJson,
  toPlain,
  tree,
  upcast,
  view,
  weak,
  why,
  withInitial,
} from 'meldkit'
import { editing } from 'meldkit/edit'
import { open } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { textOf } from '../../src/codec/plain'
import { flipBytes, whileTampered } from '../../src/lab/laws/tamper'
import { slow } from '../support/depth'

const pixels = (): Uint8Array => Uint8Array.of(3, 1, 2)
const tile = () => ({ at: new Date(5), layers: [pixels()] })
type Tile = ReturnType<typeof tile>
const Cell = lwwRegister<Tile | null>(null)
const schema = z.object({ at: z.date(), layers: z.array(z.instanceof(Uint8Array)) })

/** Reads a path, through maps too. */
function at(value: unknown, path: string): Uint8Array {
  const step = (part: unknown, name: string) => Object(part)[name] ?? Object(part).get(name)
  return (path.match(/\w+/g) ?? []).reduce<unknown>(step, value) as Uint8Array
}

const holders: readonly (readonly [name: string, type: AnyCrdt, content: unknown, path: string])[] = [
  ['a register of bytes', register(new Uint8Array()), pixels(), ''],
  ['the default of a register', struct({ a: lwwRegister(tile()) }), {}, 'a.layers.0'],
  ['initial content', struct({ a: withInitial(list(), [pixels()]) }), {}, 'a.0'],
  ['mvRegister', mvRegister(), [tile()], '0.layers.0'],
  ['lwwMap', lwwMap(), { a: pixels() }, 'a'],
  ['lwwMap with a validator', lwwMap({ schema }), { a: tile() }, 'a.layers.0'],
  ['mvMap', mvMap(), { a: [tile()] }, 'a.0.layers.0'],
  ['orMap', orMap(struct({ b: Cell })), { a: { b: tile() } }, 'a.b.layers.0'],
  ['presence', presence(), { ann: tile() }, 'ann.layers.0'],
  ['a long list', list(), Array.from({ length: 70 }, pixels), '66'],
  ['list of registers', list(Cell), [tile(), tile()], '1.layers.0'],
  ['movableList', movableList(), [pixels(), pixels()], '1'],
  ['tree', tree(Cell), [{ children: [{ value: tile() }] }], 'roots.0.children.0.value.layers.0'],
  ['richDocument', richDocument(), [{ text: 'a', marks: { ink: { of: [pixels()] } } }], 'spans.0.marks.ink.of.0'],
  ['upcast', upcast(Cell, old => old && { ...old, layers: [...old.layers] }), tile(), 'layers.0'],
]

const methods: readonly ((bytes: Uint8Array) => unknown)[] = [
  bytes => bytes.fill(9),
  bytes => bytes.set([9], 1),
  bytes => bytes.sort(),
  bytes => bytes.reverse(),
  bytes => bytes.copyWithin(0, 1),
  bytes => bytes.subarray(1).subarray(1).fill(9),
]
const writes: typeof methods = [bytes => Reflect.set(bytes, 0, 9), bytes => new DataView(bytes.buffer).setUint8(1, 9)]

describe.each(holders)('bytes in %s', slow, (_, type, content, path) => {
  const written = () => reconcile(type, replica(type, 'ann'), content)[0]

  test('can be edited in a draft, which peers see and the old version does not', () => {
    const before = written()
    const shown = textOf(view(type, before))
    for (const edit of [...methods, ...writes]) {
      const wanted = toPlain(view(type, before))
      edit(at(wanted, path))
      let kept: Uint8Array = pixels()
      const [after, delta] = draft(type, before, (all: unknown) => {
        kept = at(all, path)
        edit(kept)
      })
      kept.fill(0)
      const peer = merge(type, replica(type, 'bob', before), decode(type, encode(type, delta)))
      expect([before, after, peer].map(each => textOf(view(type, each)))).toEqual([
        shown,
        textOf(wanted),
        textOf(wanted),
      ])
    }
    expect(draft(type, before, (all: unknown) => void at(all, path).reverse().reverse())[0]).toBe(before)
  })

  test('are read-only in a view, and are not the stored ones', () => {
    const live = written()
    const saved = encode(type, live)
    for (const version of [live, decode(type, saved), fromJson(type, toJson(type, live)), structuredClone(live)]) {
      const bytes = at(view(type, version), path)
      expect(at(view(type, version), path)).toBe(bytes)
      for (const edit of methods) expect(() => edit(bytes)).toThrow('read-only')
      const read = [view(type, version), why(type, live)]
      flipBytes(read)
      expect(encode(type, version)).toEqual(saved)
      flipBytes(read)
    }
  })
})

describe('bytes', () => {
  const Files = lwwMap<Uint8Array>()
  const files = () => reconcile(Files, replica(Files, 'ann'), { a: pixels() })[0]

  test('are still saved after a reader has transferred them', () => {
    const version = files()
    const { buffer } = at(view(Files, version), 'a')
    structuredClone(buffer, { transfer: [buffer as ArrayBuffer] })
    expect(encode(Files, version)).toEqual(encode(Files, files()))
  })

  test('that a recipe reads from a map are its own', () => {
    const Both = struct({ last: Files, all: mvMap<Uint8Array>() })
    const [before] = reconcile(Both, replica(Both, 'ann'), { last: { a: pixels() }, all: { a: [pixels()] } })
    const [after] = change(Both, before, ({ last, all }) => {
      last.set('a', last.get('a')!.sort())
      all.set('a', all.get('a')![0]!.sort())
    })
    const read = (of: Replica<typeof Both>) => ['last.a', 'all.a.0'].map(path => at(view(Both, of), path).join(''))
    expect([...read(before), ...read(after)]).toEqual(['312', '312', '123', '123'])
  })

  test('in a draft work with current and original', () => {
    draft(Files, files(), all => {
      all.get('a')!.sort()
      expect([at(current(all), 'a').join(''), at(original(all), 'a').join('')]).toEqual(['123', '312'])
    })
  })

  test('of a view are found in the draft of its list', () => {
    const List = list<Uint8Array>()
    const [both] = reconcile(List, replica(List, 'ann'), [pixels(), pixels()])
    draft(List, both, items => {
      const second = view(List, both)[1]!
      expect([items.indexOf(second), items.lastIndexOf(items[0]!), items.includes(pixels())]).toEqual([1, 0, false])
    })
  })
})

test('get in the draft of a tree returns the draft of a node, also after a move', () => {
  const Tree = tree(lwwRegister(pixels()))
  const [before] = reconcile(Tree, replica(Tree, 'ann'), [{ children: [{}] }])
  const { id } = view(Tree, before).roots[0]!.children[0]!
  const [after] = draft(Tree, before, all => {
    at(Object(all).get(id), 'value')[0] = 7
    all.roots.push(all.roots[0]!.children.pop()!)
    at(Object(all).get(id), 'value')[1] = 8
  })
  expect([before, after].map(each => view(Tree, each).get(id)?.value.join(''))).toEqual(['312', '782'])
})

test('a lattice register copies the bottom and the results of a custom lattice', () => {
  const longest: Lattice<{ items: number[] }> = {
    name: 'longest',
    bottom: Object.freeze({ items: [] }),
    join: (a, b) => ({ items: [...(b.items.length > a.items.length ? b : a).items] }),
    accepts: () => true,
  }
  const Longest = latticeRegister(longest)
  longest.bottom.items.push(1)
  const empty = replica(Longest, 'ann')
  expect(view(Longest, empty)).toEqual({ items: [] })
  const [next] = change(Longest, empty, edit => edit.join({ items: [0, 0] }))
  for (const each of [empty, next]) expect(() => view(Longest, each).items.push(1)).toThrow(TypeError)
})

test('the result of an upcaster is read-only, and its own objects stay mutable', () => {
  const own = { tags: ['a'], byName: new Map([['a', [1]]]), seen: new Set([1]), ...tile() }
  const Old = upcast(lwwRegister(''), name => ({ name, own }))
  const empty = replica(Old, 'ann')
  const value = view(Old, empty)
  expect(value).toEqual({ name: '', own })
  expect(whileTampered([value, own], () => textOf(value))).toBe(textOf(value))
  expect(view(Old, change(Old, empty, name => name.set('b'))[0]).own).toBe(value.own)
  expect(Object.isFrozen(own)).toBe(false)
})

test('the parts that all empty versions share are frozen', () => {
  const { seen } = replica(Cell, 'ann')
  expect([seen, seen.ids, seen.values].every(Object.isFrozen)).toBe(true)
})

test('withInitial and registers copy their content', () => {
  const content = { rows: new Map([['a', tile()]]), steps: [[1]] }
  const first = tile()
  const Page = withInitial(struct({ rows: orMap(Cell), steps: list(), first: register(first) }), content)
  const shown = whileTampered([content, first], () => textOf(view(Page, replica(Page, 'ann'))))
  expect(shown).toBe(textOf({ ...content, first }))
})

describe('a store', () => {
  const fields = {
    tiles: eventual(lwwMap<Tile>()),
    here: weak(presence<Tile>()),
    last: weak(lwwRegister(tile())),
    exact: strong(register(tile())),
    rows: strong(lwwMap<Tile>()),
    voted: quorum(register(tile())),
  }

  test('returns no value whose mutation changes a later read', async () => {
    const store = await open(fields)
    const expectReadOnly = async () => {
      const outcomes = await Promise.all([store.exact.read(), store.rows.read(), store.voted.read()])
      const read = [store, store.here, store.last, ...store.tiles.why().winners, ...outcomes]
      const values = Object.freeze(read.map(each => Object(each).value))
      expect(values).not.toContain(undefined)
      expect(whileTampered(values, () => textOf(values))).toBe(textOf(values))
    }
    await expectReadOnly()
    store.tiles.change(tiles => tiles.set('a', tile()))
    store.here.change(here => here.set(tile()))
    store.last.change(last => last.set(tile()))
    await store.exact.update(() => ({ ...tile(), at: new Date(6) }))
    await store.rows.change(rows => rows.set('a', tile()))
    await store.voted.write(tile())
    await expectReadOnly()
    await store.close()
  })

  test('writes bytes that a draft or an update has edited in place', async () => {
    const store = await open(fields)
    store.tiles.change(tiles => tiles.set('a', tile()))
    const before = [store.tiles.value, await store.exact.update(tile)]
    editing(store.tiles).draft(tiles => void at(tiles, 'a.layers.0').sort())
    const sorted = await store.exact.update(value => ({ ...value, layers: [at(value, 'layers.0').sort()] }))
    await store.update(['exact'], values => {
      at(values, 'exact.layers.0')[0] = 9
      return values
    })
    const all = [...before, store.tiles.value, sorted, await store.exact.read()]
    const paths = ['0.a', '1.value', '2.a', '3.value', '4.value']
    expect(paths.map(path => at(all, `${path}.layers.0`).join(''))).toEqual(['312', '312', '123', '123', '923'])
    await store.close()
  })
})
