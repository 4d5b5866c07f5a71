// The search of `npm run check:wording` finds phrases in prose, and ignores names and code.

import { expect, test } from 'vitest'
import { type Finding, findInHover, findInMessages, findInProse, findReleases } from '../scripts/wording.mjs'

const phrasesOf = (found: Finding[]) => found.map(({ problem }) => problem.split('"')[1])

test('a page is searched outside of its names, links and code', () => {
  const page = 'It gives\nback `others` [a link](ways.md), in place.\n```ts\nconst gone = 1 // a datum\n```'
  expect(phrasesOf(findInProse(page))).toEqual(['gives\nback', 'datum'])
})

test('a hover text is searched across its lines, and starts with a verb or a noun', () => {
  expect(phrasesOf(findInHover('/**\n * What it has come\n * to. */'))).toContain('What …')
  expect(findInHover('/** It gives\n * back a value. */')).toHaveLength(1)
  expect(findInHover('/** Returns what was saved. */')).toEqual([])
})

test('only the upgrade guide, the changelog and the internals name commits and earlier releases', () => {
  const page = 'Release 4cafbd4, `0ea9a66`, an earlier\nrelease and Meldkit 0.1. Release the lock, 1000000 defaced.'
  expect(phrasesOf(findReleases('docs/undo.md', page))).toEqual([
    '4cafbd4',
    '0ea9a66',
    'earlier\nrelease',
    'Meldkit 0.1',
  ])
  for (const path of ['docs/upgrading.md', 'docs/internals/node.md', 'CHANGELOG.md'])
    expect(findReleases(path, page)).toEqual([])
  expect(phrasesOf(findInHover('/** Release 4cafbd4 cannot read it. */'))).toEqual(['4cafbd4'])
})

test('a message is a literal with a space, not a name or a comment', () => {
  const code = "// Ask again.\nfail('gone', `The store $\u007bname} began anew.`)"
  expect(phrasesOf(findInMessages(code))).toEqual(['anew'])
})
