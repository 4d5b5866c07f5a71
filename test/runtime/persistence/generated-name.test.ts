// A store without the option `replica` generates a name, and keeps it.

import { addWinsSet, eventual, type OperationId, register, strong } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, test } from 'vitest'
import { closedAfterEach, until } from '../../store/support'
import { slow } from '../../support/depth'

const schema = { cart: eventual(addWinsSet<string>()), stock: strong(register(10)) }
const opened = closedAfterEach()
const start = async (options?: StoreOptions) => {
  const store = await open(schema, options)
  opened.push(store)
  return store
}

/** Removes the name from a storage, like a release that saved none. */
async function withoutName(storage = memoryStorage()) {
  const session = await storage.open()
  if (!('write' in session)) throw new Error('it is held')
  await session.write([{ key: 'replica', value: undefined }])
  await session.close()
  return storage
}

describe('a store without a name', () => {
  test('generates one, and reuses it only with the same storage', async () => {
    const storage = memoryStorage()
    const first = await start({ storage })
    const { replica } = first.status()
    const { operation } = first.cart.change(cart => cart.add('milk'))
    await first.close()
    const second = await start({ storage })
    expect(second.status().replica).toBe(replica)
    expect(second.receipt(operation as OperationId).state().isSaved).toBe(true)
    const names = [replica, (await start()).status().replica, (await start({})).status().replica]
    expect(new Set(names).size).toBe(3)
  })

  test('keeps the last name that it was given', async () => {
    const storage = memoryStorage()
    await (await start({ storage })).close()
    for (const replica of ['till-1', 'till-2']) {
      await (await start({ storage, replica })).close()
      const again = await start({ storage })
      expect(again.status().replica).toBe(replica)
      await again.close()
    }
  })

  test('has another one while a second tab holds the storage, and then the stored one', async () => {
    const storage = memoryStorage()
    const hub = inProcessHub()
    const first = await start({ storage, peers: [hub.transport('one')] })
    const second = await start({ storage, peers: [hub.transport('two')] })
    const { replica } = first.status()
    expect(second.status()).toMatchObject({ storage: { kind: 'waiting' } })
    expect(second.status().replica).not.toBe(replica)
    await first.close()
    await until(() => second.status().storage.kind === 'open')
    expect(second.status().replica).toBe(replica)
  })

  test('keeps its name when the storage fails and works again', slow, async () => {
    const storage = memoryStorage()
    storage.failWith(new Error('disk full'))
    const store = await start({ storage })
    const { replica } = store.status()
    store.cart.change(cart => cart.add('milk'))
    await until(() => store.status().storage.kind === 'failing')
    storage.failWith(undefined)
    await until(() => store.status().storage.kind === 'open')
    expect(store.status().replica).toBe(replica)
    await store.close()
    expect((await start({ storage })).status().replica).toBe(replica)
  })
})

describe('a storage that has no name in it', () => {
  test('is opened under a new one, with all data and receipts', async () => {
    const storage = memoryStorage()
    const before = await start({ storage, replica: 'phone' })
    const { operation } = before.cart.change(cart => cart.add('milk'))
    await before.close()
    const after = await start({ storage: await withoutName(storage) })
    expect([...after.cart.value]).toEqual(['milk'])
    expect(after.receipt(operation as OperationId).state().isSaved).toBe(true)
  })

  test('of the only member is opened under its name, with its strong data', async () => {
    const storage = memoryStorage()
    const before = await start({ storage, replica: 'till-1', members: ['till-1'] })
    await before.stock.update(n => n - 1)
    await before.close()
    await withoutName(storage)
    await expect(start({ storage })).rejects.toThrow('this storage belongs to a member')
    const after = await start({ storage, members: ['till-1'] })
    expect(after.status().replica).toBe('till-1')
    expect(await after.stock.read()).toMatchObject({ kind: 'ok', value: 9 })
  })

  test('of one of several members is not opened without its name', slow, async () => {
    const hub = inProcessHub()
    const members = ['a', 'b']
    const storage = memoryStorage()
    const a = await start({ storage, replica: 'a', members, peers: [hub.transport('a')] })
    await start({ replica: 'b', members, peers: [hub.transport('b')] })
    await a.stock.update(n => n - 1)
    await a.close()
    await withoutName(storage)
    const reason = 'one of the members "a", "b", but has no saved name'
    await expect(start({ storage, members })).rejects.toThrow(reason)
    expect((await start({ storage, members, replica: 'a' })).status().isMember).toBe(true)
  })
})

describe('strong data', () => {
  test('needs no members in a store without peers and storage', async () => {
    const store = await start()
    expect(await store.stock.update(n => n - 1)).toMatchObject({ kind: 'ok', value: 9 })
  })

  test('needs members if other stores may join later, and the error names the option', async () => {
    const storage = memoryStorage()
    const store = await start({ storage })
    const { replica } = store.status()
    const outcome = await store.stock.update(n => n - 1)
    expect(outcome).toMatchObject({ kind: 'failed' })
    expect(outcome.kind === 'failed' && outcome.reason).toContain(`members: ["${replica}"] if it is the only member`)
    await store.close()
    const member = await start({ storage, members: [replica] })
    expect(await member.stock.update(n => n - 1)).toMatchObject({ kind: 'ok', value: 9 })
  })

  test('is refused if the store has no name, is no member and reaches none', slow, async () => {
    await expect(start({ members: ['till-1', 'till-2'] })).rejects.toThrow(
      'Add replica: "till-1" if that is this store',
    )
    const hub = inProcessHub()
    await start({ replica: 'till-1', members: ['till-1'], peers: [hub.transport('till-1')] })
    const guest = await start({ members: ['till-1'], peers: [hub.transport('guest')] })
    expect(await guest.stock.update(n => n - 1)).toMatchObject({ kind: 'ok', value: 9 })
  })
})
