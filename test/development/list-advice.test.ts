// Users copy the code of guides, hover texts, examples and starters, so its movable lists must be safe to undo.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { pages } from '../../scripts/fences.mjs'
import { slow } from '../support/depth'
import { filesIn, root } from '../support/source'

/** Returns the calls of `movableList` that have a row type, but no `onConflict` of their own. */
function unsafeCalls(text: string): string[] {
  return [...text.matchAll(/\bmovableList(<[^(\n]*>)?\((?!\))/g)].flatMap(match => {
    let own = ''
    let end = match.index + match[0].length
    for (let depth = 1; depth > 0 && end < text.length; end++) {
      depth += Number(text[end] === '(') - Number(text[end] === ')')
      if (depth === 1) own += text[end]
    }
    return /onConflict: ['"](keep|delete)/.test(own) ? [] : text.slice(match.index, end)
  })
}

function examplesIn(folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap(entry => {
    if (/^(node_modules$|dist$|\.)/.test(entry.name)) return []
    return entry.isDirectory() ? examplesIn(join(folder, entry.name)) : join(folder, entry.name)
  })
}

const read = (path: string): string => readFileSync(join(root, path), 'utf8')

test('each movableList of records in a guide, an example or a starter has onConflict', () => {
  for (const path of [...pages(root), ...examplesIn('examples')]) expect(unsafeCalls(read(path)), path).toEqual([])
})

test('each movableList of records in a hover text has onConflict', slow, () => {
  for (const path of filesIn('src', '.ts'))
    expect(unsafeCalls(`${read(`src/${path}`).match(/\/\*\*.*?\*\//gs)}`), path).toEqual([])
})

test.each([
  ['movableList<string>()', 0],
  ["movableList(struct({ a: text() }),\n{ onConflict: 'keep' })", 0],
  ['movableList(Row)', 1],
  ["movableList(orMap(Row, { onConflict: 'keep' }))", 1],
  ["orMap(movableList(Row), { onConflict: 'keep' })", 1],
])('the rule can fail: %j has %i unsafe calls', (code, count) => {
  expect(unsafeCalls(code)).toHaveLength(count)
})
