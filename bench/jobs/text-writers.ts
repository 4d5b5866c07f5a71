/** Jobs in which replicas edit a text apart and then merge each other's edits one by one. */
import type { TextShape } from '../peers/peer'
import { below, type Random, random } from '../shared/random'
import { affordableShare } from './affordable'
import { growth, only, ratio } from './goal'
import { type Column, expectEqual, type Job, type Measured, scaled, timed } from './job'
import { noteOf, textJob } from './text'

const edits = 6_000
const larger = 4
/** The common text before the replicas diverge. */
const base = 'The replicas share a line of one hundred characters, which one of them typed before they went apart.'
/** A library skips the next larger size if one run, or all its samples together, took more milliseconds than this. */
const tooSlow = 1_000
const tooSlowTogether = 5_000

interface Place {
  readonly id: string
  readonly title: string
  readonly index: (length: number, next: Random) => number
}

const places: readonly Place[] = [
  { id: 'run', title: 'append', index: length => length },
  { id: 'random', title: 'random', index: (length, next) => below(next, length + 1) },
  { id: 'prepend', title: 'prepend', index: () => 0 },
]
const columns: readonly Column[] = [
  ...places.map(({ id, title }) => ({ id, title, unit: 'ms' as const })),
  ...places.map(({ id, title }) => ({ id: `${id}4`, title: `${title} ×4`, unit: 'ms' as const })),
]
const goals = [
  only('meldkit-text', ratio('run', 'json-joy', 1.5, 'append ≤1.5× json-joy')),
  only('meldkit-text', ratio('random', 'json-joy', 0.8, 'random ≤0.8× json-joy')),
  only('meldkit-text', ratio('prepend', 'json-joy', 0.2, 'prepend ≤0.2× json-joy')),
  // 4 · log 48,000 / log 12,000 is 4.6.
  only(
    'meldkit-text',
    growth(
      places.map(({ id }) => [`${id}4`, id]),
      5,
      '4× the edits in ≤5× the time',
    ),
  ),
]

export const textTwoWriters: Job = {
  ...textJob,
  name: 'text-two-writers',
  title: 'Two concurrent writers',
  about:
    'Starting from 100 shared characters, each writer types 6,000 more offline, one transaction each. ' +
    'Timed: each merges the other’s updates one by one. “×4” has four times the edits, and is skipped if the base ' +
    'case took over 1 s (5 s with all samples and typing).',
  columns,
  goals,
  run: ({ text }, plan) => text && atPlaces(text, 2, scaled(plan, edits)),
}

export const textTwentyWriters: Job = {
  ...textJob,
  name: 'text-twenty-writers',
  title: 'Twenty concurrent writers',
  about: 'The same with 300 edits each. One writer merges all updates, round-robin.',
  columns,
  goals,
  run: ({ text }, plan) => text && atPlaces(text, 20, scaled(plan, edits / 20)),
}

function atPlaces(text: TextShape<unknown>, writers: number, count: number): Measured | undefined {
  if (text.edit === undefined || text.apply === undefined) return
  const values: Record<string, number> = {}
  const notes = [text.note]
  for (const { id, title, index } of places) {
    const some = Math.ceil(
      count * affordableShare(share => mergeAll(text, apartFrom(text, writers, Math.ceil(count * share), index))),
    )
    const startMs = performance.now()
    const first = merging(text, writers, some, index)
    // Linear extrapolation flatters a library with superlinear cost.
    values[id] = (first * count) / some
    if (some < count) notes.push(`${title}: ${some} of ${count} edits, scaled`)
    if (some < count || first > tooSlow || performance.now() - startMs > tooSlowTogether) continue
    values[`${id}4`] = merging(text, writers, count * larger, index)
  }
  return { values, ...noteOf(notes) }
}

function merging(text: TextShape<unknown>, writers: number, count: number, index: Place['index']) {
  let wanted: string | undefined
  return timed({
    prepare: () => apartFrom(text, writers, count, index),
    work: group => mergeAll(text, group),
    check(group) {
      // The expected text comes from another replica, which merged the edits in its own order.
      wanted ??= text.view(writers === 2 ? group.docs[1] : mergeAfterEachOther(text, group))
      const found = text.view(group.docs[0])
      expectEqual(found.length, base.length + writers * count, 'the length of the merged text')
      if (found !== wanted) throw new Error('The replicas differ after all was merged.')
      if (writers === 2 && text.view(group.docs[1]) !== found) throw new Error('The two writers differ.')
    },
  })
}

/** By writer, its replica and the updates of its edits. */
interface Group {
  readonly docs: unknown[]
  readonly updates: Uint8Array[][]
}

function apartFrom(text: TextShape<unknown>, writers: number, count: number, index: Place['index']): Group {
  const first = text.splice(text.create(0), 0, 0, base)
  const shared = new Uint8Array(text.edit?.(first) as Uint8Array)
  const docs: unknown[] = []
  const updates: Uint8Array[][] = []
  for (let writer = 0; writer < writers; writer++) {
    const next = random(writer)
    let doc = text.apply?.(text.create(writer + 1), shared)
    const sent: Uint8Array[] = []
    for (let i = 0; i < count; i++) {
      doc = text.splice(doc, index(base.length + i, next), 0, String.fromCharCode(97 + (i % 26)))
      sent.push(text.edit?.(doc) as Uint8Array)
    }
    docs.push(doc)
    updates.push(sent)
  }
  return { docs, updates }
}

const mergeAll = (text: TextShape<unknown>, group: Group): Group =>
  group.docs.length === 2 ? mergeBoth(text, group) : mergeInTurn(text, group)

function mergeBoth({ apply }: TextShape<unknown>, { docs, updates }: Group): Group {
  const take = apply as NonNullable<typeof apply>
  const [ofFirst, ofSecond] = updates as [Uint8Array[], Uint8Array[]]
  return { docs: [ofSecond.reduce(take, docs[0]), ofFirst.reduce(take, docs[1])], updates }
}

function mergeInTurn({ apply }: TextShape<unknown>, { docs, updates }: Group): Group {
  const [, ...others] = updates
  let doc = docs[0]
  for (let i = 0; i < (updates[0] as Uint8Array[]).length; i++) {
    for (const sent of others) doc = apply?.(doc, sent[i] as Uint8Array)
  }
  return { docs: [doc, ...docs.slice(1)], updates }
}

/** Returns the last writer's replica after it has merged the other writers one at a time. */
function mergeAfterEachOther({ apply }: TextShape<unknown>, { docs, updates }: Group): unknown {
  return updates
    .slice(0, -1)
    .flat()
    .reduce(apply as NonNullable<typeof apply>, docs.at(-1))
}
