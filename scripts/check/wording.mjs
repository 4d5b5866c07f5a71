// `npm run check:wording [-- path…]`: fails on the phrases, names and long lines that scripts/check/wording-rules.mjs
// finds.

import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { ensureBuilt } from '../build/build.mjs'
import { root } from '../ensure-install.mjs'
import { pages } from '../fences.mjs'
import { findInCode, findInHovers, findInProse, findInShell, findLongLines, findReleases } from './wording-rules.mjs'

process.chdir(root)
const prefixes = process.argv.slice(2)
const isWanted = path => prefixes.length === 0 || prefixes.some(prefix => path.startsWith(prefix))

let count = 0
function check(paths, find) {
  for (const path of paths.filter(isWanted)) {
    const text = readFileSync(path, 'utf8')
    for (const { index, problem } of find(path, text).sort((a, b) => a.index - b.index)) {
      console.error(`${path}:${text.slice(0, index).split('\n').length}: ${problem}`)
      count++
    }
  }
}

const sources = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], { encoding: 'utf8' })
  .split('\n')
  .filter(path => /\.[cm]?[jt]sx?$/.test(path) && existsSync(path))

check(pages(root), (path, text) => [...findInProse(text), ...findReleases(path, text)])
check(sources, (path, code) => [...findInCode(path, code), ...findLongLines(code)])
check(['.ci/run'], (_, script) => [...findInShell(script), ...findLongLines(script)])
if (isWanted('dist/')) {
  await ensureBuilt()
  const declarations = readdirSync('dist', { recursive: true }).filter(path => path.endsWith('.d.cts'))
  check(
    declarations.map(path => `dist/${path}`),
    (_, text) => findInHovers(text),
  )
}

if (count > 0) process.exitCode = 1
console.log(`wording: ${count} phrases to rewrite.`)
