// A large room opens in slices, each with a small share of the work.
// @module-tag slow

import {
  type AnyCrdt,
  addWinsSet,
  causal,
  change,
  eventual,
  growOnlySet,
  lwwMap,
  lwwRegister,
  openStruct,
  orMap,
  replica,
  strong,
  struct,
} from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Storage, StorageSession } from 'meldkit/store'
import { expect, test } from 'vitest'
import { encodeQuickly } from '../../src/replica/encode'
import type { Schema } from '../../src/schema/schema'
import { stepsSinceLastCount } from '../support/steps'
import { serverOf, slicingClock } from './stored-rooms'

const count = 13_000
const keyOf = (i: number): string => `${i} of many`
const Rows = orMap(struct({ title: lwwRegister('') }))

type Add = (edit: ReturnType<AnyCrdt['edit']>, key: string) => void
const addRow: Add = (rows, key) => rows.at(key).title.set(key)

async function storageOf(of: string, type: AnyCrdt, add: Add, form: string): Promise<Storage> {
  const Room: AnyCrdt = openStruct({ data: type })
  const storage = memoryStorage()
  const session = (await storage.open()) as StorageSession
  const step = form === 'a long log' ? count / 65 : count
  let version = replica(Room, 'writer')
  for (let from = 0; from < count; from += step) {
    const [next, delta] = change(Room, version, ({ data }) => {
      for (let i = from; i < from + step; i++) add(data, keyOf(i))
    })
    version = next
    await session.write([
      { key: `${of}/${from + 1}`, value: encodeQuickly(Room, form === 'a snapshot' ? next : delta) },
    ])
  }
  await session.close()
  return storage
}

async function expectSlices(schema: Schema, storage: Storage): Promise<void> {
  const slices: number[] = []
  const endSlice = () => slices.push(stepsSinceLastCount())
  const server = await serverOf(schema, { storage: () => storage, clock: slicingClock(endSlice) })
  stepsSinceLastCount()
  await server.open('large')
  endSlice()
  expect(Math.max(...slices) / slices.reduce((sum, steps) => sum + steps)).toBeLessThan(0.25)
  // The start itself, and the count of its memory, visit no rows.
  expect(slices.at(-1)).toBeLessThan(2 * count)
}

test.each<[string, string, AnyCrdt, Add]>([
  ['rows', 'a snapshot', Rows, addRow],
  ['rows', 'a long log', Rows, addRow],
  ['a set', 'one change', addWinsSet(), (set, key) => set.add(key)],
  ['a grow-only set', 'one change', growOnlySet(), (set, key) => set.add(key)],
  ['a map in a row', 'one change', orMap(struct({ map: lwwMap() })), (rows, key) => rows.at('a').map.set(key, 1)],
])('%s in %s', async (_, form, type, add) => {
  await expectSlices({ data: eventual(type) }, await storageOf('eventual', type, add, form))
})

test('causal rows that have gained a field', async () => {
  const wider = orMap(struct({ title: lwwRegister(''), note: lwwRegister('') }))
  await expectSlices({ data: causal(wider) }, await storageOf('causal', Rows, addRow, 'a snapshot'))
})

test('strong rows', async () => {
  const schema = { data: strong(Rows) }
  const storage = memoryStorage()
  const earlier = await serverOf(schema, { storage: () => storage })
  const { data } = await earlier.open('large')
  await data.change(rows => {
    for (let i = 0; i < count; i++) addRow(rows, keyOf(i))
  })
  await earlier.close()
  await expectSlices(schema, storage)
})
