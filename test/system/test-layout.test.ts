// Checks that test/ mirrors src/, so that the path of a source file leads to its tests.

import { posix } from 'node:path'
import { expect, test } from 'vitest'
import { slow } from '../support/depth'
import { filesIn } from '../support/source'

/** The folders directly in test/ that mirror nothing. */
const ownFolders = ['system', 'support', 'released']

/** Any mirrored folder may have these, for helpers and data. */
const helperFolders = ['support', 'mutants', 'fixtures', 'golden']

/** The files that may be directly in test/. */
const topFiles = ['setup.ts', 'index.test.ts']

/** Returns a message for each misplaced file. The paths start in test/ and in src/. */
function layoutProblems(tests: readonly string[], sources: readonly string[]): string[] {
  return tests.flatMap(path => {
    if (!path.includes('/')) return topFiles.includes(path) ? [] : `test/${path}: move it into a folder`
    const names = posix.dirname(path).split('/')
    if (ownFolders.includes(names[0]!)) return []
    const helpersAt = names.findIndex((name, depth) => depth > 0 && helperFolders.includes(name))
    const folder = `${(helpersAt === -1 ? names : names.slice(0, helpersAt)).join('/')}/`
    return sources.some(source => source.startsWith(folder)) ? [] : `test/${path}: src/${folder} does not exist`
  })
}

test('every folder of test/ is a folder of src/, or holds system tests, helpers or data', slow, () => {
  const tests = ['.ts', '.tsx', '.json'].flatMap(ending => filesIn('test', ending))
  expect(layoutProblems(tests, filesIn('src', '.ts'))).toEqual([])
})

test.each([
  ['crdt/maps.test.ts', 'src/crdt/ does not exist'],
  ['types/maps/a.test.ts', 'src/types/maps/ does not exist'],
  ['types/maps/support/a.ts', 'src/types/maps/ does not exist'],
  ['mutants/a.ts', 'src/mutants/ does not exist'],
  ['maps.test.ts', 'move it into a folder'],
])('the rule rejects test/%s', (path, problem) => {
  expect(layoutProblems([path], ['types/or-map.ts'])).toEqual([`test/${path}: ${problem}`])
})
