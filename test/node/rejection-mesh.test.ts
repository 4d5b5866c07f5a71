// Clients that are connected to a server and to each other: what the server allows arrives exactly once.

import { describe, expect, test } from 'vitest'
import { byDepth } from '../support/depth'
import { type MeshOptions, runMesh, sequences } from './support/mesh'

const meshes: readonly (readonly [name: string, options: MeshOptions])[] = [
  ['a server and one client', { clients: { ann: ['server'] } }],
  ['two clients that meet at the server', { clients: { ann: ['server'], bob: ['server'] } }],
  ['two tabs', { clients: { ann: ['server'], bob: ['server'] }, tabs: ['ann', 'bob'] }],
  ['a tab that only reaches another', { clients: { ann: ['server'], bob: [] }, tabs: ['ann', 'bob'] }],
  [
    'three tabs, one of them without the server, and a stranger',
    { clients: { ann: ['server'], bob: ['server'], cat: [], dan: ['server'] }, tabs: ['ann', 'bob', 'cat'] },
  ],
  [
    'servers in a row',
    {
      servers: { one: [], two: ['one'], three: ['two'] },
      clients: { ann: ['three'], bob: ['three'], cat: ['two'], dan: ['one'] },
    },
  ],
  [
    'an edge server that allows more than its own server',
    {
      servers: { one: [], two: ['one'] },
      clients: { ann: ['two'], bob: ['two'], cat: ['one'] },
      forbidden: { one: ['locked', 'marks'], two: ['marks'] },
    },
  ],
  [
    'an edge server that restarts, and a client of both servers',
    {
      servers: { one: [], two: ['one'] },
      clients: { ann: ['two'], bob: ['two'], cat: ['one'], dan: ['one', 'two'] },
      restarting: ['two', 'ann', 'bob'],
    },
  ],
]

const upTo = (count: number) => Array.from({ length: count }, (_, i) => i + 1)

const problemsOf = (options: MeshOptions, seeds: readonly number[]) =>
  seeds.flatMap(seed => {
    const problem = runMesh(options, seed)
    return problem === undefined ? [] : [`seed ${seed}: ${problem}`]
  })

test.each(meshes)('%s', (_, options) => {
  expect(problemsOf(options, upTo(byDepth(6, 20, 1000)))).toEqual([])
})

const edge: MeshOptions = {
  servers: { one: [], two: ['one'] },
  clients: { ann: ['two'], bob: ['two'], cat: ['one'] },
  forbidden: { one: ['locked', 'marks'], two: [] },
  edits: 40,
}
const twoEdges: MeshOptions = {
  servers: { one: [], two: ['one'], three: ['two'] },
  clients: { ann: ['three'], bob: ['three'], cat: ['two'], dan: ['one'] },
  forbidden: { two: [], three: [] },
  edits: 24,
}

describe('typing behind edge servers that accept everything', () => {
  test.each(Object.keys(sequences) as (keyof typeof sequences)[])('each element of a %s arrives once', typing => {
    const seeds = upTo(byDepth(2, 20, 1000))
    for (const mesh of [edge, twoEdges]) expect(problemsOf({ ...mesh, typing, isReliable: true }, seeds)).toEqual([])
  })

  // Each seed fails without the part of the replay that its row names.
  test.each([
    ['an own edit after a dropped one is moved', twoEdges, 'text', 4],
    ['the original of a moved edit stays hidden', twoEdges, 'text', 3],
    ['it also stays hidden when the move is replayed', edge, 'text', 26],
    ['an edit after a dropped tombstone is moved', twoEdges, 'text', 5],
    ['an invisible edit of another writer is dropped', twoEdges, 'richText', 21],
    ['an element that dropped changes added and deleted stays deleted', twoEdges, 'movableList', 43],
    ['a dropped move does not reveal the original', edge, 'movableList', 106],
    ['a client goes on when its server rebases while it fetches a snapshot', twoEdges, 'text', 16],
    [
      'a writer that was retired loses only its rejected change',
      { ...edge, retiring: { by: 'one', least: 1 } },
      'text',
      149,
    ],
  ] as const)('%s', (_, mesh, typing, seed) => {
    expect(problemsOf({ ...mesh, typing, isReliable: true }, [seed])).toEqual([])
  })
})
