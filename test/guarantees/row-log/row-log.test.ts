// A strong map is a snapshot with a log of patches, and a change callback records the keys that it uses.

import { change, lwwMap, replica } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { rangeContext } from '../../../src/clocks/causal-context'
import { replicaId } from '../../../src/clocks/replica-id'
import { fits, strongWriter, withState } from '../../../src/guarantees/row-log/patch'
import {
  appended,
  extended,
  isOvergrown,
  logOf,
  ownTail,
  recentIds,
  tailSince,
  withSnapshot,
} from '../../../src/guarantees/row-log/row-log'
import { noKeysUsed, recording } from '../../../src/guarantees/row-log/used-keys'

/** Returns a log with a snapshot and patches of these sizes. */
const logWith = (snapshot: number, ...patches: number[]) =>
  appended(
    logOf(new Uint8Array(snapshot)),
    patches.map(size => new Uint8Array(size)),
  )

describe('a log', () => {
  test.each([
    [10, 1, 2048],
    [5000, 1, 5000],
    [5000, 2, 10_000],
  ])('with a snapshot of %i bytes is overgrown by the factor %i above %i bytes of patches', (size, times, limit) => {
    expect([limit, limit + 1].map(bytes => isOvergrown(logWith(size, bytes), times))).toEqual([false, true])
  })

  test('names its versions at doubling distances, and that of its snapshot', () => {
    const log = logWith(1, 1, 2, 3, 4, 5, 6)
    expect(recentIds(log).map(id => tailSince(log, [id])?.patches.length)).toEqual([0, 1, 2, 4, 6])
  })

  test('switches to another branch and keeps the common patches, unless it was compacted since', () => {
    const [ours, theirs] = [logWith(1, 1, 2, 3), logWith(1, 1, 7)]
    const switched = extended(ours, ownTail(theirs))
    expect(switched).toEqual(theirs)
    expect(switched?.last.parent).toBe(ours.last.parent?.parent)
    expect(extended(ours, ownTail(ours))).toBe(ours)
    expect(extended(ours, ownTail(logWith(1)))).toEqual(logWith(1))
    expect(extended(ours, ownTail(logWith(2)))).toBeUndefined()
    expect(extended(withSnapshot(ours, Uint8Array.of(1)), ownTail(theirs))).toBeUndefined()
  })

  test.each([
    [[1024, 1024], true],
    [[1025, 1024], false],
    [[5000], true],
  ])('that is compacted after patches of %j bytes can still send them: %s', (sizes, canSend) => {
    const log = logWith(1, ...sizes)
    const compacted = withSnapshot(log, Uint8Array.of(1))
    expect([compacted.last.id, compacted.count]).toEqual([log.last.id, 0])
    expect(tailSince(compacted, [logWith(1).last.id])?.patches.length).toBe(canSend ? sizes.length : undefined)
  })
})

test.each<[string, (map: Map<unknown, number>) => unknown, unknown[], boolean]>([
  ['reads valid keys', map => ['a', 1, true, null].map(key => map.get(key)), ['a', 1, true, null], false],
  ['reads invalid keys', map => ['\ud800', Number.NaN, {}, undefined].map(key => map.has(key)), [], false],
  ['reads the size', map => map.size, [], true],
  ['tests a property', map => 'size' in map, [], true],
  ['lists the properties, which no row adds to,', map => Object.keys(map), [], false],
  ['tests the class', map => map instanceof Map, [], true],
])('a callback that %s records the rows that it depends on', (_, run, keys, isWhole) => {
  const [used, map] = [noKeysUsed(), new Map<unknown, number>([['a', 1]])]
  expect(run(recording(map, used))).toEqual(run(map))
  expect(used).toEqual({ keys: new Set(keys), isWhole })
})

describe('a patch of a client that may write the keys a and b', () => {
  const type = lwwMap<number>()
  const [old] = change(type, replica(type, 'old'), map => map.set('a', 1))
  const rows = withState(old.state, old)
  const dots = (id: typeof old.id, to: number) => rangeContext(id, 1, to)

  test.each([
    ['deletes b', ['b'], {}, true],
    ['deletes c', ['c'], {}, false],
    ['has new writes of the shared writer', [], { seen: dots(strongWriter, 9) }, true],
    ['has new writes of an earlier writer', [], { seen: dots(old.id, 2) }, false],
    ['has an unknown writer', [], { seen: dots(replicaId('new', 1), 1) }, false],
    ['removes a future write', [], { ahead: dots(strongWriter, 1) }, false],
    ['has a pending removal of a known write', [], { ahead: dots(old.id, 1) }, false],
    ['is a delta', [], { names: true }, false],
  ])('is checked if it %s', (_, deleted, parts, isAllowed) => {
    expect(fits({ deleted, written: { ...rows, ...parts } }, rows, ['a', 'b'])).toBe(isAllowed)
  })
})
