// The search of `npm run check:wording` finds unusual phrases and names, and ignores data.

import { expect, test } from 'vitest'
import {
  findInCode,
  findInHovers,
  findInProse,
  findInShell,
  findLongLines,
  findReleases,
} from '../../scripts/check/wording-rules.mjs'

const phrasesOf = (found: { problem: string }[]) => found.map(({ problem }) => problem.split('"')[1])

test('a page is searched outside of its names, links and code', () => {
  const page = 'It gives\nback `others` [a link](ways.md), in place.\n```ts\nconst gone = 1 // a datum\n```'
  expect(phrasesOf(findInProse(page))).toEqual(['gives\nback', 'datum'])
})

const inCode = (code: string, path = 'test/a.ts') => phrasesOf(findInCode(path, code))

test('a comment is searched across its lines, and its sentences start with a verb or a noun', () => {
  expect(inCode('/**\n * What it has come\n * to. */')).toContain('What …')
  expect(inCode('/** It gives\n * back a value. */')).toHaveLength(1)
  expect(inCode('f(\n  // It gives\n  // back a value.\n)')).toHaveLength(1)
  expect(inCode('f() // Saved. Who waits is next.')).toEqual(['Who …'])
  expect(inCode('/** Returns what was saved. */')).toEqual([])
  expect(phrasesOf(findInShell('echo datum\n  # Begins anew.\n'))).toEqual(['anew'])
})

test('strings, patterns and expected values are not comments', () => {
  expect(inCode("f('ws://datum', /[//]datum/, `/* datum */`) // => 'gone'")).toEqual([])
})

test('test titles are searched, but not test data', () => {
  expect(inCode("test.each(['a datum'])('is followed in vain', () => f('a datum'))")).toEqual(['in vain'])
  expect(inCode('describe(`$\u007bname} is told`, f)')).toEqual(['told'])
})

test('declared names are searched word by word', () => {
  expect(inCode('function tellPeer(owed, allowed) { return peer.told }')).toEqual(['tellPeer', 'owed'])
})

test('inside the protocol, only the files about a subject declare names with its word', () => {
  const names = ['parts', 'rowsMarker', 'relayed', 'RoomLink', 'isBlank']
  const code = `let partial, ${names}`
  expect(inCode(code, 'src/guarantees/a.ts')).toEqual(names)
  expect(inCode(code, 'src/types/a.ts')).toEqual([])
  expect(inCode(`import type { Part } from './part'\n${code}`, 'src/protocol/outbox/a.ts')).toEqual([
    'relayed',
    'isBlank',
  ])
})

test('a line has at most 120 characters', () => {
  expect(findLongLines(`${'a'.repeat(120)}\n${'a'.repeat(121)}`)).toMatchObject([{ index: 121 }])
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
  expect(phrasesOf(findInHovers('/** Release 4cafbd4 cannot read it. */'))).toEqual(['4cafbd4'])
})

test('a message is a literal of src/ with a space', () => {
  const code = "fail('gone', `The store $\u007bname} began anew.`)"
  expect(inCode(code, 'src/a.ts')).toEqual(['anew'])
})
