import { change, replica, text } from 'meldkit'
import { expect, test } from 'vitest'
import { emptyDisk, gather, nextRecord, recordOf } from '../../../src/protocol/storage/record-log'
import { slow } from '../../support/depth'

test.each([
  [3, 1],
  [100_000, 0],
])('a sentence after %i equal characters rewrites %i records', slow, (length, rewritten) => {
  const [long, first] = change(text(), replica(text(), 'a'), note => note.insert(0, 'x'.repeat(length)))
  const [, second] = change(text(), long, note =>
    note.insert(1, 'The quick brown fox jumps over the lazy dog, and packs my box.'),
  )
  const { record } = nextRecord(text(), gather(emptyDisk(), first, undefined, false), false)!
  const disk = gather({ ...emptyDisk(), records: [record] }, second, undefined, false)
  expect(nextRecord(text(), disk, false)?.replaced).toHaveLength(rewritten)
})

test.each([
  [[201], 100, 0],
  [[200], 100, 1],
  [[600, 200], 100, 2],
  [[601, 200], 100, 1],
  [[32_768], 32_768, 1],
  [[32_768], 32_769, 0],
  [[32_769], 20_000, 0],
])('after records of %j bytes, a write of %i bytes merges %i of them', (sizes, size, merged) => {
  const [, delta] = change(text(), replica(text(), 'a'), note => note.insert(0, 'x'))
  const records = sizes.map((each, i) => recordOf(i + 1, each, delta, false))
  const disk = gather({ ...emptyDisk(), records }, delta, new Uint8Array(size), false)
  expect(nextRecord(text(), disk, false)?.replaced).toHaveLength(merged)
})
