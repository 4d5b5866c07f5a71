// Whether two versions are the same to the last byte. `equal` compares what was seen, from which the rest should
// follow.

import { type AnyCrdt, type Delta, encode } from 'meldkit'

export function same<T extends AnyCrdt>(type: T, a: Delta<T>, b: Delta<T>): boolean {
  return Buffer.compare(encode(type, a), encode(type, b)) === 0
}
