// A kanban board whose cards move between columns without doubling: docs/kanban.md.

// #region schema
import { eventual, lwwRegister, orMap, struct, text } from 'meldkit'
import { rankBetween, setRow } from 'meldkit/rows'
import type { Store } from 'meldkit/store'

const Card = struct({
  title: text(),
  due: lwwRegister<Date | null>(null),
  position: lwwRegister({ column: 'todo', rank: 'i' }),
})
export const schema = { cards: eventual(orMap(Card, { onConflict: 'delete' })) }
export type Board = Store<typeof schema>

// #endregion

// #region columns
import { testRooms } from 'meldkit/testing'

const app = await testRooms(schema)
const board = await app.client('board', { onDemand: ['cards'] }) // as in open

/** The first cards of a column: those to show, and the next one. */
export const columnOf = ({ cards }: Board, column: string, shown = 50) =>
  cards.rows({ where: { position: { column } }, sortBy: 'position.rank', limit: shown + 1 })

const done = columnOf(board, 'done')
const unsubscribe = done.subscribe(({ keys, total }) => console.log(keys.slice(0, 50), total))
await app.settle()
// #endregion

// #region move
/** Returns the position of a card that is dropped at an index among the shown cards of a column. */
export function positionAt(board: Board, id: string, column: string, index: number, shown = 50) {
  const { keys, value } = columnOf(board, column, shown).value
  const ranks = keys.filter(key => key !== id).map(key => value.get(key)?.position.rank)
  const at = Math.min(index, ranks.length)
  return { column, rank: rankBetween(ranks[at - 1], ranks[at], id) }
}

board.cards.change(cards => {
  setRow(cards, 'c1', { title: 'Buy tea', due: new Date('2030-05-06'), position: positionAt(board, 'c1', 'todo', 0) })
})
board.cards.change(cards => setRow(cards, 'c2', { title: 'Boil water', position: positionAt(board, 'c2', 'done', 0) }))
board.cards.change(cards => setRow(cards, 'c1', { position: positionAt(board, 'c1', 'done', 0) }))

done.value.keys // => ['c1', 'c2']
done.value.total // => 2
// #endregion

rankBetween(undefined, undefined) // => 'i'
rankBetween('i', undefined) // => 'j'
rankBetween('i', 'j') // => 'ii'

unsubscribe()
await app.close()
