// The rules of docs/users.md, one decision at a time. Whole stories are in protocol/outbox/client/users.test.ts.

import { eventual, pnCounter, replicaId } from 'meldkit'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { emptyContext, rangeContext } from '../../src/clocks/causal-context'
import { once } from '../../src/core/base/memo'
import {
  decodeOwner,
  deletionsOf,
  encodeOwner,
  guest,
  idOf,
  isOtherUser,
  namesUser,
  OtherUserError,
  type Owner,
  ownerRecord,
  presumedOwner,
} from '../../src/runtime/access/owner'
import type { RecordChange } from '../../src/runtime/adapter'
import { everything } from '../../src/runtime/connections/handshake'
import { contextBehind } from '../../src/runtime/context'
import { type ClientUser, Ownership } from '../../src/store/ownership'
import { watchRepairs } from '../../src/store/unsaved-work'
import { errorNaming, naming } from '../support/naming'
import { inWorld } from '../support/world/world'

const named = (id: string, replica?: string): Owner => ({ source: 'option', id, replica })
const served = (id: string, replica?: string): Owner => ({ source: 'server', id, replica })
const credentials = 'token'
const tab = 'broadcast-channel tabs'

describe('owners', () => {
  test('an id comes from the user of authorize, or from a replica name with a device', () => {
    const users = ['ann', 7, { id: 0 }, { id: 'ann' }, { id: null }, null]
    expect(users.map(idOf)).toEqual(['ann', '7', '0', 'ann', undefined, undefined])
    const owners = ['ann:phone', 'ann', 'guest:phone', undefined].map(presumedOwner)
    expect(owners).toEqual([{ source: 'replica', id: 'ann', replica: 'ann:phone' }, guest, guest, guest])
  })

  test.each([
    ['ann', 'ann', true],
    ['a%40b:phone', 'a@b', true],
    ['anna:phone', 'ann', false],
    ['bob:phone', 'ann', false],
    ['guest:phone', 'guest', false],
    [undefined, 'ann', false],
    ['ann', undefined, false],
  ])('the replica name %s names the user %s: %s', (replica, id, expected) => {
    expect(namesUser(replica, id)).toBe(expected)
  })

  test.each([
    [guest, named('bob'), false],
    [named('ann'), served('ann', 'other'), false],
    [named('ann'), served('bob'), true],
    [served('ann'), named('bob'), true],
    [served('1', 'till'), served('2', 'till'), false],
    [served('1', 'till'), served('2'), false],
    [served('1', 'one'), served('2', 'two'), true],
    [served('ann', 'ann:phone'), served('bob', 'ann:phone'), true],
    [served('ann', 'ann:phone'), presumedOwner('bob:phone'), true],
    [served('ann', 'ann:phone'), presumedOwner('ann-2:phone'), false],
    [served('7', 'ann:phone'), presumedOwner('bob:phone'), false],
    [presumedOwner('ann:phone'), presumedOwner('bob:phone'), true],
    [presumedOwner('ann:phone'), presumedOwner('bob:tablet'), false],
    [presumedOwner('ann:phone'), named('bob'), true],
    [presumedOwner('ann:phone'), named('bob', 'ann:phone'), false],
    [presumedOwner('ann:phone'), served('bob', 'bob:phone'), true],
    [presumedOwner('ann:phone'), served('7', 'bob:phone'), false],
    [presumedOwner('ann-2:phone'), named('ann'), false],
  ])('the work of %j is kept from %j: %s', (owner, next, expected) => {
    expect(isOtherUser(owner, next)).toBe(expected)
  })

  test('an owner from a peer is decoded only if it is well-formed and has at most 32 KB', () => {
    const longest = named('x'.repeat(32_768 - encodeOwner(named('')).length))
    for (const owner of [guest, served('ann', 'till'), longest]) expect(decodeOwner(encodeOwner(owner))).toEqual(owner)
    const invalid = [{}, named(7 as never), named('ann', 7 as never), named(`${longest.id}x`)] as Owner[]
    for (const bytes of [...invalid.map(encodeOwner), Uint8Array.of(1)])
      expect(() => decodeOwner(bytes)).toThrow(errorNaming('malformed', 'user'))
  })
})

interface Situation {
  readonly owner?: Owner
  readonly client?: ClientUser
  readonly state?: object
  readonly hasChanges?: boolean
  readonly hasInbound?: boolean
  readonly hasTab?: boolean
}

function ownershipOf(options: object, { owner, client, state, hasChanges, hasInbound, hasTab }: Situation = {}) {
  const link = (stage: string) => ({
    stage,
    stop: vi.fn(),
    compareOwners: vi.fn(),
    theirOwner: hasTab ? guest : undefined,
  })
  const links = [link('open'), link('greeting')]
  const [keep, changed, warn] = [vi.fn(), vi.fn(), vi.spyOn(console, 'warn').mockImplementation(() => {})]
  onTestFinished(() => warn.mockRestore())
  const node = { disk: { keep }, peers: { links: { all: links } }, shell: { inbound: { isEmpty: () => !hasInbound } } }
  const store = {
    ...{ options, changed, questions: { hasChanges: () => hasChanges }, currentNode: () => node },
    state: () => ({ outbox: { role: 'follower', eventual: {}, causal: {} }, kept: [], ...state }),
  }
  const ownership = new Ownership(store as never, client)
  if (owner) ownership.owner = owner
  const signIn = (user?: string, isFromPermit = false) =>
    ownership.meetServer({ ...everything, ...(user && { user }) }, isFromPermit)
  return { ownership, signIn, links, keep, changed, warn }
}

describe('a connection to a server', () => {
  test.each([
    [{ user: 'ann' }, 'ann', named('ann'), named('ann')],
    [{ replica: 'ann:phone', credentials }, 'ann', presumedOwner('ann:phone'), served('ann', 'ann:phone')],
    [{ replica: 'ann:phone', credentials }, undefined, presumedOwner('ann:phone'), presumedOwner('ann:phone')],
    [{ replica: 'ann:phone' }, 'ann', guest, served('ann', 'ann:phone')],
    [{ credentials }, 'ann', guest, served('ann')],
    [{}, 'ann', guest, { ...guest, id: 'ann' }],
    [{ replica: 'guest:phone', credentials }, 'ann', guest, { ...guest, id: 'ann', replica: 'guest:phone' }],
  ])('with %j, as %s, changes the owner from %j to %j', (options, user, before, after) => {
    const { ownership, signIn, keep, links, warn } = ownershipOf(options, { hasChanges: true })
    expect([ownership.owner, ownership.userId()]).toEqual([before, before.id])
    expect([signIn(user), ownership.owner, ownership.userId()]).toEqual([true, after, after.id])
    const records = before.source === after.source && before.id === after.id ? [] : [ownerRecord(after)]
    expect(keep.mock.calls.flat()).toEqual(records)
    expect([...links.map(link => link.compareOwners.mock.calls.length), warn.mock.calls]).toEqual([
      records.length,
      0,
      [],
    ])
  })

  test.each(['bob', undefined])('as %s is refused by the store of a named user, until that returns', signedIn => {
    const { ownership, signIn, changed } = ownershipOf({ user: 'ann' })
    expect([signIn(signedIn), ownership.mismatch]).toEqual([false, { owner: 'ann', signedIn }])
    ownership.assertOwn()
    expect([signIn('ann'), ownership.mismatch, changed.mock.calls.length]).toEqual([true, undefined, 2])
  })

  test.each<[Situation, boolean]>([
    [{}, true],
    [{ hasChanges: true }, false],
    [{ state: { calls: { unfinished: 1, end: 2 } } }, false],
    [{ state: { calls: { unfinished: 2, end: 2 } } }, true],
    [{ state: { kept: ['unknown fields'] } }, true],
    [{ hasInbound: true, hasTab: true }, false],
    [{ hasInbound: true }, true],
    [{ hasTab: true }, true],
  ])('switches the user of a replica name with %j: %s', (situation, switches) => {
    const { ownership, signIn, warn } = ownershipOf({ replica: 'ann:phone', credentials }, situation)
    signIn('ann')
    expect([signIn('bob'), ownership.owner.id, warn.mock.calls]).toEqual([switches, switches ? 'bob' : 'ann', []])
  })

  test.each([
    [{ replica: 'ann' }, true],
    [{ replica: 'ann:phone' }, false],
    [{ replica: 'ann', user: 'ann' }, false],
  ])('with %j lets permit assign pending work to another user: %s', (options, isAssigned) => {
    const { signIn } = ownershipOf(options, { hasChanges: true })
    expect([signIn('ann'), signIn('bob'), signIn('bob', true)]).toEqual([true, false, isAssigned])
  })

  test('without a name passes the work to each new id, with one warning', () => {
    const { ownership, signIn, warn } = ownershipOf({ credentials }, { hasChanges: true })
    expect(['1', '1', '2', '3', undefined].map(id => signIn(id))).not.toContain(false)
    expect([ownership.userId(), warn.mock.calls]).toEqual([
      '',
      [[expect.stringMatching(naming('"1"', '"2"', 'option user'))]],
    ])
  })

  test.each([
    [{ replica: 'two' }, served('ann', 'one')],
    [{}, named('ann')],
  ])('as another user makes a store with %j refuse changes to the work of %j', (options, owner) => {
    const { ownership, signIn } = ownershipOf({ ...options, credentials }, { owner, hasChanges: true })
    ownership.assertOwn()
    signIn('bob')
    expect(() => ownership.assertOwn()).toThrow(errorNaming('permission', '"ann"'))
    expect([signIn('ann'), ownership.owner.source, ownership.userId()]).toEqual([true, owner.source, 'ann'])
  })

  test('lets a room client learn its id once, unless the grant is for a stranger', () => {
    const client = { name: 'ann', isStranger: ({ user }: { user?: unknown }) => user === 'bob', admitted: vi.fn() }
    const { ownership, signIn } = ownershipOf({}, { client })
    expect([signIn('bob'), ownership.mismatch]).toEqual([false, { owner: 'ann', signedIn: 'bob' }])
    expect([signIn(), signIn('7'), ownership.owner]).toEqual([true, true, named('7')])
    expect([signIn('8'), signIn('ann'), client.admitted.mock.calls.flat()]).toEqual([false, true, ['7', 'ann']])
  })

  test.each([
    [{ user: 'ann' }, named('bob')],
    [{}, served('bob')],
  ])('starts over when a store with %j hands its work over', (options, owner) => {
    const { ownership, signIn, links, changed } = ownershipOf(options)
    signIn('ann')
    signIn('bob')
    changed.mockClear()
    ownership.handOver('bob')
    expect([ownership.owner, ownership.mismatch, changed.mock.calls]).toEqual([owner, undefined, [[]]])
    expect(links.map(link => link.stop.mock.calls.length)).toEqual([1, 1])
    expect([ownership.meetNeighbor(owner, tab), signIn('bob')]).toEqual([true, true])
  })
})

describe('a neighbor', () => {
  const phone = (id: string) => ({ replica: `${id}:phone`, credentials })

  test.each([
    [{ user: 'ann' }, named('ann'), tab, 'accepted'],
    [{ user: 'ann' }, served('ann', 'till'), tab, 'accepted'],
    [{ user: 'ann' }, guest, tab, 'accepted'],
    [{ user: 'ann' }, named('bob'), tab, 'refused'],
    [{ user: 'ann' }, served('bob'), 'port', 'refused'],
    [phone('ann'), named('bob'), 'port', 'refused'],
    [phone('ann'), served('bob', 'bob:phone'), 'port', 'accepted'],
    [phone('ann'), served('bob', 'bob:phone'), tab, 'refused'],
    [phone('ann'), presumedOwner('bob:tablet'), tab, 'accepted'],
    [phone('ann'), served('ann', 'ann:phone'), tab, 'adopted'],
    [phone('ann'), named('7', 'ann:phone'), tab, 'adopted'],
    [{ credentials }, served('bob', 'bob:phone'), tab, 'adopted'],
    [{ replica: 'till' }, served('bob', 'bob:phone'), tab, 'adopted'],
    [{ replica: 'till', credentials }, served('bob', 'bob:phone'), tab, 'refused'],
    [{ replica: 'till', credentials }, served('bob', 'till'), tab, 'adopted'],
  ])('of a store with %j that belongs to %j, on a %s, is %s', (options, theirs, label, result) => {
    const { ownership } = ownershipOf(options)
    const owner = result === 'adopted' ? theirs : ownership.owner
    expect([ownership.meetNeighbor(theirs, label), ownership.owner]).toEqual([result !== 'refused', owner])
  })

  test('does not make a signed-out tab its user', () => {
    const { ownership } = ownershipOf({})
    ownership.meetNeighbor(named('ann'), tab)
    expect([ownership.owner.id, ownership.userId()]).toEqual(['ann', ''])
  })

  test('is refused once the server has admitted the store without a user, but never by an authority', () => {
    const { ownership, signIn } = ownershipOf({})
    signIn()
    expect([ownership.meetNeighbor(named('ann'), tab), ownership.meetNeighbor(served('7'), tab)]).toEqual([false, true])
    const authority = ownershipOf({ user: 'ann' }, { state: { outbox: { role: 'authority' } } })
    expect([ownership.owner, authority.ownership.meetNeighbor(named('bob'), tab)]).toEqual([guest, true])
  })
})

describe('a storage', () => {
  const schema = { likes: eventual(pnCounter()), secrets: eventual(pnCounter()) }

  /** The records that real stores have left, and the context of a client. */
  const recorded = once(() =>
    inWorld({}, async world => {
      const address = world.address()
      const authorize = (_: unknown, hello: { credentials: string }) =>
        ({ user: 'ann', write: true, read: hello.credentials === 'limited' ? ['likes'] : true }) as const
      await world.open(schema, { replica: 'server', peers: [address], disk: world.disk(), authorize })
      async function left(kind: string) {
        const [disk, line] = [world.disk(), address.line()]
        const store = await world.open(schema, { disk, credentials: kind, ...(kind !== 'local' && { peers: [line] }) })
        await world.pass(100)
        if (kind === 'work') line.cut()
        store.likes.change(likes => likes.increment())
        await world.pass(2000)
        await world.close(store)
        return { records: new Map(disk.records), context: contextBehind(store)! }
      }
      return {
        copy: await left('copy'),
        limited: await left('limited'),
        work: await left('work'),
        local: await left('local'),
      }
    }),
  )
  type Content = keyof Awaited<ReturnType<typeof recorded>>

  async function claimed(content: Content, stored: Owner, options: object, more: object = {}, client?: ClientUser) {
    const all = await recorded()
    const { plan, clock, options: usual } = all.copy.context
    const records = new Map([...all[content].records, ['user', encodeOwner(stored)]])
    const write = vi.fn(async (_: readonly RecordChange[]) => {})
    const found = { records, damaged: ['live/stock'], write, close: vi.fn() }
    const store = { plan, clock, isWaitedFor: true, options: { ...usual, ...options }, ...more }
    const ownership = new Ownership(store as never, client)
    const { session, commit } = ownership.claim(found)
    expect(write).not.toHaveBeenCalled()
    commit('device')
    const writes = write.mock.calls.map(([changes]) => new Map(changes.map(({ key, value }) => [key, value])))
    return { owner: ownership.owner, found, session, writes }
  }

  const annsPhone = served('ann', 'ann:phone')

  test.each<[Content, Owner, object]>([
    ['work', named('ann'), { user: 'bob' }],
    ['work', annsPhone, { replica: 'bob:phone' }],
    ['local', named('ann'), { user: 'bob' }],
  ])('with the %s of %j is refused to a store with %j', async (...args) => {
    await expect(claimed(...args)).rejects.toEqual(new OtherUserError('disk', 'ann'))
  })

  test('of another user is never emptied by a room client', async () => {
    const claim = claimed('copy', named('ann'), { user: 'bob' }, {}, { name: 'bob' } as never)
    await expect(claim).rejects.toMatchObject({
      user: 'ann',
      message: expect.stringMatching(naming('disk', 'discardWork')),
    })
  })

  test.each<[Content, Owner, object, 'all' | 'all but strong values' | 'nothing', Owner]>([
    ['work', named('ann'), { user: 'ann' }, 'all', named('ann')],
    ['work', guest, { user: 'bob' }, 'all', named('bob')],
    ['work', guest, { replica: 'bob:phone' }, 'all', presumedOwner('bob:phone')],
    ['work', served('ann', 'one'), { replica: 'two' }, 'all', served('ann', 'one')],
    ['work', named('ann'), {}, 'all', named('ann')],
    ['copy', annsPhone, { replica: 'ann:phone' }, 'all', annsPhone],
    ['copy', served('ann', 'ann'), { user: 'ann' }, 'all', named('ann')],
    ['copy', { ...guest, id: '7' }, { replica: 'till' }, 'all', { ...guest, id: '7' }],
    ['limited', served('7', 'one'), { replica: 'two' }, 'all', guest],
    ['copy', named('ann'), { user: 'bob' }, 'nothing', named('bob')],
    ['copy', named('ann'), {}, 'all but strong values', guest],
    ['limited', named('ann'), {}, 'nothing', guest],
    ['copy', annsPhone, { replica: 'bob:phone' }, 'all but strong values', presumedOwner('bob:phone')],
    ['limited', annsPhone, { replica: 'bob:phone' }, 'nothing', presumedOwner('bob:phone')],
  ])('with the %s of %j, opened with %j, keeps %s and belongs to %j', async (content, stored, options, kept, next) => {
    const { owner, found, session, writes } = await claimed(content, stored, options)
    expect([owner, session.records, session.damaged]).toEqual([
      next,
      kept === 'nothing' ? new Map() : found.records,
      kept === 'all' ? found.damaged : [],
    ])
    const expected = new Map<string, Uint8Array | undefined>()
    for (const { key } of deletionsOf(found))
      if (kept === 'nothing' || (kept !== 'all' && key === 'live/stock')) expected.set(key, undefined)
    const isImplied = kept === 'nothing' ? next === guest : JSON.stringify(next) === JSON.stringify(stored)
    if (!isImplied) expected.set('user', encodeOwner(next))
    expect(writes).toEqual(expected.size > 0 ? [expected] : [])
  })

  test('keeps its owner in a store without peers', async () => {
    const { owner, writes } = await claimed('limited', named('ann'), {}, { isWaitedFor: false })
    expect([owner, writes]).toEqual([named('ann'), []])
  })
})

describe('a repair', () => {
  const upTo = (counter: number) => rangeContext(replicaId('ann'), 1, counter)

  /** A client whose confirmed data has three writes. */
  function watching(coversAll: boolean) {
    const none = emptyContext()
    const follower = { unverified: none, durable: none, wanted: none, lastRepair: undefined as object | undefined }
    const data = { sync: { replica: { seen: upTo(3) } } }
    const insist = vi.fn()
    const state = () => ({ outbox: { eventual: { follower }, causal: {} }, eventual: data, causal: data })
    const { update } = watchRepairs({ state, currentNode: () => ({ shell: { insist } }) } as never, coversAll)
    async function updated(change: Partial<typeof follower>) {
      Object.assign(follower, change)
      const isUnsaved = update()
      await Promise.resolve()
      return [isUnsaved, ...insist.mock.calls.splice(0).map(([, request]) => request.dots)]
    }
    return updated
  }

  test.each([{ lastRepair: { round: 1, dots: upTo(5) } }, { unverified: upTo(5) }])(
    'is unsaved work until the server reports the part that it has accepted as saved',
    async repair => {
      const updated = watching(false)
      expect(await updated({})).toEqual([false])
      expect(await updated(repair)).toEqual([true, upTo(3)])
      expect(await updated({ wanted: upTo(3), unverified: emptyContext() })).toEqual([true])
      expect(await updated({ durable: upTo(3) })).toEqual([false])
      expect(await updated({ durable: emptyContext() })).toEqual([false])
    },
  )

  test('may have covered all data before the watch began', async () => {
    expect(await watching(true)({})).toEqual([true, upTo(3)])
  })
})
