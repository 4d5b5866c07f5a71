// The parts of a room client, with scripted neighbors.

import { describe, expect, test, vi } from 'vitest'
import { newListCopy } from '../../../src/rooms/client/list-copy'
import type { Listed } from '../../../src/rooms/client/room-list'
import { clientUser } from '../../../src/rooms/client/user'

const closed = (count: number): Listed => ({ count, isOpen: false })

describe('a copy of the list of rooms', () => {
  const snapshot = (revision: number, rooms: Record<string, Listed>) => ({
    revision,
    rooms: new Map(Object.entries(rooms)),
    userPaths: ['notes'],
  })

  test('takes only later revisions, or a new list', () => {
    const changed = vi.fn()
    const copy = newListCopy(changed)
    const counts = [0, 2, 2, 1, 1].map((revision, at) => {
      copy.adopt(snapshot(revision, { a: closed(at + 1) }), at === 4)
      return copy.snapshot.rooms.get('a')?.count
    })
    expect([counts, changed.mock.calls.length]).toEqual([[1, 2, 2, 2, 5], 3])
  })

  test('shows an assumed count until the stored one changes, or the assumption ends', () => {
    const changed = vi.fn()
    const copy = newListCopy(changed)
    const shown = () => [...copy.snapshot.rooms].map(([key, { count }]) => key + count).join()
    copy.adopt(snapshot(1, { a: closed(1), b: closed(1), c: closed(1) }))
    for (const key of 'abcd') copy.assume(key, closed(key === 'c' ? 0 : 5))
    expect(shown()).toBe('a5,b5,d5')
    copy.adopt(snapshot(2, { a: closed(2), b: closed(1), c: closed(1) }))
    changed.mockClear()
    for (const key of 'dd') copy.assume(key, undefined)
    expect([shown(), changed.mock.calls.length]).toEqual(['a2,b5', 1])
    copy.forgetAssumed()
    expect(shown()).toBe('a2,b1,c1')
  })

  test('restores all known rooms, and marks those with unsent changes as open', () => {
    const copy = newListCopy(() => {})
    copy.adopt(snapshot(1, { sent: closed(1) }))
    copy.adopt(snapshot(2, { unsent: closed(1), newer: closed(1) }))
    const draft = { rooms: new Map([['newer', closed(7)]]), userPaths: new Set<string>() }
    copy.restore(draft as never)
    expect([Object.fromEntries(draft.rooms), [...draft.userPaths]]).toEqual([
      { sent: closed(0), unsent: { count: 0, isOpen: true }, newer: closed(7) },
      ['notes'],
    ])
  })
})

describe('the user of a client', () => {
  test.each([
    [[], { user: 'bob' }, false],
    [['other'], { user: 'bob' }, true],
    [['notes'], { write: true }, false],
  ])('with the known paths %j takes %j for a stranger: %s', (userPaths, grant, expected) => {
    const user = clientUser('ann', { snapshot: { userPaths } } as never, 'notes')
    expect(user.isStranger(grant as never, { state: () => ({}) } as never)).toBe(expected)
  })

  test.each([
    ['ann', [], ['notes']],
    ['bob', [], []],
    ['ann', ['notes'], []],
  ])('a client that is admitted as %s with the known paths %j adds %j', (id, known, added) => {
    const userPaths = new Set()
    const edit = async (change: (draft: object) => void) => change({ userPaths })
    clientUser('ann', { snapshot: { userPaths: known }, edit } as never, 'notes').admitted(id)
    expect([...userPaths]).toEqual(added)
  })
})
