// The data and the moves of the game, for the page and the simulated players.

import { eventual, pnCounter, presence, register, strong, weak } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'

export interface Point {
  readonly x: number
  readonly y: number
}

export const schema = {
  /** Only the newest position matters. `sentMs` lets the page show its age. */
  players: weak(presence<{ x: number; y: number; sentMs: number }>(), { expire: '5s' }),
  /** Every coin counts, also if it was collected offline. */
  score: eventual(pnCounter()),
  /** Each round has one winner, even if two players arrive together. */
  prize: strong(register({ round: 0, winner: 'nobody' })),
}

export type Game = Store<typeof schema>

export const size = 400
export const sight = 170
export const stepMs = 50
const speed = 5
const reach = 12

const distance = (a: Point, b: Point): number => Math.hypot(a.x - b.x, a.y - b.y)

/** The server sends each player only those in sight. */
export const rules = rulesOf(schema, {
  players: { read: ({ own, other }) => own !== undefined && distance(own, other) <= sight },
})

const pointAt = (x: number, y: number): Point => ({ x: 20 + x * (size - 40), y: 20 + y * (size - 40) })
const anywhere = (): Point => pointAt(Math.random(), Math.random())

/** Returns the current round, and the position of its prize. */
export function prizeOf(game: Game): Point & { readonly round: number } {
  const round = game.prize.value.value?.round ?? 0
  return { round, ...pointAt((0.2 + round * 0.755) % 1, (0.3 + round * 0.57) % 1) }
}

export interface Player {
  position: Point
  /** Each player has a coin of their own. */
  coin: Point
  /** Moves towards a point, and collects what is there. */
  readonly step: (target: Point) => void
}

export function newPlayer(game: Game, name: string, start: Point = anywhere()): Player {
  let isClaiming = false

  async function claim(round: number): Promise<void> {
    isClaiming = true
    // Without an answer, the next step claims again. The round keeps that from counting twice.
    await game.prize.update(prize => (prize.round === round ? { round: round + 1, winner: name } : prize))
    isClaiming = false
  }

  const player: Player = {
    position: start,
    coin: anywhere(),
    step(target) {
      const { x, y } = player.position
      const share = Math.min(1, speed / distance(player.position, target))
      const position = { x: Math.round(x + share * (target.x - x)), y: Math.round(y + share * (target.y - y)) }
      player.position = position
      game.players.change(me => me.set({ ...position, sentMs: Date.now() }))
      if (distance(position, player.coin) < reach) {
        game.score.change(score => score.increment())
        player.coin = anywhere()
      }
      const prize = prizeOf(game)
      if (distance(position, prize) < reach && !isClaiming) void claim(prize.round)
    },
  }
  game.prize.subscribe(() => {})
  return player
}
