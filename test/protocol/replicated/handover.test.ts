// The conditions under which a node reuses the writer ids of its previous start.

import { addWinsSet, openStruct } from 'meldkit'
import { expect, test } from 'vitest'
import type { NodeEffect, NodeEvent } from '../support/full-node'
import { node } from '../support/full-node'

const Data = openStruct({ items: addWinsSet<number>() })
const machine = node({ eventual: Data, causal: Data, strong: [] })({ id: 'a' })
type Records = ReadonlyMap<string, Uint8Array>
type Happening =
  NodeEvent<typeof Data, typeof Data> extends infer Event
    ? Event extends unknown
      ? Omit<Event, 'wallMs' | 'monotonicMs' | 'random'>
      : never
    : never

let random = 0
/** Starts a node with these records. Its writes complete only on `save`. */
function started(records: Records = new Map()) {
  let state = machine.initial
  const disk = new Map(records)
  let waiting: Extract<NodeEffect, { kind: 'persist' }>[] = []
  const dispatch = (happening: Happening) => {
    const event = { ...happening, wallMs: 1000, monotonicMs: 1000, random: ++random } as NodeEvent<
      typeof Data,
      typeof Data
    >
    const step = machine.step(state, event)
    state = step.state
    waiting = [...waiting, ...step.effects.filter(effect => effect.kind === 'persist')]
  }
  const ask = (request: object) => dispatch({ kind: 'request', operation: 'local/1', request } as unknown as Happening)
  dispatch({ kind: 'start', members: [], epoch: 0, records, damaged: [], uncopiedId: 'disk' })
  return {
    disk,
    writer: () => state.eventual.sync.replica.id,
    change: () =>
      ask({ kind: 'change', of: 'eventual', recipe: ({ items }: { items: Set<number> }) => items.add(random) }),
    leave: () => ask({ kind: 'leave' }),
    write: () => dispatch({ kind: 'timer', timer: '', detail: ['eventual', 'disk'] }),
    save() {
      for (const { key, value, token } of waiting.splice(0)) {
        if (value === undefined) disk.delete(key)
        else disk.set(key, value)
        dispatch({ kind: 'persisted', token })
      }
    },
  }
}

/** Returns the records and the writer id of a node that made two changes and shut down. */
function left() {
  const first = started()
  const writer = first.writer()
  for (let i = 0; i < 2; i++) {
    first.change()
    first.write()
    first.save()
  }
  const before = new Map(first.disk)
  first.leave()
  first.save()
  return { first, writer, before, records: first.disk }
}

test('a writer id is reused once its record is deleted from disk, and not after it was handed over', () => {
  const { first, writer, records } = left()
  expect(first.writer()).not.toBe(writer)
  const next = started(records)
  expect(next.writer()).not.toBe(writer)
  next.save()
  expect(next.writer()).toBe(writer)
  expect(next.disk.has('writers')).toBe(false)
})

test('a writer id is handed over only after all its changes were passed to the disk', () => {
  const node = started()
  const writer = node.writer()
  node.change()
  node.leave()
  expect(node.writer()).toBe(writer)
  node.write()
  node.leave()
  expect(node.writer()).not.toBe(writer)
  node.save()
  expect([...node.disk.keys()]).toEqual(['eventual/1', 'writers'])
})

test('writer ids that were not adopted yet are handed over unchanged', () => {
  const { writer, records } = left()
  const second = started(records)
  second.leave()
  second.save()
  const third = started(second.disk)
  third.save()
  expect(third.writer()).toBe(writer)
})

test('a node that writes before the takeover keeps its new writer id', () => {
  const { records } = left()
  const next = started(records)
  const writer = next.writer()
  next.change()
  next.save()
  expect(next.writer()).toBe(writer)
})

test('the stored data must end with the last recorded change of the writer', () => {
  const { writer, before, records } = left()
  const record = records.get('writers') as Uint8Array
  const later = started(records)
  later.save()
  later.change()
  later.write()
  later.save()
  const wrong: Records[] = [
    // Fewer changes, more changes, and a truncated record.
    new Map([['writers', record]]),
    new Map([...later.disk, ['writers', record]]),
    new Map([...before, ['writers', record.subarray(0, 9)]]),
  ]
  for (const each of wrong) {
    const next = started(each)
    next.save()
    expect(next.writer()).not.toBe(writer)
  }
})
