/** The job that stores a document and loads it again. */
import { ratio } from './goal'
import { expectEqual, filled, type Job, needs, scaled, timed } from './job'

const n = 100_000

export const bytes: Job = {
  name: 'bytes',
  title: 'Encoding and decoding 100,000 entries',
  about: 'The map of `fill`. Decoding includes one read, because some libraries decode lazily.',
  shape: 'map',
  columns: [
    { id: 'bytes', title: '', unit: 'bytes' },
    { id: 'encode', title: 'encode', unit: 'ms' },
    { id: 'decode', title: 'decode', unit: 'ms' },
  ],
  goals: [ratio('bytes', 'yjs', 0.6, 'bytes ≤0.6× Yjs'), ratio('decode', 'yjs', 0.7, 'decode ≤0.7× Yjs')],
  run({ map }, plan) {
    const { encode, decode } = map ?? {}
    if (map === undefined || encode === undefined || decode === undefined) return
    const size = scaled(plan, n)
    const doc = filled(map, size)
    let stored = new Uint8Array()
    const encoding = timed({
      prepare: () => undefined,
      work: () => encode(doc),
      check: result => {
        stored = new Uint8Array(result)
      },
    })
    const values = { bytes: stored.length, encode: encoding }
    if (!needs(plan, 'decode')) return { values }
    const key = `key${size >> 1}`
    let id = 1
    const decoding = timed({
      prepare: () => id++,
      work: id => map.get(decode(stored, id), key),
      check: value => expectEqual(value, size >> 1, 'a value in the middle'),
    })
    return { values: { ...values, decode: decoding } }
  },
}
