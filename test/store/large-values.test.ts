// Every accepted change syncs, however large. A value too large to send is refused, and other changes continue.

import { causal, eventual, lwwMap, pnCounter, quorum, register, richText, strong, text } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, test } from 'vitest'
import { slow } from '../support/depth'
import { closedAfterEach, quick, until } from './support'

const schema = {
  files: eventual(lwwMap<string>()),
  likes: eventual(pnCounter()),
  notes: causal(text()),
  page: eventual(richText()),
  plan: strong(register('')),
  price: quorum(register('')),
}
const opened = closedAfterEach()

/** Stores whose connections take messages of 100,000 bytes. */
function small() {
  const hub = inProcessHub({ reconnectMs: 1 })
  return async (replica: string, options: StoreOptions = {}) => {
    const store = await open(schema, {
      replica,
      members: ['server'],
      peers: [hub.transport(replica)],
      sync: { ...quick, windowBytes: 20_000 },
      connections: { messageBytesMax: 100_000 },
      ...options,
    })
    opened.push(store)
    return store
  }
}
const block = 'x1y2z3'.repeat(10_000)

describe('one value of 17 MB', slow, () => {
  const large = 'x1y2z3'.repeat(2_900_000)

  test('is refused at once, with the field, the size and the limit, and nothing has changed', async () => {
    const store = await open(schema)
    opened.push(store)
    const before = store.value
    expect(() => store.files.change(files => files.set('photo', large))).toThrow(
      /"photo" in "files" has 174000\d\d bytes, and other stores accept at most 16711680 .* Nothing was changed\./,
    )
    await expect(store.plan.update(() => large)).rejects.toThrow(/^"plan" has 174000\d\d bytes/)
    const written = await store.price.write(large)
    expect(written.kind === 'failed' && written.reason).toMatch(/"price" has 174000\d\d bytes/)
    expect(store.value).toBe(before)
    expect(await store.plan.read()).toMatchObject({ kind: 'ok', value: '' })
  })
})

test('a value that fits no message is refused by the limit of the connections', async () => {
  const start = small()
  const [server, phone] = [await start('server'), await start('phone')]
  expect(() => phone.files.change(files => files.set('photo', block.repeat(2)))).toThrow(/at most 93750/)
  phone.likes.change(likes => likes.increment())
  await until(() => server.likes.value === 1)
})

describe('data larger than one message arrives, and so do later changes', slow, () => {
  test.each(['at a server', 'at other clients'])('%s', async who => {
    const start = small()
    const [server, phone, desk] = [await start('server'), await start('phone'), await start('desk')]
    const other = who === 'at a server' ? server : desk
    await phone.synced({ deadline: '30s' })
    phone.files.change(files => {
      for (let i = 0; i < 5; i++) files.set(`${i}`, `${i}${block}`)
    })
    phone.likes.change(likes => likes.increment())
    await until(() => other.files.value.size === 5 && other.likes.value === 1)
    phone.files.change(files => files.delete('0'))
    const source = await open(schema)
    opened.push(source)
    for (let i = 5; i < 10; i++) source.files.change(files => files.set(`${i}`, `${i}${block}`))
    phone.import(source.export())
    phone.likes.change(likes => likes.increment())
    await until(() => other.files.value.size === 9 && other.likes.value === 2)
    // An export keeps pending changes separate, also those that a neighbor has sent.
    await phone.synced({ deadline: '30s' })
    await until(() => other.status().server.pending === 0)
    expect(Buffer.compare(other.export(), phone.export())).toBe(0)
  })

  test('at a store that joins later, or was offline while its peer restarted', async () => {
    const start = small()
    const storage = memoryStorage()
    const first = await start('server', { storage })
    const phone = await start('phone')
    await phone.synced({ deadline: '30s' })
    phone.files.change(files => files.set('here', block))
    await until(() => first.files.value.size === 1)
    await first.close()
    const changed = await open(schema, { storage, replica: 'server' })
    for (let i = 0; i < 5; i++) changed.files.change(files => files.set(`${i}`, `${i}${block}`))
    changed.files.change(files => files.delete('here'))
    await changed.close()
    const server = await start('server', { storage })
    const late = await start('late')
    await until(() => [phone, late].every(({ files }) => files.value.size === 5 && !files.value.has('here')))
    expect([phone, late].map(store => Buffer.compare(store.export(), server.export()))).toEqual([0, 0])
  })
})

test('texts that have grown beyond a message arrive, also those that are not cut', slow, async () => {
  const start = small()
  const storage = memoryStorage()
  const random = () => Array.from({ length: 60_000 }, () => Math.random().toString(36)[3]).join('')
  const before = await open(schema, { replica: 'server', storage })
  for (let i = 0; i < 3; i++) {
    before.notes.change(notes => notes.insert(0, random()))
    before.page.change(page => page.insert(0, random()))
  }
  await before.close()
  const server = await start('server', { storage })
  const late = await start('late')
  await until(() => late.notes.value.length === 180_000 && late.page.value.text.length === 180_000)
  server.likes.change(likes => likes.increment())
  await until(() => late.likes.value === 1)
  expect(Buffer.compare(late.export(), server.export())).toBe(0)
})
