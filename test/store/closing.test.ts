// A store that closes with unsaved changes reports them, with advice, and still closes.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { addWinsSet, causal, eventual, pnCounter } from 'meldkit'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, StorageError, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { slow } from '../support/depth'
import { ownTime, quick, until } from './support'

const schema = {
  cart: eventual(addWinsSet<string>()),
  likes: eventual(pnCounter()),
  tags: causal(addWinsSet<string>()),
}

async function watched(options: StoreOptions) {
  const errors: Error[] = []
  const store = await open(schema, { replica: 'phone', ...options, onError: error => void errors.push(error as Error) })
  return { store, errors }
}

test('on a full disk: how many changes, in which fields, why, and how to keep them', async () => {
  const storage = memoryStorage('disk')
  const { store, errors } = await watched({ storage })
  await store.likes.change(likes => likes.increment()).reached('saved')
  storage.failWith(new Error('no space left'))
  store.cart.change(cart => cart.add('milk'))
  store.tags.change(tags => tags.add('new'))
  await store.close()
  expect(errors.map(({ message }) => message)).toEqual([
    'Store "phone" was closed before 2 changes were saved, in "cart", "tags": the storage disk failed with "no ' +
      'space left". Unsaved changes are lost when this process ends. ' +
      'To keep them, save what export() of the closed store returns, ' +
      'and import() it into the store that you open next.',
  ])
  expect(errors[0]).toBeInstanceOf(StorageError)
  storage.failWith(undefined)
  const next = await open(schema, { storage })
  next.import(store.export())
  expect([next.likes.value, [...next.cart.value], [...next.tags.value]]).toEqual([1, ['milk'], ['new']])
  await next.close()
})

test('on a disk that does not answer', slow, async () => {
  const storage = memoryStorage('disk')
  const { clock, pass } = ownTime()
  const { store, errors } = await watched({ storage, clock })
  await pass(10)
  storage.hold()
  store.cart.change(cart => cart.add('milk'))
  let isClosed = false
  const closing = store.close().then(() => {
    isClosed = true
  })
  while (!isClosed) await pass(1000)
  await closing
  expect(errors.map(({ message }) => message).join()).toMatch(
    /before a change was saved, in "cart": the storage disk did not answer in time/,
  )
})

test('while another tab holds the storage, unless that tab has the changes', slow, async () => {
  const storage = memoryStorage('disk')
  const hub = inProcessHub()
  const first = await open(schema, { replica: 'phone', storage, peers: [hub.transport('one')], sync: quick })
  const alone = await watched({ storage })
  alone.store.cart.change(cart => cart.add('milk'))
  await alone.store.close()
  expect(alone.errors.join()).toMatch(/a change was saved, in "cart": another tab or process holds the storage disk/)
  const second = await watched({ storage, peers: [hub.transport('two')], sync: quick })
  second.store.cart.change(cart => cart.add('tea'))
  await until(() => second.store.status().data.cart?.isSynced === true)
  await second.store.close()
  expect(second.errors).toEqual([])
  await first.close()
})

test('a second tab saves its changes if the first has just closed', async () => {
  const storage = memoryStorage('disk')
  const first = await open(schema, { storage })
  const second = await watched({ storage })
  second.store.cart.change(cart => cart.add('milk'))
  await Promise.all([first.close(), second.store.close()])
  const next = await open(schema, { storage })
  expect([[...next.cart.value], second.errors]).toEqual([['milk'], []])
  await next.close()
})

test.each(['at once', 'after a while'])(
  'into a folder that was deleted meanwhile, which is made again: closed %s',
  slow,
  async when => {
    const parent = mkdtempSync(join(tmpdir(), 'meldkit-closing-'))
    const storage = classicLevelStorage(join(parent, 'shop'))
    const { store, errors } = await watched({ storage })
    await store.cart.change(cart => cart.add('milk')).reached('saved')
    rmSync(parent, { recursive: true })
    const receipt = store.cart.change(cart => cart.add('tea'))
    if (when === 'after a while') await receipt.reached('saved')
    await store.close()
    expect(errors).toEqual([])
    const next = await open(schema, { storage })
    expect([...next.cart.value].sort()).toEqual(['milk', 'tea'])
    await next.close()
    rmSync(parent, { recursive: true })
  },
)

test('a storage that names itself in its errors is named once, with the whole reason', async () => {
  const storage = memoryStorage('disk')
  const { store, errors } = await watched({ storage })
  const reason =
    `The storage disk did not take a write: IO error: ${'a/long/path/'.repeat(20)}000003.log: ` +
    'No space left on device.'
  storage.failWith(new Error(reason))
  store.cart.change(cart => cart.add('milk'))
  await store.close()
  expect(errors.map(({ message }) => message)).toEqual([
    expect.stringContaining(`in "cart": t${reason.slice(1)} Unsaved changes are lost`),
  ])
})

test('nothing is reported if everything is saved, or there is no storage', async () => {
  for (const options of [{ storage: memoryStorage() }, {}]) {
    const { store, errors } = await watched(options)
    store.cart.change(cart => cart.add('milk'))
    await store.close()
    expect(errors).toEqual([])
  }
})

test('a change that arrives during the last write is saved too', slow, async () => {
  const turns = async (count: number) => {
    for (let i = 0; i < count; i++) await new Promise(setImmediate)
  }
  let arrived = 0
  for (let delay = 0; delay < 6; delay++)
    for (const order of ['change first', 'close first']) {
      const disk = memoryStorage('disk')
      const storage: StoreOptions['storage'] = {
        label: disk.label,
        async open() {
          const session = await disk.open()
          if (!('records' in session)) return session
          return { ...session, write: changes => turns(10).then(() => session.write(changes)) }
        },
      }
      const hub = inProcessHub()
      const sync = { ...quick, batchMs: 0 }
      const laptop = await open(schema, { replica: 'laptop', peers: [hub.transport('laptop')], sync })
      const { store, errors } = await watched({ storage, peers: [hub.transport('phone')], sync })
      await laptop.tags.change(tags => tags.add('old')).reached('saved')
      await until(() => store.tags.value.has('old') && store.status().data.tags?.isSaved === true)
      store.cart.change(cart => cart.add('milk'))
      const change = () => {
        laptop.tags.change(tags => tags.add('new'))
        return laptop.close()
      }
      const [first, second] = order === 'change first' ? [change, store.close] : [store.close, change]
      await Promise.all([first(), turns(delay).then(second)])
      const next = await open(schema, { storage: disk })
      expect([errors, next.tags.value, next.cart.value]).toEqual([[], store.tags.value, store.cart.value])
      if (next.tags.value.has('new')) arrived++
      await next.close()
    }
  expect(arrived).toBeGreaterThan(0)
})
