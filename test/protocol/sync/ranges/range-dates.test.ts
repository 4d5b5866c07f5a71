// Range answers put a marker before dates, so that releases of 0.1 report that they need an upgrade.

import { change, lwwMap, openStruct, replica } from 'meldkit'
import type { Storable } from 'meldkit/rows'
import { expect, test } from 'vitest'
import { leafFieldsOf } from '../../../../src/protocol/sync/core/leaf-fields'
import { answerWriter, decodeAnswer } from '../../../../src/protocol/sync/ranges/range-codec'
import { resealed } from '../../../codec/support'

const type = openStruct({ rows: lwwMap<Storable>() })

test.each([
  ['bytes', Uint8Array.of(1), 0],
  ['a date', new Date(5), 1],
])('a range with %s is read only behind its own mark', (_, value, last) => {
  const [{ state, seen, ahead }] = change(type, replica(type, 'ann'), ({ rows }) => rows.set('a', value))
  const writer = answerWriter(type, { low: 0, high: 0 }, ahead)
  writer.add({ leaf: leafFieldsOf(type)[0]!, prefix: [], holds: { kind: 'all', state: state[0] } })
  const bytes = writer.end(1)
  expect(decodeAnswer(type, bytes, seen, {}).ranges[0]?.holds).toMatchObject({ state: { slots: ['a', [{ value }]] } })
  const mark = Buffer.from(bytes).indexOf(Uint8Array.of(1, 7, 0, last), 10)
  expect(mark).toBeGreaterThan(0)
  expect(() => decodeAnswer(type, resealed(bytes.with(mark + 3, 1 - last)), seen, {})).toThrow('a mark before')
})
