/**
 * Reads matrix clocks and their memberships.
 */
import { show } from '../../core/base/error'
import type { MatrixClock, Membership } from '../matrix-clock'
import { mapReplicas } from '../replica-map'
import type { VersionVector } from '../version-vector'
import { mapReader } from './maps'
import { type Fields, hasFields, readId, readInteger, refuseClock } from './scalars'
import { vectorInput } from './vectors'

const matrixName = 'Matrix clock'

const rowsInput = /* @__PURE__ */ mapReader<VersionVector>({
  name: matrixName,
  remedy: 'Pass `rows` such as { alice: { alice: 2, bob: 1 } }, or {} for none.',
  isValid: row => vectorInput.isValid(row),
  looksLikeEntry: hasFields,
  parse(row, id) {
    if (!hasFields(row))
      refuseClock(matrixName, `a version vector for ${show(id)}`, row, 'Pass a row such as { alice: 2 }.')
    return vectorInput.read(row)
  },
})

/** Returns the input itself if it is a valid matrix clock, and otherwise converts it or throws. */
export function readMatrix(input: unknown): MatrixClock {
  if (!hasFields(input) || !('rows' in input))
    refuseClock(matrixName, '{ epoch, rows }', input, 'Create it with matrixClock or matrixClockFromJson.')
  const matrix = { epoch: readEpoch(input.epoch), rows: rowsInput.read(input.rows) }
  return matrix.epoch === input.epoch && matrix.rows === input.rows ? (input as Fields & MatrixClock) : matrix
}

/** Returns a new matrix clock, for storing or after loading. */
export function copyMatrix(input: unknown): MatrixClock {
  const { epoch, rows } = readMatrix(input)
  return { epoch, rows: rowsInput.copy(mapReplicas(rows, row => vectorInput.copy(row))) }
}

export function readEpoch(input: unknown): number {
  return readInteger(input, matrixName, { part: 'the epoch' })
}

export function readMembership(input: unknown): Membership {
  if (!hasFields(input) || !Array.isArray(input.members))
    refuseClock(matrixName, 'a membership', input, 'Pass { epoch, members }, with an array of replica ids as members.')
  return { epoch: readEpoch(input.epoch), members: Array.from(input.members, member => readId(member, matrixName)) }
}
