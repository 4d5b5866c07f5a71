// The entry points of scripts/entries.mjs. `npm run check:package` has the checks that need a build.

import { spawnSync } from 'node:child_process'
import * as main from 'meldkit'
import { expect, test } from 'vitest'
import { entries, moved } from '../../scripts/entries.mjs'
import { slow } from '../support/depth'
import { root } from '../support/source'

test('package.json and tsconfig.json have the entry points of the list', slow, () => {
  const { status, stderr } = spawnSync(process.execPath, [`${root}scripts/entries-sync.mjs`, '--check'], {
    encoding: 'utf8',
  })
  expect(status, stderr).toBe(0)
})

test.each(moved)('meldkit exports the same values as %s', async entry => {
  const values = Object.entries(await import(/* @vite-ignore */ `${root}${entries[entry as keyof typeof entries]}`))
  expect(values).not.toEqual([])
  expect(values.filter(([name, value]) => Reflect.get(main, name) !== value)).toEqual([])
})
