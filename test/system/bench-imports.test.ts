// The imports of bench/. Most of it needs packages of its own, so the project's type check does not read it.
// @module-tag slow

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path/posix'
import { expect, test } from 'vitest'
import { cycles, importsOf } from '../support/architecture'
import { filesIn, root, source } from '../support/source'

const paths = readdirSync(`${root}bench`, { withFileTypes: true })
  .filter(({ name }) => name !== 'node_modules' && !name.startsWith('.'))
  .flatMap(entry =>
    entry.isDirectory() ? filesIn(`bench/${entry.name}`, '.ts').map(path => `${entry.name}/${path}`) : [entry.name],
  )
  .filter(path => path.endsWith('.ts'))
const files = paths.map(path => source(path, readFileSync(`${root}bench/${path}`, 'utf8')))

test('the files and folders of bench/ form no cycles', () => {
  expect(paths).toEqual(expect.arrayContaining(['table.ts', 'store/main.ts']))
  expect(cycles(files, { folders: {}, entries: {} })).toEqual([])
})

test('every relative import names a file', () => {
  const targets = files.flatMap(file =>
    importsOf(file)
      .filter(({ name }) => name.startsWith('.'))
      .map(({ name }) => join('bench', dirname(file.path), name)),
  )
  expect(targets.filter(path => !existsSync(root + path) && !existsSync(`${root}${path}.ts`))).toEqual([])
})
