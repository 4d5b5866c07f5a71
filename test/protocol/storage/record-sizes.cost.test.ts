// A start takes the sizes of large records from a list, and measures them only if that fails.

import { eventual, lwwRegister, orMap, struct } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { lastRelease } from '../../support/last-release'
import { stepsSinceLastCount } from '../../support/steps'
import { bytesIn, noise, storageWith } from './support/bloat'

const schema = { rows: eventual(orMap(struct({ title: lwwRegister('') }))) }
const sole = { replica: 'main', members: ['main'] }
const key = 'sizes/eventual'
const old = await lastRelease()

/** Returns the records of 3,000 rows, which were written in some portions. */
async function written(portions: number): Promise<Map<string, Uint8Array>> {
  const storage = memoryStorage()
  const store = await open(schema, { storage, ...sole })
  for (let portion = 0; portion < portions; portion++)
    await store.rows
      .change(rows => {
        for (let row = portion; row < 3000; row += portions) rows.at(`${row}`).title.set(noise(row, 100))
      })
      .reached('saved')
  await store.close()
  return new Map(storage.records())
}

async function measuringSteps(records: ReadonlyMap<string, Uint8Array>): Promise<number> {
  const storage = await storageWith(records)
  stepsSinceLastCount()
  const store = await open(schema, { storage, ...sole })
  const steps = stepsSinceLastCount(url => url.includes('heap-size'))
  await store.close()
  return steps
}

test.each([1, 5])('a start measures the rows of %i records once instead of twice', slow, async portions => {
  const records = await written(portions)
  const steps = await measuringSteps(records)
  records.delete(key)
  expect(steps).toBeLessThan(0.55 * (await measuringSteps(records)))
})

test.each(['intact', 'absent', 'cut', 'torn'])(
  'a deletion of release 0.3 is found if the list is %s',
  slow,
  async kind => {
    const records = await written(5)
    if (kind === 'absent') records.delete(key)
    if (kind === 'cut') records.set(key, records.get(key)!.slice(0, -1))
    const storage = await storageWith(records)
    const rows = old.eventual(old.orMap(old.struct({ title: old.lwwRegister('') })))
    const before = await old.open({ rows }, { storage, ...sole })
    before.rows.change(rows => {
      for (let row = 1500; row < 3000; row++) rows.delete(`${row}`)
    })
    await before.close()
    expect(storage.records().get(key)).toEqual(records.get(key))
    if (kind === 'torn') storage.damage(key)
    const store = await open(schema, { storage, ...sole })
    expect([store.rows.value.size, store.status().damaged]).toEqual([1500, []])
    await store.close()
    expect(bytesIn(storage.records())).toBeLessThan(0.6 * bytesIn(records))
  },
)
