// Pending work belongs to its user: it never runs as another one, and waits until its user returns.
// @module-tag slow

import { eventual, lwwMap, quorum, register, strong } from 'meldkit'
import {
  action,
  actionsOf,
  callsOf,
  discardWork,
  handOverWork,
  OtherUserError,
  rulesOf,
  type Store,
} from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { decodeOwner, idOf } from '../../../../src/runtime/access/owner'
import type { Peer } from '../../../support/world/network'
import { inWorld, type OpenOptions, type World } from '../../../support/world/world'

const schema = {
  notes: eventual(lwwMap<{ owner: string }>()),
  stock: strong(register(0), { otherwise: 'queue' }),
  price: quorum(register(0), { otherwise: 'queue' }),
}
type Client = Store<typeof schema>
type User = { readonly id: string } | undefined

/** The channel of tabs is recognized by its label. */
const asTabs = (peer: Peer): Peer => ({
  transport(process) {
    const transport = peer.transport(process)
    const label = 'broadcast-channel tabs'
    return { label, start: host => transport.start({ ...host, connected: end => host.connected({ ...end, label }) }) }
  },
})

async function deviceIn(world: World) {
  /** The users as which the server has run any work. */
  const authors = new Set<string | undefined>()
  const record = ({ user }: { user: User }) => Boolean(authors.add(user?.id))
  const grantOf = (id: string) => (id === '' ? {} : { user: { id }, write: true, strong: true, actions: true })
  const address = world.address()
  const server = await world.open(schema, {
    replica: 'server',
    members: ['server'],
    peers: [address],
    disk: world.disk(100),
    authorize: (_, { credentials }) => grantOf(credentials),
    actions: actionsOf<typeof schema, User>(schema)({ buy: action(z.string(), context => record(context)) }),
    rules: rulesOf<typeof schema, User>(schema, {
      notes: { read: ({ user, row }) => row.owner === user?.id, write: record },
      stock: record,
      price: record,
    }),
  })
  server.notes.change(notes => {
    for (const owner of ['ann', 'bob']) notes.set(`of ${owner}`, { owner })
  })
  const line = address.line()
  const disk = world.disk()
  const peers = [line, asTabs(world.channel())]
  let session = 'ann'
  async function open(options: OpenOptions): Promise<Client> {
    const store = await world.open(schema, { disk, peers, credentials: () => session, ...options })
    await world.pass(1000)
    return store
  }
  return {
    ...{ world, server, line, disk, grantOf, open },
    storage: disk.storage(world.process('tool')),
    authors: () => [...authors],
    async signIn(id: string): Promise<void> {
      session = id
      line.cut()
      line.heal()
      await world.pass(4000)
    },
    /** Opens a store, and leaves work in it offline. */
    async withWork(options: OpenOptions, work = works.change): Promise<Client> {
      const store = await open(options)
      line.cut()
      await world.pass(10)
      work(store)
      await world.pass(100)
      return store
    },
  }
}

const story = (title: string, run: (device: Awaited<ReturnType<typeof deviceIn>>) => Promise<void>) =>
  test(title, () =>
    inWorld({}, async world => {
      await run(await deviceIn(world))
      expect([world.errors, world.rejections]).toEqual([[], []])
    }),
  )

const queue = { otherwise: 'queue' } as const
const buy = (store: Client, options: object) => Reflect.get(callsOf(store), 'buy')('sofa', options)
const works = {
  change: (store: Client): void => void store.notes.change(notes => notes.set('draft', { owner: 'ann' })),
  'queued call': (store: Client) => buy(store, queue),
  call: (store: Client) => buy(store, { deadline: '1m' }),
  'strong change': (store: Client) => void store.stock.update(() => 1),
  'quorum change': (store: Client) => void store.price.write(1),
}
const keysOf = (store: Client): string[] => [...store.notes.value.keys()].sort()
const namings = { user: (user: string) => ({ user }), replica: (user: string) => ({ replica: `${user}:tablet` }) }

describe.each(Object.entries(namings))('a user who is named by %s', (_, named) => {
  for (const [kind, work] of Object.entries(works)) {
    story(`keeps a ${kind} while the credentials are another user's or nobody's`, async device => {
      const ann = await device.withWork(named('ann'), work)
      for (const signedIn of ['bob', undefined]) {
        await device.signIn(signedIn ?? '')
        expect(ann.status().userMismatch).toEqual({ owner: 'ann', signedIn })
        expect(ann.status().refused.line).toMatch(/another user/)
        expect(keysOf(ann).filter(key => key !== 'draft')).toEqual(['of ann'])
      }
      await device.signIn('ann')
      expect([device.authors(), ann.status().userMismatch]).toEqual([['ann'], undefined])
    })

    story(`keeps a ${kind} that is in flight when permit changes the user`, async device => {
      const ann = await device.open(named('ann'))
      device.line.latencyMs = 200
      work(ann)
      await device.world.pass(100)
      device.server.permit(ann.status().replica, device.grantOf('bob'))
      await device.world.pass(10_000)
      expect(device.authors()).toEqual(['ann'])
    })
  }

  for (const kind of ['change', 'queued call'] as const) {
    story(`finds a ${kind} again after the storage has refused another user`, async device => {
      await device.world.close(await device.withWork(named('ann'), works[kind]))
      const records = new Map(device.disk.records)
      await device.signIn('bob')
      await expect(device.open(named('bob'))).rejects.toEqual(new OtherUserError('disk', 'ann'))
      expect(device.disk.records).toEqual(records)
      await device.open(named('ann'))
      await device.signIn('ann')
      expect(device.authors()).toEqual(['ann'])
    })

    story(`passes no ${kind} to the tab of another user, also when that takes over`, async device => {
      const ann = await device.withWork(named('ann'), works[kind])
      const bob = await device.open(named('bob'))
      expect(keysOf(bob)).toEqual([])
      await device.signIn('bob')
      await device.world.close(ann)
      await device.world.pass(1000)
      expect([keysOf(bob), bob.status().storage.kind]).toEqual([['of bob'], 'failing'])
      expect(device.world.errors.splice(0)).toEqual([expect.any(OtherUserError)])
      await device.open({ ...named('ann'), credentials: 'ann' })
      expect(device.authors()).toEqual(['ann'])
    })

    story(`can hand over a stored ${kind}`, async device => {
      await device.world.close(await device.withWork(named('ann'), works[kind]))
      await device.world.wait(handOverWork(device.storage, 'bob'))
      await device.open(named('bob'))
      await device.signIn('bob')
      expect(device.authors()).toEqual(['bob'])
    })

    story(`can discard a ${kind}`, async device => {
      const ann = await device.withWork(named('ann'), works[kind])
      await expect(discardWork(device.storage)).rejects.toMatchObject({ code: 'locked' })
      await device.world.close(ann)
      await device.world.wait(discardWork(device.storage))
      await device.signIn('bob')
      expect([keysOf(await device.open(named('bob'))), device.authors()]).toEqual([['of bob'], []])
    })
  }

  story('can hand over the work of an open store', async device => {
    const ann = await device.withWork(named('ann'), works['strong change'])
    await device.signIn('bob')
    await device.world.wait(handOverWork(ann, 'bob'))
    await device.world.pass(4000)
    expect([device.authors(), keysOf(ann)]).toEqual([['bob'], ['of bob']])
  })

  for (const [title, options] of Object.entries({ 'the same options': named('ann'), 'no name': {} }))
    for (const isOnline of [false, true])
      story(
        `keeps work from a second tab with ${title} that opens ${isOnline ? 'online' : 'offline'}`,
        async device => {
          const first = await device.withWork(named('ann'))
          if (isOnline) await device.signIn('bob')
          await device.open({ ...options, onError() {} })
          await device.signIn('bob')
          await device.world.close(first)
          await device.world.pass(4000)
          await device.open({ ...named('ann'), credentials: 'ann' })
          await device.signIn('ann')
          expect(device.authors()).toEqual(['ann'])
        },
      )

  story('stays connected when only the roles change', async device => {
    const ann = await device.open(named('ann'))
    const user = { id: 'ann', isAdmin: true }
    works.change(ann)
    device.server.permit(ann.status().replica, { write: true, user })
    await device.world.pass(1000)
    expect([ann.status().user, ann.status().refused, device.authors()]).toEqual([user, {}, ['ann']])
  })

  story('leaves no private rows to the next user when nothing is pending', async device => {
    const ann = await device.open(named('ann'))
    works['queued call'](ann)
    works.change(ann)
    await device.world.pass(1000)
    await device.world.close(ann)
    device.line.cut()
    const bob = await device.open(named('bob'))
    expect(keysOf(bob)).toEqual([])
    await device.signIn('bob')
    await device.world.close(bob)
    device.line.cut()
    expect(keysOf(await device.open(named('bob')))).toEqual(['of bob'])
  })

  story('makes way for the next user right after a change', async device => {
    const ann = await device.open(named('ann'))
    works.change(ann)
    await device.world.close(ann)
    expect(keysOf(await device.open({ ...named('bob'), credentials: 'bob' }))).toEqual(['of bob'])
  })

  for (const options of [{}, { replica: 'guest:tablet' }, { replica: 'local:tablet', credentials: '' }])
    story(`gets the work from before the first sign-in of ${JSON.stringify(options)}`, async device => {
      device.line.cut()
      await device.world.close(await device.withWork(options))
      await device.open(named('ann'))
      await device.signIn('ann')
      expect([device.authors(), device.world.warnings]).toEqual([['ann'], []])
    })

  story('keeps work that was made before any connection', async device => {
    device.line.cut()
    await device.world.close(await device.withWork(named('ann')))
    await expect(device.open(named('bob'))).rejects.toThrow(OtherUserError)
  })

  story('is recognized in a storage that has only a replica name, like that of an earlier release', async device => {
    await device.world.close(await device.withWork({ replica: 'ann:tablet' }))
    expect((device.disk.records as Map<string, unknown>).delete('user')).toBe(true)
    await expect(device.open(named('bob'))).rejects.toThrow(OtherUserError)
    await device.open(named('ann'))
    await device.signIn('ann')
    expect(device.authors()).toEqual(['ann'])
  })

  story('owns the work in a backup', async device => {
    const ann = await device.withWork(named('ann'))
    const disk = device.world.disk()
    await device.world.wait(ann.backup(disk.storage(device.world.process('backup'))))
    await expect(device.open({ ...named('bob'), disk })).rejects.toThrow(OtherUserError)
  })
})

describe('another replica name of any form', () => {
  story('is refused by its id, accepts no changes, and leaves the work to its user', async device => {
    await device.world.close(await device.withWork({ replica: 'one' }))
    await device.signIn('bob')
    for (let opened = 0; opened < 2; opened++) {
      const bob = await device.open({ replica: 'two' })
      expect(bob.status().userMismatch).toEqual({ owner: 'ann', signedIn: 'bob' })
      expect(() => works.change(bob)).toThrow(/user "ann"/)
      await expect(buy(bob, queue)).rejects.toThrow(/user "ann"/)
      await expect(bob.stock.update(() => 1)).rejects.toThrow(/user "ann"/)
      await device.world.close(bob)
    }
    await device.open({ replica: 'three', credentials: 'ann' })
    expect(device.authors()).toEqual(['ann'])
  })

  story('owns its offline work if nothing was pending', async device => {
    await device.world.close(await device.open({ replica: 'one' }))
    device.line.cut()
    await device.withWork({ replica: 'two' })
    await device.signIn('bob')
    expect(device.authors()).toEqual(['bob'])
  })
})

describe('an open store with nothing pending', () => {
  for (const options of [{}, { replica: 'ann:tablet' }])
    story(`switches users with ${JSON.stringify(options)}`, async device => {
      const store = await device.open(options)
      await device.signIn('bob')
      expect([keysOf(store), device.world.warnings]).toEqual([['of bob'], []])
    })

  story('stays with the user of its option', async device => {
    await device.signIn('bob')
    const ann = await device.open({ user: 'ann' })
    expect([keysOf(ann), device.server.status().peers]).toEqual([[], {}])
  })
})

story('a guest does not see the private rows of the user who has left', async device => {
  await device.world.close(await device.open({ user: 'ann' }))
  device.line.cut()
  expect(keysOf(await device.open({ user: undefined }))).toEqual([])
})

for (const options of [{}, { replica: 'till-1' }, { replica: 'shop:till' }])
  story(`a guest with ${JSON.stringify(options)} gets a new id on each connection, and one warning`, async device => {
    const store = await device.open(options)
    for (const id of ['1', '2', '3']) {
      device.line.cut()
      works['queued call'](store)
      await device.signIn(id)
    }
    expect(device.authors()).toEqual(['1', '2', '3'])
    expect(device.world.warnings).toEqual([expect.stringMatching(/pass the option user/)])
  })

story('invalid arguments are refused, and so is discarding a storage without a user', async device => {
  await expect(device.open({ user: { id: 'ann' } as never })).rejects.toThrow(/user must be the id/)
  await expect(handOverWork(device.storage, '')).rejects.toThrow(/user must be the id/)
  await expect(handOverWork(device.server, 'bob')).rejects.toThrow(/a server has no user/)
  await expect(discardWork(device.server as never)).rejects.toThrow(/expected a storage/)
  await device.world.close(await device.open({ credentials: '' }))
  await expect(device.world.wait(discardWork(device.storage))).rejects.toThrow(/has no user/)
})

test('the id of a user is its property id, or the string or number itself', () => {
  const users = ['ann', 7, { id: 0 }, { id: 'ann', role: 'x' }, { role: 'x' }, { id: null }, null, undefined]
  expect(users.map(idOf)).toEqual(['ann', '7', '0', 'ann', undefined, undefined, undefined, undefined])
})

test.each(['', 'null', '{}', '{"source":"option","id":7}'])('a peer that sends the owner %j is refused', text => {
  expect(() => decodeOwner(new TextEncoder().encode(text))).toThrow(/the user of a store/)
})
