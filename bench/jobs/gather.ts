/** Jobs that bring the edits of many replicas into one. */
import type { Library, Replicated } from '../peers/peer'
import { type Goal, ratio } from './goal'
import { type Column, expectEqual, type Job, type Measured, type Plan, scaled, timed } from './job'

const n = 1_000
const columns: readonly Column[] = [
  { id: 'ms', title: 'in-process', unit: 'ms' },
  { id: 'bytesMs', title: 'encoded', unit: 'ms' },
]
const rivals: readonly Goal[] = [
  ratio('ms', 'loro', 0.3, '≤0.3× Loro'),
  ratio('ms', 'automerge', 0.3, '≤0.3× Automerge'),
]

export const adds: Job = {
  name: 'adds',
  title: 'Merging 1,000 set additions',
  about:
    'One replica merges one addition from each of 1,000 replicas. Libraries without sets use a map to `true`. ' +
    'In-process, Meldkit, json-joy, TinyBase and crdts merge values directly. Encoding is not timed.',
  shape: 'set',
  columns,
  goals: [ratio('ms', 'yjs', 0.15, '≤0.15× Yjs'), ...rivals],
  run: ({ set }: Library, plan) =>
    set &&
    gather(
      set,
      plan,
      (doc, i) => set.add(doc, `element${i}`),
      doc => set.size(doc),
    ),
}

export const increments: Job = {
  name: 'increments',
  title: 'Merging 1,000 increments',
  about: 'Like `adds`, for libraries that have a counter.',
  shape: 'counter',
  columns,
  goals: rivals,
  run: ({ counter }, plan) =>
    counter &&
    gather(
      counter,
      plan,
      doc => counter.increment(doc),
      doc => counter.value(doc),
    ),
}

function gather(
  type: Replicated<unknown>,
  plan: Plan,
  change: (doc: unknown, i: number) => unknown,
  count: (doc: unknown) => number,
): Measured | undefined {
  const { apply, mergeEdit } = type
  if (type.edit === undefined || apply === undefined) return
  const sources = Array.from({ length: scaled(plan, n) }, (_, i) => change(type.create(i + 1), i))
  const updates = sources.map(source => type.edit?.(source) as Uint8Array)
  const time = <U>(parts: readonly U[], take: (doc: unknown, part: U) => unknown) =>
    timed({
      prepare: () => type.create(0),
      work: doc => parts.reduce(take, doc),
      check: doc => expectEqual(count(doc), sources.length, 'what all replicas did'),
    })
  const bytesMs = time(updates, apply)
  const ms = mergeEdit === undefined ? bytesMs : time(sources, mergeEdit)
  return { values: { ms, bytesMs }, ...(mergeEdit === undefined && { note: 'encoded updates in both columns' }) }
}
