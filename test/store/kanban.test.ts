// The board of docs/kanban.md, with two users who work offline and then sync.
// @module-tag slow

import { setRow } from 'meldkit/rows'
import { testRooms } from 'meldkit/testing'
import { expect, onTestFinished, test } from 'vitest'
import { type Board, columnOf, positionAt, schema } from '../../examples/kanban'

type Work = (board: Board) => void

const move = (board: Board, id: string, column: string, index: number) =>
  board.cards.change(cards => setRow(cards, id, { position: positionAt(board, id, column, index) }))

const names = ['todo', 'done']
const shown = (board: Board) => Object.fromEntries(names.map(name => [name, columnOf(board, name).value.keys]))

/** Starts a server with the cards of each column, in order. */
async function serve(columns: Record<string, string[]>) {
  const app = await testRooms(schema)
  onTestFinished(() => app.close())
  const server = await app.server.open('board')
  for (const [column, ids] of Object.entries(columns)) for (const id of ids.toReversed()) move(server, id, column, 0)
  return { app, join: () => app.client('board', { onDemand: ['cards'] }) }
}

/** Starts with a, b and c to do. Returns Ann's board once both users have all changes. */
async function afterOffline(ofAnn: Work, ofBob: Work): Promise<Board> {
  const { app, join } = await serve({ todo: ['a', 'b', 'c'] })
  const ann = await join()
  const bob = await join()
  for (const board of [ann, bob]) for (const name of names) columnOf(board, name).subscribe(() => {})
  await app.settle()
  for (const board of [ann, bob]) await app.offline(board)
  ofAnn(ann)
  ofBob(bob)
  for (const board of [ann, bob]) await app.online(board)
  await app.settle()
  expect(shown(ann)).toEqual(shown(bob))
  return ann
}

test('a client loads only the first cards of the column that it shows, and more on request', async () => {
  const { app, join } = await serve({ todo: [...'abcdefgh'], done: [...'xyz'] })
  const board = await join()
  for (const keys of [[...'abc'], [...'abcde']]) {
    const column = columnOf(board, 'todo', keys.length - 1)
    column.subscribe(() => {})
    await app.settle()
    expect(column.value).toMatchObject({ keys, total: 8 })
    expect([...board.cards.value.keys()].sort()).toEqual(keys)
  }
})

test('a card that is dropped below the last shown card stays before those that are not shown', async () => {
  const { app, join } = await serve({ todo: [...'abcdefgh'] })
  const board = await join()
  const column = columnOf(board, 'todo', 2)
  column.subscribe(() => {})
  await app.settle()
  board.cards.change(cards => setRow(cards, 'x', { position: positionAt(board, 'x', 'todo', 2, 2) }))
  expect(column.value).toMatchObject({ keys: [...'abx'], total: 9 })
  await app.settle()
  expect(column.value).toMatchObject({ keys: [...'abx'], total: 9 })
})

test('a card that two users move is in one column, at the position that one of them chose', async () => {
  const positions: unknown[] = []
  const moveTo = (column: string, index: number) => (board: Board) => {
    move(board, 'a', column, index)
    positions.push(board.cards.value.get('a')?.position)
  }
  const board = await afterOffline(moveTo('done', 0), moveTo('todo', 2))
  expect([
    { todo: ['b', 'c'], done: ['a'] },
    { todo: ['b', 'c', 'a'], done: [] },
  ]).toContainEqual(shown(board))
  expect(positions).toContainEqual(board.cards.value.get('a')?.position)
})

test('a card that one user moves and another deletes is deleted', async () => {
  const board = await afterOffline(
    ann => ann.cards.change(cards => cards.delete('a')),
    bob => move(bob, 'a', 'done', 0),
  )
  expect(shown(board)).toEqual({ todo: ['b', 'c'], done: [] })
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
