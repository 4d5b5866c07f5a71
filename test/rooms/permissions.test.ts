// Authorization for rooms, its expiry, and content rules.

import { editable, undoOf } from 'meldkit/edit'
import { memoryStorage } from 'meldkit/storage/memory'
import { checkToken, issueToken, open, type Rejection, rulesOf } from 'meldkit/store'
import { describe, expect, test, vi } from 'vitest'
import { ownTime } from '../store/support'
import { slow } from '../support/depth'
import {
  connect,
  deadline,
  gate,
  items,
  type Options,
  refusalOf,
  type Schema,
  schema,
  serve,
  socketTo,
  until,
} from './support'

describe('authorize', () => {
  test('receives room and credentials, and decides about each field in each room', async () => {
    const authorize = vi.fn<NonNullable<Options['authorize']>>(({ room, credentials: id }) =>
      room === 'own'
        ? { user: { id }, read: ['cart', 'stock', 'motd'], write: true }
        : { user: { id }, read: ['cart', 'here'], write: ['here'] },
    )
    const { join, server } = await serve({ authorize })
    ;(await server.open('other')).note.change(note => note.insert(0, 'hidden'))
    const own = await join('own?from=test', { replica: 'phone', credentials: 'ann' })
    const other = await join('other', { credentials: 'ann' })
    expect(authorize.mock.calls[0]).toMatchObject([
      { room: 'own', credentials: 'ann', name: 'phone', headers: { upgrade: 'websocket' } },
    ])
    expect(own.status()).toMatchObject({ user: { id: 'ann' }, readOnly: expect.arrayContaining(['stock', 'motd']) })
    expect(await own.cart.change(cart => cart.add('a')).reached('accepted', deadline)).toMatchObject({ kind: 'ok' })
    expect([other.note.value, other.status().readOnly.includes('cart')]).toEqual(['', true])
  })

  test.each([
    [false, 0],
    ['No', 0],
    [undefined, 1],
    [new Error('no'), 1],
    [{ refuse: '' }, 1],
    [{ refuse: 'No', write: true }, 1],
    [{ writes: true }, 1],
    [{ write: ['nothing'] }, 1],
    [{ members: true }, 1],
    [{ user: new Date(0) }, 1],
    [{ user: { since: new Date(0) } }, 1],
    [{ user: 'x'.repeat(5000) }, 1],
    [{ until: 1_800_000_000 }, 1],
    [{ until: new Date(Number.NaN) }, 1],
    [{ until: new Date('2020-01-01') }, 0],
  ])('answer %# refuses the client, and opens no room', slow, async (answer, errorCount) => {
    const storage = vi.fn(() => memoryStorage())
    const { url, errors } = await serve({ authorize: () => answer as never, storage })
    const ann = await connect(`${url}/a`)
    expect(await ann.synced()).toMatchObject({ kind: 'failed' })
    await ann.close()
    expect([storage.mock.calls, Math.min(1, errors.splice(0).length)]).toEqual([[], errorCount])
  })

  test('a call that was still running during reauthorize does not count', async () => {
    const slow = gate()
    const authorize = vi.fn(async () => false).mockImplementationOnce(() => slow.opened.then(() => true))
    const { url, server } = await serve({ authorize })
    const ann = await connect(`${url}/a`)
    await until(() => authorize.mock.calls.length > 0)
    await server.reauthorize({ user: { id: 'ann' } })
    slow.open()
    await until(() => refusalOf(ann) !== undefined)
    expect(server.openRooms()).toEqual([])
    await expect(server.reauthorize({ id: 'ann' } as never)).rejects.toThrow('expected a filter')
  })

  test.each([
    [{ room: 'a' }, ['a ann admin', 'a bob admin']],
    [{ user: { id: 'ann', role: 'admin' } }, ['a ann admin']],
    [{ room: 'b', user: { id: 'ann' } }, ['b ann guest']],
  ])('reauthorize(%j) authorizes exactly the matching clients again', slow, async (filter, wanted) => {
    const asked: string[] = []
    const { server, join } = await serve({
      authorize({ credentials }) {
        asked.push(credentials)
        const [, id = '', role = ''] = credentials.split(' ')
        return { user: { id, role }, write: true }
      },
    })
    const all = ['a ann admin', 'a bob admin', 'b ann guest']
    const clients = await Promise.all(all.map(credentials => join(credentials[0]!, { credentials })))
    asked.length = 0
    await server.reauthorize(filter)
    await Promise.all(clients.map(({ cart }) => cart.change(edit => edit.add('x')).reached('accepted', deadline)))
    expect(asked.sort()).toEqual(wanted)
  })

  test('one user cannot take the name of another who is connected', async () => {
    const { join, url } = await serve({ authorize: ({ credentials: id }) => ({ user: { id } }) })
    const ann = await join('a', { replica: 'phone', credentials: 'ann' })
    const eve = await connect(`${url}/a`, { replica: 'phone', credentials: 'eve' })
    await until(() => refusalOf(eve) === 'another user is connected as phone')
    expect(ann.status().peers.server?.isConnected).toBe(true)
  })
})

describe('credentials', () => {
  test('are renewed when they expire, and nothing is lost meanwhile', { tags: ['slow'] }, async () => {
    const time = ownTime()
    const secret = 'a secret of 32 random characters'
    const { join, server } = await serve({
      clock: time.clock,
      connections: { keepAliveMs: 1e10 },
      sync: { clockAheadMs: 1e12 },
      authorize: request =>
        checkToken(secret, request, ({ exp }) => ({ write: true, until: exp * 1000 }), time.clock.wallMs()),
    })
    let token = ''
    const asked: unknown[] = []
    const joining = join('a', {
      replica: 'ann',
      async credentials({ refusal }) {
        asked.push(refusal)
        if (token === '' || refusal)
          token = await issueToken(secret, { name: 'ann', expiresIn: '48h' }, time.clock.wallMs())
        return token
      },
    })
    const passUntil = async (holds: () => boolean) => {
      while (!holds()) await time.pass(1)
    }
    await passUntil(() => server.openRooms().length > 0)
    const ann = await joining
    const room = await server.open('a')
    await time.pass(47 * 3_600_000)
    // A change that arrives proves that the reconnect has finished.
    ann.cart.change(cart => cart.add('tea'))
    await passUntil(() => room.cart.value.has('tea'))
    expect(asked).toEqual([undefined])
    await time.pass(3_601_000)
    ann.cart.change(cart => cart.add('milk'))
    await passUntil(() => room.cart.value.has('milk'))
    expect(asked).toEqual([undefined, undefined, 'the token has expired'])
  })

  test('that cannot be fetched do not make the client a guest, who would lose its changes', async () => {
    const authorize = vi.fn(({ credentials }) => ({ write: credentials === 'ann' }))
    const { url } = await serve({ authorize })
    const credentials = vi.fn(async () => 'ann').mockRejectedValueOnce(new Error('offline'))
    const onError = vi.fn()
    const ann = await connect(`${url}/a`, { credentials, onError })
    expect(await ann.cart.change(cart => cart.add('milk')).reached('accepted', deadline)).toMatchObject({ kind: 'ok' })
    expect([onError.mock.calls, authorize.mock.calls.length]).toEqual([[[new Error('offline')]], 1])
  })
})

describe('rules', () => {
  const rules = rulesOf<Schema, { id: string; role?: string }>(schema, {
    cart: ({ after }) => after.size <= 2 || 'The cart is full',
    note: ({ user, after }) => (user.role === 'editor' && after.length <= 5) || 'Not this note',
    here: ({ user, after }) => after === user.id || 'Use your own name',
    stock: ({ before, after }) => before - after === 1 || 'One at a time',
    motd: ({ before }) => before === '' || 'It is set',
  })
  const ruled = () =>
    serve({ rules, authorize: ({ credentials: role }) => ({ user: { id: 'ann', role }, write: true, strong: true }) })

  test('are previewed: the change throws and nothing is changed', async () => {
    const ann = await (await ruled()).join('a', { rules })
    ann.cart.change(cart => [cart.add('a'), cart.add('b')])
    expect(() => ann.cart.change(cart => cart.add('c'))).toThrow('cart: The cart is full')
    expect(() => ann.transaction('causal', all => all.note.insert(0, 'x'))).toThrow(
      expect.objectContaining({ code: 'rule' }),
    )
    expect(() => ann.here.change(here => here.set('bob'))).toThrow('Use your own name')
    ann.here.change(here => here.set('ann'))
    ann.here.change(here => here.leave())
    expect([items(ann), ann.note.value]).toEqual([['a', 'b'], ''])
  })

  test('that need the user are left to the server until it has named one', async () => {
    const offline = await open(schema, { rules })
    offline.note.change(note => note.insert(0, 'x'))
    expect(() => offline.cart.change(cart => [...'abc'].map(item => cart.add(item)))).toThrow('full')
    await offline.close()
  })

  test('undo an edit in an editor, and report the reason', async () => {
    const onRejected = vi.fn()
    const ann = await (await ruled()).join('a', { rules, onRejected, credentials: 'editor' })
    const show = vi.fn()
    const editor = editable(ann.note, { show })
    editor.edit([{ insert: 'tea' }])
    editor.edit([{ insert: 'green ' }])
    editor.pull()
    expect(onRejected.mock.calls).toMatchObject([[{ data: ['note'], reason: 'Not this note' }]])
    expect(show.mock.lastCall?.[0].changes).toEqual([{ insert: 'tea' }, { delete: 9 }])
  })

  test('stop an undo that would break them, which can be tried again later', async () => {
    const { join, server } = await ruled()
    const onRejected = vi.fn()
    const [ann, room] = [await join('a', { rules, onRejected }), await server.open('a')]
    const history = undoOf(ann, ['cart'], { groupMs: 0 })
    ann.cart.change(cart => cart.add('a'))
    history.undo()
    await ann.synced(deadline)
    room.cart.change(cart => [cart.add('b'), cart.add('c')])
    await until(() => items(ann).join() === 'b,c')
    expect([history.redo().kind, onRejected.mock.calls.length]).toEqual(['nothing', 1])
    room.cart.change(cart => cart.remove('b'))
    await until(() => items(ann).join() === 'c')
    history.redo()
    expect(items(ann)).toEqual(['a', 'c'])
  })

  test('are enforced without a preview: the author learns which change and why, and all converge', slow, async () => {
    const { join, server } = await ruled()
    const rejections: Rejection[] = []
    const [ann, bob] = await Promise.all([join('a', { onRejected: each => rejections.push(each) }), join('a')])
    const receipts = ['a', 'b', 'c'].map(item => ann.cart.change(cart => cart.add(item)))
    await until(() => rejections.length > 0)
    receipts.push(ann.cart.change(cart => cart.remove('a')))
    const outcomes = await Promise.all(receipts.map(receipt => receipt.reached('accepted', deadline)))
    expect(outcomes).toMatchObject([
      { kind: 'ok' },
      { kind: 'ok' },
      { kind: 'failed', reason: 'The cart is full' },
      { kind: 'ok' },
    ])
    expect(rejections).toEqual([{ by: 'server', data: ['cart'], reason: 'The cart is full' }])
    await until(() => items(bob).join() === 'b')
    expect([ann.export(), bob.export()]).toEqual(Array(2).fill((await server.open('a')).export()))
  })

  test('hold when two clients each pass the preview', slow, async () => {
    const { join, server } = await ruled()
    const clients = await Promise.all([0, 1, 2, 3].map(() => join('a', { rules })))
    const outcomes = await Promise.all(
      clients.map((each, i) => each.cart.change(cart => cart.add(`${i}`)).reached('accepted', deadline)),
    )
    const accepted = outcomes.flatMap(({ kind }, i) => (kind === 'ok' ? [`${i}`] : []))
    expect([accepted.length, items(await server.open('a'))]).toEqual([2, accepted])
    await until(() => clients.every(each => items(each).join() === accepted.join()))
  })

  test('cover strong, quorum and weak fields, but not the server', async () => {
    const { join, server } = await ruled()
    const [ann, room] = [await join('a'), await server.open('a')]
    expect(await ann.stock.update(left => left - 1)).toMatchObject({ value: 9 })
    expect(await ann.stock.update(() => 0)).toMatchObject({
      kind: 'failed',
      reason: expect.stringContaining('One at a time'),
    })
    expect(await ann.motd.write('first')).toMatchObject({ kind: 'ok' })
    expect(await ann.motd.write('second')).toMatchObject({
      kind: 'failed',
      reason: expect.stringContaining('It is set'),
    })
    const shown: unknown[] = []
    room.here.subscribe(here => shown.push(...here.values()))
    ann.here.change(here => here.set('bob'))
    await ann.stock.read()
    ann.here.change(here => here.set('ann'))
    await until(() => shown.length > 0)
    expect(shown).toEqual(['ann'])
    expect(await room.stock.update(() => 100)).toMatchObject({ value: 100 })
    expect(await room.cart.change(cart => [...'abc'].map(item => cart.add(item))).reached('accepted')).toMatchObject({
      kind: 'ok',
    })
    await until(() => ann.cart.value.size === 3)
  })

  test('apply to what a client did offline', async () => {
    const { url, server } = await ruled()
    const storage = memoryStorage()
    const offline = await connect(url, { storage, peers: [] })
    offline.note.change(note => note.insert(0, 'no'))
    offline.cart.change(cart => cart.add('milk'))
    await offline.close()
    const ann = await connect(url, { storage, peers: [socketTo(`${url}/a`)], rules })
    const room = await server.open('a')
    await until(() => ann.note.value === '' && room.cart.value.has('milk'))
    expect(room.note.value).toBe('')
  })

  test('that throw or return a promise reject the change, and are reported', async () => {
    const broken = rulesOf(schema, {
      cart: () => Promise.resolve(true) as never,
      note: ({ user }) => (user as { x: boolean }).x,
    })
    const { join, errors } = await serve({ rules: broken })
    const ann = await join('a')
    for (const receipt of [ann.cart.change(cart => cart.add('a')), ann.note.change(note => note.insert(0, 'a'))])
      expect(await receipt.reached('accepted', deadline)).toMatchObject({ reason: 'A rule has failed on the server.' })
    expect(errors.splice(0).join()).toMatch(/returned a promise/)
  })

  test('must name fields, and be functions', () => {
    expect(() => rulesOf(schema, { card: () => true } as never)).toThrow('the schema has no field "card"')
    expect(() => rulesOf(schema, { cart: 50 } as never)).toThrow('must be a function')
  })
})
