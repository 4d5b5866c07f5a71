// The result type of `toPlain`.

import { expectTypeOf, test } from 'vitest'
import {
  addWinsSet,
  eventual,
  type Json,
  list,
  type NodeId,
  orMap,
  type Plain,
  type Sorted,
  struct,
  type TreeView,
  toPlain,
} from '../../../src/index'
import { open } from '../../../src/store/index'

test('collections become mutable at every depth', async () => {
  const store = await open({ rows: eventual(orMap(struct({ tags: addWinsSet<string>(), days: list<Date>() }))) })
  expectTypeOf(toPlain(store.value)).toEqualTypeOf<{ rows: Map<string, { tags: Set<string>; days: Date[] }> }>()
  expectTypeOf<Plain<Sorted<string, ReadonlySet<1>>>>().toEqualTypeOf<[string, Set<1>][]>()
})

test('a tree keeps only its roots', () => {
  type Outline = Plain<TreeView<ReadonlySet<1>>>
  expectTypeOf<keyof Outline>().toEqualTypeOf<'roots'>()
  expectTypeOf<Outline['roots'][0]['children'][0]['value']>().toEqualTypeOf<Set<1>>()
})

test('other types stay as they are', () => {
  type Kept = { id: NodeId; icon?: Uint8Array | null; pair: [1, 'a']; rest: unknown }
  expectTypeOf<Plain<Kept>>().toEqualTypeOf<Kept>()
  const copyOf = (json: ReadonlyMap<string, Json>): Map<string, Json> => toPlain(json)
  expectTypeOf(copyOf).toBeFunction()
})
