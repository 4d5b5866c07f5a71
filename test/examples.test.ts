// Runs each file of examples/, with its assertions and `// => value` comments (see support/claims.ts). Larger programs
// have their own folders and tests.

import { expect, test } from 'vitest'
import { isDeep, isSearch } from './support/depth'
import { filesIn, root } from './support/source'

/** One starts a database, and the other checks laws. */
const slow = ['postgres.ts', 'laws.ts']
const files = ['.ts', '.tsx']
  .flatMap(ending => filesIn('examples', ending))
  .filter(path => !path.includes('/') || path.startsWith('which/'))
  .filter(path => (slow.includes(path) ? isDeep : !isSearch))

test.each(files)('examples/%s runs', async file => {
  await import(/* @vite-ignore */ `${root}examples/${file}`)
})

test('there are examples', () => {
  expect(files).not.toEqual([])
})
