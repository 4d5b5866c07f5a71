// Each `.story` file holds events, and the indented output that they cause. `npx vitest -u system/stories` records it.

import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { runScript } from './script'

const stories = readdirSync(import.meta.dirname).filter(name => name.endsWith('.story'))

test.each(stories)('%s', async name => {
  const path = `${import.meta.dirname}/${name}`
  await expect(runScript(readFileSync(path, 'utf8').replace(/^ .*\n/gm, ''))).toMatchFileSnapshot(path)
})
