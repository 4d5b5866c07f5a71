// Which stored records a start merges, keeps unread, reports and deletes.

import { addWinsSet, change, encode, openStruct, pnCounter, replica, view } from 'meldkit'
import { expect, test } from 'vitest'
import { load, numbersOf } from '../../../src/protocol/storage/load'

const Data = openStruct({ tags: addWinsSet<string>() })
const Newer = openStruct({ tags: addWinsSet<string>(), likes: pnCounter() })
const [a, b, c] = ['a', 'b', 'c'].map(tag =>
  encode(Data, change(Data, replica(Data, tag), ({ tags }) => tags.add(tag))[1]),
)
const newer = encode(Newer, change(Newer, replica(Newer, 'n'), ({ likes }) => likes.increment())[1])
const broken = a!.with(-1, a!.at(-1)! ^ 1)
const marker = new Uint8Array()
const torn = undefined

test.each<[string, 'eventual' | 'causal', Record<string, Uint8Array | undefined>, object]>([
  ['an empty disk starts at record 1', 'causal', {}, { tags: '', next: 1 }],
  [
    'records are read in numeric order',
    'causal',
    { 10: broken, 9: b },
    { tags: 'b', next: 11, damaged: '10', useless: '10' },
  ],
  ['a snapshot replaces earlier records', 'eventual', { 1: a, 'whole/2': b, 3: c }, { tags: 'bc', useless: '1' }],
  [
    'a damaged snapshot replaces nothing',
    'eventual',
    { 1: a, 'whole/2': broken, 3: c },
    { tags: 'ac', damaged: 'whole/2', useless: 'whole/2' },
  ],
  [
    'a torn snapshot replaces nothing',
    'eventual',
    { 'whole/1': a, 'whole/3': torn },
    { tags: 'a', damaged: 'whole/3', useless: 'whole/3' },
  ],
  ['damage drops later causal records', 'causal', { 1: a, 2: torn, 3: c }, { tags: 'a', damaged: '2', useless: '2,3' }],
  ['a newer record is kept unread', 'eventual', { 1: a, 2: newer, 3: c }, { tags: 'ac', kept: '2' }],
  [
    'a newer record holds back later causal ones',
    'causal',
    { 1: a, 2: newer, 3: c },
    { tags: 'a', kept: '2,3', marks: 'kept/2,kept/3' },
  ],
  ['a marked record holds back nothing', 'causal', { 2: newer, 'kept/2': marker, 3: c }, { tags: 'c', kept: '2' }],
  [
    'a marker is deleted once its record is readable',
    'causal',
    { 2: b, 'kept/2': marker, 3: c },
    { tags: 'bc', useless: 'kept/2' },
  ],
])('%s', (_, of, stored, expected) => {
  const entries = Object.entries(stored).map(([key, bytes]) => [`${of}/${key}`, bytes] as const)
  const records = new Map(entries.flatMap(([key, bytes]) => (bytes ? [[key, bytes]] : [])))
  const { version, disk, ...lists } = load(
    Data,
    of,
    records,
    entries.flatMap(([key, bytes]) => (bytes ? [] : key)),
  )
  const keys = Object.entries(lists).map(([name, list]) => [name, list.join().replaceAll(`${of}/`, '') || undefined])
  const tags = [...view(Data, version).tags].sort().join('')
  expect({ tags, next: disk.next, ...Object.fromEntries(keys) }).toEqual({ next: 4, ...expected })
  expect(disk.records.flatMap(({ delta }) => [...view(Data, delta!).tags]).join('')).toBe(tags)
})

test('only positive integers number a record', () => {
  expect(numbersOf('a/', ['a/10', 'a/2', 'a/2', 'a/0', 'a/1.5', 'a/kept/3', 'b/4'])).toEqual([2, 10])
})
