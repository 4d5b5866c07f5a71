// `npm run docs:sync` fills the code fences of README.md and docs/ from examples/, and the tables from src/. With
// `--check` it writes nothing, and fails if a fence or table is outdated or has no source.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from './ensure-install.mjs'
import { pages, sourceReader, syncPage } from './fences.mjs'
import { importTs } from './run-ts.mjs'
import { tableMaker } from './tables.mjs'

const isCheck = process.argv.includes('--check')
const isDifference = problem => /the (fence|table) differs from/.test(problem)
const { instruments } = await importTs('src/runtime/telemetry/instruments.ts')
const { uses } = await importTs('examples/uses/index.ts')
const specification = await importTs('test/system/specification/spec.ts')
const tableOf = tableMaker(root, { ...(await importTs('src/index.ts')), instruments, uses, specification })
let failed = 0

for (const page of pages(root)) {
  const before = readFileSync(join(root, page), 'utf8')
  const { text, problems } = syncPage(before, sourceReader(root), name => tableOf(name, page))
  if (!isCheck && text !== before) {
    writeFileSync(join(root, page), text)
    console.log(`${page}: written`)
  }
  for (const problem of problems.filter(problem => isCheck || !isDifference(problem))) {
    console.error(`${page}, ${problem}`)
    failed++
  }
}

if (failed > 0) process.exitCode = 1
else console.log('docs: every fence and table is as its source says.')
