// Random histories of a server, two full clients and two restricted ones, which restart with either schema version.
// @module-tag slow

import { addWinsSet, causal, eventual, orMap, struct } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Store, StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { randomBits } from '../../../src/lab/simulate/keyed-random'
import { byDepth } from '../../support/depth'
import { address } from './servers'
import { withVersions } from './support'

const Words = addWinsSet<string>()
const first = { chat: eventual(Words), cart: causal(Words), rows: eventual(orMap(struct({ old: Words }))) }
const rows = eventual(orMap(struct({ added: Words, old: Words })))
const second = { ...first, rows, likes: eventual(Words), secrets: eventual(Words), wages: causal(Words) }
type AnyStore = Store<typeof second>

const common = ['chat', 'cart', 'old'] as const
const hidden = ['secrets', 'wages'] as const
const fields = [...common, 'added', 'likes', ...hidden] as const
type Field = (typeof fields)[number]
const guests = ['ann', 'bob']
const clients = ['admin', 'boss', ...guests]
const names = ['server', ...clients]

function wordsIn(store: AnyStore, field: Field): string[] {
  return [
    ...((field === 'old' || field === 'added' ? store.rows.value.get('row')?.[field] : store[field].value) ?? []),
  ].sort()
}

function edit(store: AnyStore, field: Field, verb: 'add' | 'remove', word: string): void {
  if (field === 'old' || field === 'added') store.rows.change(all => all.at('row')[field][verb](word))
  else store[field].change(words => words[verb](word))
}

const firstSeed = Number(process.env.MELDKIT_SEED ?? 1)

// In the fixed seeds, the read list changes while two clients share pending changes.
test.each([18, 24, 55, ...Array.from({ length: byDepth(2, 8, 200) }, (_, i) => firstSeed + i)])(
  'nothing is lost or leaked (seed %i)',
  withVersions(async ({ start, stop, pass, problems }, seed) => {
    let draws = 0
    const pick = <T>(items: readonly T[]): T => items[(randomBits(seed, 0, draws++) >>> 0) % items.length] as T
    const [net, direct, tabs] = [address(), inProcessHub({ delayMs: 1 }), inProcessHub({ delayMs: 1 })]
    const disks = new Map(names.map(name => [name, memoryStorage()]))
    const stores: Record<string, AnyStore> = {}
    const [added, removed] = [new Set<string>(), new Set<string>()]
    // With short logs, states travel in fragments or are compared by ranges.
    const sync = pick([{}, { largeEntries: 1, outboxMax: 2 }])

    async function restart(name: string, schema: typeof first): Promise<void> {
      if (name in stores) await stop(stores[name]!)
      const read = Object.keys(schema).filter(field => !hidden.includes(field as never))
      const options: StoreOptions =
        name === 'server'
          ? { peers: [net.listen()], authorize: (_, hello) => !guests.includes(hello.name) || { read, write: true } }
          : { peers: [net.dial(name), (guests.includes(name) ? tabs : direct).transport(name)] }
      stores[name] = (await start(schema, name, {
        members: ['server'],
        storage: disks.get(name)!,
        sync,
        // A handshake may be interrupted.
        onRefused: (_, reason) => /^(cut|closed)$/.test(reason) || problems.push(reason),
        ...options,
      })) as never
    }

    for (const name of names) await restart(name, pick([first, second as never]))
    for (let step = 0; step < 60; step++) {
      const name = pick(names)
      const store = stores[name]!
      const field = pick<Field>(!('likes' in store) ? common : guests.includes(name) ? [...common, 'added'] : fields)
      const action = pick(['add', 'add', 'add', 'remove', 'restart', 'cut', 'heal', 'heal'] as const)
      const word = action === 'add' ? `<${field} ${step}>` : pick(wordsIn(store, field))
      if (action === 'restart') await restart(name, pick([second as never, first]))
      else if (action === 'cut' || action === 'heal') net[action](name)
      else if (word !== undefined) {
        edit(store, field, action, word)
        ;(action === 'add' ? added : removed).add(word)
      }
      await pass(pick([0, 2, 5, 50]))
    }
    await restart('server', second as never)
    for (const name of clients) net.heal(name)
    await pass(10_000)

    // Each one upgrades offline, so it shows only what it had carried.
    await stop(...Object.values(stores))
    for (const name of names) {
      const store = await start(second, name, { storage: disks.get(name)!, on: [] })
      const readable = fields.filter(field => !(guests.includes(name) && hidden.includes(field as never)))
      const expected = [...added].filter(
        word => !removed.has(word) && readable.some(field => word.startsWith(`<${field}`)),
      )
      expect(fields.flatMap(field => wordsIn(store, field)).sort(), name).toEqual(expected.sort())
      if (guests.includes(name)) expect(net.received[name]).not.toMatch(/<secrets|<wages/)
      else expect(store.export()).toEqual(stores.server!.export())
    }
  }),
)
