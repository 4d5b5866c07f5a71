// Random sales on a strong map, with cut links, crashes and lost writes. The results must be those of one copy.
// @module-tag slow
// @module-tag search

import { lwwRegister, type OperationId, type Outcome, orMap, register, strong, struct } from 'meldkit'
import type { Store } from 'meldkit/store'
import { expect, test } from 'vitest'
import { byDepth } from '../../../support/depth'
import { checkingStores } from '../../../system/invariants/checker'
import { inHall, type World } from '../../quorum/maps'

// A released seat leaves no trace, so its rows alone would not reveal a doubled sale.
const Shop = {
  seats: strong(orMap(struct({ by: lwwRegister('') })), { group: 'shop' }),
  tickets: strong(register(0), { group: 'shop' }),
}
type ShopStore = Store<typeof Shop>
const clients = ['ann', 'bob', 'cy', 'dee']
const seatIds = ['1', '2', '3', '4', '5', '6']

/** Each write of a seat names the write that it replaces, so the history of a seat is a chain. */
interface Write {
  readonly seat: string
  readonly before: string
  readonly after: string
}

async function run(world: World, seed: number): Promise<void> {
  let state = seed * 7919
  const below = (count: number) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return Math.floor((state / 2 ** 32) * count)
  }
  const pick = <T>(all: readonly T[]): T => all[below(all.length)]!
  const members = seed % 3 === 0 ? ['a'] : ['a', 'b', 'c']
  const stores = new Map<string, ShopStore>()
  const start = async (name: string) => void stores.set(name, await world.openWith(Shop, name, { members }))
  for (const name of clients) for (const other of clients) if (name < other) world.hub.cut(name, other)
  for (const name of [...members, ...clients]) await start(name)
  // Enough rows for differences on disk, and for new snapshots.
  await world.ok(
    stores
      .get('a')!
      .seats.change(seats => Array.from({ length: 60 }, (_, i) => seats.at(`x${i}`).by.set(`${i * seed}`)).length),
  )
  world.hub.setDelay(pick([1, 20, 200]))
  const [writes, tickets, failed] = [[] as Write[], [] as number[], [] as string[]]
  let isOver = false

  /** Repeats an operation with an unknown outcome, on whichever store runs under this name. */
  async function decided<T>(
    name: string,
    ask: (store: ShopStore, options: object) => Promise<Outcome<T>>,
  ): Promise<Outcome<T>> {
    let operation: OperationId | undefined
    for (let tries = 0; tries < 100; tries++) {
      const outcome = await ask(stores.get(name)!, {
        deadline: pick([300, 5000, 20_000]),
        ...(operation && { operation }),
      }).catch(error => {
        if (error.code !== 'closed') throw error
      })
      if (outcome !== undefined && outcome.kind !== 'unknown') return outcome
      operation = outcome?.operation ?? operation
      await new Promise(resolve => setTimeout(resolve, 300))
    }
    throw new Error(`An operation of ${name} has no result.`)
  }

  async function buyer(name: string): Promise<void> {
    for (let number = 0; !isOver; number++) {
      const [token, seats, kind] = [`${name} ${number}`, [...new Set([pick(seatIds), pick(seatIds)])], below(8)]
      if (kind === 0) {
        const ticket = await decided(name, (store, options) => store.tickets.update(count => count + 1, options))
        if (ticket.kind === 'ok') tickets.push(ticket.value)
      } else {
        const outcome = await decided(name, (store, options) =>
          store.seats.change((edit, now) => {
            if (kind === 1 && now.size < 60) throw new Error('Rows are missing.')
            return seats.map(seat => {
              const before = now.get(seat)?.by ?? ''
              if (kind === 2) edit.delete(seat)
              else edit.at(seat).by.set(token)
              return { seat, before, after: kind === 2 ? '' : token }
            })
          }, options),
        )
        if (outcome.kind === 'ok') writes.push(...outcome.value)
        else failed.push(token)
      }
      await new Promise(resolve => setTimeout(resolve, below(200)))
    }
  }

  const buyers = Promise.all([...clients.slice(1), members.at(-1)!].map(buyer))
  const watch = () => stores.get('ann')!.seats.subscribe(() => {})
  watch()
  for (let step = 0; step < 25; step++) {
    const [fault, member, other] = [below(6), pick(members), pick([...members, ...clients])]
    if (fault < 2 && other !== member) world.hub[pick(['cut', 'stall'] as const)](member, other)
    else if (fault < 4) for (const name of [...members, ...clients]) if (name !== member) world.hub.heal(member, name)
    if (fault === 5) {
      const disk = world.disk(other)
      disk.hold()
      await world.pass(below(300))
      disk.crash()
      disk.release()
      await world.wait(
        stores
          .get(other)!
          .close()
          .catch(() => {}),
      )
      await start(other)
      if (other === 'ann') watch()
    }
    await world.pass(below(1000))
  }
  for (const member of members)
    for (const name of [...members, ...clients]) if (name !== member) world.hub.heal(member, name)
  isOver = true
  await world.wait(buyers)
  await world.pass(20_000)

  const seats = await world.ok(stores.get('bob')!.seats.read({ deadline: '60s' }))
  for (const seat of seatIds) {
    // Every value was replaced exactly as often as it was written, except for the first and the last.
    const own = writes.filter(write => write.seat === seat)
    expect([...own.map(({ before }) => before), seats.get(seat)?.by ?? ''].sort()).toEqual(
      ['', ...own.map(({ after }) => after)].sort(),
    )
  }
  expect(writes.length).toBeGreaterThan(0)
  expect(writes.filter(({ before }) => failed.includes(before))).toEqual([])
  expect(tickets.sort((a, b) => a - b)).toEqual(tickets.map((_, i) => i + 1))
  expect(await world.ok(stores.get('a')!.tickets.read({ deadline: '60s' }))).toBe(tickets.length)
  const live = stores.get('ann')!.seats.value
  expect([live.kind, new Map(live.value)]).toEqual(['current', new Map(seats)])
}

const [from = 1, to = byDepth(4, 12, 200)] = process.env.SEEDS?.split('-').map(Number) ?? []

test.each(Array.from({ length: to - from + 1 }, (_, i) => from + i))(
  'each sale counts once, with seed %i',
  inHall(async (world, seed) => {
    const findings: string[] = []
    await checkingStores(
      finding => findings.push(finding),
      () => run(world, seed),
    )
    expect(findings).toEqual([])
  }),
)
