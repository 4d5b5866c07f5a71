/** The job on a list of objects of which every version is wanted as a value. */
import { atMost, otherCrdts, ratioToBest } from './goal'
import { expectEqual, type Job, scaled, steps, timed } from './job'

const n = 10_000
const persistent = ['meldkit-text', 'immutable', 'immer', 'mutative']

export const listSnapshots: Job = {
  name: 'list-snapshots',
  group: 'text',
  title: 'List snapshots',
  about:
    'Like `snapshots`, but each step writes one number in a list of 10,000 objects. The text and map convergence checks apply.',
  shape: 'list',
  columns: [{ id: 'us', title: 'per step', unit: 'µs' }],
  goals: [atMost('us', 8, '≤8 µs'), ratioToBest('us', otherCrdts, 0.01, '100× faster than every other CRDT')],
  run({ list }, plan) {
    if (list === undefined) return
    const { steps: count, note } = steps(plan, n, persistent.includes(plan.peer) ? n : 200)
    const size = scaled(plan, n)
    let doc = list.filled(size)
    let next = size
    const ms = timed({
      prepare: () => undefined,
      work: () => {
        let found: unknown
        for (let i = 0; i < count; i++, next++) {
          const index = (next * 7919) % size
          doc = list.set(doc, index, next)
          found = list.read(list.snapshot(doc), index)
        }
        return found
      },
      check: found => expectEqual(found, next - 1, 'the newest number'),
    })
    return { values: { us: (ms / count) * 1000 }, ...(note && { note }) }
  },
}
