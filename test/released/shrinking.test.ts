// The storages of all releases shrink without a change of their values, and release 0.3 opens the result.

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as current from 'meldkit'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { type LocalHandle, open } from 'meldkit/store'
import { beforeAll, describe, expect, test } from 'vitest'
import { bytesIn, noise, storageWith } from '../protocol/storage/support/bloat'
import { slow } from '../support/depth'
import { lastRelease, type Release } from '../support/last-release'
import { root } from '../support/source'
import { plain } from './plain'
import { schemaOf } from './schema'

const folder = join(root, 'test/released')
const versions = readdirSync(folder, { withFileTypes: true }).flatMap(entry => (entry.isDirectory() ? entry.name : []))

/** Opening a folder changes it, so this reads a copy. */
async function recordsOf(version: string): Promise<ReadonlyMap<string, Uint8Array>> {
  const copy = mkdtempSync(join(tmpdir(), 'meldkit-released-'))
  try {
    cpSync(join(folder, version, 'disk/a'), copy, { recursive: true })
    const session = await classicLevelStorage(copy).open()
    if (!('records' in session)) throw new Error('The copy is locked.')
    await session.close()
    return session.records
  } finally {
    rmSync(copy, { recursive: true, force: true })
  }
}

describe('a storage that release 0.3 has bloated', slow, () => {
  let old: Release
  beforeAll(async () => {
    old = await lastRelease()
  })

  test.each(versions)('shrinks with the values of %s', async version => {
    const { shown } = JSON.parse(readFileSync(join(folder, version, 'written.json'), 'utf8'))
    const names = Object.keys(shown).filter(name => /^(eventual|causal) /.test(name))
    const storage = await storageWith(await recordsOf(version))
    const options = { replica: 'a', members: ['a', 'b', 'c'], storage }
    const expectValues = (store: object) => {
      for (const name of names) expect(plain(Reflect.get(store, name).value), name).toEqual(shown[name])
    }

    const before = await old.open(schemaOf(old as typeof current), options)
    for (const name of ['eventual addWinsSet', 'causal addWinsSet']) {
      const set = Reflect.get(before, name) as unknown as LocalHandle<current.AddWinsSet<string>>
      await set.change(edit => edit.add(noise(1, 200_000))).reached('saved')
      await set.change(edit => edit.delete(noise(1, 200_000))).reached('saved')
    }
    await before.close()
    expect(bytesIn(storage.records())).toBeGreaterThan(300_000)

    for (const [library, start] of [
      [current, open],
      [current, open],
      [old as typeof current, old.open],
    ] as const) {
      const store = await start(schemaOf(library), options)
      expectValues(store)
      expect([store.status().damaged, store.status().kept]).toEqual([[], []])
      await store.close()
      expect(bytesIn(storage.records())).toBeLessThan(20_000)
    }
  })
})
