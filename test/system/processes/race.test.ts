// The race for seats on one process with LevelDB. `test/system/servers/rooms-race.test.ts` has two over PostgreSQL.
// @module-tag search

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished, test } from 'vitest'
import { race } from './support/race'

test('200 clients buy 2,000 seats once each, while their server is killed ten times', { timeout: 300_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-race-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))
  return race(1, 'level', folder)
})
