// Positions in a game: only the newest one matters.

import { presence, weak } from 'meldkit'
import type { Store } from 'meldkit/store'
import { becomes, sleep } from './crowd'

export const schema = {
  // At most 20 messages per second. A position expires after 3 s.
  positions: weak(presence<{ x: number; y: number }>(), { gather: 50, expire: '3s', repeat: false }),
}
export type Game = Store<typeof schema>

export const moveTo = (game: Game, x: number, y: number) => game.positions.change(position => position.set({ x, y }))

/** All players run to the right and watch each other. Returns the problems found. */
export async function crowd(games: readonly Game[], steps: number): Promise<readonly string[]> {
  const problems = new Set<string>()
  const ends = games.map((game, at) => {
    const last = new Map<string, number>()
    return game.positions.subscribe(positions => {
      for (const [player, { x, y }] of positions) {
        if (x < (last.get(player) ?? 0)) problems.add(`player ${at} saw ${player} go back to ${x}`)
        if (y !== 2 * x) problems.add(`player ${at} saw ${player} at ${x}, ${y}, a position that was never sent`)
        last.set(player, x)
      }
    })
  })
  for (let x = 1; x <= steps; x++) {
    for (const game of games) moveTo(game, x, 2 * x)
    await sleep(10)
  }
  let next = steps
  const all = await becomes(() => {
    // Positions expire, so keep sending them.
    for (const game of games) moveTo(game, ++next, 2 * next)
    return games.every(({ positions }) => {
      const seen = [...positions.value.values()]
      return seen.length === games.length && seen.every(({ x }) => x >= steps)
    })
  })
  for (const end of ends) end()
  return all ? [...problems] : [...problems, 'a player missed the arrival of another']
}
