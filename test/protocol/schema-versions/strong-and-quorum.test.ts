// Strong and quorum data among stores with different schemas.

import {
  addWinsSet,
  type Edit,
  encode,
  gCounter,
  lwwRegister,
  type Outcome,
  orMap,
  pnCounter,
  quorum,
  register,
  replica,
  strong,
  struct,
} from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import type { StorageSession } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { DecodeError } from '../../../src/codec/format'
import { operationId } from '../../../src/core/base/outcome'
import { decodeRecord, encodeRecord, quorumCodec } from '../../../src/guarantees/quorum/codec'
import { conflictIn, valueIn, withChange, withFieldEntry } from '../../../src/guarantees/strong/register/field-data'
import { layoutEntry, namesMax, type RegisterValue } from '../../../src/guarantees/strong/register/register-value'
import { readBlobs, withBlobs } from '../../../src/protocol/wire/blobs'
import { allTypes } from '../../../src/types/versions/all-types'
import { translatorOf } from '../../../src/types/versions/translator'
import { diceFrom, seed } from '../../lab/check/support/dice'
import { slow } from '../../support/depth'
import { withVersions } from './support'

const members = ['a', 'b', 'c']
const title = lwwRegister('')
const Old = orMap(struct({ title, stars: pnCounter() }))
const New = orMap(struct({ title, amount: lwwRegister(1) }))
const conflict = { kind: 'failed', reason: expect.stringMatching(/"x".*new name/) }
const rejection = { code: 'schema', message: expect.stringContaining('"x"') }

async function recordsOf(storage: MemoryStorage) {
  const session = (await storage.open()) as StorageSession
  const records = new Map(session.records)
  await session.close()
  return records
}

/** Writes to a register or a counter of either guarantee. */
function write(handle: object): Promise<Outcome<unknown>> {
  const { update, write, change } = handle as Record<string, (given: unknown) => Promise<Outcome<unknown>>>
  return update?.(() => 5) ?? write?.(5) ?? change!((n: { increment(by: number): void }) => n.increment(5))
}

const retyped = [
  ['a counter as a register', pnCounter(), register(0)],
  ['a register as a counter', register(0), pnCounter()],
  ['a counter as another counter', pnCounter(), gCounter()],
] as const

describe.each([
  ['strong', strong],
  ['quorum', quorum as unknown as typeof strong],
] as const)('%s data', (_, agreed) => {
  describe.each(retyped)('opening %s', slow, (_, before, after) => {
    const y = agreed(register(0))
    const [right, wrong] = [
      { x: agreed(before), y },
      { x: agreed(after, { otherwise: 'queue' }), y },
    ]

    test(
      'is rejected by every member with the data, declared or not',
      withVersions(async ({ start, stop, wait, pass }) => {
        const disks = { a: memoryStorage(), b: memoryStorage() }
        const a = await start(right, 'a', { members, storage: disks.a })
        const b = await start({ y }, 'b', { members, storage: disks.b })
        await wait(write(a.x))
        await pass(100)
        await stop(a, b)
        for (const [name, storage] of Object.entries(disks)) {
          const records = await recordsOf(storage)
          await expect(start(wrong, name, { members, storage })).rejects.toMatchObject(rejection)
          expect(await recordsOf(storage)).toEqual(records)
        }
        await start(right, 'c', { members })
        const upgraded = await start(right, 'b', { members, storage: disks.b })
        expect(await wait<unknown>(upgraded.x.read())).toMatchObject({ value: 5 })
      }),
    )

    test(
      'fails on a new member and on a client, before and after the first write',
      withVersions(async ({ start, wait, pass, stopwatch }) => {
        const a = await start(right, 'a', { members })
        await start(right, 'b', { members })
        const others = [await start(wrong, 'c', { members }), await start(wrong, 'client')]
        await pass(100)
        const elapsed = stopwatch()
        for (const value of [0, 5]) {
          for (const store of others) {
            expect(await wait<unknown>(store.x.read())).toMatchObject(conflict)
            expect(await wait(write(store.x))).toMatchObject(conflict)
            expect(await wait(write(store.y))).toMatchObject({ kind: 'ok' })
          }
          expect(await wait<unknown>(a.x.read())).toMatchObject({ value })
          await wait(write(a.x))
        }
        expect(elapsed()).toBeLessThan(2000)
      }),
    )
  })

  test(
    'keeps the fields of both versions, and shows canApply only declared ones',
    withVersions(async ({ start, stop, wait }) => {
      const seen: unknown[] = []
      const storage = memoryStorage()
      const old = await start({ x: agreed(Old) }, 'a', {
        ...{ members: ['a'], storage, authorize: () => ({ strong: ['x'] }) },
        canApply: ({ data, value }) => seen.push([data, JSON.parse(JSON.stringify(value))]) > 0,
      })
      const now = await start({ x: agreed(New) }, 'client')
      await wait(now.x.change(x => x.at('1').amount.set(3)))
      await wait(old.x.change(x => x.at('1').stars.increment()))
      await wait(now.x.change(x => x.at('1').title.set('milk')))
      expect(seen).toEqual([
        [['x'], { x: { 1: { title: '', stars: 0 } } }],
        [['x'], { x: { 1: { title: 'milk', stars: 1 } } }],
      ])
      expect(await wait(now.x.change(() => {}))).toMatchObject({ kind: 'ok' })
      await stop(old, now)
      await expect(
        start({ x: agreed(orMap(struct({ amount: addWinsSet() }))) }, 'a', { members: ['a'], storage }),
      ).rejects.toMatchObject(rejection)
      const upgraded = await start({ x: agreed(New) }, 'a', { members: ['a'], storage })
      expect(JSON.stringify(await wait(upgraded.x.read()))).toContain('{"1":{"amount":3,"title":"milk"}}')
    }),
  )

  test(
    'survives restarts and a change of members among stores that lack it',
    slow,
    withVersions(async ({ start, stop, wait, pass }) => {
      const storage = memoryStorage()
      const a = await start({ x: agreed(Old) }, 'a', { members })
      const first = await start({}, 'b', { members, storage })
      await wait(a.x.change(x => x.at('1').title.set('milk')))
      await wait(a.x.change(x => x.at('1').stars.increment()))
      await stop(a, first)
      const [b, c] = [await start({}, 'b', { members, storage }), await start({}, 'c', { members })]
      const next = memoryStorage()
      const d = await start({}, 'd', { storage: next })
      await pass(100)
      await wait(c.members.add(['d']))
      await wait(c.members.remove(members))
      await pass(5000)
      await stop(b, c, d)
      const upgraded = await start({ x: agreed(New) }, 'd', { storage: next })
      expect(JSON.stringify(await wait(upgraded.x.read()))).toContain('{"1":{"amount":1,"title":"milk"}}')
    }),
  )
})

test(
  'a member does not host a quorum field for a client, or one that all members must read',
  withVersions(async ({ start, wait }) => {
    const schema = { x: quorum(pnCounter()), y: quorum(pnCounter(), { read: 'all' }) }
    const [a, client] = [await start(schema, 'a', { members }), await start(schema, 'client')]
    for (const name of ['b', 'c']) await start({}, name, { members })
    const outcomes = await wait(Promise.all([a.x, a.y, client.x].map(write)))
    expect(outcomes.map(({ kind }) => kind)).toEqual(['ok', 'failed', 'failed'])
  }),
)

test(
  'a client behind one member cannot give an unwritten field another type',
  withVersions(async ({ start, wait, pass }) => {
    const schema = { x: strong(pnCounter()) }
    const a = await start(schema, 'a', { members })
    await start(schema, 'b', { members, on: [0, 1] })
    const client = await start({ x: strong(register(0)) }, 'client', { on: [1] })
    await pass(100)
    expect(await wait(write(client.x))).toMatchObject(conflict)
    expect(await wait(a.x.read())).toMatchObject({ value: 0 })
  }),
)

describe('an engine', () => {
  describe.each(retyped)('opening %s', (_, before, after) => {
    test(
      'is rejected, or fails later if the engine is away',
      withVersions(async ({ start, wait }) => {
        const [server, storage] = [memoryEngine(), memoryStorage()]
        const on = () => ({ on: [], engine: { strong: server.strong() } })
        const a = await wait(start({ x: strong(before) }, 'a', on()))
        await wait(write(a.x))
        await expect(wait(start({ x: strong(after) }, 'b', { ...on(), storage }))).rejects.toMatchObject(rejection)
        expect((await recordsOf(storage)).size).toBe(0)
        for (const fail of [server.cut, server.stall]) {
          fail()
          const b = await wait(start({ x: strong(after) }, 'b', on()))
          server.heal()
          expect(await wait<unknown>(b.x.read())).toMatchObject(conflict)
          expect(await wait(write(b.x))).toMatchObject(conflict)
        }
        expect(await wait<unknown>(a.x.read())).toMatchObject({ value: 5 })
      }),
    )
  })

  test(
    'keeps records and groups of two versions',
    withVersions(async ({ start, wait }) => {
      const server = memoryEngine()
      const on = () => ({ on: [], engine: { strong: server.strong() } })
      const group = { group: 'g' }
      const old = await wait(start({ x: strong(Old, group) }, 'a', on()))
      await wait(old.x.change(x => x.at('1').stars.increment()))
      const schema = {
        x: strong(New, group),
        file: strong(register<Uint8Array | null>(null), group),
        constructor: strong(register(7)),
      }
      const now = await wait(start(schema, 'b', on()))
      expect(await wait(now.constructor.read())).toMatchObject({ value: 7 })
      const file = encode(Old, replica(Old, 'a'))
      expect(await wait(now.update(['file', 'constructor'], values => ({ ...values, file })))).toMatchObject({
        value: { file },
      })
      await wait(now.x.change(x => x.at('1').amount.set(3)))
      await wait(old.x.change(x => x.at('1').stars.increment()))
      expect(JSON.stringify(await wait(old.x.read()))).toContain('"stars":2')
      expect(JSON.stringify(await wait(now.x.read()))).toContain('"amount":3')
      expect(await wait(now.file.read())).toMatchObject({ value: file })
      await expect(wait(start({ file: strong(Old, group) }, 'c', on()))).rejects.toThrow('stored as register')
    }),
  )
})

describe('formats', () => {
  const counter = { name: 'x', type: pnCounter() }
  const bytes = encode(counter.type, replica(counter.type, 'a'))

  test('the type of strong data without a layout is inferred from its value', () => {
    const fitting = (x: Uint8Array | number) =>
      [pnCounter(), gCounter(), register(0)].map(type => !conflictIn([{ name: 'x', type }], { x }, undefined))
    expect([bytes, 5, bytes.slice(1)].map(fitting)).toEqual([
      [true, false, false],
      [false, false, true],
      [false, false, true],
    ])
  })

  test('layouts make room in a full group', () => {
    const full: RegisterValue = Object.fromEntries(Array.from({ length: namesMax - 1 }, (_, i) => [i, i]))
    const data = withFieldEntry(counter, full, bytes)
    expect([Object.keys(data).length, valueIn(counter, data)]).toEqual([namesMax, 0])
  })

  test('a damaged layout is a conflict', () => {
    const data = withChange({ name: 'x', type: Old }, {}, (x: Edit<typeof Old>) => x.at('1').stars.increment())
    const [text, dice, translator] = [data[layoutEntry('x')] as string, diceFrom(seed), translatorOf(allTypes, [New])]
    const check = (layout: string) =>
      conflictIn([{ name: 'x', type: New }], { ...data, [layoutEntry('x')]: layout }, { translator: () => translator })
    expect(check(text)).toBeUndefined()
    for (let i = 0; i < 200; i++)
      expect(check([...text].toSpliced(dice(text.length), 1).join(''))).toMatchObject(rejection)
  })

  test('terms round-trip, are not sent to 4cafbd4, and fail only with DecodeError', slow, () => {
    const terms = { outline: 'pnCounter1', read: 1, write: 'all' } as const
    expect(decodeRecord(encodeRecord(bytes, terms))).toEqual({ copy: bytes, terms })
    const ask = {
      to: 'quorum',
      kind: 'read',
      name: { operation: operationId('a', 1), attempt: 1, call: 1 },
      epoch: 1,
      key: 'x',
    } as const
    expect(quorumCodec.forEarlier?.({ ...ask, terms }, false)).toEqual(ask)
    const written = withBlobs(to => quorumCodec.write(to, { ...ask, terms }))
    const read = (input: Uint8Array) => readBlobs(input, {}, from => quorumCodec.read(from, {}, undefined))
    expect(read(written)).toEqual({ ...ask, terms })
    const dice = diceFrom(seed)
    for (let i = 0; i < 1000; i++) {
      try {
        read(written.with(dice(written.length), dice(256)))
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError)
      }
    }
  })
})
