// Built-in types are rebuilt from their names, so that fields of other schema versions can be merged.

import { lwwRegister, reconcile, record, replica, shapeOf, undo, undoHistory, view } from 'meldkit'
import { expect, test } from 'vitest'
import { allTypes } from '../../../src/types/versions/all-types'
import { translatorOf } from '../../../src/types/versions/translator'

const { carrierOf } = translatorOf(allTypes, [])
const nested = (depth: number) => `${'list1('.repeat(depth)}text1${')'.repeat(depth)}`
const ofLength = (length: number) => `richText[${'m'.repeat(length - 'richText[]1'.length)}]1`

test.each([
  'orMap1(tree1(movableList1(lwwRegister1)))',
  'list1(growOnlySet1)',
  'richText[]1',
  'richText[bold,note*]1',
  'latticeRegister:record(min)1',
  'latticeRegister:product(max,union)1',
  'latticeRegister:lexicographic(max,record(min))1',
  nested(8),
])('%s is rebuilt once', name => {
  expect(shapeOf(carrierOf(name)!)).toBe(name)
  expect(carrierOf(name)).toBe(carrierOf(name))
})

test.each([
  'text2',
  'list1(custom1)',
  'orMap1(growOnlySet1)',
  'richText[note,bold]1',
  'richText[__proto__]1',
  'latticeRegister:custom(max,min)1',
  'latticeRegister:record(custom)1',
  'latticeRegister:product(max)1',
  'latticeRegister:product(custom,max)1',
  nested(9),
])('%s is not rebuilt', name => {
  expect(carrierOf(name)).toBeUndefined()
})

test('a name has at most 1,024 characters', () => {
  expect(carrierOf(ofLength(1024))).toBeDefined()
  expect(carrierOf(ofLength(1025))).toBeUndefined()
})

test('a rebuilt register never writes a default, since it does not know the real one', () => {
  const [Rebuilt, Declared] = [carrierOf('lwwRegister1')!, lwwRegister<string | null>('default')]
  const empty = replica(Rebuilt, 'a')
  const [written] = reconcile(Rebuilt, empty, null)
  const [cleared] = reconcile(Rebuilt, written, view(Rebuilt, empty))
  const undone = undo(Rebuilt, written, record(Rebuilt, undoHistory(Rebuilt), empty, written)).replica
  expect([written, cleared, undone].map(({ state }) => Declared.view(state))).toEqual([null, 'default', 'default'])
  expect(reconcile(Rebuilt, written, null)[0]).toBe(written)
})
