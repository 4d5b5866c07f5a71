// Prints the real and the estimated memory of each shape of value, decoded and copied. Needs `--expose-gc`.

import { getHeapStatistics } from 'node:v8'
import { byteReader } from '../../../../src/codec/byte-reader'
import { byteWriter } from '../../../../src/codec/byte-writer'
import { checkValue } from '../../../../src/codec/check-value'
import { heapSize } from '../../../../src/core/base/heap-size'
import { copyFields, mapFields } from '../../../../src/core/base/objects'
import { shapes } from './shapes'

const count = 2000
let serial = 0

function used(): number {
  for (const _ of [1, 2]) globalThis.gc?.()
  return getHeapStatistics().used_heap_size
}

function decoded(values: unknown[]): unknown {
  const writer = byteWriter()
  writer.value(checkValue(values))
  const bytes = writer.done()
  return byteReader(bytes, 0, bytes.length).value()
}

const held: unknown[] = []
function hold(shape: string, build: (values: never[]) => unknown): void {
  held.push(build(Array.from({ length: count }, () => shapes[shape]!(serial++) as never)))
}

function measureOnce(shape: string, build: (values: never[]) => unknown) {
  hold(shape, build)
  const full = used()
  const estimate = heapSize(held[0]) / count
  held.length = 0
  return { shape, real: Math.round((full - used()) / count), estimate: Math.round(estimate) }
}

/** V8 sometimes frees data of its own during a measurement, so one that exceeds its estimate is repeated. */
function measure(shape: string, build: (values: never[]) => unknown) {
  const first = measureOnce(shape, build)
  return first.real > first.estimate ? measureOnce(shape, build) : first
}

console.log(
  JSON.stringify([
    ...Object.keys(shapes).flatMap(shape => [measure(shape, decoded), measure(shape, checkValue)]),
    measure('a cart', all => all.map(copyFields)),
    measure('a cart', all => all.map(cart => mapFields(cart, value => value))),
  ]),
)
