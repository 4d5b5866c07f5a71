// Random sales of private seats, with cut links, crashes, lost writes and new users. No frame or disk may hold another
// user's row.
// @module-tag slow

import { lwwMap, type OperationId, strong } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { strongCode } from '../../src/guarantees/runtimes'
import { selectionsPart } from '../../src/guarantees/strong/register-value'
import { dataFor } from '../../src/guarantees/strong/row-batch'
import type { WithSelections } from '../../src/guarantees/strong/selection-state'
import type { Part } from '../../src/node/part'
import { byDepth } from '../support/depth'
import { inHall, type World } from './quorum-maps'
import { diskText, grantOf, type Order, openServers, type User } from './strong-row-rules'

const schemaOf = (group: string) => ({ seats: strong(lwwMap<Order>(), { group }) })
type Hall = ReturnType<typeof schemaOf>
const seatIds = ['A1', 'A2', 'A3', 'B1', 'B2', 'B3']
const owners = ['ann', 'bob', 'cy', 'dee']

/** A note names its owner and seat, and is unique. So the history of a seat is a chain. */
const notesIn = (text: string) => [...text.matchAll(/<(\w+) (\w+) \d+>/g)].map(([, owner, seat]) => ({ owner, seat }))

/** Returns the properties that a run has broken. */
async function violations(world: World, seed: number, group = 'hall'): Promise<string[]> {
  let state = seed * 7919
  const below = (count: number) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return Math.floor((state / 2 ** 32) * count)
  }
  const pick = <T>(all: readonly T[]): T => all[below(all.length)]!
  const members = seed % 3 === 0 ? ['a'] : ['a', 'b', 'c']
  // Only the store `cy` changes its user, and only between two.
  const users = new Map(['ann', 'bob', 'cy'].map(name => [name, name]))
  const clients = [...users.keys()]
  const schema = schemaOf(group)
  const rules = rulesOf<Hall, User>(schema, {
    seats: { read: ({ user, row }) => [user.id, 'all'].includes(row.owner) },
  })
  const authorize = (_: unknown, { name }: { name: string }) => members.includes(name) || grantOf(users.get(name)!)
  const { servers, openServer, openClient } = await openServers(world, schema, members, rules, { authorize })
  const stores = new Map<string, Store<Hall>>(members.map((name, at) => [name, servers[at]!]))
  const liveOf = (name: string) => {
    const { seats } = stores.get(name)!
    return name === 'ann' ? seats : seats.rows(name === 'bob' ? { prefix: 'A' } : {})
  }
  async function start(name: string): Promise<void> {
    stores.set(name, users.has(name) ? await openClient(name, { onDemand: ['seats'] }) : await openServer(name))
    if (users.has(name)) liveOf(name).subscribe(() => {})
  }
  const found = new Set<string>()
  const writes: { seat: string; before: string; after: string }[] = []
  let [count, isOver] = [0, false]
  const isForeign = (name: string, text: string) =>
    notesIn(text).some(({ owner }) => owner !== name && !(name === 'cy' && owner === 'dee'))

  /**
   * Gives a seat to an owner, or frees it. An unknown outcome is resumed without a change, which ends its earlier
   * copies.
   */
  async function give(name: string, seat: string, owner: string | undefined, iterates = false): Promise<void> {
    const after = owner === undefined ? '' : `<${owner} ${seat} ${++count}>`
    let operation: OperationId | undefined
    for (let tries = 0; tries < 100; tries++) {
      const outcome = await stores
        .get(name)!
        .seats.change(
          (edit, now) => {
            if (operation !== undefined || (iterates && now.size < 0) || (owner === undefined && !now.has(seat)))
              return null
            if (owner === undefined) edit.delete(seat)
            else edit.set(seat, { owner, note: after })
            return now.get(seat)?.note ?? ''
          },
          { deadline: pick([300, 5000, 20_000]), ...(operation && { operation }) },
        )
        .catch(error => {
          if (error.code !== 'closed') throw error
        })
      if (outcome?.kind === 'ok' && outcome.value !== null) writes.push({ seat, before: outcome.value, after })
      if (outcome !== undefined && outcome.kind !== 'unknown') return
      operation = outcome?.operation ?? operation
      await new Promise(resolve => setTimeout(resolve, 300))
    }
    found.add('every change has a result')
  }

  async function buyer(name: string): Promise<void> {
    while (!isOver) {
      await give(name, pick(seatIds), below(3) === 0 ? undefined : (users.get(name) ?? pick(owners)), below(6) === 0)
      await new Promise(resolve => setTimeout(resolve, below(600)))
    }
  }

  function reauthorize(): void {
    users.set('cy', users.get('cy') === 'cy' ? 'dee' : 'cy')
    for (const member of members) {
      try {
        stores.get(member)!.permit('cy', grantOf(users.get('cy')!))
      } catch {
        // It is not connected, and `authorize` answers later.
      }
    }
  }

  const heal = (member: string) => {
    for (const name of [...members, ...clients]) if (name !== member) world.hub.heal(member, name)
  }

  const traffic = await world.trafficOf(async () => {
    // Enough rows for differences on disk.
    const filler = Array.from({ length: 50 }, (_, i) => [`Ax${i}`, { owner: 'all', note: `${i * seed}` }] as const)
    await world.ok(servers[0]!.seats.change(edit => void filler.map(([key, row]) => edit.set(key, row))))
    for (const name of clients) await start(name)
    world.hub.setDelay(pick([1, 20, 200]))
    const buyers = Promise.all([...clients, members.at(-1)!].map(buyer))
    for (let step = 0; step < 20; step++) {
      const [fault, member, other] = [below(7), pick(members), pick([...members, ...clients])]
      if (fault < 2 && other !== member) world.hub[pick(['cut', 'stall'] as const)](member, other)
      else if (fault < 5) heal(member)
      else if (fault === 5) reauthorize()
      else {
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
      }
      await world.pass(below(1000))
      if (clients.some(name => isForeign(name, diskText(world, name)))) found.add('no disk has a hidden row')
    }
    members.forEach(heal)
    isOver = true
    await world.wait(buyers)
    await world.pass(20_000)
    // Nobody reads after these changes unless a notice arrives.
    for (const owner of owners) await world.wait(give(members.at(-1)!, pick(seatIds), owner))
    await world.pass(20_000)
  })

  const shown = clients.map(name => liveOf(name).value)
  const seats = await world.ok(stores.get('a')!.seats.read({ deadline: '60s' }))
  for (const seat of seatIds) {
    const own = writes.filter(write => write.seat === seat)
    const replaced = [...own.map(({ before }) => before), seats.get(seat)?.note ?? ''].sort()
    if (replaced.join() !== ['', ...own.map(({ after }) => after)].sort().join()) found.add('no seat is sold twice')
  }
  for (const [at, name] of clients.entries()) {
    const user = users.get(name)!
    const notesOf = (rows: Iterable<[string, Order]>) => `${Array.from(rows, ([, { note }]) => note).sort()}`
    const wanted = [...seats].filter(
      ([key, { owner }]) => [user, 'all'].includes(owner) && (name !== 'bob' || key < 'B'),
    )
    const { kind, value = [] } = shown[at]!
    if (kind !== 'current' || notesOf(value) !== notesOf(wanted)) found.add('a subscriber has exactly its rows')
    if (isForeign(name, traffic(name).text)) found.add('no frame has a hidden row')
    if (notesIn(diskText(world, name)).some(({ owner, seat }) => owner !== user || seats.get(seat!)?.owner !== user))
      found.add('no disk has a hidden row')
  }
  expect(writes.length).toBeGreaterThan(4)
  return [...found]
}

const [from = 2, to = byDepth(3, 12, 200)] = process.env.SEEDS?.split('-').map(Number) ?? []

test.each(Array.from({ length: to - from + 1 }, (_, i) => from + i))(
  'each user has exactly their own seats, with seed %i',
  inHall(async (world, seed) => expect(await violations(world, seed)).toEqual([])),
)

describe('the model catches a store that', () => {
  const withKeysUnchecked = (part: Part): Part => {
    const { rowGuard, ...rest } = part.initial as Required<WithSelections>
    const unchecked: typeof rowGuard.dataFor = (context, served, request, data) =>
      request.uses[0]?.keys ? dataFor(served, request.uses, data) : rowGuard.dataFor(context, served, request, data)
    return { ...part, initial: { ...rest, rowGuard: { ...rowGuard, dataFor: unchecked } } }
  }

  test.each<[string, string, (part: Part) => Part]>([
    ['sends the rows that a recipe names', 'no frame has a hidden row', withKeysUnchecked],
    ['keeps rows that have left', 'no disk has a hidden row', part => ({ ...part, afterEvent() {} })],
    ['misses changes of a member', 'a subscriber has exactly its rows', part => ({ ...part, followUp: () => false })],
  ])(
    '%s, by "%s"',
    inHall(async (world, group, property, mutated) => {
      const { runtime } = strongCode.get()
      const real = runtime.part!
      const spy = vi.spyOn(runtime, 'part').mockImplementation((fields, options, name) => {
        const part = real(fields, options, name)
        return name === selectionsPart && fields[0]?.key === group ? mutated(part) : part
      })
      onTestFinished(() => spy.mockRestore())
      expect(await violations(world, 3, group)).toContain(property)
    }),
  )
})
