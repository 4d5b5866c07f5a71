// Handles, listeners and transactions of one store, without a network.

import { eventual, InvariantError, lwwRegister, pnCounter, register, strong, text } from 'meldkit'
import { open, type StoreOptions } from 'meldkit/store'
import { describe, expect, test, vi } from 'vitest'
import { closedAfterEach, pause, Shop, type ShopStore, settled } from './support'

const opened = closedAfterEach()

async function shopAlone(options: Partial<StoreOptions> = {}): Promise<ShopStore> {
  const shop = await open(Shop, { replica: 'till-1', ...options })
  opened.push(shop)
  return shop
}

function codeOf(run: () => unknown): string {
  try {
    run()
  } catch (error) {
    return (error as InvariantError).code
  }
  return 'nothing was thrown'
}

describe('a handle', () => {
  test('shows a change at once, and the same reference until the next', async () => {
    const shop = await shopAlone()
    const empty = shop.cart.value
    shop.cart.change(cart => cart.add('milk'))
    const one = shop.cart.value
    expect(one.has('milk')).toBe(true)
    expect(one).not.toBe(empty)
    expect(shop.cart.value).toBe(one)
    shop.likes.change(likes => likes.increment())
    expect(shop.cart.value).toBe(one)
    shop.notes.change(notes => notes.insert(0, 'hi'))
    expect(shop.notes.value).toBe('hi')
  })

  test('a recipe that throws changes nothing and its error comes out', async () => {
    const shop = await shopAlone()
    const before = shop.value
    const error = new Error('no')
    expect(() =>
      shop.cart.change(cart => {
        cart.add('milk')
        throw error
      }),
    ).toThrow(error)
    expect(shop.value).toBe(before)
    expect(codeOf(() => shop.likes.change(likes => likes.increment(0.5)))).toBe('value')
    expect(() => shop.cart.change(async cart => cart.add('milk'))).toThrow(/synchronous/)
    expect(shop.value).toBe(before)
  })

  test('a recipe must not call the store', async () => {
    const shop = await shopAlone()
    const inside = () => shop.cart.change(() => shop.likes.change(likes => likes.increment()))
    expect(codeOf(inside)).toBe('edit-outside-change')
    expect(shop.likes.value).toBe(0)
    shop.likes.change(likes => likes.increment())
    expect(shop.likes.value).toBe(1)
  })

  test('explains its value with why', async () => {
    const shop = await shopAlone()
    const { operation } = shop.cart.change(cart => cart.add('milk'))
    const [winner] = shop.cart.why(['milk']).winners
    const [writer, counter] = (operation as string).split('/')
    expect(winner?.dot).toBe(`${counter}@${writer}`)
  })

  test('a change that does nothing has a receipt without an operation', async () => {
    const shop = await shopAlone({ members: ['till-1'] })
    const receipt = shop.cart.change(cart => cart.remove('salt'))
    expect(receipt.operation).toBe(undefined)
    expect((await receipt.reached('all')).kind).toBe('ok')
  })
})

describe('listeners', () => {
  test('are called once after each batch, and only if the value changed', async () => {
    const shop = await shopAlone()
    const received: number[] = []
    const all = vi.fn()
    const other = vi.fn()
    shop.likes.subscribe(value => received.push(value))
    shop.cart.subscribe(other)
    shop.subscribe(all)
    for (let i = 0; i < 3; i++) shop.likes.change(likes => likes.increment())
    expect(received).toEqual([])
    await settled()
    expect(received).toEqual([3])
    expect(all).toHaveBeenCalledTimes(1)
    expect(all).toHaveBeenLastCalledWith(shop.value)
    shop.likes.change(likes => likes.increment())
    shop.likes.change(likes => likes.decrement())
    shop.cart.change(cart => cart.remove('salt'))
    await settled()
    expect(received).toEqual([3])
    expect(other).not.toHaveBeenCalled()
  })

  test('one that throws does not affect the rest', async () => {
    const errors: unknown[] = []
    const shop = await shopAlone({ onError: error => errors.push(error) })
    const received: number[] = []
    shop.likes.subscribe(() => {
      throw new Error('mine')
    })
    shop.likes.subscribe(value => received.push(value))
    shop.likes.change(likes => likes.increment())
    await settled()
    expect(received).toEqual([1])
    expect(errors).toEqual([new Error('mine')])
  })

  test('can unsubscribe themselves and each other during a batch', async () => {
    const shop = await shopAlone()
    const received: string[] = []
    const endFirst = shop.likes.subscribe(() => {
      received.push('first')
      endFirst()
      endThird()
    })
    shop.likes.subscribe(() => received.push('second'))
    const endThird = shop.likes.subscribe(() => received.push('third'))
    shop.likes.change(likes => likes.increment())
    await settled()
    shop.likes.change(likes => likes.increment())
    await settled()
    expect(received).toEqual(['first', 'second', 'second'])
  })

  test('a change made by a listener is reported after the batch, with consistent values', async () => {
    const shop = await shopAlone()
    const received: string[] = []
    shop.likes.subscribe(value => {
      received.push(`a ${value}`)
      if (value < 3) shop.likes.change(likes => likes.increment())
    })
    shop.likes.subscribe(value => received.push(`b ${value}`))
    shop.likes.change(likes => likes.increment())
    await settled()
    expect(received).toEqual(['a 1', 'b 1', 'a 2', 'b 2', 'a 3', 'b 3'])
  })

  test('one that subscribes in the middle of a batch is called only for later changes', async () => {
    const shop = await shopAlone()
    const received: number[] = []
    shop.likes.change(likes => likes.increment())
    shop.likes.subscribe(value => received.push(value))
    await settled()
    shop.likes.change(likes => likes.increment())
    await settled()
    expect(received).toEqual([2])
  })

  test('fit useSyncExternalStore: a snapshot is stable, and differs after every call of the listener', async () => {
    const shop = await shopAlone()
    let rendered = shop.cart.value
    let renders = 0
    shop.cart.subscribe(() => {
      expect(shop.cart.value).not.toBe(rendered)
      rendered = shop.cart.value
      renders++
    })
    shop.cart.change(cart => cart.add('milk'))
    await settled()
    shop.likes.change(likes => likes.increment())
    await settled()
    expect(renders).toBe(1)
  })
})

describe('a transaction', () => {
  test('changes several fields atomically, in one batch and one operation', async () => {
    const shop = await shopAlone()
    const received: unknown[] = []
    shop.subscribe(({ cart, likes }) => received.push([cart.size, likes]))
    const receipt = shop.transaction('eventual', edit => {
      edit.cart.add('milk')
      edit.likes.increment(2)
    })
    expect(receipt.operation).toMatch(/^till-1#\d+\/2$/)
    await settled()
    expect(received).toEqual([[1, 2]])
    const before = shop.value
    expect(() =>
      shop.transaction('eventual', edit => {
        edit.cart.add('salt')
        edit.likes.increment(0.5)
      }),
    ).toThrow(InvariantError)
    expect(shop.value).toBe(before)
    shop.transaction('causal', edit => {
      edit.notes.insert(0, 'hi')
      edit.tags.add('x')
    })
    expect(shop.notes.value).toBe('hi')
    expect(codeOf(() => shop.transaction('strong' as 'causal', () => undefined))).toBe('argument')
  })
})

describe('a schema', () => {
  test.each([
    ['the name of a method', { close: eventual(pnCounter()) }],
    ['the name then', Object.fromEntries([['then', eventual(pnCounter())]])],
    ['an empty name', { '': eventual(pnCounter()) }],
    ['a group with the name of a field', { a: strong(register(1), { group: 'b' }), b: strong(register(1)) }],
    ['a field without a guarantee', { a: pnCounter() }],
  ])('refuses %s', async (_, schema) => {
    await expect(open(schema as never, { replica: 'till-1' })).rejects.toMatchObject({ code: 'argument' })
  })

  test.each([
    [{ a: text() }, {}, 'Schema: "a" has no guarantee. Wrap it: eventual(text()).'],
    [{ a: lwwRegister('') }, {}, 'Schema: "a" has no guarantee. Wrap it: eventual(lwwRegister(…)).'],
    [{ a: text }, {}, 'Schema: "a" is a function. Call it and wrap it: eventual(text()).'],
    [{ a: eventual }, {}, 'Schema: "a" has no data type. Add one: eventual(register(0)).'],
    [{ a: 'x' }, {}, 'Schema: "a" is the value "x". Make it a register: eventual(lwwRegister("x")).'],
    [{ a: undefined }, {}, 'Schema: "a" must be a guarantee and a data type, such as eventual(text()), got undefined.'],
    [{ close: eventual(text()) }, {}, 'Schema: "close" is reserved by the store. Rename the field.'],
    [text(), {}, 'Schema: expected fields by name, such as { notes: eventual(text()) }, got {'],
    [eventual(text()), {}, 'Schema: expected fields by name'],
    [undefined, {}, 'Schema: expected fields by name, such as { notes: eventual(text()) }, got undefined.'],
    [{ a: eventual(pnCounter as never) }, {}, 'Schema: "a" needs a data type, such as eventual(register(0)), got'],
    [{ a: strong(10 as never) }, {}, 'Schema: "a" needs a data type, such as strong(register(0)), got 10.'],
    [{}, null, 'Store: expected options such as { replica: "till-1" }, got null.'],
    [
      {},
      { replica: null },
      'Store: replica and members must be names of 1 to 100 characters, without "@" and "#", got null.',
    ],
    [{}, { replica: 'ann@home.org' }, 'without "@" and "#", got "ann@home.org".'],
    [{}, { members: 'till-1' }, 'Store: members must be an array of names, got "till-1".'],
    [{}, { peers: ['ws://localhost'] }, 'Store: peers must be an array of transports, such as [webSocket(url)], got ['],
    [{}, { peers: { start: () => {} } }, 'Store: peers must be an array of transports'],
    [{}, { storage: './data' }, 'meldkit/storage/…, such as indexedDbStorage(name), got "./data".'],
  ])('%j with %j is refused with what was expected', async (schema, options, message) => {
    const given = options && { replica: 'till-1', ...options }
    await expect(open(schema as never, given as never)).rejects.toThrow(message)
  })

  test.each(['', 'a@b', 'a#1', 'x'.repeat(101)])('the replica name %j is refused', async replica => {
    await expect(open(Shop, { replica })).rejects.toMatchObject({ code: 'replica-id' })
  })

  test('stamps follow the wall clock', async () => {
    const shop = await open({ title: eventual(lwwRegister('')) }, { replica: 'till-1' })
    opened.push(shop)
    shop.title.change(title => title.set('tea'))
    const [winner] = shop.title.why().winners
    expect(winner?.stamp).toBeGreaterThan(1_000_000)
  })
})

describe('strong data', () => {
  test('refuses an update function that returns a promise', async () => {
    const shop = await open({ stock: strong(register(10)) }, { replica: 'till-1', members: ['till-1'] })
    opened.push(shop)
    const message = 'The function of an update must be synchronous, but it returned a promise.'
    await expect(shop.stock.update((async (n: number) => n - 1) as never)).rejects.toThrow(message)
    await expect(shop.update(['stock'], (async () => ({ stock: 9 })) as never)).rejects.toThrow(message)
    expect(await shop.stock.read()).toMatchObject({ kind: 'ok', value: 10 })
  })

  test('refuses invalid member names', async () => {
    const shop = await open({ stock: strong(register(10)) }, { replica: 'till-1', members: ['till-1'] })
    opened.push(shop)
    await expect(shop.members.add(['ann@home'])).rejects.toMatchObject({ code: 'replica-id' })
    await expect(shop.members.add('till-2' as never)).rejects.toMatchObject({ code: 'argument' })
    expect(await shop.stock.update(n => n - 1, { deadline: '30s' })).toMatchObject({ kind: 'ok', value: 9 })
  })
})

test('a receipt reports that there are no members to confirm it', async () => {
  const shop = await open({ likes: eventual(pnCounter()) }, { replica: 'till-1' })
  opened.push(shop)
  const reached = await shop.likes.change(likes => likes.increment()).reached('majority', { deadline: 5 })
  expect(reached).toMatchObject({
    reason: 'The change was applied locally. No members are known. Timed out after 5 ms.',
  })
})

describe('a closed store', () => {
  test('throws the same error from every method, and keeps its values readable', async () => {
    const shop = await shopAlone({ members: ['till-1'] })
    const receipt = shop.cart.change(cart => cart.add('milk'))
    const closing = shop.close()
    expect(codeOf(() => shop.cart.change(cart => cart.add('salt')))).toBe('closed')
    await closing
    await shop.close()
    for (const verb of [() => shop.transaction('eventual', () => undefined), () => shop.import(new Uint8Array())])
      expect(codeOf(verb)).toBe('closed')
    for (const verb of [
      () => shop.stock.read(),
      () => shop.stock.update(n => n),
      () => shop.queue.change(() => undefined),
      () => shop.members.list(),
      () => shop.synced(),
      () => receipt.reached('saved'),
    ])
      await expect(verb()).rejects.toMatchObject({ code: 'closed' })
    expect(shop.cart.value.has('milk')).toBe(true)
    expect(shop.value.likes).toBe(0)
  })

  test('can be listened to: a component that still shows it must not throw', async () => {
    const shop = await shopAlone()
    await shop.close()
    for (const stop of [
      shop.subscribe(() => undefined),
      shop.cart.subscribe(() => undefined),
      shop.subscribeStatus(() => undefined),
    ])
      stop()
  })
})

test('an async recipe is refused at once, and what it does later is no unhandled rejection', async () => {
  const shop = await shopAlone({ members: ['till-1'] })
  const unhandled = vi.fn()
  process.on('unhandledRejection', unhandled)
  const add = async (cart: { add(item: string): void }) => {
    await Promise.resolve()
    cart.add('milk')
  }
  expect(() => shop.cart.change(add)).toThrow('Await first, then change.')
  await expect(shop.queue.change(add as never)).rejects.toThrow('Await first, then change.')
  await pause(5)
  process.off('unhandledRejection', unhandled)
  expect(unhandled).not.toHaveBeenCalled()
})

test('an onError that throws does not stop other listeners', async () => {
  const reported = vi.spyOn(console, 'error').mockImplementation(() => {})
  const no = () => {
    throw new Error('no')
  }
  const shop = await shopAlone({ onError: no })
  const notified = vi.fn()
  shop.likes.subscribe(no)
  shop.likes.subscribe(notified)
  shop.likes.change(likes => likes.increment())
  await settled()
  expect(notified).toHaveBeenCalledWith(1)
  expect(reported).toHaveBeenCalledOnce()
  reported.mockRestore()
})
