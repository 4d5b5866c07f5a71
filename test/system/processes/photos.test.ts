import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { program } from './support/bundle'

test('a photo of 1.3 MB is imported, replaced, merged and reloaded in a heap of 64 MB', async () => {
  const args = ['--max-old-space-size=64', await program('photos'), '1000000']
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 120_000 })
  expect(status, stderr.slice(0, 1000)).toBe(0)
})
