/**
 * Reads dots, from `{ id, counter }` or from the text `3@alice`.
 */
import type { Dot } from '../dot'
import { hasFields, readId, readInteger, refuseClock } from './scalars'

/** Reads a dot to compare or print. Its counter may be 0, which data types use for "no write yet". */
export function readDot(input: unknown): Dot {
  const fields = typeof input === 'string' ? /^(?<counter>[0-9]+)@(?<id>.+)$/s.exec(input)?.groups : input
  if (!hasFields(fields) || !('id' in fields))
    refuseClock('Dot', '{ id, counter } or text such as "3@alice"', input, 'Create it with dot or dotFromJson.')
  const id = readId(fields.id, 'Dot')
  return { id, counter: readInteger(fields.counter, 'Dot', { part: 'the counter', id }) }
}
