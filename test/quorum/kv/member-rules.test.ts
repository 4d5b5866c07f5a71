// The rules that compare a client's list of servers with the records on those servers.

import { expect, test } from 'vitest'
import { checkList, type ListVerdict, type ServerView } from '../../../src/quorum/kv/member-rules'
import type { Marker } from '../../../src/quorum/kv/server-records'
import { naming } from '../../support/naming'

/** The state of a server's marker, the names in that marker, and the stored list. Each letter is a name. */
type Views = Record<string, `${Marker['state']}${string}` | ''>

function viewOf(text: string): ServerView {
  const [state, joined = '', members] = text.split(' ')
  return {
    marker: state ? { id: 'id', state: state as Marker['state'], joined: [...joined] } : undefined,
    members: members === undefined ? undefined : [...members],
  }
}

function verdictOf(names: string, views: Views, formerNames = ''): ListVerdict {
  const client = { names: [...names], formerNames: [...formerNames], needed: 2, write: 2 }
  return checkList(client, new Map(Object.entries(views).map(([server, text]) => [server, viewOf(text)])))
}

const used = 'original abc abc'
const five = 'original abcde'

test.each<[string, boolean, Views]>([
  ['a quorum that lists all members', true, { a: used, b: used }],
  ['one server', false, { a: used, b: '' }],
  ['a second server that is still joining', false, { a: used, b: 'undecided abc abc' }],
  ['a member that has not joined', false, { a: 'original ab abc', b: 'original ab abc' }],
  ['a second server of another list', false, { a: used, b: 'original abc ab' }],
])('with %s, the list is established: %s', (_, expected, views) => {
  expect(verdictOf('abc', views).isEstablished).toBe(expected)
})

test.each<[string, string, Views]>([
  ['stores another list', 'a', { a: 'original abd abd', b: used, c: used }],
  ['stores a part of the list', 'a', { a: 'original ab ab', b: used, c: used }],
  ['stores a longer list', 'a', { a: 'original abc abcd', b: used, c: used }],
  ['has joined only unknown servers', 'a', { a: 'original xy', b: used, c: used }],
  ['has joined one known server', '', { a: 'original ax', b: used, c: used }],
  ['has joined all members and one more', '', { a: 'original abcx', b: used, c: used }],
  ['is still joining', '', { a: 'undecided x', b: used, c: used }],
  ['is empty', '', { a: '', b: used, c: used }],
])('a server that %s leaves the other servers usable, and these foreign: "%s"', (_, foreign, views) => {
  expect(verdictOf('abc', views)).toMatchObject({ refusal: undefined, members: [...'abc'], foreign: [...foreign] })
})

test.each<[string, string, Views, string | undefined, string]>([
  ['no records', 'abc', { a: '', b: '' }, 'abc', ''],
  ['one new name', 'abd', { a: used, b: used, d: '' }, 'abc', ''],
  ['two new names for servers in use', 'aBC', { a: used, B: used, C: used }, 'abc', ''],
  ['two empty members', 'abc', { a: used, b: '', c: '' }, 'abc', ''],
  ['markers of all members', 'abc', { a: 'original abc' }, 'abc', ''],
  ['markers of as many other names', 'ABC', { A: 'original abc', B: 'original abc' }, 'abc', ''],
  ['a server that is joining', 'abc', { a: 'original ab', c: 'undecided' }, 'abc', ''],
  ['a server that was never reached', 'abc', { a: 'original ab', b: 'original ab', c: '' }, undefined, 'c'],
  ['markers of one more server', 'abc', { a: 'original abcd', b: 'original abcd' }, undefined, ''],
  ['two replaced servers', 'ade', { a: five, d: 'restored abcde', e: 'restored abcde' }, 'ade', ''],
  ['a replacement that is not in the list', 'abx', { a: 'original abcd', x: 'restored abcd' }, undefined, 'x'],
  ['all servers renamed', 'ABC', { A: 'original abcABC', B: 'original abcABC' }, undefined, ''],
])('accepts %s', (_, names, views, members, unlisted) => {
  const expected = { refusal: undefined, members: members && [...members], unlisted: [...unlisted], foreign: [] }
  expect(verdictOf(names, views)).toMatchObject(expected)
})

test.each<[string, string, Views, string]>([
  ['a stored list of another length', 'abc', { a: 'original a ba', b: '' }, 'ab'],
  ['an unrelated server without a quorum against it', 'abc', { a: used, b: 'original yx' }, 'xy'],
  ['a write quorum of empty new servers', 'ade', { a: used, d: '', e: '' }, 'abc'],
  ['a write quorum of emptied new servers', 'ade', { a: used, d: 'emptied abc', e: 'emptied abc' }, 'abc'],
  ['too few servers that were ever used', 'abc', { a: 'original a' }, 'a'],
  ['two servers fewer', 'abc', { a: five, b: five }, 'abcde'],
  ['two servers fewer, after repairs', 'abc', { a: five, b: 'restored abcde', c: 'restored abcde' }, 'abcde'],
  ['half of the servers', 'aBC', { a: 'original abcABC', B: 'original abcABC' }, 'ABCabc'],
  ['the last three of seven servers', 'efg', { e: 'original abcdefg', f: 'original abcdefg' }, 'abcdefg'],
])('refuses %s, and names both lists', (_, names, views, before) => {
  const quoted = (list: string[]) => list.map(name => `"${name}"`).join(', ')
  expect(verdictOf(names, views).refusal).toMatch(naming(` ${quoted([...before])} `, quoted([...names].sort())))
})

test('former names explain a longer list, unless the client still uses them', () => {
  const views: Views = { a: five, b: five }
  expect(verdictOf('abc', views).refusal).toContain('formerNames')
  for (const formerNames of ['de', 'ade'])
    expect(verdictOf('abc', views, formerNames)).toMatchObject({ refusal: undefined, members: [...'abc'] })
})
