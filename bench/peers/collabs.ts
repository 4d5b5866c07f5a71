/** Collabs: its value map, value set and counter. */
import { CCounter, CValueMap, CValueSet } from '@collabs/collabs'
import { type Doc, edit, replicated } from './collabs-doc'
import type { CounterShape, MapShape, SetShape } from './peer'

const sorted = (entries: Iterable<[string, number]>): unknown => Object.fromEntries([...entries])
type Rows = Doc<CValueMap<string, number>>
export const map: MapShape<Rows> = {
  ...replicated(
    init => new CValueMap<string, number>(init),
    rows => sorted(rows.entries()),
  ),
  set: (doc, key, value) => edit(doc, rows => rows.set(key, value)),
  setAll: (doc, { keys, values }) =>
    edit(doc, rows => {
      for (let i = 0; i < keys.length; i++) rows.set(keys[i] as string, values[i] as number)
    }),
  delete: (doc, key) => edit(doc, rows => rows.delete(key)),
  get: ({ data }, key) => data.get(key),
  snapshot: ({ data }) => new Map(data.entries()),
  read: (snapshot, key) => (snapshot as ReadonlyMap<string, number>).get(key),
}

export const set: SetShape<Doc<CValueSet<string>>> = {
  ...replicated(
    init => new CValueSet<string>(init),
    tags => [...tags].sort(),
  ),
  add: (doc, element) => edit(doc, tags => tags.add(element)),
  remove: (doc, element) => edit(doc, tags => tags.delete(element)),
  size: ({ data }) => data.size,
}

export const counter: CounterShape<Doc<CCounter>> = {
  ...replicated(
    init => new CCounter(init),
    likes => likes.value,
  ),
  increment: doc => edit(doc, likes => likes.add(1)),
  value: ({ data }) => data.value,
}

export { text } from './collabs-text'
