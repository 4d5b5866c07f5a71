// The record of the last compaction, which began with 0.4.

import { expect, test } from 'vitest'
import { slow } from '../support/depth'
import { current, lastRelease, type Release } from '../support/last-release'

const key = 'compacted/eventual'

/** Types a text and deletes most of it. Returns the text. */
async function visit(
  { open, eventual, text }: Release,
  storage: ReturnType<Release['memoryStorage']>,
  letters: number,
) {
  const store = await open({ note: eventual(text()) }, { storage, replica: 'one', members: ['one'] })
  store.note.change(note => note.insert(0, 'x'.repeat(letters)))
  store.note.change(note => note.delete(0, letters - 1))
  const { value } = store.note
  expect(store.status().damaged).toEqual([])
  await store.close()
  return String(value)
}

test('release 0.3 leaves the record intact, and this release continues from it', slow, async () => {
  const [released, storage] = [await lastRelease(), current.memoryStorage()]
  await visit(released, storage, 1500)
  await visit(current, storage, 2)
  const record = storage.records().get(key)
  expect(record).toBeDefined()
  expect(await visit(released, storage, 2)).toBe('xxx')
  expect(await visit(current, storage, 2)).toBe('xxxx')
  expect(storage.records().get(key)).toEqual(record)
})
