// Pins the formats of descriptions, named records and strong layouts. formats.json was written by two versions in turn:
// never rewrite it.

import { readFileSync } from 'node:fs'
import { causal, eventual, list, orMap, pnCounter, strong, struct } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import type { StorageSession } from 'meldkit/store'
import { expect, test } from 'vitest'
import { root } from '../../support/source'
import { withVersions } from './support'

const { records, exported } = JSON.parse(readFileSync(`${root}test/protocol/schema-versions/formats.json`, 'utf8'))
const bytes = (text: string) => new Uint8Array(Buffer.from(text, 'base64'))

test(
  'a third version opens them, and exports the same bytes',
  withVersions(async ({ start, wait }) => {
    const storage = memoryStorage()
    const session = (await storage.open()) as StorageSession
    await session.write(records.map(([key, text]: [string, string]) => ({ key, value: bytes(text) })))
    await session.close()
    // The stored rows also have a title.
    const Row = struct({ amount: pnCounter() })
    const store = await start({ items: eventual(orMap(Row)), log: causal(list(Row)), best: strong(Row) }, 'a', {
      storage,
      members: ['a'],
    })
    expect([store.items.value.get('1'), store.log.value[0]]).toEqual([{ amount: 3 }, { amount: 4 }])
    expect(await wait(store.best.read())).toMatchObject({ value: { amount: 5 } })
    expect(store.export()).toEqual(bytes(exported))
  }),
)
