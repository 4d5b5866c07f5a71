// Random sales of private seats, with cut links, crashes, lost writes and new users. No frame or disk may hold another
// user's row. A second model has windows, memberships and child rows.
// @module-tag slow
// @module-tag search

import { lwwMap, type OperationId, type Outcome, strong } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import * as liveValues from '../../../../src/guarantees/live/handle'
import { strongCode } from '../../../../src/guarantees/runtimes'
import { selectionsPart } from '../../../../src/guarantees/strong/register/register-value'
import { dataFor } from '../../../../src/guarantees/strong/rows/row-batch'
import * as compared from '../../../../src/guarantees/strong/selections/compared-rows'
import * as selections from '../../../../src/guarantees/strong/selections/selected-rows'
import type { WithSelections } from '../../../../src/guarantees/strong/selections/state'
import type { Part } from '../../../../src/protocol/kernel/part'
import * as rights from '../../../../src/protocol/selection/rights'
import * as selection from '../../../../src/protocol/selection/selection'
import { byDepth } from '../../../support/depth'
import { checkingStores } from '../../../system/invariants/checker'
import { inHall, type World } from '../../quorum/maps'
import { diskText, grantOf, keysOf, type Order, openServers, type User } from './row-rules'
import { type Issue, issueOf, newest, onDemand, openTracker, type TrackerStore } from './tracker'

const schemaOf = (group: string) => ({ seats: strong(lwwMap<Order>(), { group }) })
type Hall = ReturnType<typeof schemaOf>
const seatIds = ['A1', 'A2', 'A3', 'B1', 'B2', 'B3']
const owners = ['ann', 'bob', 'cy', 'dee']

/** A note names its owner and seat, and is unique. So the history of a seat is a chain. */
const notesIn = (text: string) => [...text.matchAll(/<(\w+) (\w+) \d+>/g)].map(([, owner, seat]) => ({ owner, seat }))

function randomOf(seed: number) {
  let state = seed * 7919
  const below = (count: number) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return Math.floor((state / 2 ** 32) * count)
  }
  const pick = <T>(all: readonly T[]): T => all[below(all.length)]!
  return { below, pick }
}

/** Stops a store, which loses the writes of its last `lostMs`. */
async function crash(world: World, name: string, store: { close(): Promise<void> }, lostMs: number): Promise<void> {
  const disk = world.disk(name)
  disk.hold()
  await world.pass(lostMs)
  disk.crash()
  disk.release()
  await world.wait(store.close().catch(() => {}))
}

/** Returns the properties that a run has broken. */
async function violations(world: World, seed: number, group = 'hall'): Promise<string[]> {
  const { below, pick } = randomOf(seed)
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
        await crash(world, other, stores.get(other)!, below(300))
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

/** Expects that a run breaks no property, and that none of its steps breaks an invariant. */
async function expectNone(run: () => Promise<string[]>): Promise<void> {
  const findings: string[] = []
  const broken = await checkingStores(finding => findings.push(finding), run)
  expect([...findings, ...broken]).toEqual([])
}

const [from = 2, to = byDepth(3, 12, 200)] = process.env.SEEDS?.split('-').map(Number) ?? []

test.each(Array.from({ length: to - from + 1 }, (_, i) => from + i))(
  'each user has exactly their own seats, with seed %i',
  inHall((world, seed) => expectNone(() => violations(world, seed))),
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

/** The model of a tracker. Nobody joins SEC, and its first issues never move. */
interface Board {
  readonly teams: Record<string, string[]>
  readonly issues: Record<string, Issue>
}

/** Returns the keys of a user's issues, newest first. */
const listIn = ({ teams, issues }: Board, user: string): string[] =>
  Object.keys(issues)
    .filter(key => teams[user]!.includes(issues[key]!.team))
    .sort((a, b) => issues[b]!.created - issues[a]!.created || (a < b ? -1 : 1))

/** Ann watches a window, and changes its limit. Bob and Cy watch all issues and comments, Cy through filters. */
async function trackerViolations(world: World, seed: number): Promise<string[]> {
  const { below, pick } = randomOf(seed)
  const members = seed % 3 === 0 ? ['a'] : ['a', 'b', 'c']
  const clients = ['ann', 'bob', 'cy']
  const { servers, server, openServer, openClient } = await openTracker(world, 80, members)
  const stores = new Map<string, TrackerStore>(members.map((name, at) => [name, servers[at]!]))
  const moving = ['m0', 'm1', 'm2', 'm3', 'm4']
  await world.ok(
    server.comments.change(edit => {
      for (const issue of moving) edit.set(issue, { issue, text: '' })
      edit.set('i1', { issue: 'i1', text: '<SEC comment>' })
    }),
  )
  const issues = Object.fromEntries(await world.ok(server.issues.read()))
  const boards: Board[] = [{ teams: { ann: ['ENG'], bob: ['ENG'], cy: [] }, issues }]
  const found = new Set<string>()
  let limit = 3
  let stopWindow = (): void => {}

  function checkWindow(among: readonly Board[]): void {
    const { keys, total, isComplete } = newest(stores.get('ann')!, limit).value
    const length = isComplete ? limit : keys.length
    const lists = among.map(board => listIn(board, 'ann')).filter(list => `${list.slice(0, length)}` === `${keys}`)
    if (lists.length === 0) found.add('a window has no gap')
    else if (isComplete && !lists.some(list => list.length === total)) found.add('a total fits its rows')
  }

  function watchWindow(): void {
    stopWindow()
    limit = pick([0, 2, 3, 5, 35])
    stopWindow = newest(stores.get('ann')!, limit).subscribe(() => checkWindow(boards))
  }

  function mapsOf(name: string) {
    const { issues, comments } = stores.get(name)!
    return name === 'bob' ? [issues, comments] : [issues.rows({}), comments.rows({})]
  }

  function checkChildren(name: string): void {
    const [parents, children] = mapsOf(name).map(({ value }) => keysOf(value.value))
    if (children!.some(key => !parents!.includes(key))) found.add('a child shows with its parent')
  }

  async function start(name: string): Promise<void> {
    stores.set(name, members.includes(name) ? await openServer(name) : await openClient(name, onDemand))
    if (name === 'ann') watchWindow()
    else if (clients.includes(name)) for (const live of mapsOf(name)) live.subscribe(() => checkChildren(name))
  }

  /** Makes a random change on a member. Repeating it has no further effect. */
  async function change(): Promise<void> {
    const board = structuredClone(boards.at(-1)!)
    const key = pick(moving)
    const user = pick(clients)
    const kind = below(6)
    if (kind < 2) board.teams[user] = ['ENG', 'HR', 'OPS'].filter(team => below(team === 'ENG' ? 6 : 2) > 0)
    else if (kind === 2) delete board.issues[key]
    else board.issues[key] = issueOf(pick([1, 2, 76, 78, 90, 91]), pick(['ENG', 'ENG', 'HR', 'OPS', 'SEC']))
    boards.push(board)
    const issue = board.issues[key]
    const attempt = ({ teams, issues }: TrackerStore): Promise<Outcome<unknown>> =>
      kind < 2
        ? teams.change(edit => edit.set(user, board.teams[user]!))
        : issues.change(edit => void (issue ? edit.set(key, issue) : edit.delete(key)))
    for (let isDone = false; !isDone; await new Promise(resolve => setTimeout(resolve, 20 + below(500))))
      isDone = await attempt(stores.get(members.at(-1)!)!).then(
        outcome => outcome.kind === 'ok',
        error => error.code !== 'closed' && Promise.reject(error),
      )
  }

  function checkSettled(): void {
    const board = boards.at(-1)!
    checkWindow([board])
    const exact = 'a subscriber has exactly its rows'
    if (newest(stores.get('ann')!, limit).value.kind !== 'current') found.add(exact)
    for (const name of ['bob', 'cy']) {
      const [parents, children] = mapsOf(name).map(({ value }) => value)
      const keys = listIn(board, name).sort()
      const titles = keysOf(parents!.value).map(key => key + (parents!.value!.get(key) as Issue).title)
      const wanted = [keys.map(key => key + board.issues[key]!.title), keys.filter(key => moving.includes(key))]
      if (parents!.kind !== 'current' || `${[titles, keysOf(children!.value)]}` !== `${wanted}`) found.add(exact)
    }
  }

  const heal = (member: string) => {
    for (const name of [...members, ...clients]) if (name !== member) world.hub.heal(member, name)
  }
  let isOver = false
  async function keepChanging(): Promise<void> {
    while (!isOver) await change()
  }
  const traffic = await world.trafficOf(async () => {
    for (const name of clients) await start(name)
    world.hub.setDelay(pick([1, 20, 100]))
    const changes = keepChanging()
    for (let step = 0; step < 20; step++) {
      const fault = below(8)
      const member = pick(members)
      const other = pick([...members, ...clients])
      if (fault < 2 && other !== member) world.hub[pick(['cut', 'stall'] as const)](member, other)
      else if (fault < 5) heal(member)
      else if (fault < 7) watchWindow()
      else await crash(world, other, stores.get(other)!, below(300)).then(() => start(other))
      await world.pass(below(1000))
    }
    members.forEach(heal)
    isOver = true
    await world.wait(changes)
    await world.pass(20_000)
    // Nobody reads after these changes unless a notice arrives. Every second one happens while Bob is away.
    for (let step = 0; step < 12; step++) {
      if (step % 2 === 1) await world.part('cut', 'bob', members)
      await world.wait(change())
      members.forEach(heal)
      await world.pass(5000)
      checkSettled()
    }
  })
  if (clients.some(name => traffic(name).text.includes('<SEC'))) found.add('no frame has a hidden row')
  expect(world.errors.filter(error => !/storage/i.test(`${error}`))).toEqual([])
  return [...found]
}

test.each(Array.from({ length: to - from + 1 }, (_, i) => from + i))(
  'windows and child rows follow the memberships, with seed %i',
  inHall((world, seed) => expectNone(() => trackerViolations(world, seed))),
)

describe('the model of the tracker catches a store that', () => {
  const { mayRead } = rights
  const { eachMoved } = selection
  const withoutParent: typeof mayRead = (version, own, ...rest) =>
    mayRead(version, { ...own, parent: undefined }, ...rest)
  const onlyChanged: typeof eachMoved = (selector, change, before, after, visit) =>
    eachMoved(selector, change, before, after, (key, was, now) => {
      if (now === undefined || change.changedIn('issues').some(each => each.key === key)) visit(key, was, now)
    })

  test.each<[string, string, () => { mockRestore(): void }]>([
    [
      'ignores parents',
      'no frame has a hidden row',
      () => vi.spyOn(rights, 'mayRead').mockImplementation(withoutParent),
    ],
    ['moves no row up', 'a window has no gap', () => vi.spyOn(selection, 'eachMoved').mockImplementation(onlyChanged)],
    [
      'sends no notice for a total',
      'a total fits its rows',
      () => vi.spyOn(selections, 'lookSame').mockImplementation((a, b) => a.rows === b.rows),
    ],
    [
      'reads each map alone',
      'a child shows with its parent',
      () => vi.spyOn(liveValues, 'followedIn').mockReturnValue(new Set()),
    ],
    [
      'trusts the rows of a returning client',
      'a subscriber has exactly its rows',
      () => vi.spyOn(compared, 'heldRows').mockImplementation((_, offered) => offered),
    ],
  ])(
    '%s, by "%s"',
    inHall(async (world, _, property, mutate) => {
      const spy = mutate()
      onTestFinished(() => spy.mockRestore())
      expect(await trackerViolations(world, 3)).toContain(property)
    }),
  )
})
