/**
 * No CRDT: a JavaScript Map or an array through the drafts of immer, without freezing, which is the fastest that immer
 * offers here.
 */
import { enableMapSet, Immer } from 'immer'
import { list as frozenList, type Items } from './immer'
import type { ListShape, MapShape } from './peer'

type Rows = ReadonlyMap<string, number>

enableMapSet()
const immer = new Immer({ autoFreeze: false })
const set = (rows: Rows, key: string, value: number): Rows =>
  immer.produce(rows as Map<string, number>, next => void next.set(key, value))

export const map: MapShape<Rows> = {
  create: () => new Map(),
  view: rows => Object.fromEntries(rows),
  set,
  setAll: (rows, { keys, values }) =>
    immer.produce(rows as Map<string, number>, next => {
      for (let i = 0; i < keys.length; i++) next.set(keys[i] as string, values[i] as number)
    }),
  draft: set,
  get: (rows, key) => rows.get(key),
  snapshot: rows => rows,
  read: (snapshot, key) => (snapshot as Rows).get(key),
}

export const list: ListShape<Items> = {
  ...frozenList,
  draft: (items, index, n) =>
    immer.produce(items, next => {
      const item = next[index]
      if (item !== undefined) item.n = n
    }),
}
