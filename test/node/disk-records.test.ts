import { change, replica, text } from 'meldkit'
import { expect, test } from 'vitest'
import { emptyDisk, gather, nextRecord } from '../../src/node/replicated/disk'

test.each([
  [3, 1],
  [100_000, 0],
])('a sentence after %i equal characters rewrites %i records', (length, rewritten) => {
  const [long, first] = change(text(), replica(text(), 'a'), note => note.insert(0, 'x'.repeat(length)))
  const [, second] = change(text(), long, note =>
    note.insert(1, 'The quick brown fox jumps over the lazy dog, and packs my box.'),
  )
  const { record } = nextRecord(text(), gather(emptyDisk(), first, undefined, false), false)!
  const disk = gather({ ...emptyDisk(), records: [record] }, second, undefined, false)
  expect(nextRecord(text(), disk, false)?.replaced).toHaveLength(rewritten)
})
