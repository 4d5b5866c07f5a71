// A random history of a room with secrets: clients edit, undo, go offline and reload, and the server purges.

import fc from 'fast-check'
import { testRooms } from 'meldkit/testing'
import { expect } from 'vitest'
import { current, type Release } from '../../../support/last-release'
import { table } from '../../support'
import { type Draw, type Kind, type Library, type Loose, plain, secretOf, secretsIn } from './secrets'

const local = ['eventual', 'causal'] as const
const agreed = ['strong', 'quorum'] as const
const actions = [...local, ...local, ...local, ...local, ...agreed, ...agreed, 'undo', 'redo', 'line', 'line'] as const

const step = fc.record({
  user: fc.nat(2),
  action: fc.oneof(
    { weight: 20, arbitrary: fc.constantFrom(...actions) },
    { weight: 1, arbitrary: fc.constantFrom('reload', 'purge') },
  ),
  choices: fc.array(fc.noBias(fc.nat(59)), { minLength: 8, maxLength: 8 }),
})
export const histories = fc.array(step, { maxLength: 90, size: 'max' })
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never

function schemaOf(m: Library, kind: Kind): Loose {
  const agreedType = () => (kind.isPresence ? m.register('') : kind.type(m))
  return {
    eventual: m.eventual(kind.type(m)),
    causal: m.causal(kind.type(m)),
    strong: m.strong(agreedType()),
    quorum: m.quorum(agreedType()),
  }
}

/** Runs a history with one client of each release. Resolves to the number of secrets that the purges have erased. */
export async function runHistory(kind: Kind, releases: readonly Release[], steps: readonly Step[]): Promise<number> {
  const { rows, hooks } = table()
  await using app = await testRooms(schemaOf(current, kind), { ...hooks, saveAfter: 0 })
  const problems: unknown[] = []
  let secrets = 0
  let erased = 0

  async function start(m: Release, transport = app.transport('room'), storage = m.memoryStorage()) {
    const report = (problem: unknown) => void problems.push(problem)
    const options = { peers: [transport], storage, clock: app.clock, onError: report, onRejected: report }
    const store: Loose = await m.open(schemaOf(m, kind), options)
    const history = kind.isPresence ? undefined : m.undoOf(store, local as Loose)
    await app.settle()
    return { m, transport, storage, store, history, isOnline: true }
  }

  async function settled<T>(work: Promise<T>): Promise<T> {
    let isDone = false
    const done = work.finally(() => (isDone = true))
    done.catch(() => {})
    while (!isDone) await app.advance(100)
    return done
  }

  async function shownBy(store: Loose): Promise<unknown> {
    const read = await settled(Promise.all(agreed.map(name => store[name].read())))
    expect(read).toMatchObject([{ kind: 'ok' }, { kind: 'ok' }])
    return plain([...local.map(name => store[name].value), ...read.map(({ value }) => value)])
  }

  /** Returns what a new client sees, and what it stores. */
  async function visit() {
    const { store } = await start(current)
    const seen = { value: await shownBy(store), exported: store.export() }
    await store.close()
    return seen
  }

  async function purge(): Promise<void> {
    const before = await visit()
    const stored = secretsIn(await app.server.backup('room'))
    expect(await settled(app.server.purge('room'))).toEqual({ skipped: [] })
    const shown = secretsIn(before.value)
    // The initial content is in the schema, and is stored only once it has been edited.
    const found = (bytes: Uint8Array) => secretsIn(bytes).filter(number => number > 0 || !shown.includes(0))
    const expected = shown.filter(number => number > 0)
    expect(found(Buffer.concat([...rows.values()])), 'in the storage').toEqual(expected)
    expect(found(await app.server.backup('room')), 'in a backup').toEqual(expected)
    const after = await visit()
    expect(after.value, 'after the purge').toEqual(before.value)
    expect(
      found(after.exported).filter(number => !shown.includes(number)),
      'at a new client',
    ).toEqual([])
    erased += stored.filter(number => !shown.includes(number)).length
  }

  const users: Awaited<ReturnType<typeof start>>[] = []
  for (const m of releases) users.push(await start(m))
  for (const { user: at, action, choices } of steps) {
    const user = users[at]!
    const first = secrets
    secrets += 4
    // A strong change may run twice.
    const recipe = (edit: unknown, value: unknown) => {
      let [next, drawn] = [first, 0]
      const draw: Draw = { below: count => choices[drawn++ % choices.length]! % count, secret: () => secretOf(++next) }
      kind.edit(edit, value, draw)
    }
    if (action === 'eventual' || action === 'causal') {
      const { value } = user.store[action]
      user.store[action].change((edit: unknown) => recipe(edit, value))
      user.history?.endStep()
    } else if (action === 'strong' || action === 'quorum') {
      if (!user.isOnline) continue
      const { value } = await settled<Loose>(user.store[action].read())
      const handle = user.store[action]
      // The room also stores what a strong change returns.
      const change = (edit: unknown) => [recipe(edit, value), secretOf(first + 4)][1]
      const secret = secretOf(first + 1)
      const result = await settled(handle.write?.(secret) ?? handle.update?.(() => secret) ?? handle.change(change))
      expect(result).toMatchObject({ kind: 'ok' })
    } else if (action === 'undo' || action === 'redo') user.history?.[action]()
    else if (action === 'line') {
      user.isOnline = !user.isOnline
      await app[user.isOnline ? 'online' : 'offline'](user.transport)
    } else if (action === 'reload') {
      await settled(user.store.close())
      users[at] = { ...(await start(user.m, user.transport, user.storage)), isOnline: user.isOnline }
    } else await purge()
    await app.advance(20)
  }
  await purge()

  await app.online()
  await app.advance('5s')
  const { value } = await visit()
  for (const { store } of users) {
    expect(await shownBy(store), 'at a client that has returned').toEqual(value)
    expect(await settled(store.synced())).toMatchObject({ kind: 'ok' })
  }
  await purge()
  for (const { store } of users) await settled(store.close())
  expect(problems).toEqual([])
  return erased
}
