// `npm run check:wording [-- path…]`: fails if a page, a hover text or a message has a phrase that scripts/wording.mjs lists.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ensureBuilt } from './build.mjs'
import { root } from './ensure-install.mjs'
import { pages } from './fences.mjs'
import { findInHover, findInMessages, findInProse, findReleases } from './wording.mjs'

const prefixes = process.argv.slice(2)
const isWanted = path => prefixes.length === 0 || prefixes.some(prefix => path.startsWith(prefix))
const read = path => readFileSync(join(root, path), 'utf8')
const filesIn = (folder, ending) =>
  readdirSync(join(root, folder), { recursive: true })
    .filter(path => path.endsWith(ending))
    .map(path => `${folder}/${path.replaceAll('\\', '/')}`)
const commentsOf = code => [...code.matchAll(/(?<=^|\s)\/\*\*.*?\*\//gs)]
const wordsOf = comment => comment.replace(/[\s*]+/g, ' ')

let count = 0
function report(path, text, found) {
  for (const { index, problem } of found.sort((a, b) => a.index - b.index))
    console.error(`${path}:${text.slice(0, index).split('\n').length}: ${problem}`)
  count += found.length
}

for (const page of pages(root).filter(isWanted)) {
  const text = read(page)
  report(page, text, [...findInProse(text), ...findReleases(page, text)])
}

const sources = filesIn('src', '.ts').filter(isWanted)
if (sources.length > 0) {
  await ensureBuilt()
  // A doc comment is a hover text if the published declarations have it.
  const hovers = new Set(
    filesIn('dist', '.d.cts').flatMap(path => commentsOf(read(path)).map(([text]) => wordsOf(text))),
  )
  for (const path of sources) {
    const code = read(path)
    const inHovers = commentsOf(code)
      .filter(([text]) => hovers.has(wordsOf(text)))
      .flatMap(({ 0: text, index }) => findInHover(text).map(found => ({ ...found, index: index + found.index })))
    report(path, code, [...inHovers, ...findInMessages(code)])
  }
}

if (count > 0) process.exitCode = 1
console.log(`wording: ${count} phrases to rewrite.`)
