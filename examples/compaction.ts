// The code of docs/compaction.md.

// #region compact
import { change, compact, lwwRegister, merge, replica, toJson, versionOf } from 'meldkit'
import { matrixClock, matrixUpdate, stableVector } from 'meldkit/clocks'

const Title = lwwRegister('')
const write = (id: string, title: string) => change(Title, replica(Title, id), edit => edit.set(title))[0]
const [west, east] = [write('west', 'draft'), write('east', 'final')]

// Each member merges the other's write, and reports its `seen`.
const [both, eastLater] = [merge(Title, west, east), merge(Title, east, west)]
const membership = { epoch: 1, members: [west.id, east.id] }
let matrix = matrixClock(1)
matrix = matrixUpdate(matrix, 1, west.id, versionOf(both.seen))
matrix = matrixUpdate(matrix, 1, east.id, versionOf(eastLater.seen))

const [compacted, delta] = compact(Title, both, stableVector(matrix, membership))
toJson(Title, compacted).state // => [['1@west', 1, 'draft']]

// #endregion

import { view } from 'meldkit'

view(Title, both) // => 'draft'
toJson(Title, both).state // => [['1@east', 1, 'final'], ['1@west', 1, 'draft']]

// Nothing is removed until east has seen west's write.
const early = matrixUpdate(
  matrixUpdate(matrixClock(1), 1, west.id, versionOf(both.seen)),
  1,
  east.id,
  versionOf(east.seen),
)
compact(Title, both, stableVector(early, membership))[0] === both // => true

delta.seen // => { ids: ['west'], values: [[2, 2]] }
toJson(Title, delta).state // => [['-1@east']]
toJson(Title, merge(Title, eastLater, delta)).state // => [['1@west', 1, 'draft']]

import type { Replica, ReplicaId } from 'meldkit'
import { counterOf, getOf, type MatrixClock, prefixOf } from 'meldkit/clocks'

/** Returns true if a replica has every change that a member had written when it reported its row. */
const isBacked = (matrix: MatrixClock, member: ReplicaId, { seen }: Replica<typeof Title>): boolean => {
  const row = getOf(matrix.rows, member)
  return row !== undefined && counterOf(row, member) <= prefixOf(seen, member)
}
membership.members.every(member => isBacked(matrix, member, both)) // => true

const ghost = write('phone', 'from the train')
const rejoined = merge(Title, compacted, ghost)
toJson(Title, rejoined).state // => [['1@phone', 1, 'from the train'], ['1@west', 1, 'draft']]
toJson(Title, merge(Title, ghost, compacted)).state // => [['1@phone', 1, 'from the train'], ['1@west', 1, 'draft']]
