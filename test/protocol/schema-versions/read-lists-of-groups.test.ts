// A `read` list that names only some fields of a strong group.
// @module-tag slow

import { lwwMap, lwwRegister, register, strong } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Permissions, StoreOptions } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { address } from './servers'
import { withVersions } from './support'

const group = { group: 'till' }
const shown = { stock: strong(register(10), group), seats: strong(lwwRegister(''), group) }
const all = { audit: strong(register(''), group), ...shown, buyers: strong(lwwRegister(''), group) }
const read = ['stock', 'seats']
const restricting = (permissions: Permissions): StoreOptions => ({
  authorize: (_, { name }) => name === 'admin' || permissions,
})
const deadline = '3s'
const [ok, failed] = [{ kind: 'ok' }, { kind: 'failed', reason: expect.stringMatching(/not (let this store )?read/) }]

describe.each([
  ['does not declare', shown, { read, strong: read }],
  ['declares', all, { read, strong: read }],
  ['declares, with strong: true', all, { read, strong: true }],
] as const)('if the server %s the hidden fields', (_, serverSchema, permissions) => {
  test.each(['audit', 'buyers'])(
    'a client uses the visible fields until %s has data, and never gets or writes a hidden one',
    withVersions(async ({ start, pass, wait }, field) => {
      const [net, members] = [address(), ['server']]
      await start(serverSchema, 'server', { members, peers: [net.listen()], ...restricting(permissions) })
      const admin = await start(all, 'admin', { peers: [net.dial('admin')] })
      const ann = await start(all, 'ann', { peers: [net.dial('ann')] })
      await pass(100)
      const ends = [ann.stock, ann.seats, ann.audit, ann.buyers].map(handle => handle.subscribe(() => {}))
      const sell = async () => [
        await wait(ann.stock.update(left => left - 1, { deadline })),
        await wait(ann.seats.change(seats => seats.set('sold'), { deadline })),
      ]
      const look = async () => [await wait(ann.audit.read({ deadline })), await wait(ann.buyers.read({ deadline }))]
      expect(await sell()).toMatchObject([ok, ok])
      expect(await look()).toMatchObject([failed, failed])
      const writes = [
        await wait(ann.audit.update(() => 'forged', { deadline })),
        await wait(ann.buyers.change(buyers => buyers.set('forged'), { deadline })),
        await wait(ann.update(['stock', 'audit'], () => ({ stock: 0, audit: 'forged' }), { deadline })),
      ]
      expect(writes.map(({ kind }) => kind)).toEqual(['failed', 'failed', 'failed'])
      // A result is kept in the register, although the field has no data.
      expect(await wait(admin.buyers.change(() => 'HIDDEN'))).toMatchObject(ok)
      expect(await wait(ann.stock.read({ deadline }))).toMatchObject({ value: 9 })
      await pass(2000)
      expect([ann.stock.value, ann.audit.value.kind]).toEqual([{ kind: 'current', value: 9 }, 'pending'])
      expect(await wait(admin.audit.read())).toMatchObject({ value: '' })
      expect(await wait(admin.buyers.read())).toMatchObject({ value: '' })

      if (field === 'audit') await wait(admin.audit.update(() => 'HIDDEN'))
      else await wait(admin.buyers.change(buyers => buyers.set('HIDDEN')))
      await pass(2000)
      expect(ann.stock.value).toMatchObject({ kind: 'stale', value: 9 })
      expect([...(await sell()), ...(await look())]).toMatchObject([failed, failed, failed, failed])
      expect(net.received['']).toContain('HIDDEN')
      expect(net.received.ann).not.toContain('HIDDEN')
      for (const end of ends) end()
    }),
  )
})

test(
  'a change whose answer was lost is not reported as failed once its group is blocked',
  withVersions(async ({ start, pass, wait }) => {
    const [net, storage] = [address(), memoryStorage()]
    const options = { members: ['server'], storage, peers: [net.listen()], ...restricting({ read, strong: true }) }
    const server = await start(all, 'server', options)
    const ann = await start(all, 'ann', { peers: [net.dial('ann')] })
    await pass(100)
    const sell = () => ann.stock.update(left => left - 1, { deadline: '10s' })
    await wait(sell())
    storage.hold()
    const sale = sell()
    await pass(20)
    net.cut('ann')
    storage.release()
    await wait(server.audit.update(() => 'HIDDEN'))
    await pass(100)
    net.heal('ann')
    expect([await wait(sale), await wait(server.stock.read())]).toMatchObject([{ kind: 'ok', value: 8 }, { value: 8 }])
  }),
)

test(
  'in a group with a map, hidden fields block nothing, since each field travels alone',
  withVersions(async ({ start, pass, wait }) => {
    const withMaps = { ...all, seats: strong(lwwMap<string>(), group), buyers: strong(lwwMap<string>(), group) }
    const net = address()
    await start(withMaps, 'server', {
      members: ['server'],
      peers: [net.listen()],
      ...restricting({ read, strong: true }),
    })
    const admin = await start(withMaps, 'admin', { peers: [net.dial('admin')] })
    const ann = await start(withMaps, 'ann', { peers: [net.dial('ann')] })
    await wait(admin.audit.update(() => 'HIDDEN'))
    await wait(admin.buyers.change(buyers => [buyers.set('A1', 'HIDDEN'), 'HIDDEN'][1]))
    const ends = [ann.stock, ann.seats, ann.audit, ann.buyers].map(handle => handle.subscribe(() => {}))
    const outcomes = [
      await wait(ann.stock.update(left => left - 1, { deadline })),
      await wait(ann.seats.change(seats => seats.set('A1', 'sold'), { deadline })),
      await wait(ann.buyers.read({ deadline })),
      await wait(ann.buyers.change(buyers => buyers.set('A2', 'forged'), { deadline })),
      await wait(ann.update(['stock', 'audit'], () => ({ stock: 0, audit: 'forged' }), { deadline })),
    ]
    expect(outcomes).toMatchObject([ok, ok, failed, failed, failed])
    await pass(2000)
    expect([ann.stock.value, ann.buyers.value.kind]).toEqual([{ kind: 'current', value: 9 }, 'pending'])
    expect(net.received.ann).not.toContain('HIDDEN')
    for (const end of ends) end()
  }),
)
