// Data written by released versions opens completely.
//
// Each format has a folder, named after its first commit. It holds the storages of three members, their values in
// written.json, an export, and encoded replicas and deltas. shop.test.ts opens the rest of 0ea9a66.
// tracker.test.ts and teams.test.ts open that of b8cbf21 and 7355b2a.
//
// Only 4cafbd4 has `visits`, the storage of a server with 300 page views, and stream.json. That has a snapshot of an
// engine's stream and the later messages: the data of the export, then a change that gives a field another type.

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { LwwMap } from 'meldkit'
import {
  type AnyCrdt,
  decode,
  fromJson,
  lwwRegister,
  merge,
  type Outcome,
  openStruct,
  type PnCounter,
  pnCounter,
  replica,
  type Schema,
  view,
} from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import type { StrongHandle } from 'meldkit/store'
import { type LocalHandle, open, type Store } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, onTestFinished, test } from 'vitest'
import { type Clock, systemClock } from '../../src/runtime/platform'
import { network } from '../protocol/support/pair'
import { slow } from '../support/depth'
import { root } from '../support/source'
import { plain } from './plain'
import { changedSchema, schema, todoFields, types } from './schema'

const folder = join(root, 'test/released')
const versions = readdirSync(folder, { withFileTypes: true }).filter(entry => entry.isDirectory())
const writtenBy = (version: string) => JSON.parse(readFileSync(join(folder, version, 'written.json'), 'utf8'))
/** The first release, which recorded no schema with its data. */
const first = '4cafbd4'
const bytes = (text: string) => new Uint8Array(Buffer.from(text, 'base64'))

/** The parts of a handle that these tests use, for all guarantees. */
interface Handle {
  readonly value: unknown
  readonly read?: (options: object) => Promise<Outcome<unknown>>
  readonly fresh?: (options: object) => Promise<Outcome<unknown>>
  readonly update: (f: (value: number) => number, options: object) => Promise<Outcome<unknown>>
}
const handleOf = (store: object, name: string) => (store as Readonly<Record<string, Handle>>)[name] as Handle

async function shownBy(handle: Handle, name: string): Promise<unknown> {
  const ask = handle.read ?? handle.fresh
  if (ask === undefined) return handle.value
  const outcome = await ask({ deadline: '30s' })
  if (outcome.kind !== 'ok') throw new Error(`${name}: ${JSON.stringify(outcome)}`)
  return name.startsWith('session') ? (outcome.value as { readonly value: unknown }).value : outcome.value
}

describe.each(versions.map(({ name }) => name))('version %s', slow, version => {
  const { shown, encoded } = writtenBy(version)

  test.each(Object.keys(encoded))('encoded %s', name => {
    const type = types[name as keyof typeof types] as AnyCrdt
    const written = encoded[name]
    const empty = replica(type, 'r')
    const merged = merge(
      type,
      merge(type, empty, decode(type, bytes(written.delta))),
      decode(type, bytes(written.replica)),
    )
    expect(plain(view(type, merged))).toEqual(written.view)
    expect(plain(view(type, merge(type, empty, fromJson(type, written.json))))).toEqual(written.view)
  })

  test('storages of three members', async () => {
    const copy = mkdtempSync(join(tmpdir(), 'meldkit-released-'))
    cpSync(join(folder, version, 'disk'), copy, { recursive: true })
    const hub = inProcessHub()
    const members = ['a', 'b', 'c']
    const openOne = (name: string) =>
      open(schema, {
        replica: name,
        members,
        peers: [hub.transport(name)],
        storage: classicLevelStorage(join(copy, name)),
      })
    const stores = await Promise.all(members.map(openOne))
    try {
      const [a] = stores as [object, ...object[]]
      for (const [name, value] of Object.entries(shown))
        expect(plain(await shownBy(handleOf(a, name), name)), name).toEqual(value)
      const changed = await handleOf(a, 'strong register').update(n => n + 1, { deadline: '30s' })
      expect(changed.kind).toBe('ok')
      // The stored map is the first snapshot of a log.
      const [mapOfA, mapOfB] = stores.map(store => store['strong lwwMap' as never] as StrongHandle<LwwMap<number>>)
      const before = await mapOfA!.change((map, now) => [map.set('new', 1), now.size][1], { deadline: '30s' })
      const size = before.kind === 'ok' ? before.value! + 1 : 0
      expect(await mapOfB!.read({ deadline: '30s' })).toMatchObject({ value: { size } })
    } finally {
      await Promise.all(stores.map(store => store.close()))
      rmSync(copy, { recursive: true, force: true })
    }
  })
})

describe.each([first])('version %s', version => {
  test('page views, whose writers stay', async () => {
    const copy = mkdtempSync(join(tmpdir(), 'meldkit-released-'))
    cpSync(join(folder, version, 'visits'), copy, { recursive: true })
    const session = await classicLevelStorage(copy).open()
    if (!('records' in session)) throw new Error('The storage is held by another process.')
    await session.close()
    rmSync(copy, { recursive: true, force: true })
    const Site = openStruct({ visits: pnCounter(), title: lwwRegister('') })
    const net = network({ eventual: Site, causal: openStruct({}), strong: [], sync: { isReliable: true } })
    net.skewMs.set('server', Date.now())
    net.start('server', ['server'])
    net.stop('server')
    for (const [key, value] of session.records) net.disk('server').set(key, value)
    net.start('server', ['server'])
    const shown = () => {
      const { replica } = net.state('server').eventual.sync
      return { writers: replica.seen.ids.length, ...view(Site, replica as never) }
    }
    expect(shown()).toEqual({ writers: 300, visits: 450, title: 'title 200' })
    net.run(130_000)
    expect(shown()).toEqual({ writers: 300, visits: 450, title: 'title 200' })
  })
})

describe.each(versions.map(({ name }) => name))('version %s', version => {
  const { shown, exported } = writtenBy(version)
  const isFirst = version === first

  test('an export', async () => {
    const store = await open(schema)
    store.import(bytes(exported))
    expect(plain(handleOf(store, 'eventual text').value)).toEqual(shown['eventual text'])
    await store.close()
  })

  /** Opens the same data again and again. `use` may change it. */
  type Session = (of: Schema, use: (store: Store<Schema>) => unknown) => Promise<void>
  const sessionOf =
    (openOne: (of: Schema) => Promise<Store<Schema>>): Session =>
    async (of, use) => {
      const store = await openOne(of)
      try {
        await use(store)
      } finally {
        await store.close()
      }
    }

  const sources: Record<string, () => Promise<Session>> = {
    async storage() {
      const copy = mkdtempSync(join(tmpdir(), 'meldkit-released-'))
      onTestFinished(() => rmSync(copy, { recursive: true, force: true }))
      cpSync(join(folder, version, 'disk/a'), copy, { recursive: true })
      return sessionOf(of => open(of, { replica: 'a', members: ['a', 'b', 'c'], storage: classicLevelStorage(copy) }))
    },
    async export() {
      let last: Uint8Array = bytes(exported)
      return (of, use) =>
        sessionOf(open)(of, async store => {
          store.import(last)
          await use(store)
          last = store.export()
        })
    },
    async stream() {
      const { snapshot, messages } = JSON.parse(readFileSync(join(folder, version, 'stream.json'), 'utf8'))
      const engine = memoryEngine()
      const [relay, name, deadline] = [engine.relay(), 'meldkit/stream', { deadlineMs: 30_000 }]
      for (const message of ['', ...messages]) await relay.publish(name, bytes(message), deadline)
      await relay.saveSnapshot(name, { upTo: '1', bytes: bytes(snapshot) }, deadline)
      // Timers run slowly, so that `open` reads the whole stream on a busy machine, too.
      const clock: Clock = { ...systemClock, after: (ms, run, holds) => systemClock.after(20 * ms, run, holds) }
      return sessionOf(of => open(of, { clock, engine: { relay: engine.relay() }, onRefused() {} }))
    },
  }

  const written = Object.entries(sources).filter(([name]) => isFirst || name !== 'stream')

  describe.each(written)('%s under another schema', slow, (_, source) => {
    const local = Object.keys(shown).filter(name => /^(eventual|causal) (?!presence)/.test(name))
    const withRecords = local.filter(name => / (orMap|struct|listOfStructs)$/.test(name))
    const showsAll = (store: object, names = local) => {
      for (const name of names) expect([plain(handleOf(store, name).value)], name).toMatchObject([shown[name]])
    }
    const added = (store: object) => handleOf(store, 'added') as unknown as LocalHandle<PnCounter>

    test.each([
      ['records gain fields', { ...todoFields, amount: lwwRegister(1), views: pnCounter() }, []],
      [
        'fields are removed',
        todoFields,
        local.filter(name => /text|tree|Set|Map|Counter/.test(name) && !withRecords.includes(name)),
      ],
    ])('%s', async (_, fields, removed: readonly string[]) => {
      const session = await source()
      await session(changedSchema(fields, removed), store => {
        showsAll(
          store,
          local.filter(name => !removed.includes(name)),
        )
        added(store).change(counter => counter.increment())
      })
      await session(changedSchema(todoFields), store => {
        showsAll(store)
        expect(added(store).value).toBe(1)
      })
    })

    test(`records that lose a field ${isFirst ? 'need one open with the old schema' : 'keep it'}`, async () => {
      const session = await source()
      const narrow = changedSchema({ title: todoFields.title })
      if (isFirst) {
        await expect(session(narrow, () => {})).rejects.toMatchObject({ code: expect.stringMatching(/schema|type/) })
        await session(schema, showsAll)
      }
      await session(narrow, store => {
        expect(handleOf(store, 'eventual struct').value).toEqual({ title: shown['eventual struct'].title })
        added(store).change(counter => counter.increment())
      })
      await session(schema, showsAll)
    })
  })
})
