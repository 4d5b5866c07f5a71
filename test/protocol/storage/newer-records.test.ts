// Records of a newer release stay on disk unread. Records of another type fail the start.

import {
  addWinsSet,
  causal,
  eventual,
  InvariantError,
  lwwRegister,
  openStruct,
  pnCounter,
  register,
  strong,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { memoryStorage } from '../../../src/adapters/storage/memory'
import { seal } from '../../../src/codec/envelope'
import { status } from '../../../src/protocol/status'
import { open } from '../../../src/store/index'
import { fingerprintOf } from '../../../src/types/shape'
import { until } from '../../store/support'
import { slow } from '../../support/depth'
import type { NodeRequest } from '../support/full-node'
import { type Network, network } from '../support/pair'

const Old = openStruct({ tags: addWinsSet<string>() })
const New = openStruct({ tags: addWinsSet<string>(), likes: pnCounter() })
const Other = openStruct({ tags: pnCounter() })
type Class = 'eventual' | 'causal'
type Disk = Map<string, Uint8Array>

const optionsOf = (type: typeof Old | typeof New | typeof Other) => ({
  eventual: type,
  causal: type,
  strong: type === New ? ['stock'] : [],
})

/** Each start is at another time, so that no writer is used twice. */
let starts = 0

/** Starts a single node on a disk. */
function alone(type: typeof Old | typeof New | typeof Other, disk: Disk = new Map()): Network {
  const net = network(optionsOf(type))
  net.run(++starts)
  net.start('ann', ['ann'])
  net.stop('ann')
  for (const key of net.disk('ann').keys()) net.disk('ann').delete(key)
  for (const [key, value] of disk) net.disk('ann').set(key, value)
  net.start('ann', ['ann'])
  net.run(50)
  return net
}

function ask(net: Network, of: Class, recipe: (edit: never) => void): void {
  net.ask('ann', { kind: 'change', of, recipe: recipe as NodeRequest extends { recipe: infer R } ? R : never })
  net.run(50)
}
const tag = (text: string) => (edit: never) => (edit as { tags: { add(tag: string): void } }).tags.add(text)
const like = (edit: never) => (edit as { likes: { increment(n: number): void } }).likes.increment(1)
const shown = (net: Network, type: typeof Old | typeof New, of: Class) => {
  const { tags, likes } = view(type as typeof New, net.state('ann')[of].sync.replica as never)
  return { tags: [...tags].sort(), likes }
}
/** So large that it is not merged with its neighbours. */
const large = (character: string) => tag(character.repeat(70_000))
const largeLiked = (character: string) => (edit: never) => {
  large(character)(edit)
  like(edit)
}
const characters = (net: Network, type: typeof Old | typeof New, of: Class) =>
  shown(net, type, of)
    .tags.map(each => each[0])
    .join('')

/** Returns the disk of a newer release: one record before its new field was used, one with it, and one after it. */
function newerDisk(of: Class): Disk {
  const net = alone(New)
  for (const recipe of [large('a'), largeLiked('b'), large('c')]) ask(net, of, recipe)
  return net.disk('ann')
}

describe('records of a newer schema', () => {
  test('stay unchanged in eventual data, and all other records are merged', slow, () => {
    const before = new Map(newerDisk('eventual'))
    const net = alone(Old, before)
    expect(characters(net, Old, 'eventual')).toBe('ac')
    expect(status(net.state('ann'))).toMatchObject({ damaged: [], kept: ['eventual/2'] })
    ask(net, 'eventual', tag('d'))
    for (const [key, bytes] of before) expect(net.disk('ann').get(key)).toEqual(bytes)
    const newer = alone(New, net.disk('ann'))
    expect(characters(newer, New, 'eventual')).toBe('abcd')
    expect(shown(newer, New, 'eventual').likes).toBe(1)
    expect(status(newer.state('ann')).kept).toEqual([])
  })

  test.each(['eventual', 'causal'] as const)('also stay in %s data if intact but unreadable', of => {
    const broken = seal(
      Uint8Array.from({ length: 100 }, () => 255),
      fingerprintOf(New),
    )
    const net = alone(New, new Map([[`${of}/1`, broken]]))
    expect(status(net.state('ann'))).toMatchObject({ damaged: [], kept: [`${of}/1`] })
    ask(net, of, tag('d'))
    expect(net.disk('ann').get(`${of}/1`)).toEqual(broken)
    expect(characters(alone(New, net.disk('ann')), New, of)).toBe('d')
  })

  test('hold back the causal records after them, but not new writes', slow, () => {
    const before = new Map(newerDisk('causal'))
    const net = alone(Old, before)
    expect(characters(net, Old, 'causal')).toBe('a')
    expect(status(net.state('ann')).kept).toEqual(['causal/2', 'causal/3'])
    ask(net, 'causal', tag('d'))
    const again = alone(Old, net.disk('ann'))
    expect(characters(again, Old, 'causal')).toBe('ad')
    ask(again, 'causal', tag('e'))
    for (const [key, bytes] of before) expect(again.disk('ann').get(key)).toEqual(bytes)
    const newer = alone(New, again.disk('ann'))
    expect(characters(newer, New, 'causal')).toBe('abcde')
    expect(shown(newer, New, 'causal').likes).toBe(1)
    expect([...newer.disk('ann').keys()].filter(key => key.startsWith('causal/kept/'))).toEqual([])
  })

  test('are needed later, so deleting them loses data', slow, () => {
    const disk = new Map(newerDisk('eventual'))
    const net = alone(Old, disk)
    const { seen } = net.state('ann').eventual.sync.replica
    expect(seen).not.toEqual(alone(New, disk).state('ann').eventual.sync.replica.seen)
    // Simulate the bug that these tests guard against.
    for (const key of status(net.state('ann')).kept) net.disk('ann').delete(key)
    expect(characters(alone(New, net.disk('ann')), New, 'eventual')).not.toBe('abc')
  })

  test('of strong data that are not in the schema stay', () => {
    const newer = alone(New)
    const write: NodeRequest = { kind: 'update', key: 'stock', change: () => ({ data: { stock: 7 }, result: null }) }
    newer.ask('ann', write)
    newer.run(50)
    const record = newer.disk('ann').get('strong/stock')
    const older = alone(Old, newer.disk('ann'))
    ask(older, 'eventual', tag('a'))
    expect(older.disk('ann').get('strong/stock')).toEqual(record)
    const again = alone(New, older.disk('ann'))
    expect(again.ask('ann', { kind: 'read', key: 'stock' })).toMatchObject({ value: { data: { stock: 7 } } })
  })
})

test('a record of another type stops the start, and nothing is written', slow, () => {
  const disk = new Map(newerDisk('eventual'))
  const net = network(optionsOf(Other))
  net.start('ann', ['ann'])
  net.stop('ann')
  net.disk('ann').clear()
  for (const [key, value] of disk) net.disk('ann').set(key, value)
  expect(() => net.start('ann', ['ann'])).toThrow(/eventual\/1 on disk is of another type.*"tags"/)
  expect(net.disk('ann')).toEqual(disk)
})

test('a damaged type fingerprint counts as damage, not as another type', slow, () => {
  const disk = new Map(newerDisk('eventual'))
  disk.set(
    'eventual/1',
    (disk.get('eventual/1') as Uint8Array).map((byte, i) => (i === 3 ? byte ^ 1 : byte)),
  )
  expect(status(alone(New, disk).state('ann')).damaged).toEqual(['eventual/1'])
})

describe('a store', () => {
  const first = { tags: causal(addWinsSet<string>()) }
  const second = { ...first, likes: causal(pnCounter()), name: eventual(lwwRegister('')), stock: strong(register(1)) }
  const other = { tags: causal(pnCounter()) }

  test('that was downgraded and upgraded again has everything', async () => {
    const options = { replica: 'a', members: ['a'], storage: memoryStorage() }
    const newer = await open(second, options)
    newer.tags.change(tags => tags.add('tea'))
    newer.likes.change(likes => likes.increment(3))
    newer.name.change(name => name.set('ann'))
    await newer.stock.update(n => n + 1)
    await newer.close()
    const older = await open(first, options)
    expect([[...older.tags.value], older.status().kept]).toEqual([['tea'], []])
    older.tags.change(tags => tags.add('milk'))
    await older.close()
    const again = await open(second, options)
    expect([...again.tags.value].sort()).toEqual(['milk', 'tea'])
    expect([again.likes.value, again.name.value, again.status().kept]).toEqual([3, 'ann', []])
    expect(await again.stock.read()).toMatchObject({ value: 2 })
    await again.close()
  })

  test('with another schema fails to open with a reason, and releases the storage unchanged', async () => {
    const options = { replica: 'a', storage: memoryStorage() }
    const one = await open(first, options)
    one.tags.change(tags => tags.add('tea'))
    await one.close()
    const before = options.storage.records()
    await expect(open(other, options)).rejects.toThrow(InvariantError)
    await expect(open(other, options)).rejects.toMatchObject({ code: 'schema' })
    expect(options.storage.records()).toEqual(before)
    const again = await open(first, options)
    await until(() => again.tags.value.has('tea'))
    await again.close()
  })
})
