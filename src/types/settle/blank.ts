/**
 * Reduces the delta of a rejected change to what later changes may refer to: its sequence elements, as tombstones.
 */

import type { AnyCrdt, BlankOf, State } from '../contract'
import { hasParts, isSequence, mapParts, type Sequences } from './structure'

/** Returns what stays of a rejected delta. It leaves out the elements of initial content. */
export function blankOf<T extends AnyCrdt>(type: T, delta: State<T>, sequences: Sequences): State<T> {
  if (delta === type.bottom) return delta
  const ofPart = ((child: AnyCrdt, part: unknown) => blankOf(child, part, sequences)) as BlankOf
  if (type.blank) return type.blank(delta, ofPart)
  if (isSequence(type)) return sequences().blankSequence(type, delta, ofPart)
  return hasParts(type) ? mapParts(type, delta, [], ofPart) : type.bottom
}
