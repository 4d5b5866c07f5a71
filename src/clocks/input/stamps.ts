/**
 * Reads the stamps of hybrid logical clocks, from an integer or from `{ wallMs, logical }`.
 */
import { perMs, type Stamp, stampMax } from '../hlc'
import { hasFields, readInteger } from './scalars'

const hlcName = 'Hybrid clock'

export function readStamp(input: unknown): Stamp {
  if (!hasFields(input) || !('wallMs' in input))
    return readInteger(input, hlcName, { part: 'a stamp', max: stampMax }) as Stamp
  const wallMs = readInteger(input.wallMs, hlcName, { part: '`wallMs`', max: Math.floor(stampMax / perMs) })
  return (wallMs * perMs + readInteger(input.logical, hlcName, { part: '`logical`', max: perMs - 1 })) as Stamp
}
