// The lowest versions of peer dependencies, and why an older one does not work.

import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { root } from './support/source'

const read = (file: string) => JSON.parse(readFileSync(`${root}${file}`, 'utf8'))

test.each([
  ['ws', '^8.3.0', 'older ones lack pause and resume, which backpressure calls'],
  ['pg', '^8.0.3', 'older ones never connect on Node 14 or newer'],
])('%s is %s: %s', (name, range) => {
  expect(read('package.json').peerDependencies[name]).toBe(range)
  expect(read('package-lock.json').packages[''].peerDependencies[name]).toBe(range)
})
