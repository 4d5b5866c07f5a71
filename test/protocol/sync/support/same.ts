// Returns true if two versions have the same bytes. `equal` compares only their causal contexts.

import { type AnyCrdt, type Delta, encode } from 'meldkit'

export function same<T extends AnyCrdt>(type: T, a: Delta<T>, b: Delta<T>): boolean {
  return Buffer.compare(encode(type, a), encode(type, b)) === 0
}
