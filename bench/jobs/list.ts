/** Jobs on a list of objects of which every version is wanted as a value. */
import type { ListShape } from '../peers/peer'
import { atMost, otherCrdts, ratioToBest } from './goal'
import { expectEqual, type Job, type Measured, type Plan, scaled, steps, timed } from './job'

const n = 10_000
/** The steps of libraries that are fast enough for more than 100. */
const stepCounts: Readonly<Record<string, number>> = {
  'meldkit-text': n,
  immutable: n,
  mutative: n,
  'immer-map': n,
  immer: 1_000,
}

export const listSnapshots: Job = {
  name: 'list-snapshots',
  group: 'text',
  title: 'List snapshots',
  about:
    'Like `snapshots`, but each step writes one number in a list of 10,000 objects. The text and map convergence checks apply.',
  shape: 'list',
  columns: [{ id: 'us', title: 'per step', unit: 'µs' }],
  goals: [atMost('us', 8, '≤8 µs'), ratioToBest('us', otherCrdts, 0.01, '100× faster than every other CRDT')],
  run: ({ list }, plan) => list && stepping(list, list.set, plan),
}

export const listDrafts: Job = {
  name: 'list-drafts',
  group: 'text',
  title: 'List drafts',
  about: 'The same, but each step assigns the number in a draft. Meldkit also computes the delta.',
  shape: 'list',
  columns: [{ id: 'us', title: 'per step', unit: 'µs' }],
  goals: [],
  run: ({ list }, plan) => list?.draft && stepping(list, list.draft, plan),
}

function stepping(list: ListShape<unknown>, write: typeof list.set, plan: Plan): Measured {
  const { steps: count, note } = steps(plan, n, stepCounts[plan.peer] ?? 100)
  const size = scaled(plan, n)
  let doc = list.filled(size)
  let next = size
  const ms = timed({
    prepare: () => undefined,
    work: () => {
      let found: unknown
      for (let i = 0; i < count; i++, next++) {
        const index = (next * 7919) % size
        doc = write(doc, index, next)
        found = list.read(list.snapshot(doc), index)
      }
      return found
    },
    check: found => expectEqual(found, next - 1, 'the newest number'),
  })
  return { values: { us: (ms / count) * 1000 }, ...(note && { note }) }
}
