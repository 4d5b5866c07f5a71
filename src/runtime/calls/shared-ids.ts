/**
 * The ids of an operation that several calls share, and of those calls. Any store can derive one from the other.
 *
 * `till:7+shared/399` has the calls `till:7+shared/300`, `…/301` and so on. Their numbers are lower than its own, so an
 * earlier release finds a later operation of their writer, and does not apply a retry a second time.
 */

import { type OperationId, operationId, operationIdParts } from '../../core/base/outcome'

/**
 * The limit of calls in one operation. If it is lost, each retry becomes a writer of its own, and a register remembers
 * 128 writers.
 */
export const sharesMax = 32

const suffix = '+shared'
const block = 100

/** Returns the id of a writer's shared operation number `count`, from 1. */
export const sharedId = (writer: string, count: number): OperationId =>
  operationId(writer + suffix, count * block + block - 1)

export function idOfCall(shared: OperationId, index: number): OperationId {
  const { replica, number } = operationIdParts(shared)
  return operationId(replica, number - (block - 1) + index)
}

export interface SharedCall {
  readonly shared: OperationId
  readonly index: number
  /** The id under which a retry runs if the shared operation has not applied it. */
  readonly alone: OperationId
}

/** Returns undefined for the id of a call that ran alone. */
export function sharedCallOf(id: OperationId): SharedCall | undefined {
  const { replica, number } = operationIdParts(id)
  if (!replica.endsWith(suffix)) return undefined
  const writer = replica.slice(0, -suffix.length)
  const shared = sharedId(writer, Math.floor(number / block))
  return { shared, index: number % block, alone: operationId(`${writer}+${number}`, 1) }
}
