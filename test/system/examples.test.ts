// Runs each file of examples/, with its assertions and `// => value` comments (see test/support/claims.ts). Larger
// programs have their own folders and tests.
// @module-tag slow

import { expect, test } from 'vitest'
import { filesIn, root } from '../support/source'

const files = ['.ts', '.tsx']
  .flatMap(ending => filesIn('examples', ending))
  .filter(path => !path.includes('/') || path.startsWith('which/'))

test.each(files)('examples/%s runs', async file => {
  await import(/* @vite-ignore */ `${root}examples/${file}`)
})

test('there are examples', () => {
  expect(files).not.toEqual([])
})
