/** Jobs on a list of objects of which every version is wanted as a value. */
import type { ListShape } from '../peers/peer'
import { atMost, otherCrdts, ratioToBest } from './goal'
import { type Job, type Measured, type Plan, timedSteps } from './job'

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
    'Like `snapshots`, but each step writes one number in a list of 10,000 objects. ' +
    'The text and map convergence checks apply.',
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
  return timedSteps(plan, n, stepCounts[plan.peer] ?? 100, size => {
    let doc = list.filled(size)
    return (index, value) => {
      doc = write(doc, index, value)
      return list.read(list.snapshot(doc), index)
    }
  })
}
