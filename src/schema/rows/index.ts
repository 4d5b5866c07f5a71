/**
 * Writes whole rows of a map, and orders them by a rank.
 *
 * @packageDocumentation
 */

export type { Storable } from '../../codec/value'
export { rankBetween } from './rank-between'
export { setRow } from './set-row'
