// Weak fields in open stores: presence and registers, notifications, closing and storage takeovers.

import { eventual, type InvariantError, lwwRegister, pnCounter, presence, register, weak } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type Store, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, test, vi } from 'vitest'
import { closedAfterEach, ownTime, pause, settled, until } from '../../store/support'
import { slow } from '../../support/depth'

type Point = {
  readonly x: number
  readonly y: number
}

const Room = {
  where: weak(presence<Point>(), { expire: 60_000 }),
  slide: weak(lwwRegister(1), { expire: 60_000 }),
  alarm: weak(register('none'), { expire: 30_000, repeat: false }),
  likes: eventual(pnCounter()),
}
type RoomStore = Store<typeof Room>

const opened = closedAfterEach<RoomStore>()

async function enter(name: string, options: Partial<StoreOptions> = {}): Promise<RoomStore> {
  const store = await open(Room, { replica: name, ...options })
  opened.push(store)
  return store
}

async function together(...names: string[]): Promise<RoomStore[]> {
  const hub = inProcessHub()
  const stores = await Promise.all(names.map(name => enter(name, { peers: [hub.transport(name)] })))
  await until(() => stores.every(store => Object.values(store.status().peers).length === names.length - 1), 'all')
  return stores
}

describe('one store', () => {
  test('shows its own value immediately, and keeps its identity until it changes', async () => {
    const room = await enter('ann')
    expect(room.where.value.size).toBe(0)
    expect(room.slide.value).toBe(1)
    expect(room.where.change(edit => edit.set({ x: 1, y: 2 }))).toEqual({ level: 'applied' })
    const shown = room.where.value
    expect([...shown]).toEqual([['ann', { x: 1, y: 2 }]])
    expect(JSON.stringify(shown)).toBe('{"ann":{"x":1,"y":2}}')
    room.slide.change(edit => edit.set(4))
    room.where.change(edit => edit.set({ y: 2, x: 1 }))
    expect(room.where.value).toBe(shown)
    expect(room.slide.value).toBe(4)
    room.where.change(edit => edit.leave())
    expect(room.where.value.size).toBe(0)
  })

  test('a recipe that throws or makes no edit changes nothing', async () => {
    const room = await enter('ann')
    const before = room.where.value
    const error = new Error('no')
    const throwing = () =>
      room.where.change(edit => {
        edit.set({ x: 1, y: 1 })
        throw error
      })
    expect(throwing).toThrow(error)
    room.where.change(() => undefined)
    expect(() => room.where.change(async edit => edit.set({ x: 1, y: 1 }))).toThrow(/synchronous/)
    expect(() => room.where.change(edit => edit.set({ x: Number.NaN, y: 1 }))).toThrow(/finite/)
    expect(() => room.alarm.change(edit => edit.set('x'.repeat(5000)))).toThrow(/4096 bytes/)
    expect(room.where.value).toBe(before)
    let kept: { set(value: Point): void } | undefined
    room.where.change(edit => {
      kept = edit
    })
    expect(() => kept?.set({ x: 1, y: 1 })).toThrow(/after the recipe has returned/)
  })

  test('does not notify the listeners of other fields, and is not part of store.value', async () => {
    const room = await enter('ann')
    const [all, likes, where] = [vi.fn(), vi.fn(), vi.fn()]
    room.subscribe(all)
    room.likes.subscribe(likes)
    room.where.subscribe(where)
    for (let x = 0; x < 3; x++) room.where.change(edit => edit.set({ x, y: 0 }))
    await settled()
    expect(where).toHaveBeenCalledTimes(1)
    expect(where).toHaveBeenCalledWith(new Map([['ann', { x: 2, y: 0 }]]))
    expect(all).not.toHaveBeenCalled()
    expect(likes).not.toHaveBeenCalled()
    expect(Object.keys(room.value)).toEqual(['likes'])
  })

  test('hides expired values and notifies listeners, but keeps repeated values', async () => {
    const { clock, pass } = ownTime()
    const room = await enter('ann', { clock })
    const received: string[] = []
    room.alarm.subscribe(text => received.push(text))
    room.alarm.change(edit => edit.set('fire'))
    room.slide.change(edit => edit.set(2))
    await pass(29_999)
    expect(room.alarm.value).toBe('fire')
    await pass(1)
    expect(received).toEqual(['fire', 'none'])
    await pass(600_000)
    expect(room.slide.value).toBe(2)
  })

  test('shows nothing that has expired while its timer is late', async () => {
    const { clock } = ownTime()
    let sleptMs = 0
    const room = await enter('ann', { clock: { ...clock, monotonicMs: () => sleptMs } })
    room.alarm.change(edit => edit.set('fire'))
    expect(room.alarm.value).toBe('fire')
    sleptMs = 30_000
    expect(room.alarm.value).toBe('none')
  })

  test('writes nothing to disk', async () => {
    const storage = memoryStorage()
    const room = await enter('ann', { storage })
    const records = storage.records().size
    room.where.change(edit => edit.set({ x: 1, y: 1 }))
    await pause(20)
    expect(storage.records().size).toBe(records)
  })

  test('throws when it is closed', async () => {
    const room = await enter('ann')
    await room.close()
    const codeOf = (run: () => unknown) => {
      try {
        run()
      } catch (error) {
        return (error as InvariantError).code
      }
      return undefined
    }
    expect(codeOf(() => room.where.change(edit => edit.leave()))).toBe('closed')
  })
})

describe('several stores', () => {
  test('see each other, and so does a store that joins later', slow, async () => {
    const hub = inProcessHub()
    const { clock, pass } = ownTime()
    const ann = await enter('ann', { clock, peers: [hub.transport('ann')] })
    ann.where.change(edit => edit.set({ x: 1, y: 1 }))
    ann.alarm.change(edit => edit.set('fire'))
    await pass(10_000)
    const bob = await enter('bob', { clock, peers: [hub.transport('bob')] })
    await pass(100)
    expect([bob.where.value.get('ann'), bob.alarm.value]).toEqual([{ x: 1, y: 1 }, 'fire'])
    bob.where.change(edit => edit.set({ x: 2, y: 2 }))
    await pass(100)
    expect([...ann.where.value.keys()]).toEqual(['ann', 'bob'])
    const before = ann.where.value
    await pass(19_000)
    expect(bob.alarm.value).toBe('fire')
    await pass(1000)
    expect(bob.alarm.value).toBe('none')
    await pass(600_000)
    expect(ann.where.value).toBe(before)
  })

  test('show the latest value of a register, from any writer', async () => {
    const [ann, bob] = (await together('ann', 'bob')) as [RoomStore, RoomStore]
    for (let slide = 2; slide < 8; slide++) {
      const [speaker, listener] = slide % 2 === 0 ? [ann, bob] : [bob, ann]
      speaker.slide.change(edit => edit.set(slide))
      expect(speaker.slide.value).toBe(slide)
      await until(() => listener.slide.value === slide)
    }
  })

  test('remove their presence on closing, and let it expire on disconnecting', slow, async () => {
    const hub = inProcessHub()
    const { clock, pass } = ownTime()
    const enterAs = (name: string) => enter(name, { clock, peers: [hub.transport(name)] })
    const [ann, bob, cy] = [await enterAs('ann'), await enterAs('bob'), await enterAs('cy')]
    for (const store of [ann, bob, cy]) store.where.change(edit => edit.set({ x: 0, y: 0 }))
    bob.alarm.change(edit => edit.set('fire'))
    await pass(100)
    expect(ann.where.value.size).toBe(3)
    const closed = bob.close()
    await pass(100)
    await closed
    expect([...ann.where.value.keys()]).toEqual(['ann', 'cy'])
    // A value without `repeat` is not removed on closing.
    expect(ann.alarm.value).toBe('fire')
    hub.stall('ann', 'cy')
    await pass(30_000)
    expect([...ann.where.value.keys()]).toEqual(['ann', 'cy'])
    await pass(30_000)
    expect([...ann.where.value.keys()]).toEqual(['ann'])
  })

  test('a tab that waits for the storage has a temporary name until it takes over', async () => {
    const hub = inProcessHub()
    const storage = memoryStorage()
    const watcher = await enter('watcher', { peers: [hub.transport('watcher')] })
    const first = await enter('tab', { storage, peers: [hub.transport('first')] })
    const second = await enter('tab', { storage, peers: [hub.transport('second')] })
    first.where.change(edit => edit.set({ x: 1, y: 0 }))
    second.where.change(edit => edit.set({ x: 2, y: 0 }))
    await until(() => watcher.where.value.size === 2)
    const waiting = second.status().replica
    expect([...watcher.where.value].map(([name, { x }]) => [name, x])).toEqual([
      ['tab', 1],
      [waiting, 2],
    ])
    await first.close()
    await until(() => watcher.where.value.get('tab')?.x === 2)
    await until(() => watcher.where.value.size === 1)
    expect([...second.where.value]).toEqual([['tab', { x: 2, y: 0 }]])
  })

  test('canApply filters values by writer', async () => {
    const hub = inProcessHub()
    const ann = await enter('ann', {
      peers: [hub.transport('ann')],
      canApply: ({ of, writers, from, data }) => of !== 'weak' || (writers[0] === from && data[0] !== 'slide'),
    })
    const bob = await enter('bob', { peers: [hub.transport('bob')] })
    bob.slide.change(edit => edit.set(9))
    bob.where.change(edit => edit.set({ x: 1, y: 0 }))
    await until(() => ann.where.value.has('bob'))
    expect(ann.slide.value).toBe(1)
  })
})
