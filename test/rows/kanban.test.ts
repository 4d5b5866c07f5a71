// The board of docs/kanban.md, with two users who work offline and then sync.

import { setRow } from 'meldkit/rows'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Store } from 'meldkit/store'
import { expect, test } from 'vitest'
import { columns, positionAt, schema } from '../../examples/kanban'
import { network } from './support'

type Board = Store<typeof schema>
type Work = (board: Board) => void

const move = (board: Board, id: string, column: string, index: number) =>
  board.cards.change(cards => setRow(cards, id, { position: positionAt(board, id, column, index) }))

const shown = (board: Board) =>
  Object.fromEntries([...columns(board.cards.value)].map(([name, cards]) => [name, cards.slice().map(([id]) => id)]))

/** Starts with a, b and c to do. Returns Ann's board once both users have all changes. */
async function afterOffline(ofAnn: Work, ofBob: Work): Promise<Board> {
  const net = network(schema)
  const server = await net.open('server')
  for (const id of ['c', 'b', 'a']) move(server, id, 'todo', 0)
  const users = Object.entries({ ann: ofAnn, bob: ofBob }).map(([name, work]) => ({
    name,
    work,
    storage: memoryStorage(),
  }))
  for (const { name, work, storage } of users) {
    const online = await net.open(name, { storage })
    await online.synced()
    await online.close()
    const offline = await net.open(name, { storage, peers: [] })
    work(offline)
    await offline.close()
  }
  const boards = await Promise.all(users.map(({ name, storage }) => net.open(name, { storage })))
  for (const board of [...boards, ...boards]) await board.synced()
  const [ann, bob] = boards as [Board, Board]
  expect(shown(ann)).toEqual(shown(bob))
  return ann
}

test('a card that two users move is in one column, at the position that one of them chose', async () => {
  const positions: unknown[] = []
  const moveTo = (column: string, index: number) => (board: Board) => {
    move(board, 'a', column, index)
    positions.push(board.cards.value.get('a')?.position)
  }
  const board = await afterOffline(moveTo('done', 0), moveTo('todo', 2))
  expect([{ todo: ['b', 'c'], done: ['a'] }, { todo: ['b', 'c', 'a'] }]).toContainEqual(shown(board))
  expect(positions).toContainEqual(board.cards.value.get('a')?.position)
})

test('a card that one user moves and another deletes is deleted', async () => {
  const board = await afterOffline(
    ann => ann.cards.change(cards => cards.delete('a')),
    bob => move(bob, 'a', 'done', 0),
  )
  expect(shown(board)).toEqual({ todo: ['b', 'c'] })
})

test('a move and an edit of the title both stay', async () => {
  const board = await afterOffline(
    ann => move(ann, 'a', 'done', 0),
    bob => bob.cards.change(cards => setRow(cards, 'a', { ...bob.cards.value.get('a'), title: 'Tea' })),
  )
  expect(board.cards.value.get('a')).toMatchObject({ title: 'Tea', position: { column: 'done' } })
})

test('a card fits between two that were dropped at one position', async () => {
  const board = await afterOffline(
    ann => move(ann, 'x', 'todo', 1),
    bob => move(bob, 'y', 'todo', 1),
  )
  move(board, 'c', 'todo', 2)
  expect(shown(board).todo?.join('')).toMatch(/^a(xcy|ycx)b$/)
})
