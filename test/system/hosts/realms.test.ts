// Objects of another realm work like our own. Under Jest, that covers everything that Node makes.

import { runInNewContext } from 'node:vm'
import { change, decode, encode, eventual, lwwRegister, register, replica, strong, text, view } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type StorageSession } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, test } from 'vitest'
import { isBytes } from '../../../src/codec/byte-values'
import { isPlainObject } from '../../../src/codec/value'
import { messageOf } from '../../../src/core/base/error'
import { mapFields } from '../../../src/core/base/objects'
import { isArrayBuffer, isError, isMapOrSet, isNativePromise, isProgramError } from '../../../src/core/base/realms'
import { slow } from '../../support/depth'

const realm: typeof globalThis = runInNewContext('globalThis')
const Note = text()
const schema = { note: eventual(Note), stock: strong(register(5)) }

describe.each([
  ['a Uint8Array of another realm', (bytes: Uint8Array): Uint8Array => new realm.Uint8Array(bytes)],
  ['a part of a Buffer', (bytes: Uint8Array): Uint8Array => Buffer.from([0, ...bytes, 0]).subarray(1, -1)],
])('%s', (_, convert) => {
  /** Converts all bytes that pass through an adapter, in both directions. */
  function converted<Value>(value: Value): Value
  function converted(value: unknown): unknown {
    if (isBytes(value)) return convert(value)
    if (value instanceof Promise) return value.then(converted)
    if (value instanceof Map) return new Map(converted([...value]))
    if (Array.isArray(value)) return value.map(converted)
    if (typeof value === 'function') return (...args: unknown[]) => converted(value(...converted(args)))
    return isPlainObject(value) ? mapFields(value as object, converted) : value
  }

  test('is decoded', () => {
    const [note, delta] = change(Note, replica(Note, 'ann'), edit => edit.insert(0, 'thé'))
    for (const bytes of [encode(Note, note), encode(Note, delta)])
      expect(view(Note, replica(Note, 'bob', decode(Note, convert(bytes))))).toBe('thé')
  })

  test('is imported', async () => {
    const from = await open({ note: schema.note })
    const to = await open({ note: schema.note })
    from.note.change(edit => edit.insert(0, 'thé'))
    to.import(convert(from.export()))
    expect(to.note.value).toBe('thé')
    await Promise.all([from.close(), to.close()])
  })

  const disk = memoryStorage()
  const server = memoryEngine()

  test.each([
    ['a storage', () => ({ replica: 'ann', members: ['ann'], storage: converted(disk) })],
    ['an engine', () => ({ engine: converted({ strong: server.strong(), relay: server.relay() }) })],
  ])('is read from %s', slow, async (_, makeOptions) => {
    const options = makeOptions()
    const first = await open(schema, options)
    await first.note.change(edit => edit.insert(0, 'thé')).reached('engine' in options ? 'engine' : 'saved')
    await first.stock.update(left => left - 1)
    await first.close()
    const second = await open(schema, makeOptions())
    expect(await second.stock.read()).toMatchObject({ value: 4 })
    await expect.poll(() => second.note.value).toBe('thé')
    await second.close()
  })

  test('is read from a transport', slow, async () => {
    const hub = inProcessHub()
    const start = (name: string) =>
      open(schema, {
        replica: name,
        members: ['ann', 'bob'],
        storage: memoryStorage(),
        peers: [converted(hub.transport(name))],
      })
    const ann = await start('ann')
    const bob = await start('bob')
    await ann.stock.update(left => left - 1)
    expect(await bob.stock.read()).toMatchObject({ value: 4 })
    await Promise.all([ann.close(), bob.close()])
  })
})

test('plain objects, arrays and dates of another realm are stored', () => {
  const Value = lwwRegister<{ at: Date[] }>({ at: [] })
  const [saved] = change(Value, replica(Value, 'ann'), edit => edit.set(runInNewContext('({ at: [new Date(5)] })')))
  expect(view(Value, saved)).toEqual({ at: [new Date(5)] })
})

test.each([
  ['an error', isError, new realm.RangeError(), { message: '' }],
  ['a bug', isProgramError, new realm.TypeError(), new realm.Error()],
  ['a promise', isNativePromise, realm.Promise.resolve(), null],
  ['a buffer', isArrayBuffer, new realm.ArrayBuffer(1), new Uint8Array(1)],
  ['a map', isMapOrSet, new realm.Map(), new WeakMap()],
])('%s of another realm is recognized', (_, isKind, value, other) => {
  expect([isKind(value), isKind(other)]).toEqual([true, false])
})

test('an error of another realm keeps its message', () => expect(messageOf(new realm.Error('Full'))).toBe('Full'))

test('a memory storage copies a Buffer, whose slice would share its memory', async () => {
  const storage = memoryStorage()
  const value = Buffer.of(1)
  const first = (await storage.open()) as StorageSession
  await first.write([{ key: 'a', value }])
  await first.close()
  value.fill(2)
  const second = (await storage.open()) as StorageSession
  expect(second.records.get('a')).toEqual(Uint8Array.of(1))
  await second.close()
})
