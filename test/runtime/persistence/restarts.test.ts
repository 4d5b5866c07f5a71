// Data survives restarts, crashes, locked storages and failing disks, and can be exported and backed up.

import { DecodeError, type OperationId } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { systemClock } from '../../../src/runtime/platform'
import { pause, Shop, shopGroup, until } from '../../store/support'
import { slow } from '../../support/depth'

describe('a restart', () => {
  test('finds everything again, receipts and strong data included', async () => {
    const made = shopGroup('a')
    const a = await made.open('a')
    const { operation } = a.cart.change(cart => cart.add('milk'))
    a.notes.change(notes => notes.insert(0, 'hi'))
    await a.stock.update(n => n - 1)
    await a.close()
    const again = await made.open('a')
    expect(again.cart.value.has('milk')).toBe(true)
    expect(again.notes.value).toBe('hi')
    expect(await again.stock.read()).toMatchObject({ kind: 'ok', value: 9 })
    const receipt = again.receipt(operation as OperationId)
    expect(receipt.state()).toEqual({ isSaved: true, by: ['a'], membersCount: 1 })
    expect((await receipt.reached('all')).kind).toBe('ok')
    const more = again.cart.change(cart => cart.add('tea'))
    expect(more.operation?.split('/')[0]).not.toBe(operation?.split('/')[0])
  })

  test('after a kill, nothing that was reported as saved is lost', async () => {
    const made = shopGroup()
    const a = await made.open('a', { peers: [] })
    for (let i = 0; i < 10; i++) {
      const receipt = a.cart.change(cart => cart.add(`saved ${i}`))
      await receipt.reached('saved')
    }
    const storage = made.storageOf('a')
    storage.hold()
    a.cart.change(cart => cart.add('not saved'))
    await pause(5)
    made.kill('a', a, [])
    const again = await made.open('a', { peers: [] })
    expect(again.cart.value.size).toBe(10)
    expect(again.cart.value.has('not saved')).toBe(false)
    storage.release()
  })

  test('changes lost in a crash are restored from a peer', async () => {
    const made = shopGroup()
    const [a, b] = [await made.open('a'), await made.open('b')]
    const storage = made.storageOf('a')
    storage.hold()
    a.cart.change(cart => cart.add('milk'))
    await until(() => b.cart.value.has('milk'))
    made.kill('a', a, ['b'])
    storage.release()
    const again = await made.open('a')
    made.hub.heal('a', 'b')
    await until(() => again.cart.value.has('milk'))
  })

  test('a damaged record is reported, and its content is restored from a peer', async () => {
    const made = shopGroup()
    const [a, b] = [await made.open('a'), await made.open('b')]
    await a.cart.change(cart => cart.add('milk')).reached('saved')
    await until(() => b.cart.value.has('milk'))
    await a.close()
    const storage = made.storageOf('a')
    const key = [...storage.records().keys()].find(name => name.startsWith('eventual/'))
    storage.damage(key as string)
    const again = await made.open('a')
    expect(again.status().damaged).toEqual([key])
    await until(() => again.cart.value.has('milk'))
  })
})

describe('a disk that fails', () => {
  test('shows in the status, confirms no write, and is used again once it recovers', slow, async () => {
    const made = shopGroup('a')
    const a = await made.open('a')
    const storage = made.storageOf('a')
    storage.failWith(new Error('disk full'))
    const receipt = a.cart.change(cart => cart.add('milk'))
    await until(() => a.status().storage.kind === 'failing')
    expect(a.status().storage).toMatchObject({ kind: 'failing', reason: 'disk full' })
    expect(a.status().data.cart?.isSaved).toBe(false)
    expect(await receipt.reached('saved', { deadline: 10 })).toMatchObject({ kind: 'unknown' })
    expect((await a.stock.update(n => n - 1, { deadline: 10 })).kind).toBe('failed')
    storage.failWith(undefined)
    expect((await receipt.reached('saved', { deadline: '30s' })).kind).toBe('ok')
    expect(a.status().storage.kind).toBe('open')
  })

  test('makes pending reads failed, never unknown', slow, async () => {
    const made = shopGroup('a', 'b')
    const a = await made.open('a')
    const reads = [a.stock.read(), a.members.list()]
    made.storageOf('a').failWith(new Error('disk full'))
    a.cart.change(cart => cart.add('milk'))
    await until(() => a.status().storage.kind === 'failing')
    made.storageOf('a').failWith(undefined)
    expect((await Promise.all(reads)).map(({ kind }) => kind)).toEqual(['failed', 'failed'])
    expect(await a.members.list({ deadline: 10 })).toMatchObject({ kind: 'failed' })
  })

  test('gets the unsaved changes on close, if it has recovered by then', async () => {
    const made = shopGroup()
    const a = await made.open('a')
    const storage = made.storageOf('a')
    storage.failWith(new Error('disk full'))
    const receipt = a.cart.change(cart => cart.add('milk'))
    await until(() => a.status().storage.kind === 'failing')
    storage.failWith(undefined)
    const saved = receipt.reached('saved')
    await a.close()
    expect((await saved).kind).toBe('ok')
    expect((await made.open('a')).cart.value.has('milk')).toBe(true)
  })

  test('does not keep the store from closing', async () => {
    const made = shopGroup()
    const a = await made.open('a')
    const storage = made.storageOf('a')
    storage.failWith(new Error('disk full'))
    const waiting = a.cart.change(cart => cart.add('milk')).reached('saved')
    await a.close()
    expect((await waiting).kind).toBe('unknown')
    storage.failWith(undefined)
    await made.open('a')
  })
})

describe('a storage that another store holds', () => {
  test('is waited for in memory, synced meanwhile, and taken over when it is free', slow, async () => {
    const made = shopGroup('a')
    const first = await made.open('a')
    first.cart.change(cart => cart.add('milk'))
    const second = await made.open('a', { peers: [made.hub.transport('second')] })
    expect(second.status().storage.kind).toBe('waiting')
    expect(second.status().replica).toMatch(/^a~/)
    const received: number[] = []
    second.cart.subscribe(cart => received.push(cart.size))
    await until(() => second.cart.value.has('milk'))
    const receipt = second.cart.change(cart => cart.add('tea'))
    await until(() => first.cart.value.has('tea'))
    expect(await second.stock.update(n => n - 1, { deadline: '30s' })).toMatchObject({ kind: 'ok', value: 9 })
    await first.close()
    await until(() => second.status().storage.kind === 'open')
    expect(second.status().replica).toBe('a')
    expect([...second.cart.value].sort()).toEqual(['milk', 'tea'])
    expect(received.at(-1)).toBe(2)
    expect((await receipt.reached('all', { deadline: '30s' })).kind).toBe('ok')
    expect(await second.stock.read({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: 9 })
    second.cart.change(cart => cart.add('jam'))
    await second.close()
    const third = await made.open('a')
    expect(third.cart.value.size).toBe(3)
  })

  test('a waiting store that is closed leaves the queue', async () => {
    const made = shopGroup()
    const first = await made.open('a')
    const second = await made.open('a', { peers: [] })
    await second.close()
    await first.close()
    const third = await made.open('a')
    expect(third.status().storage.kind).toBe('open')
  })
})

describe('exports', () => {
  test('are merged by import, idempotently, and refused when damaged', slow, async () => {
    const made = shopGroup()
    const a = await made.open('a', { peers: [] })
    const b = await made.open('b', { peers: [] })
    a.cart.change(cart => cart.add('milk'))
    b.cart.change(cart => cart.add('tea'))
    b.notes.change(notes => notes.insert(0, 'hi'))
    const bytes = b.export()
    a.import(bytes)
    expect([...a.cart.value].sort()).toEqual(['milk', 'tea'])
    expect(a.notes.value).toBe('hi')
    const before = a.value
    a.import(bytes)
    expect(a.value).toBe(before)
    b.import(a.export())
    expect(b.export()).toEqual(a.export())
    for (let at = 0; at < bytes.length; at++) {
      const damaged = bytes.slice()
      damaged[at] = (damaged[at] as number) ^ 1
      expect(() => a.import(damaged)).toThrow(DecodeError)
      expect(() => a.import(bytes.subarray(0, at))).toThrow(DecodeError)
    }
    expect(a.value).toBe(before)
  })

  test('with a forked history in one part are not merged at all', async () => {
    // Two instances with the same random numbers use the same writer id.
    const options = { replica: 'a', random: () => 1, clock: { ...systemClock, monotonicMs: () => 1 } }
    const [one, two] = [await open(Shop, options), await open(Shop, options)]
    one.notes.change(notes => notes.insert(0, 'one'))
    two.notes.change(notes => notes.insert(0, 'two'))
    two.cart.change(cart => cart.add('milk'))
    const b = await open(Shop, { replica: 'b' })
    b.import(one.export())
    expect(() => b.import(two.export())).toThrow(/fork|two/i)
    expect([b.notes.value, b.cart.value.size]).toEqual(['one', 0])
    await Promise.all([one, two, b].map(store => store.close()))
  })

  test('are synced to peers and saved after an import', async () => {
    const made = shopGroup()
    const [a, b] = [await made.open('a'), await made.open('b')]
    const c = await made.open('c', { peers: [] })
    c.cart.change(cart => cart.add('milk'))
    a.import(c.export())
    await until(() => b.cart.value.has('milk'))
    await a.close()
    const again = await made.open('a', { peers: [] })
    expect(again.cart.value.has('milk')).toBe(true)
  })

  test('of a removed store are rewritten as new changes by offer', async () => {
    const made = shopGroup()
    const [a, ghost] = [await made.open('a', { peers: [] }), await made.open('ghost', { peers: [] })]
    a.cart.change(cart => cart.add('milk'))
    ghost.import(a.export())
    ghost.cart.change(cart => cart.add('tea'))
    a.cart.change(cart => cart.remove('milk'))
    a.offer(ghost.export())
    expect([...a.cart.value]).toEqual(['tea'])
    const [winner] = a.cart.why(['tea']).winners
    expect(winner?.dot).toMatch(/@a#/)
  })

  test('a backup is a storage from which a store is opened', async () => {
    const made = shopGroup()
    const a = await made.open('a', { peers: [] })
    a.cart.change(cart => cart.add('milk'))
    a.notes.change(notes => notes.insert(0, 'hi'))
    const copy = memoryStorage('copy')
    await a.backup(copy)
    await expect(a.backup(copy)).rejects.toMatchObject({ code: 'failed' })
    await expect(a.backup(made.storageOf('a'))).rejects.toMatchObject({ code: 'locked' })
    a.cart.change(cart => cart.add('tea'))
    const restored = await open(Shop, { replica: 'a', storage: copy, peers: [made.hub.transport('restored')] })
    expect([...restored.cart.value]).toEqual(['milk'])
    expect(restored.notes.value).toBe('hi')
    restored.cart.change(cart => cart.add('jam'))
    a.import(restored.export())
    expect(a.cart.value.size).toBe(3)
    await restored.close()
  })
})
