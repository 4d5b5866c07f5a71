// Real stores of release 0.3 sync in both directions with a room that writes snapshots, compacts and hashes its past
// writers all the time. Each history has offline edits, reconnects, restarts and a restored backup.
// @module-tag slow

import { beforeAll, expect, test } from 'vitest'
import { byDepth } from '../support/depth'
import { lastRelease, type Release } from '../support/last-release'
import { mixes, runMixedRoom } from './mixed-room'

const seeds = byDepth(1, 5, 200)

let released: Release
beforeAll(async () => {
  released = await lastRelease()
})

const cases = Object.entries(mixes).flatMap(([name, mix]) =>
  ['all rows', 'rows on demand'].map(rows => [name, rows, mix] as const),
)

test.each(cases)(
  'all stores end with the right values: %s, %s',
  async (name, rows, mix) => {
    const occurred = new Set<string>()
    for (let seed = 1; seed <= seeds; seed++) {
      const outcome = await runMixedRoom(released, mix, rows === 'rows on demand', seed)
      expect(outcome.problems, `Seed ${seed}\n${outcome.trace.join('\n')}`).toEqual([])
      for (const note of outcome.occurred) occurred.add(note)
    }
    const hasNewServer = name !== 'new clients with a server of 0.3'
    const wanted = [
      ...['snapshot', 'hash matched', ...(hasNewServer ? ['compacted'] : [])],
      ...(hasNewServer && rows === 'rows on demand' ? ['past writers left out'] : []),
    ]
    expect(wanted.filter(note => !occurred.has(note))).toEqual([])
  },
  30_000 * seeds,
)
