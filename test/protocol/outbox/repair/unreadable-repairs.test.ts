// A cut-off server keeps a repair, and restarts with a schema or release that cannot read all of that record.

import { eventual, gCounter } from 'meldkit'
import type { Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { checksum, putUint32 } from '../../../../src/codec/checksum'
import { slow } from '../../../support/depth'
import { type Story, story } from '../stories'
import { recordsOf, type Shop, schema, topologies } from './two-servers'

const withField = (type: ReturnType<typeof gCounter>) => ({ ...schema, added: eventual(type) })
const withBuiltIn = withField(gCounter())
/** The old schema cannot read a field of this type. */
const withCustom = withField({ ...gCounter(), tag: 'test.custom' })
type Newer = typeof withBuiltIn

const key = 'repairs/eventual'
const tagsOf = ({ tags }: Shop): string => [...tags.value].sort().join()
const contentOf = (store: Shop): string => `${tagsOf(store)}|${(store as Store<Newer>).added.value}`
const warningsOf = (w: Story): string[] => w.warnings.filter(text => text.includes(`cannot read the record ${key}`))

/**
 * Both servers lose three changes, each of which only one client has. Ann's writes the field `added`, and the server
 * keeps her repair and stops. Bob and Cy are still offline.
 */
async function keepFirstRepair(w: Story, name: string, version: Newer) {
  const servers = topologies[name]!(w)
  const clientOf = async (replica: string) => {
    const line = w.at.line()
    return { line, store: await w.open(version, { replica, peers: [line] }) }
  }
  let [disk, otherDisk] = [w.disk(), w.disk()]
  const startBoth = async () => [await servers.startOther(otherDisk, version), await servers.start({ disk }, version)]
  let running = await startBoth()
  const clients = { ann: await clientOf('ann'), bob: await clientOf('bob'), cy: await clientOf('cy') }
  // An edge without data takes no repair before it has met its server.
  clients.ann.store.orders.change(orders => orders.set('first', { owner: 'ann', item: 'tea' }))
  await w.pass(3000)
  for (const { line } of Object.values(clients)) line.cut()

  for (const [tag, { line, store }] of Object.entries(clients)) {
    const backups = [disk.copy(), otherDisk.copy()] as const
    const author = (await clientOf(`author.${tag}`)).store
    line.heal()
    author.transaction('eventual', ({ tags, added }) => {
      tags.add(tag)
      if (tag === 'ann') added.increment(7)
    })
    await w.pass(15_000)
    expect(tagsOf(store)).toBe(tag)
    line.cut()
    for (const each of [author, ...running]) w.crash(each)
    ;[disk, otherDisk] = backups
    running = await startBoth()
  }

  /** Lets a client offer its repair, after which it no longer has the change. */
  async function receiveFrom(client: keyof typeof clients): Promise<void> {
    clients[client].line.heal()
    await w.pass(60_000)
    expect(tagsOf(clients[client].store)).not.toContain(client)
  }
  let server = running[1]!
  async function restart(next: typeof schema): Promise<Shop> {
    w.crash(server)
    server = await servers.start({ disk }, next)
    return server
  }
  async function heal(): Promise<void> {
    servers.heal()
    await w.pass(60_000)
  }
  servers.cut()
  await receiveFrom('ann')
  return { disk, other: running[0]!, receiveFrom, restart, heal, cut: servers.cut }
}

describe.each(Object.keys(topologies))('%s', name => {
  describe.each([
    ['lacks a field', withBuiltIn],
    ['cannot read a field', withCustom],
  ])('whose old schema %s', (_, version) => {
    test(
      'keeps more repairs, and restores all of them after the upgrade',
      name === 'a member' && version === withCustom ? {} : slow,
      story(true, async w => {
        const { disk, other, receiveFrom, restart, heal } = await keepFirstRepair(w, name, version)
        for (const client of ['bob', 'cy'] as const) {
          await restart(schema)
          await receiveFrom(client)
        }
        expect(recordsOf(disk)).toHaveLength(version === withCustom ? 2 : 1)
        const server = await restart(version)
        await heal()
        expect([contentOf(server), contentOf(other), recordsOf(disk)]).toEqual(['ann,bob,cy|7', 'ann,bob,cy|7', []])
      }),
    )

    test(
      'loses nothing if it restores before the upgrade, and is cut off again',
      slow,
      story(true, async w => {
        const { disk, other, receiveFrom, restart, heal, cut } = await keepFirstRepair(w, name, version)
        await restart(schema)
        await heal()
        cut()
        await receiveFrom('bob')
        await heal()
        expect(tagsOf(other)).toContain('bob')
        const server = await restart(version)
        await heal()
        expect([contentOf(server), contentOf(other), recordsOf(disk)]).toEqual(['ann,bob|7', 'ann,bob|7', []])
      }),
    )

    test(
      'joins its records if it keeps a repair after the upgrade',
      slow,
      story(true, async w => {
        const { disk, other, receiveFrom, restart, heal } = await keepFirstRepair(w, name, version)
        await restart(schema)
        await receiveFrom('bob')
        await restart(version)
        await receiveFrom('cy')
        expect(recordsOf(disk)).toEqual([key])
        await restart(version)
        await heal()
        expect(contentOf(other)).toBe('ann,bob,cy|7')
      }),
    )
  })

  test(
    'reports the record of a newer release, and leaves it intact',
    slow,
    story(true, async w => {
      const { disk, other, receiveFrom, restart, heal } = await keepFirstRepair(w, name, withBuiltIn)
      const newer = Uint8Array.of(...disk.records.get(key)!, 1)
      putUint32(newer, 0, checksum(newer, 4, newer.length, 0x72657031))
      ;(disk.records as Map<string, Uint8Array>).set(key, newer)
      await restart(withBuiltIn)
      await receiveFrom('bob')
      await heal()
      expect([tagsOf(other), recordsOf(disk), disk.records.get(key)]).toEqual(['bob', [key], newer])
      expect(warningsOf(w)).toHaveLength(1)
    }),
  )

  test(
    'reports a damaged record, and replaces it',
    slow,
    story(true, async w => {
      const { disk, other, receiveFrom, restart, heal } = await keepFirstRepair(w, name, withBuiltIn)
      disk.records.get(key)![9]! ^= 1
      await restart(withBuiltIn)
      await receiveFrom('bob')
      await heal()
      expect([tagsOf(other), recordsOf(disk), warningsOf(w).length]).toEqual(['bob', [], 1])
    }),
  )
})
