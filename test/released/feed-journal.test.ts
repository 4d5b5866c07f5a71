// The journal of a feed that was down for 36 writes. Write n changed row n, and record 4 holds the writes 2 to 4.

import { expect, test } from 'vitest'
import { openJournal } from '../../src/rooms/feeds/journal'
import { applyChanges } from '../../src/rooms/records'

const head = 'e84af9492e080415666c6f6f7211156c697665730701070211856669727374166e756d62657235157368617065857368617065'
const mergedBy = {
  '7355b2a': '4d068fa10e0701070284726f77730703121314',
  // Pinned because 7355b2a must read it after a rollback. It ignores the last list, which has the ages of the rows.
  today: 'e577b9d8130701070384726f777307031213140703121110',
}

const rowsAfter = (number: number, merged: string) => {
  const records = new Map([
    ['feed/sql/head', Buffer.from(head, 'hex')],
    ['feed/sql/4', Buffer.from(merged, 'hex')],
  ])
  const journal = openJournal('sql', 'shape', 'second', records, true)
  return [...journal.between(journal.numberOf(`${number}.first`)!, 37).get('rows')!]
}

test('a feed misses no row of a record that 7355b2a has merged', () => {
  expect([1, 3].map(number => rowsAfter(number, mergedBy['7355b2a']))).toEqual(Array(2).fill([2, 3, 4]))
})

test('a merged record only adds the ages of its rows', () => {
  const records = new Map<string, Uint8Array>()
  const journal = openJournal('sql', 'shape', 'first', records, true)
  for (let n = 1; n <= 37; n++) applyChanges(records, journal.append(new Map([['rows', new Set([n])]]), undefined))
  expect(Buffer.from(records.get('feed/sql/4')!).toString('hex')).toBe(mergedBy.today)
  expect(rowsAfter(3, mergedBy.today)).toEqual([4])
})
