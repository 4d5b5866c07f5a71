// Runs each file of examples/, with its assertions and `// => value` comments (see test/support/claims.ts). Larger
// programs have their own folders and tests.
// @module-tag slow

import { readFileSync } from 'node:fs'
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

test('no example expects an error in a comment, since it would end there when a reader runs it', () => {
  expect(files.filter(file => readFileSync(`${root}examples/${file}`, 'utf8').includes('// => throws'))).toEqual([])
})
