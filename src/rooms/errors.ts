/** The two most common errors of a room server. */

import { invariant } from '../core/base/error'
import { StorageError } from '../runtime/adapter'

/** @throws InvariantError `argument` */
export function checkArgument(fact: boolean, message: () => string): asserts fact {
  invariant(fact, 'argument', () => `rooms: ${message()}`)
}

export const storageFailure = (message: string): StorageError => new StorageError('failed', message)
