// Packing takes steps in proportion to the size, also of what repeats.
// @module-tag slow

import { expect, test } from 'vitest'
import { pack } from '../../src/codec/pack'
import { unpack } from '../../src/codec/unpack'
import { growth } from '../support/steps'
import { random, repeated, tiled } from './pack-samples'

test.each([
  ['zeros', (size: number) => new Uint8Array(size)],
  ['ab', (size: number) => repeated('ab', size)],
  ['300 bytes', (size: number) => tiled(random(300), size)],
])('%s', (_, make) => {
  const both = (size: number) => {
    const packed = pack(make(size))
    unpack(packed, 0, packed.length, size, expected => expect.unreachable(expected))
  }
  expect(growth(both, 2 ** 15)).toBeLessThan(2.5)
})
