/** Jobs that need every version as a value: a snapshot after each change, and edits by assignment to drafts. */
import { atMost, otherCrdts, ratioToBest } from './goal'
import { expectEqual, filled, type Job, scaled, steps, timed, timedSteps } from './job'

const n = 10_000
const persistent = ['meldkit', 'meldkit-or-map', 'immutable']

export const snapshots: Job = {
  name: 'snapshots',
  title: 'Map snapshots',
  about:
    'Each of 10,000 steps changes one of 10,000 entries, takes an immutable snapshot and reads one entry. ' +
    'Libraries without snapshots export plain JSON.',
  shape: 'map',
  columns: [{ id: 'us', title: 'per step', unit: 'µs' }],
  goals: [atMost('us', 6, '≤6 µs'), ratioToBest('us', otherCrdts, 0.01, '100× faster than every other CRDT')],
  run({ map }, plan) {
    const { snapshot, read } = map ?? {}
    if (map === undefined || snapshot === undefined || read === undefined) return
    return timedSteps(plan, n, persistent.includes(plan.peer) ? n : 100, size => {
      let doc = filled(map, size)
      return (index, value) => {
        const key = `key${index}`
        doc = map.set(doc, key, value)
        return read(snapshot(doc), key)
      }
    })
  },
}

export const immer: Job = {
  name: 'immer',
  title: 'Drafts compared with Immer',
  about:
    'Each step assigns one of 10,000 entries in a draft and produces an immutable version. ' +
    'Meldkit also computes the delta.',
  shape: 'map',
  columns: [{ id: 'us', title: 'per step', unit: 'µs' }],
  goals: [ratioToBest('us', ['immer', 'immer-map'], 2, '≤2× the faster Immer')],
  run({ map }, plan) {
    const { draft } = map ?? {}
    if (map === undefined || draft === undefined) return
    const { steps: count, note } = steps(plan, n, persistent.includes(plan.peer) ? n : 500)
    const size = scaled(plan, n)
    let doc = filled(map, size)
    let next = size
    const ms = timed({
      prepare: () => undefined,
      work: () => {
        for (let i = 0; i < count; i++, next++) doc = draft(doc, `key${(next * 7919) % size}`, next)
      },
      check: () => expectEqual(map.get(doc, `key${((next - 1) * 7919) % size}`), next - 1, 'the newest value'),
    })
    return { values: { us: (ms / count) * 1000 }, ...(note && { note }) }
  },
}
