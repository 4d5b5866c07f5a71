// A kanban board whose cards move between columns without doubling: docs/kanban.md.

// #region schema
import { eventual, lwwRegister, orMap, query, struct, text } from 'meldkit'
import { rankBetween, setRow } from 'meldkit/rows'
import { open, type Store } from 'meldkit/store'

const Card = struct({
  title: text(),
  due: lwwRegister<Date | null>(null),
  position: lwwRegister({ column: 'todo', rank: 'i' }),
})
export const schema = { cards: eventual(orMap(Card, { onConflict: 'delete' })) }
const board = await open(schema)
// #endregion

// #region columns
export const columns = query(board.cards).groupBy(
  card => card.position.column,
  cards => cards.sortBy(card => card.position.rank),
)
// #endregion

// #region move
/** Returns the position of a card that is dropped at an index of a column. */
export function positionAt({ cards }: Store<typeof schema>, id: string, column: string, index: number) {
  const sorted = columns(cards.value).get(column)?.slice() ?? []
  const ranks = sorted.filter(([key]) => key !== id).map(([, card]) => card.position.rank)
  const at = Math.min(index, ranks.length)
  return { column, rank: rankBetween(ranks[at - 1], ranks[at], id) }
}

board.cards.change(cards => {
  setRow(cards, 'c1', { title: 'Buy tea', due: new Date('2030-05-06'), position: positionAt(board, 'c1', 'todo', 0) })
})
board.cards.change(cards => setRow(cards, 'c2', { title: 'Boil water', position: positionAt(board, 'c2', 'done', 0) }))
board.cards.change(cards => setRow(cards, 'c1', { position: positionAt(board, 'c1', 'done', 0) }))

const done = columns(board.cards.value).get('done')?.slice()
done?.map(([, card]) => card.title) // => ['Buy tea', 'Boil water']
// #endregion

// #region ranks
rankBetween(undefined, undefined) // => 'i'
rankBetween('i', undefined) // => 'j'
rankBetween('i', 'j') // => 'ii'
// #endregion

await board.close()
