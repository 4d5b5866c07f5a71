// Changes that a server does not take: the author is told and gives way, and everything else goes on.

import {
  addWinsSet,
  boundedCounter,
  encode,
  growOnlySet,
  lwwRegister,
  maxRegister,
  orMap,
  pnCounter,
  register,
  struct,
  text,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import type { ChangeFilter } from '../../src/node/change-filter'
import { type Network, network } from './support/pair'

const Board = struct({
  tags: addWinsSet<string>(),
  likes: pnCounter(),
  title: lwwRegister(''),
  note: text(),
  seen: growOnlySet<string>(),
  top: maxRegister(),
  owner: register('nobody'),
  carts: orMap(struct({ count: pnCounter(), name: lwwRegister('') })),
})
type Of = 'eventual' | 'causal'
// biome-ignore lint/suspicious/noExplicitAny: recipes of all fields
type Edits = any

const plain = { eventual: Board, causal: Board, strong: [], sync: { heartbeatMs: 300, retryMs: 100 } }
const classes = ['eventual', 'causal'] as const

const shown = (net: Network, name: string, of: Of = 'eventual') => {
  const { tags, seen, carts, ...rest } = view(Board, net.state(name)[of].sync.replica as never)
  return { ...rest, tags: [...tags].sort(), seen: [...seen].sort(), carts: Object.fromEntries(carts) }
}
const bytes = (net: Network, name: string, of: Of = 'eventual') =>
  Buffer.from(encode(Board, net.state(name)[of].sync.replica as never)).toString('hex')
const change = (net: Network, name: string, recipe: (edit: Edits) => void, of: Of = 'eventual') =>
  net.ask(name, { kind: 'change', of, recipe } as never)
const told = (net: Network, name: string) =>
  net.told.filter(({ by }) => by === name).map(({ effect: { peer, data, reason } }) => ({ peer, data, reason }))

/** A server with a rule, and clients without one. */
function served(clients: readonly string[], changeFilter: ChangeFilter, options: object = plain): Network {
  const net = network(plain)
  net.start('server', [], { ...options, changeFilter } as never)
  for (const name of clients) {
    net.start(name, [], options as never)
    net.connect(name, 'server')
  }
  net.run(1000)
  return net
}

function disconnect(net: Network, client: string, server: string): void {
  net.tell(client, { kind: 'disconnected', peer: server })
  net.tell(server, { kind: 'disconnected', peer: client })
}

const noTitle: ChangeFilter = ({ data }) => (data.includes('title') ? 'titles are for admins' : undefined)

describe.each(classes)('%s data', of => {
  test('a forbidden change goes from its author, who is told once, and all others stay', () => {
    const net = served(['ann', 'bob'], noTitle)
    change(net, 'ann', edit => edit.tags.add('tea'), of)
    change(net, 'ann', edit => edit.title.set('mine'), of)
    change(net, 'ann', edit => edit.likes.increment(2), of)
    expect(shown(net, 'ann', of).title).toBe('mine')
    net.run(3000)
    change(net, 'ann', edit => edit.tags.add('jam'), of)
    change(net, 'bob', edit => edit.tags.add('oat'), of)
    net.run(3000)
    for (const name of ['server', 'ann', 'bob'])
      expect(shown(net, name, of)).toMatchObject({ title: '', tags: ['jam', 'oat', 'tea'], likes: 2 })
    for (const name of ['ann', 'bob']) expect(bytes(net, name, of)).toBe(bytes(net, 'server', of))
    expect(told(net, 'ann')).toEqual([{ peer: 'server', data: ['title'], reason: 'titles are for admins' }])
    expect(told(net, 'bob')).toEqual([])
  })

  test('changes of an earlier life are found one by one, and the allowed ones survive', () => {
    const net = served(['ann'], noTitle)
    change(net, 'ann', edit => edit.tags.add('old'), of)
    net.run(1000)
    disconnect(net, 'ann', 'server')
    change(net, 'ann', edit => edit.tags.add('tea'), of)
    change(net, 'ann', edit => edit.title.set('mine'), of)
    change(net, 'ann', edit => edit.likes.increment(2), of)
    change(net, 'ann', edit => edit.note.insert(0, 'hello'), of)
    net.run(1000)
    net.stop('ann')
    net.start('ann', [], plain as never)
    change(net, 'ann', edit => edit.likes.increment(1), of)
    net.connect('ann', 'server')
    net.run(5000)
    for (const name of ['server', 'ann'])
      expect(shown(net, name, of)).toMatchObject({ title: '', tags: ['old', 'tea'], likes: 3, note: 'hello' })
    expect(bytes(net, 'ann', of)).toBe(bytes(net, 'server', of))
    expect(told(net, 'ann')).toEqual([{ peer: 'server', data: ['title'], reason: 'titles are for admins' }])
    // What is on disk is the same.
    net.stop('ann')
    net.start('ann', [], plain as never)
    expect(bytes(net, 'ann', of)).toBe(bytes(net, 'server', of))
  })

  // Alone on its way when it is judged; or judged together with what came after it, and then alone.
  test.each(['online', 'offline'])('of each type only what the rejected change did is gone: %s', way => {
    const net = served(['ann'], noTitle)
    change(net, 'ann', edit => edit.note.insert(0, 'start '), of)
    change(net, 'ann', edit => edit.likes.increment(1), of)
    net.run(1000)
    if (way === 'offline') disconnect(net, 'ann', 'server')
    const bad = (edit: Edits) => {
      edit.tags.add('bad')
      edit.likes.increment(100)
      edit.title.set('bad')
      edit.note.insert(6, 'bad ')
      edit.seen.add('bad')
      edit.top.raise(100)
      edit.owner.set('bad')
      edit.carts.at('x').count.increment(100)
      edit.carts.at('bad').name.set('bad')
    }
    change(net, 'ann', bad, of)
    change(net, 'ann', edit => edit.tags.add('good'), of)
    change(net, 'ann', edit => edit.likes.increment(3), of)
    change(net, 'ann', edit => edit.note.insert(10, 'end'), of)
    change(net, 'ann', edit => edit.seen.add('good'), of)
    change(net, 'ann', edit => edit.top.raise(200), of)
    change(net, 'ann', edit => edit.carts.at('x').count.increment(1), of)
    if (way === 'offline') net.connect('ann', 'server')
    net.run(5000)
    for (const name of ['server', 'ann'])
      expect(shown(net, name, of)).toEqual({
        tags: ['good'],
        likes: 4,
        title: '',
        note: 'start end',
        seen: ['good'],
        top: 200,
        owner: 'nobody',
        carts: { x: { count: 1, name: '' } },
      })
    expect(bytes(net, 'ann', of)).toBe(bytes(net, 'server', of))
    expect(told(net, 'ann')).toHaveLength(1)
  })

  test('who only forwards a forbidden change goes on, and its author is told by it', () => {
    const net = served(['middle'], noTitle)
    for (const name of ['ann', 'bob']) {
      net.start(name, [], plain as never)
      net.connect(name, 'middle')
    }
    net.run(1000)
    disconnect(net, 'middle', 'server')
    change(net, 'bob', edit => edit.tags.add('by bob'), of)
    net.run(100)
    change(net, 'ann', edit => edit.likes.increment(1), of)
    change(net, 'ann', edit => edit.title.set('mine'), of)
    change(net, 'ann', edit => edit.likes.increment(2), of)
    net.run(1000)
    expect(shown(net, 'bob', of).title).toBe('mine')
    change(net, 'bob', edit => edit.likes.increment(10), of)
    net.run(1000)
    net.connect('middle', 'server')
    net.run(10_000)
    const names = ['server', 'middle', 'ann', 'bob']
    for (const name of names) expect(shown(net, name, of)).toMatchObject({ title: '', likes: 13, tags: ['by bob'] })
    for (const name of names) expect(bytes(net, name, of)).toBe(bytes(net, 'server', of))
    expect(told(net, 'ann')).toEqual([{ peer: 'middle', data: ['title'], reason: 'titles are for admins' }])
    expect([...told(net, 'middle'), ...told(net, 'bob')]).toEqual([])
  })

  test('a removal that has seen rejected counts removes only the allowed ones', () => {
    const net = served(['middle'], noTitle)
    net.start('ann', [], plain as never)
    net.connect('ann', 'middle')
    change(net, 'ann', edit => edit.carts.at('x').count.increment(5), of)
    net.run(1000)
    disconnect(net, 'middle', 'server')
    const bad = (edit: Edits) => {
      edit.title.set('mine')
      edit.carts.at('x').count.increment(100)
    }
    change(net, 'ann', bad, of)
    net.run(1000)
    change(net, 'middle', edit => edit.carts.delete('x'), of)
    net.run(1000)
    change(net, 'ann', edit => edit.carts.at('x').count.increment(1), of)
    net.run(1000)
    net.connect('middle', 'server')
    net.run(10_000)
    for (const name of ['server', 'middle', 'ann']) {
      expect(shown(net, name, of).carts).toEqual({ x: { count: 1, name: '' } })
      expect(bytes(net, name, of)).toBe(bytes(net, 'server', of))
    }
  })

  test('a server keeps what its client rejects, and says so once', () => {
    const net = network(plain)
    net.start('server', [])
    net.start('ann', [], { ...plain, changeFilter: noTitle } as never)
    net.connect('ann', 'server')
    net.run(1000)
    change(net, 'server', edit => edit.title.set('ours'), of)
    net.run(1000)
    disconnect(net, 'ann', 'server')
    net.connect('ann', 'server')
    change(net, 'ann', edit => edit.tags.add('tea'), of)
    net.run(3000)
    expect(shown(net, 'server', of)).toMatchObject({ title: 'ours', tags: ['tea'] })
    expect(shown(net, 'ann', of)).toMatchObject({ title: '', tags: ['tea'] })
    expect(told(net, 'server')).toHaveLength(1)
  })

  test('of many forbidden changes in a row only some are asked about, and nothing else is lost', () => {
    const net = served(['ann'], noTitle)
    for (let i = 0; i < 240; i++) {
      change(net, 'ann', edit => edit.title.set(`${i}`), of)
      change(net, 'ann', edit => edit.likes.increment(), of)
    }
    net.run(20_000)
    for (const name of ['ann', 'server']) expect(shown(net, name, of)).toMatchObject({ title: '', likes: 240 })
    expect(bytes(net, 'ann', of)).toBe(bytes(net, 'server', of))
    expect(told(net, 'ann').length).toBeLessThan(230)
  })

  test('a client that knows what its server has gives way without fetching it', () => {
    const net = served(['ann'], noTitle)
    change(net, 'server', edit => edit.tags.add('tea'), of)
    net.run(1000)
    for (const title of ['mine', 'still mine']) {
      change(net, 'ann', edit => edit.title.set(title), of)
      net.run(3000)
      expect(shown(net, 'ann', of)).toMatchObject({ title: '', tags: ['tea'] })
    }
    expect(net.notes).toContain('copy taken')
    expect(net.notes).not.toContain('copy fetched')
    expect(bytes(net, 'ann', of)).toBe(bytes(net, 'server', of))
  })

  test('a large state comes back in fragments, and local changes that are made meanwhile stay', () => {
    const net = served(['ann'], noTitle, { ...plain, sync: { ...plain.sync, largeEntries: 20, outboxMax: 8 } })
    change(net, 'server', edit => { for (let i = 0; i < 900; i++) edit.tags.add(`tag ${i}`) }, of) // biome-ignore format: one line
    // Where changes of this life are not known any more, the copy has to be fetched.
    for (let i = 0; i < 20; i++) change(net, 'ann', edit => edit.seen.add(`${i}`), of)
    net.run(3000)
    change(net, 'ann', edit => edit.title.set('mine'), of)
    let steps = 0
    while (net.state('ann')[of].retake === undefined && steps++ < 100) net.step()
    net.step()
    expect(shown(net, 'ann', of)).toMatchObject({ title: 'mine' })
    expect(shown(net, 'ann', of).tags).toHaveLength(900)
    change(net, 'ann', edit => edit.likes.increment(7), of)
    expect(net.state('ann')[of].retake).toBeDefined()
    net.run(5000)
    for (const name of ['ann', 'server']) expect(shown(net, name, of)).toMatchObject({ title: '', likes: 7 })
    expect(bytes(net, 'ann', of)).toBe(bytes(net, 'server', of))
  })

  test('a crash while the copy is written leaves the old replica or the new one, and never both', () => {
    const net = served(['ann'], noTitle)
    disconnect(net, 'ann', 'server')
    change(net, 'ann', edit => edit.title.set('mine'), of)
    change(net, 'ann', edit => edit.likes.increment(2), of)
    net.run(1000)
    net.connect('ann', 'server')
    const isWhole = () => [...net.disk('ann').keys()].some(key => key.startsWith(`${of}/whole/`))
    for (let steps = 0; !isWhole() && steps < 1000; steps++) net.step()
    expect(isWhole()).toBe(true)
    expect([...net.disk('ann').keys()].filter(key => key.startsWith(`${of}/`)).length).toBeGreaterThan(1)
    net.stop('ann')
    net.start('ann', [], plain as never)
    expect(shown(net, 'ann', of)).toMatchObject({ title: '', likes: 2 })
    net.run(1000)
    expect([...net.disk('ann').keys()].filter(key => key.startsWith(`${of}/`))).toHaveLength(1)
    net.connect('ann', 'server')
    net.run(3000)
    expect(shown(net, 'server', of).likes).toBe(2)
    expect(bytes(net, 'ann', of)).toBe(bytes(net, 'server', of))
  })
})

test('a type that cannot make a change again says so, and the rest goes on', () => {
  const Shop = struct({ stock: boundedCounter(0), tags: addWinsSet<string>(), title: lwwRegister('') })
  const options = { ...plain, eventual: Shop, causal: Shop }
  const net = network(options as never)
  net.start('server', [], { ...options, changeFilter: noTitle } as never)
  net.start('ann', [])
  net.connect('ann', 'server')
  change(net, 'ann', edit => edit.stock.increment(5))
  net.run(1000)
  disconnect(net, 'ann', 'server')
  change(net, 'ann', edit => edit.stock.decrement(2))
  change(net, 'ann', edit => edit.title.set('mine'))
  change(net, 'ann', edit => edit.tags.add('tea'))
  net.run(100)
  net.stop('ann')
  net.start('ann', [])
  net.connect('ann', 'server')
  net.run(3000)
  const [one, two] = ['ann', 'server'].map(name => view(Shop, net.state(name).eventual.sync.replica as never))
  expect(one).toEqual(two)
  expect([one?.title, [...(one?.tags ?? [])]]).toEqual(['', ['tea']])
  expect(told(net, 'ann').map(({ data }) => data)).toEqual([['title'], ['stock']])
})

test('a rule about writers does not take along what a client did itself', () => {
  const own: ChangeFilter = ({ from, writers }) => (writers.every(writer => writer === from) ? undefined : 'not yours')
  const net = served(['ann', 'bob'], own)
  disconnect(net, 'ann', 'server')
  disconnect(net, 'bob', 'server')
  // They meet while the server is away.
  net.tell('ann', { kind: 'connected', peer: 'bob' })
  net.tell('bob', { kind: 'connected', peer: 'ann' })
  change(net, 'bob', edit => edit.tags.add('by bob'))
  net.run(1000)
  change(net, 'ann', edit => edit.tags.add('by ann'))
  change(net, 'ann', edit => edit.title.set('ann'))
  net.run(1000)
  disconnect(net, 'ann', 'bob')
  net.stop('ann')
  net.start('ann', [], plain as never)
  net.connect('ann', 'server')
  net.run(3000)
  expect(shown(net, 'server')).toMatchObject({ title: 'ann', tags: expect.arrayContaining(['by ann']) })
  net.connect('bob', 'server')
  net.run(3000)
  for (const name of ['server', 'ann', 'bob'])
    expect(shown(net, name)).toMatchObject({ title: 'ann', tags: ['by ann', 'by bob'] })
  expect(bytes(net, 'ann')).toBe(bytes(net, 'server'))
  expect(bytes(net, 'bob')).toBe(bytes(net, 'server'))
})
